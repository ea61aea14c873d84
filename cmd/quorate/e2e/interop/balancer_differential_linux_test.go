//go:build check || soak

package interop

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Generated configurations have several hosts with balancers of the same names, and with slow, sick
// and stopped members. No request may reach a server of another host. Without the manual steps,
// each request must reach the same servers as with httpd, except as a warning states.
func TestCheckGeneratedBalancers(t *testing.T) { testGeneratedBalancers(t, 1, 32) }

func TestSoakGeneratedBalancers(t *testing.T) {
	testGeneratedBalancers(t, uint64(time.Now().Unix()), 1000)
}

func testGeneratedBalancers(t *testing.T, first, count uint64) {
	first, count = selectSeeds(first, count)
	testConfigs(t, first, count, generateBalancers, configuration.balancerRequests)
}

const (
	// repetitions lets a round robin reach every member: a balancer's load factors add up to at most 6.
	repetitions = 6
	// failure stands for a response that no worker sent.
	failure = "failure"
	// checkDelay lets both servers run the first health checks. httpd has no way to show that it did.
	checkDelay = 3 * time.Second
)

var routeInText = regexp.MustCompile(`route=(\w+)`)

// destinations repeats a request, and returns the distinct workers that responded. Slow requests
// are sent at the same time.
func (s *server) destinations(r *testRequest) []string {
	s.transport(r) // creates it, so that the goroutines only read the map
	all := make([]string, repetitions)
	var requests sync.WaitGroup
	for i := range all {
		requests.Go(func() {
			all[i] = s.observe(r).worker
			if all[i] == "" {
				all[i] = failure
			}
		})
		if !strings.HasSuffix(r.URL, "?slow") {
			requests.Wait()
		}
	}
	requests.Wait()
	slices.Sort(all)
	return slices.Compact(all)
}

// compareDestinations returns the fault in where the servers send a request, or nil. A difference
// must persist, because a server can still be learning that a member is down. A request for another
// host's server is a fault at once.
func compareDestinations(c configuration, r *testRequest, httpd, quorate *server, exact bool, warnings []string) (f *fault) {
	u, _ := url.Parse(r.URL) // urlOf has built it
	visible := c.visibleTo(u.Hostname())
	for range 4 {
		var before []string
		var both sync.WaitGroup
		both.Go(func() { before = httpd.destinations(r) })
		after := quorate.destinations(r)
		both.Wait()
		detail := fmt.Sprintf("httpd %v, quorate %v", before, after)
		switch {
		case slices.ContainsFunc(after, func(w string) bool { return w != failure && !strings.Contains(visible, "127.0.0.1:"+w) }):
			return &fault{r, "a server of another host", detail}
		case !exact || slices.Equal(before, after) || isAnnounced(r, visible, before, after, warnings):
			return nil
		}
		f = &fault{r, "other servers", detail}
	}
	return f
}

// isAnnounced reports whether a warning or "Known differences" in docs/migration.md explains that a
// request has other destinations.
func isAnnounced(r *testRequest, visible string, httpd, quorate, warnings []string) bool {
	warns := func(text string) bool {
		return slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, text) })
	}
	hasStatus := func(flag string) func(string) bool {
		return func(route string) bool { return regexp.MustCompile(route + ` .*status=\+` + flag).MatchString(visible) }
	}
	_, route, hasSession := strings.Cut(r.Headers["Cookie"], ".")
	isSubset := !slices.ContainsFunc(quorate, func(w string) bool { return !slices.Contains(httpd, w) })
	switch {
	case hasSession && isSubset && len(httpd) > 1: // quorate keeps a session on one server even where httpd does not
		return true
	case hasSession && warns("have the same routes as other workers"):
		return true
	case hasSession && warns("despite nofailover") && hasStatus("D")(route):
		return true
	}
	return warns("this draining member") && slices.ContainsFunc(quorate, hasStatus("N"))
}
