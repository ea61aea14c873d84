package releasetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// The visitors send 100 POST requests per second.
const (
	arrivalInterval    = 50 * time.Millisecond
	requestsPerSession = 5
	requestInterval    = 300 * time.Millisecond
	patience           = 20 * time.Second
)

// A tally is what the visitors have experienced.
type tally struct {
	requests   int
	unanswered int         // first requests of a visitor that have timed out
	failed     int         // all other requests that have failed
	lost       int         // sessions that have started again, or changed their release
	sessions   map[int]int // complete sessions by release
	firstFault error       // of those in failed and lost
}

func (y tally) String() string {
	return fmt.Sprintf("%d requests, %d first requests unanswered, %d others failed, %d sessions lost, sessions by release %v",
		y.requests, y.unanswered, y.failed, y.lost, y.sessions)
}

// visitors arrive at a steady rate, however many are still waiting. They never retry a request.
type visitors struct {
	t         *testing.T
	replicas  []string
	transport http.Transport
	cancel    context.CancelFunc
	running   sync.WaitGroup
	ended     atomic.Int64 // sessions

	mu   sync.Mutex
	seen tally
}

func startVisitors(t *testing.T, replicas []string) *visitors {
	ctx, cancel := context.WithCancel(t.Context())
	v := &visitors{t: t, replicas: replicas, cancel: cancel, seen: tally{sessions: map[int]int{}}}
	v.transport.DisableKeepAlives = true // a POST fails if it coincides with the timeout of an idle connection
	v.running.Go(func() {
		arrivals := 0
		for range syncutil.Every(ctx, arrivalInterval) {
			arrivals++
			firstReplica := arrivals
			v.running.Go(func() { v.visit(firstReplica) })
		}
	})
	t.Cleanup(func() { v.stop() })
	return v
}

// stop ends the arrivals, and waits for the remaining visitors.
func (v *visitors) stop() tally {
	v.cancel()
	v.running.Wait()
	return v.seen
}

// awaitSessions waits until n more sessions have ended.
func (v *visitors) awaitSessions(n int64) {
	want := v.ended.Load() + n
	e2ekit.WaitFor(v.t, e2ekit.Timeout, "more sessions", func() error {
		if missing := want - v.ended.Load(); missing > 0 {
			return fmt.Errorf("%d are missing", missing)
		}
		return nil
	})
}

// visit runs a session through the replicas in turn, until its first fault.
func (v *visitors) visit(firstReplica int) {
	defer v.ended.Add(1)
	jar, _ := cookiejar.New(nil) // fails only with options
	client := &http.Client{Transport: &v.transport, Jar: jar, Timeout: patience}
	pace := time.NewTicker(requestInterval)
	defer pace.Stop()
	firstRelease := 0
	for n := 1; n <= requestsPerSession; n++ {
		got, err := post(client, v.replicas[(firstReplica+n)%len(v.replicas)])
		firstRelease = cmp.Or(firstRelease, got.release)
		if !v.record(got, page{firstRelease, n}, err) {
			return
		}
		<-pace.C
	}
}

// A page is the content of /shop/release.
type page struct{ release, visits int }

func post(client *http.Client, replica string) (p page, err error) {
	response, err := client.Post("http://"+replica+"/shop/release", "text/plain", strings.NewReader("one article"))
	if err != nil {
		return p, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return p, err
	}
	if response.StatusCode != http.StatusOK {
		return p, fmt.Errorf("status %d: %s", response.StatusCode, body)
	}
	_, err = fmt.Sscan(string(body), &p.release, &p.visits)
	return p, err
}

// record counts a request, and reports whether its session can go on.
func (v *visitors) record(got, want page, err error) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.seen.requests++
	switch {
	case want.visits == 1 && errors.Is(err, context.DeadlineExceeded):
		v.seen.unanswered++
	case err != nil:
		v.seen.failed++
		v.seen.firstFault = cmp.Or(v.seen.firstFault, err)
	case got != want:
		v.seen.lost++
		v.seen.firstFault = cmp.Or(v.seen.firstFault, fmt.Errorf("got %+v, want %+v", got, want))
	case got.visits == requestsPerSession:
		v.seen.sessions[got.release]++
	}
	return err == nil && got == want
}
