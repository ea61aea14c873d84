package proxy

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/test/testenv"
)

func (r *rig) takeDisruptions(path fsm.Path) counters.Disruptions {
	r.t.Helper()
	testenv.Eventually(r.t, "the requests to end", func() bool { return r.Stats().InFlight == 0 })
	return r.TakeDisruptions(appid.ID{Path: path})
}

func TestMovedSessionCountsOnceAndNamesOnlyAKnownWorker(t *testing.T) {
	r := startProxy(t, nil)
	for _, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, respondWithName(name)))
	}
	r.setLoad("w1", -1)
	for _, c := range []struct {
		cookies []string
		want    string
	}{
		{[]string{"a.w2"}, ""},
		{[]string{"a.w1", "a.w1; other=1", "b.w1"}, `"w1" 2/3`},
		{[]string{"a.w1"}, `"w1" 0/1`},
		{[]string{"w1; user=1", "w1; user=1", "w1; user=2"}, `"w1" 2/3`},
		{[]string{"a.secret"}, `"" 1/1`},
	} {
		for _, cookie := range c.cookies {
			r.get("/", "Cookie: JSESSIONID="+cookie)
		}
		got := ""
		for _, m := range r.takeDisruptions("/").Moves {
			got += fmt.Sprintf("%q %d/%d", m.Worker, m.Sessions, m.Requests)
		}
		if got != c.want {
			t.Errorf("%q: got %s, want %s", c.cookies, got, c.want)
		}
	}
}

func TestRefusalNamesItsSettingAndRule(t *testing.T) {
	r := startProxy(t, nil)
	r.get("/")
	if got := r.takeDisruptions("").Refusals; len(got) != 1 || got[0].RefusalCause != (counters.RefusalCause{Status: 404}) {
		t.Errorf("without an application: %+v", got)
	}
	r.register("w1", startWorker(t, respondWithName("w1")))
	rules := []fsm.Rule{
		{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}},
		{PathPrefix: "/photos", BodyBytes: new(int64(1))},
		{PathPrefix: "/search", RateLimit: perDay(1, "")},
		{PathPrefix: "/login", Auth: r.basicAuth()},
	}
	wantCause := func(path string, want counters.RefusalCause) {
		t.Helper()
		r.do("POST " + path + " HTTP/1.1\r\nHost: localhost\r\nDropped_Header: 1\r\nContent-Length: 2\r\n\r\nab")
		if got := r.takeDisruptions("/").Refusals; len(got) != 1 || got[0].RefusalCause != want || got[0].Requests != 1 || got[0].First == 0 {
			t.Errorf("%s: got %+v, want %+v", path, got, want)
		}
	}
	r.setRules(rules...)
	r.get("/search")
	denied := counters.RefusalCause{Status: 403, Setting: "shared.rules", Rule: "shared.rules[0]", RuleID: ruleID(&rules[0])}
	wantCause("/admin", denied)
	wantCause("/photos", counters.RefusalCause{Status: 413, Setting: "shared.rules[].body_bytes", Rule: "shared.rules[1]", RuleID: ruleID(&rules[1])})
	wantCause("/search", counters.RefusalCause{Status: 429, Setting: "shared.rules[].rate_limit", Rule: "shared.rules[2]", RuleID: ruleID(&rules[2])})
	wantCause("/login", counters.RefusalCause{Status: 401})

	r.setRules(rules[1], rules[0])
	denied.Rule = "shared.rules[1]"
	wantCause("/admin", denied)
	if ruleID(&fsm.Rule{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/9"}}) == denied.RuleID {
		t.Error("a stricter rule has the same ID")
	}
}

func TestRefusedLoginNamesItsRule(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	rule := fsm.Rule{PathPrefix: "/login", Auth: r.basicAuth()}
	r.setRules(rule)
	r.get("/login", basicLogin("alice:wrong"))
	want := counters.RefusalCause{Status: 401, Setting: "shared.rules[].auth", Rule: "shared.rules[0]", RuleID: ruleID(&rule)}
	if got := r.takeDisruptions("/").Refusals; len(got) != 1 || got[0].RefusalCause != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSessionSetForgetsOnlyAbsentSessions(t *testing.T) {
	var s sessionSet
	now := time.Now()
	var got []bool
	for _, hash := range []uint64{1, 1, 1, 2, 1} {
		got, now = append(got, s.add(hash, now)), now.Add(maxGenerationAge)
	}
	if !slices.Equal(got, []bool{true, false, false, true, true}) {
		t.Errorf("new: %v", got)
	}
	for hash := range uint64(3 * maxRecentSessions) {
		s.add(hash, now)
	}
	if n := len(s.current) + len(s.previous); n > 2*maxRecentSessions {
		t.Errorf("%d sessions", n)
	}
}
