package releasetest

import (
	"cmp"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/test/loadgen"
)

// The visitors send 100 POST requests per second.
const (
	arrivalsPerSecond  = 20
	requestsPerSession = 5
	requestInterval    = 300 * time.Millisecond
	patience           = 20 * time.Second
)

// startVisitors starts sessions at a steady rate, however many are still waiting.
func startVisitors(t *testing.T, replicas []string) *loadgen.Load {
	return loadgen.Start(t, loadgen.Config{
		Targets: replicas, Rate: arrivalsPerSecond, Sessions: true, Fresh: true, Timeout: patience, Visit: runSession,
	})
}

// runSession uses the replicas in turn, until its first failure. A request also fails if its session
// has started again or changed its release.
func runSession(c *loadgen.Client) {
	pace := time.NewTicker(requestInterval)
	defer pace.Stop()
	var want page
	check := func(r loadgen.Record) error {
		got := pageOf(r)
		want.release = cmp.Or(want.release, got.release)
		if got != want {
			return fmt.Errorf("got %q, want %+v", r.Body, want)
		}
		return nil
	}
	for want.visits = 1; want.visits <= requestsPerSession; want.visits++ {
		body := laterArticle
		if want.visits == 1 {
			body = firstArticle
		}
		r := c.Send(loadgen.Request{Method: http.MethodPost, Host: c.Target(), Path: "/shop/release", Body: body, Check: check})
		if !r.IsServed() {
			return
		}
		c.NextTarget()
		<-pace.C
	}
}

// The body distinguishes the first request of a visitor from the others.
const (
	firstArticle = "one article"
	laterArticle = "another article"
)

func isUnansweredFirstRequest(r loadgen.Record) bool {
	return r.Request.Body == firstArticle && r.IsTimeout()
}

// A page is the content of /shop/release.
type page struct{ release, visits int }

func pageOf(r loadgen.Record) (p page) {
	fmt.Sscan(r.Body, &p.release, &p.visits) // any other content leaves visits at 0
	return p
}

func endsSession(r loadgen.Record) bool {
	return !r.IsServed() || pageOf(r).visits == requestsPerSession
}

// awaitSessions waits until n more sessions have ended.
func awaitSessions(visitors *loadgen.Load, n int) { visitors.WaitMore(n, "sessions", endsSession) }

// sessionsByRelease counts the complete sessions.
func sessionsByRelease(seen loadgen.Records) map[int]int {
	counts := map[int]int{}
	for _, r := range seen.Served().Where(endsSession) {
		counts[pageOf(r).release]++
	}
	return counts
}
