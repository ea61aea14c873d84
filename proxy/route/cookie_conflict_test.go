package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestOnlyALastingCookieOfTheApplicationIsAConflict(t *testing.T) {
	const past, future = "; Expires=Sat, 01 Jan 2000 00:00:00 GMT", "; Expires=Fri, 01 Jan 2500 00:00:00 GMT"
	for _, c := range []struct {
		sent, set string
		want      bool
	}{
		{"", "ROUTEID=xyz", true},
		{"", "other=xyz", false},
		{"", "ROUTEID=", false},
		{"", "ROUTEID=.w1", false},
		{"", "ROUTEID=xyz; Max-Age=0", false},
		{"", "ROUTEID=xyz" + past, false},
		{"", "ROUTEID=xyz" + future, true},
		{"", "ROUTEID=xyz; Max-Age=60" + past, true},
		{"ROUTEID=.w1", "ROUTEID=xyz", true},
		{"ROUTEID=w1", "ROUTEID=xyz", false},
		{"ROUTEID=.gone", "ROUTEID=xyz", false},
		{"other=xyz", "ROUTEID=xyz", false},
	} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/shop")
		w.configureShop(t, fsm.Application{SessionCookie: "ROUTEID"})
		f := pathRequest("/shop")
		if c.sent != "" {
			f.Cookies = []string{c.sent}
		}
		d := Decide(w.table, f)
		first := d.ReadCookie(new(Response), f, c.set)
		second := d.ReadCookie(new(Response), f, c.set)
		if first != c.want || second {
			t.Errorf("%+v: got %t, and then %t", c, first, second)
		}
		name := "ROUTEID"
		explained := []string{"the application's affinity_cookie is ROUTEID"}
		if c.want {
			explained = []string{"the application sets ROUTEID itself, so quorate sets ROUTEID_ALT: use route_cookie, or another name for affinity_cookie"}
			name = "ROUTEID_ALT"
		}
		if c.sent == "" || c.sent == "other=xyz" {
			explained = append(explained, "the response sets "+name+"; for another site's form, a static file or a 5xx, only if the worker sets a cookie too")
		}
		wantSteps(t, w.table, f, "cookie", explained...)
	}
}
