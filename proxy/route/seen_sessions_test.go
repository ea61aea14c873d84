package route

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestSessionSetBy(t *testing.T) {
	p := &Policy{Cookie: "JSESSIONID"}
	for setCookie, want := range map[string]string{
		"JSESSIONID=AB.w1; Path=/shop": "AB",
		`JSESSIONID="AB.w1"`:           "AB",
		"JSESSIONID = AB":              "AB",
		"JSESSIONID=; Max-Age=0":       "",
		"JSESSIONIDSSO=AB":             "",
		"theme=dark; JSESSIONID=AB":    "",
		"":                             "",
	} {
		if got := p.SessionSetBy(setCookie); got != want {
			t.Errorf("%q: got %q, want %q", setCookie, got, want)
		}
	}
}

func TestSelectorVisitsEachReceivingContextOnce(t *testing.T) {
	w := newFixture()
	owners := map[*Context]string{}
	for i, aliases := range []string{"a.example,a.example:443", "a.example", "b.example", "*,a.example"} {
		route := w.start(t, i+1, aliases, 100, "/shop")
		owners[w.contextOf(route, "/shop")] = route
	}
	for _, c := range []struct {
		useAlias, host string
		path           fsm.Path
		want           string
	}{
		{"auto", "a.example", "/shop", "w1 w2 w4"},
		{"auto", "c.example", "/shop", "w4"},
		{"auto", "*", "/shop", "w4"},
		{"auto", "a.example", "", "w1 w2 w3 w4"},
		{"false", "a.example", "/shop", "w1 w2 w3 w4"},
	} {
		w.change(t, func(s *fsm.Settings) { s.UseAlias = c.useAlias })
		var got []string
		w.table.eachContext("", appid.ID{Host: c.host, Path: c.path}, func(x *Context) { got = append(got, owners[x]) })
		slices.Sort(got)
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
