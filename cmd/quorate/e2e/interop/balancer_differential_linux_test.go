//go:build check || soak

package interop

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// Generated configurations have several hosts with balancers of the same names, and with slow, sick
// and stopped members. No request may reach a server of another host. Without the manual steps,
// each request must reach the same servers as with httpd, except as a warning states.
func TestCheckGeneratedBalancers(t *testing.T) {
	testenv.SkipIfShort(t)
	testGeneratedBalancers(t, 1, 32)
}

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
	// maxRounds outlasts httpd's compensation for the requests of a session, after which a member
	// receives no others for up to five rounds.
	maxRounds = 7
	// failure stands for a response that no worker sent.
	failure = "failure"
	// checkDelay lets both servers run the first health checks. httpd has no way to show that it did.
	checkDelay = 3 * time.Second
	// failoverDelay is how long an unhealthy member keeps its sessions, plus two intervals of the check.
	failoverDelay = 12 * time.Second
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
	// httpd moves the sessions of an unhealthy member immediately, and quorate after the grace period.
	deadline := time.Now()
	if hasUnhealthySession(r, visible) {
		deadline = deadline.Add(failoverDelay)
	}
	for round := 0; round < maxRounds || time.Now().Before(deadline); round++ {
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

// hasUnhealthySession reports whether a request has the route of a member that fails its health check.
func hasUnhealthySession(r *testRequest, visible string) bool {
	_, route, _ := strings.Cut(r.Headers["Cookie"], ".")
	for _, m := range balancerOf(r, visible).members {
		if m.route == route && m.failsCheck {
			return true
		}
	}
	return false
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
	b := balancerOf(r, visible)
	// The only difference is that quorate fails on a slow member from which httpd has no response.
	hasTimedOut := strings.HasSuffix(r.URL, "?slow") && b.slowPort != "" && !slices.Contains(httpd, b.slowPort) && slices.Contains(quorate, failure) &&
		!slices.ContainsFunc(quorate, func(w string) bool { return w != failure && !slices.Contains(httpd, w) })
	switch {
	case hasSession && len(quorate) == 1 && len(httpd) > 1 && slices.Contains(httpd, quorate[0]): // httpd balances the session
		return true
	case hasSession && !b.sticky && len(quorate) == 1 && b.members[quorate[0]].route == route:
		return true
	case warns("fails on all available workers") && slices.Equal(httpd, []string{failure}) && b.ignoresCheckFor(quorate):
		return true
	case hasTimedOut && b.members[b.slowPort].ajp: // httpd repeats the request on another member
		return true
	case hasTimedOut && warns("this draining member") && hasStatus("N")(b.slowPort):
		return true
	case reusesLongerTimeout(r, visible, httpd, quorate):
		return true
	case hasSession && warns("have the same routes as other workers"):
		return true
	case hasSession && warns("despite nofailover") && hasStatus("D")(route):
		return true
	}
	return warns("this draining member") && slices.ContainsFunc(quorate, hasStatus("N"))
}

// reusesLongerTimeout reports whether the only difference is that httpd exceeded a host's
// ProxyTimeout with the main server's slow worker, on a connection that another host had opened.
func reusesLongerTimeout(r *testRequest, visible string, httpd, quorate []string) bool {
	slow := fmt.Sprint(memberPort(serverGroups-1, slowServer))
	main, host, _ := strings.Cut(visible, "<VirtualHost")
	definition := `BalancerMember .*:` + slow + ` .*timeout=`
	if strings.Contains(r.URL, "/direct/") {
		definition = `ProxyPass /direct/ .*timeout=`
	}
	hasOwnTimeout := strings.Contains(main, "ProxyTimeout") || regexp.MustCompile(definition).MatchString(main)
	others := func(workers []string) []string {
		return slices.DeleteFunc(slices.Clone(workers), func(w string) bool { return w == slow || w == failure })
	}
	return strings.HasSuffix(r.URL, "?slow") && !hasOwnTimeout && strings.Contains(host, "ProxyTimeout 1\n") &&
		slices.Contains(httpd, slow) && slices.Contains(quorate, failure) && slices.Equal(others(httpd), others(quorate))
}

// A generatedBalancer is a balancer as httpd applies it to a request.
type generatedBalancer struct {
	members  map[string]generatedMember // by port
	slowPort string                     // of the slow member, if there is one
	sticky   bool
}

type generatedMember struct {
	route      string
	ajp        bool
	available  bool // neither disabled nor draining
	failsCheck bool
}

var memberInText = regexp.MustCompile(`BalancerMember \w+://127.0.0.1:(\d+) route=(\w+)(.*)`)

// balancerOf returns the balancer that serves a request, which has no members for a direct route.
// The members of the main server, which comes first in the text, take precedence.
func balancerOf(r *testRequest, visible string) generatedBalancer {
	b := generatedBalancer{members: map[string]generatedMember{}}
	u, _ := url.Parse(r.URL) // urlOf has built it
	name := "nodes"
	if dir := strings.TrimSuffix(u.Path, "page"); dir != "/" && strings.Contains(visible, "ProxyPass "+dir) {
		name = strings.Trim(dir, "/")
	}
	sections := regexp.MustCompile(`(?s)<Proxy balancer://`+name+`>.*?</Proxy>`).FindAllString(visible, -1)
	for _, section := range sections {
		b.sticky = b.sticky || strings.Contains(section, "stickysession=")
		if len(b.members) > 0 {
			continue
		}
		for _, m := range memberInText.FindAllStringSubmatch(section, -1) {
			port, _ := strconv.Atoi(m[1]) // the pattern matches only digits
			if kindOfMember(port) == slowServer {
				b.slowPort = m[1]
			}
			b.members[m[1]] = generatedMember{
				ajp:        strings.Contains(m[0], "ajp://"),
				route:      m[2],
				available:  !strings.Contains(m[3], "status=+D") && !strings.Contains(m[3], "status=+N"),
				failsCheck: strings.Contains(m[3], "hcmethod=") && kindOfMember(port) >= sickServer,
			}
		}
	}
	return b
}

// ignoresCheckFor reports whether all available members fail their health check, and the workers are
// among those members.
func (b generatedBalancer) ignoresCheckFor(workers []string) bool {
	for _, m := range b.members {
		if m.available && !m.failsCheck {
			return false
		}
	}
	return !slices.ContainsFunc(workers, func(w string) bool { return !b.members[w].available })
}
