package route

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// changeFor returns the effect of the finalization on a request from an outside client, or "".
func (w *fixture) changeFor(url string, hasFile bool, cookies ...string) string {
	f := hostRequest(url)
	f.Cookies, f.Client = cookies, netip.MustParseAddr("192.0.2.1")
	change, _ := new(Comparison).ChangeOf(w.table, w.table.Finalized(), f, hasFile)
	return change.Effect
}

func TestFinalizationNamesEachChangeUntilItsRemedy(t *testing.T) {
	hsts := fsm.HeaderChanges{Set: []fsm.Header{{Name: "Strict-Transport-Security", Value: "max-age=60"}}}
	ofAPI := when(fsm.Condition{Field: "registered_balancer", Equals: "api"})
	toAPI := fsm.Rule{Hosts: []string{"shop.example"}, PathPrefix: "/api", Action: "route", Balancer: "api"}
	openAPI := toAPI
	openAPI.AllowClients, openAPI.Auth = []string{"all"}, fsm.Auth{Type: "none"}
	allowlist := fsm.Rule{When: ofAPI, AllowClients: []string{"10.0.0.0/8"}}
	login := fsm.Rule{When: ofAPI, Auth: fsm.Auth{Type: "basic", File: "/users"}}
	tryFiles := fsm.Rule{Action: "files", Root: "/srv", Fallback: "workers"}
	filesWithHSTS := tryFiles
	filesWithHSTS.ResponseHeaders = hsts
	join := fsm.Rule{When: when(fsm.Condition{Query: "beta"}), Action: "route", Balancer: "beta"}
	apiSite := []fsm.Site{{Hosts: []string{"api.example"}, Path: "/", Balancer: "api"}}
	for name, c := range map[string]struct {
		workers         []string // route, balancer, aliases and path
		before, remedy  fsm.Settings
		url, cookie     string
		effect, inState string // inState is the effect that PossibleChanges has, if it is another
	}{
		"unlisted name": {workers: []string{"a mycluster localhost,shop.example /"}, remedy: fsm.Settings{UseAlias: "false"},
			url: "www.shop.example/", effect: "a serves only the names that it lists (shop.example)"},
		"one worker lists a name": {workers: []string{"a mycluster localhost /", "b mycluster localhost,node7 /"}, remedy: fsm.Settings{UseAlias: "false"},
			url: "shop.example/", effect: "b serves only the names that it lists (node7)"},
		"another application of a named balancer": {workers: []string{"a shop localhost /crm"},
			before: fsm.Settings{Rules: []fsm.Rule{{PathPrefix: "/shop", Action: "route", Balancer: "shop"}}},
			remedy: fsm.Settings{Rules: []fsm.Rule{{Action: "route", Balancer: "shop"}}},
			url:    "shop.example/crm/", effect: "the balancer shop gets only the requests of shared.rules[0]"},
		"beta session": {workers: []string{"a mycluster localhost /", "b beta localhost /"},
			before: fsm.Settings{Rules: []fsm.Rule{join}},
			remedy: fsm.Settings{Rules: []fsm.Rule{join, {When: when(fsm.Condition{Cookie: "JSESSIONID", Regex: `\.b$`}), Action: "route", Balancer: "beta"}}},
			url:    "shop.example/", cookie: "JSESSIONID=1.b", effect: "the balancer beta gets only", inState: "a session will leave the balancer beta"},
		"allowlist of the destination": {workers: []string{"a api localhost /api"},
			before: fsm.Settings{Sites: apiSite, Rules: []fsm.Rule{toAPI, allowlist}},
			remedy: fsm.Settings{Sites: apiSite, Rules: []fsm.Rule{openAPI, allowlist}},
			url:    "shop.example/api/", effect: "shared.rules[1] will also apply"},
		"login of the destination": {workers: []string{"a api localhost /api"},
			before: fsm.Settings{Sites: apiSite, Rules: []fsm.Rule{toAPI, login}},
			remedy: fsm.Settings{Sites: apiSite, Rules: []fsm.Rule{openAPI, login}},
			url:    "shop.example/api/", effect: "shared.rules[1] will also apply"},
		"header of the last route": {workers: []string{"a api localhost /api"},
			before: fsm.Settings{Rules: []fsm.Rule{toAPI, {Action: "route", ResponseHeaders: hsts}}},
			remedy: fsm.Settings{Rules: []fsm.Rule{toAPI, {Action: "route", ResponseHeaders: hsts}, {ResponseHeaders: hsts}}},
			url:    "shop.example/api/", effect: "shared.rules[1] will no longer apply response_headers Strict-Transport-Security"},
		"compression of the last route": {workers: []string{"a api localhost /api"},
			before: fsm.Settings{Rules: []fsm.Rule{toAPI, {Action: "route", Compress: new(true)}}},
			remedy: fsm.Settings{Rules: []fsm.Rule{toAPI, {Compress: new(true)}}},
			url:    "shop.example/api/", effect: "shared.rules[1] will no longer apply compress true to the requests that shared.rules[0] handles"},
		"header of the files": {workers: []string{"a mycluster localhost /"},
			before: fsm.Settings{Rules: []fsm.Rule{filesWithHSTS}},
			remedy: fsm.Settings{Rules: []fsm.Rule{tryFiles, {ResponseHeaders: hsts}}},
			url:    "shop.example/api/", effect: "to the requests that fall back to workers"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTransitionFixture()
			configure := func(next fsm.Settings) {
				w.change(t, func(s *fsm.Settings) {
					s.Sites, s.Rules, s.UseAlias = next.Sites, next.Rules, cmp.Or(next.UseAlias, "auto")
				})
			}
			configure(c.before)
			for _, text := range c.workers {
				words := strings.Fields(text)
				w.startIn(t, words[0], words[1], words[2], words[3])
			}
			if got := w.changeFor(c.url, false, c.cookie); !strings.Contains(got, c.effect) || !w.table.MayChange() {
				t.Errorf("got %q, want %q", got, c.effect)
			}
			if got := fmt.Sprint(w.table.PossibleChanges()); !strings.Contains(got, cmp.Or(c.inState, c.effect)) {
				t.Errorf("from the state: got %s", got)
			}
			configure(c.remedy)
			if got := w.changeFor(c.url, false, c.cookie); got != "" {
				t.Errorf("after the remedy: got %q", got)
			}
		})
	}
}

func TestFinalizationChangesNothingInOrdinarySetUps(t *testing.T) {
	cache := fsm.HeaderChanges{Set: []fsm.Header{{Name: "Cache-Control", Value: "max-age=60"}}}
	w := newTransitionFixture()
	w.startIn(t, "a", "mycluster", "localhost", "/")
	w.startIn(t, "b", "mycluster", "default-host,localhost,example.com", "/")
	if w.table.MayChange() {
		t.Error("stock servers without settings need a comparison")
	}
	w.startIn(t, "c", "staging", "localhost,shop.example", "/")
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{
			{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"},
			{PathPrefix: "/static", Action: "files", Root: "/srv", Fallback: "workers", ResponseHeaders: cache},
			{Action: "route", RedirectToHTTPS: new(false), RequestHeaders: fsm.HeaderChanges{Remove: []string{"X-Debug"}}},
			{Compress: new(true)},
		}
	})
	for _, url := range []string{"staging.example/", "www.example/", "192.0.2.1/", "www.example/static/site.css"} {
		if got := w.changeFor(url, true); got != "" {
			t.Errorf("%s: got %q", url, got)
		}
	}
}

func TestFinalizationNamesAKeptHost(t *testing.T) {
	w := newTransitionFixture()
	w.start(t, 3, "git.example", 100, "/git")
	w.start(t, 1, "localhost,shop.example", 100, "/shop")
	w.apply(t, leaveCommand("w1"))
	w.start(t, 1, "localhost", 100, "/shop")
	if got := w.changeFor("shop.example/shop/", false); !strings.Contains(got, "w1 no longer registers shop.example") {
		t.Errorf("got %q", got)
	}
}

func TestFinalizationNamesAHeaderPattern(t *testing.T) {
	w := newTransitionFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{RequestHeaders: fsm.HeaderChanges{Remove: []string{"X-B3-*"}}}}
	})
	if got := fmt.Sprint(w.table.PossibleChanges()); !strings.Contains(got, "shared.rules[0] will remove all headers that match X-B3-*") {
		t.Errorf("got %s", got)
	}
}

func TestFinalizationStartsTheRules(t *testing.T) {
	w := newTransitionFixture()
	w.start(t, 1, "localhost,shop.example", 100, "/")
	w.setApplications(t, fsm.Application{Context: "/", Hosts: []string{"blog.example"}})
	w.checkOutcomes(t, map[string]string{"www.example/": "w1", "localhost/": "w1", "blog.example/": "503"})
	if steps := w.explainedSteps(hostRequest("www.example/")); !strings.Contains(steps, "After `quorate upgrade finalize`, w1 serves only") {
		t.Errorf("the explanation is:\n%s", steps)
	}
	w.apply(t, fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	w.checkOutcomes(t, map[string]string{"www.example/": "404", "localhost/": "404", "blog.example/": "404", "shop.example/": "w1"})
	if w.table.MayChange() || w.table.PossibleChanges() != nil {
		t.Error("the table is still in transition")
	}
}

func TestPossibleChangesSkipAnExamplePathThatIsInvalid(t *testing.T) {
	w := newTransitionFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathRegex: `\.\./`, Action: "reject"}, {Action: "route"}, {Action: "route", Compress: new(true)}}
	})
	if got := w.table.PossibleChanges(); len(got) != 1 || got[0].Path != "/" {
		t.Errorf("got %v", got)
	}
}

func TestChangeNamesEverySettingThatARuleLoses(t *testing.T) {
	w := newTransitionFixture()
	w.change(t, func(s *fsm.Settings) {
		headers := fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-One", Value: "1"}, {Name: "X-Two", Value: "2"}}}
		s.Rules = []fsm.Rule{{PathPrefix: "/api", Action: "route"}, {Action: "route", ResponseHeaders: headers, Compress: new(true)}}
	})
	w.startIn(t, "w1", "mycluster", "localhost", "/")
	const want = "response_headers X-One, response_headers X-Two, compress true to"
	if got := w.changeFor("a/api/", false); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
