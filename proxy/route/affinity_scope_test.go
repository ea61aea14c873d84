package route

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

func TestAffinityCookieFollowsTheWorkersCookie(t *testing.T) {
	const (
		secure  = "; Path=/; Secure; HttpOnly; SameSite=None"
		plain   = "; Path=/; HttpOnly"
		lasting = "; Max-Age=34560000"
	)
	for name, c := range map[string]struct {
		isPlain        bool
		request, login string
		want           []string
	}{
		"session cookie":            {false, "ROUTEID=.a1", "SID=1; Secure", nil},
		"over HTTP":                 {true, "ROUTEID=.a1", "SID=1", nil},
		"deletion":                  {false, "ROUTEID=.a1", "SID=; Max-Age=0; Partitioned", nil},
		"expired":                   {false, "ROUTEID=.a1", "SID=; Expires=Thu, 01-Jan-1970 00:00:10 GMT", nil},
		"Max-Age":                   {false, "ROUTEID=.a1", "SID=1; Secure; max-age=60", []string{"ROUTEID_ALT=.a1|.scope:1" + lasting + secure}},
		"Expires":                   {true, "", "SID=1; Expires=Fri, 01 Jan 2500 00:00:00 GMT", []string{"ROUTEID=.a1|.scope:1" + lasting + plain}},
		"already lasting":           {false, "ROUTEID=.a1|.scope:1", "SID=1; Secure; Max-Age=60", nil},
		"failover stays so":         {false, "ROUTEID=.gone|.scope:1", "", []string{"ROUTEID=.a1|.scope:1" + lasting + secure}},
		"another application":       {false, "ROUTEID=.b1|.scope:1; ROUTEID=.b1|.scope:1", "", []string{"ROUTEID=.b1|.a1|.scope:1" + lasting + secure}},
		"unknown scope":             {false, "ROUTEID=.gone|.scope:9", "", []string{"ROUTEID=.a1" + secure}},
		"partitioned":               {false, "", "SID=1; Secure; Partitioned", []string{"ROUTEID=.a1|.scope:2" + secure + "; Partitioned", "ROUTEID=.a1|.scope:2" + secure}},
		"not Secure":                {false, "", "SID=1", []string{"ROUTEID=.a1|.scope:4" + secure, "ROUTEID_ALT=.a1|.scope:4" + plain}},
		"later over HTTP":           {true, "ROUTEID_ALT=.a1|.scope:4", "", nil},
		"another site's form":       {false, "ROUTEID=.a1|.scope:4", "", nil},
		"failover over HTTP":        {true, "ROUTEID_ALT=.gone|.scope:4", "", []string{"ROUTEID=.a1|.scope:4" + plain, "ROUTEID_ALT=.a1|.scope:4" + plain}},
		"stale alternate":           {false, "ROUTEID=.a1; ROUTEID_ALT=.gone|.scope:4", "", nil},
		"scope of the alternate":    {false, "ROUTEID=.a1; ROUTEID_ALT=.a1|.scope:1", "SID=1; Secure; Max-Age=60", nil},
		"after a browser's restart": {false, "ROUTEID_ALT=.a1|.scope:1", "", nil},
		"scopes add up": {false, "ROUTEID=.a1|.scope:4", "SID=1; Secure; Max-Age=60",
			[]string{"ROUTEID=.a1|.scope:5" + lasting + secure, "ROUTEID_ALT=.a1|.scope:5" + lasting + plain}},
	} {
		w := staticFixture(t, nil, "a1 x /", "b1 x /blog")
		f := pathRequest("/", c.request)
		f.HTTPS = !c.isPlain
		d := Decide(w.table, f)
		own, _ := respond(&d, f, textfmt.NonEmpty(c.login)...)
		own = withoutLastUse(own)
		if want := strings.Join(c.want, "\n"); own != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, own, want)
		}
	}
}

func withoutLastUse(lines string) string {
	isLastUse := func(line string) bool { return line == "" || strings.HasPrefix(line, lastUsePrefix) }
	return strings.Join(slices.DeleteFunc(strings.Split(lines, "\n"), isLastUse), "\n")
}

func TestConfiguredSecureAttributeIsNeverDropped(t *testing.T) {
	for name, w := range map[string]*fixture{
		"ROUTEID": staticFixture(t, func(s *fsm.Settings) { s.Affinity.Secure = new(true) }, "a1 x /"),
		"__Secure-ROUTE": staticFixture(t, func(s *fsm.Settings) {
			s.Applications = []fsm.Application{{Context: "/", SessionCookie: "__Secure-ROUTE"}}
		}, "a1 x /"),
	} {
		for _, request := range []string{"", name + "=.gone|.scope:4"} {
			f := pathRequest("/", request)
			f.HTTPS = true
			d := Decide(w.table, f)
			if own, _ := respond(&d, f, "SID=1"); strings.Count(own, "\n") != 1 || !strings.Contains(own, "; Secure;") {
				t.Errorf("%s with %q: got %q", name, request, own)
			}
		}
	}
}

func TestTimeOfLastUseHasTheScopeOfTheAffinityCookie(t *testing.T) {
	w := twoTimedWorkers(t)
	f := pathRequest("/shop", "ROUTEID=.w1; "+usedAgo("w1", 0))
	f.HTTPS = true
	d := Decide(w.table, f)
	var r Response
	d.ReadCookie(&r, f, "SID=1; Secure; Partitioned")
	d.ReadCookie(&r, f, "remember=1; Max-Age=60")
	set := make([]byte, 0, 2048)
	if allocations := testing.AllocsPerRun(10, func() { set = d.AppendCookies(set[:0], f, r) }); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
	var times []*http.Cookie
	for line := range strings.Lines(string(set)) {
		c, err := http.ParseSetCookie(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(c.Name, lastUsePrefix) && c.MaxAge > 0 {
			times = append(times, c)
		}
	}
	if len(times) != 2 || !times[0].Partitioned || times[1].Secure {
		t.Errorf("got\n%s", set)
	}
}

// Without this, every visitor of the last year would return to a draining worker.
func TestLastingCookieLeavesADrainingWorkerAfterTheDefaultTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := twoTimedWorkers(t)
		w.setApplications(t, timedApplication("/shop", 0))
		cookies := "ROUTEID=.w1|.scope:1; " + usedAgo("w1", time.Hour)
		if got := w.outcome("/shop", cookies); got != "w1" {
			t.Errorf("before the drain: got %s", got)
		}
		w.drainWorker(t, "w1")
		for cookies, want := range map[string]string{
			cookies: "w2",
			"ROUTEID=.w1|.scope:1; " + usedAgo("w1", 29*time.Minute): "w1",
			"ROUTEID=.w1; " + usedAgo("w1", time.Hour):               "w1",
		} {
			if got := w.outcome("/shop", cookies); got != want {
				t.Errorf("%s: got %s, want %s", cookies, got, want)
			}
		}
	})
}
