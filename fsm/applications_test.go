package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestApplicationLookup(t *testing.T) {
	settings := DefaultSettings()
	settings.Applications = []Application{
		{Context: "/shop", MinWorkers: 1},
		{Context: "/shop", Balancer: "blue", MinWorkers: 2},
		{Context: "/shop", Hosts: []string{"*.example.org"}, MinWorkers: 3},
		{Context: "/shop", Hosts: []string{"a.example.org", "b.example.org"}, MinWorkers: 4},
		{Context: "/shop", Hosts: []string{"a.example.org"}, Balancer: "blue", MinWorkers: 5},
		{Context: "/shop", Hosts: []string{"c.example.org"}, MinWorkers: 6},
		{Context: "/wiki", Hosts: []string{"wiki.example"}, MinWorkers: 7},
	}
	s := New()
	s.putSettings(settings)
	for _, c := range []struct {
		path, aliases, balancer string
		want                    int
	}{
		{"/shop", "localhost", "green", 1},
		{"/shop", "localhost", "blue", 2},
		{"/shop", "x.y.example.org", "blue", 3},
		{"/shop", "example.org", "green", 1},
		{"/shop", "x.example.org B.example.org", "blue", 4},
		{"/shop", "b.example.org a.example.org", "blue", 5},
		{"/shop", "c.example.org a.example.org", "green", 4},
		{"/shop/cart", "localhost", "green", 0},
		{"/wiki", "wiki.example", "green", 7},
		{"/wiki", "localhost", "green", 0},
		{"/shop", "localhost *", "green", 1},
	} {
		if got := s.Application(Path(c.path), strings.Fields(c.aliases), c.balancer); got.MinWorkers != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
		got, want := map[int]bool{}, map[int]bool{}
		for i := range s.MatchingApplications(Path(c.path), strings.Fields(c.aliases), c.balancer) {
			got[i] = true
		}
		for i, a := range settings.Applications {
			if a.Context == c.path && matchesDeployment(&a, strings.Fields(c.aliases), c.balancer) {
				want[i] = true
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%+v: the matching elements are %v, want %v", c, got, want)
		}
	}
}

func TestApplicationsRequireSchema4(t *testing.T) {
	settings := DefaultSettings()
	settings.Applications = []Application{{Context: "/shop"}}
	if got, want := settings.check(3), "shared.applications is new: upgrade all replicas first"; got != want {
		t.Errorf("schema 3: %q, want %q", got, want)
	}
	if got := settings.check(4); got != "" {
		t.Errorf("schema 4: %q", got)
	}
	settings.Applications[0].HealthCheck.Path = "/ready"
	if settings.check(4) == "" {
		t.Error("a health check without an interval was accepted")
	}
}

func TestHealthCheckHeadersRequireSchema5AndAreRedacted(t *testing.T) {
	settings := DefaultSettings()
	settings.Applications = []Application{{Context: "/a"}, {Context: "/b", HealthCheck: HealthCheck{Path: "/b", Interval: 1, Timeout: 1, Rise: 1, Fall: 1,
		Headers: []Header{{"Authorization", "Bearer t"}, {"X-Forwarded-Proto", "https"}}}}}
	if got, want := settings.check(4), "shared.applications[1].health_check.headers is new: upgrade all replicas first"; got != want {
		t.Errorf("schema 4: %q, want %q", got, want)
	}
	if _, err := EncodeEntry(Entry{Schema: 4, Commands: []Command{{Op: OpSettings, Settings: &settings}}}); err == nil {
		t.Error("an entry of schema 4 was encoded, although older replicas cannot read it")
	}
	if got := settings.check(5); got != "" {
		t.Errorf("schema 5: %q", got)
	}
	masked, original := settings.Redacted().Applications[1].HealthCheck.Headers, settings.Applications[1].HealthCheck.Headers
	if masked[0].Value != "*" || masked[1].Value != "https" || original[0].Value != "Bearer t" {
		t.Errorf("redacted %v, original %v", masked, original)
	}
	if original[1].Value = "a\r\nb: c"; settings.check(5) == "" {
		t.Error("a line break was accepted")
	}
}

func TestCookieNameHasNoSeparatorsOrControlCharacters(t *testing.T) {
	for name, want := range map[string]bool{"": true, "SID": true, "a=b": false, "a b": false, "a\nb": false} {
		if isCookieName(name) != want {
			t.Errorf("%q: got %t", name, !want)
		}
	}
}

// matchesDeployment reports whether a virtual host with the given aliases in the given balancer can serve the
// hosts of a. Unlike State.Application, it ignores more specific elements, and the alias "*" matches
// every host.
func matchesDeployment(a *Application, aliases []string, balancer string) bool {
	if a.Balancer != "" && a.Balancer != balancer {
		return false
	}
	return len(a.Hosts) == 0 || slices.ContainsFunc(aliases, func(alias string) bool {
		alias = Lower(alias)
		return alias == "*" || slices.ContainsFunc(a.Hosts, func(host string) bool {
			return host == alias || (strings.HasPrefix(host, "*.") && strings.HasSuffix(alias, host[1:]))
		})
	})
}
