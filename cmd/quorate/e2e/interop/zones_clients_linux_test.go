//go:build check

package interop

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/sitenet"
)

// A demand describes the sessions that start in one zone. They start at a fixed rate, however slow the
// responses are, and use the addresses in turn.
type demand struct {
	zone      sitenet.Site
	addresses []string
	rate      int // new sessions per second
	length    int // requests per session, with a pause of one second between them
}

// A reply is what a client saw of one request.
type reply struct {
	sent    time.Time
	took    time.Duration
	zone    string // the client's zone
	worker  string // empty after an error
	isFirst bool   // the request had no session
	isMoved bool   // the request's session has been replaced by another
	err     error
}

// crosses reports whether a worker of another zone responded. Workers are named after their zones.
func (o reply) crosses() bool { return o.err == nil && !strings.HasPrefix(o.worker, o.zone+"-") }

// zoneClients send requests to /shop, never retry them, and record the replies.
type zoneClients struct {
	client  *http.Client
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	replies replies
}

func startZoneClients(t *testing.T, demands ...demand) *zoneClients {
	ctx, cancel := context.WithCancel(t.Context())
	// On a reused connection, net/http would repeat a failed request, and so hide the failure.
	z := &zoneClients{client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: e2ekit.Timeout}, cancel: cancel}
	for _, d := range demands {
		z.running.Go(func() {
			ticker := time.NewTicker(time.Second / time.Duration(d.rate))
			defer ticker.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				z.running.Go(func() { z.runSession(ctx, d, d.addresses[i%len(d.addresses)]) })
				<-ticker.C
			}
		})
	}
	t.Cleanup(func() { z.stop() })
	return z
}

func (z *zoneClients) runSession(ctx context.Context, d demand, address string) {
	session := ""
	for i := range d.length {
		if i > 0 && syncutil.Sleep(ctx, time.Second) != nil {
			return
		}
		o := reply{sent: time.Now(), zone: d.zone.Name, isFirst: session == ""}
		var newSession string
		o.worker, newSession, o.err = getSession(z.client, address, session)
		o.took = time.Since(o.sent)
		if newSession != "" && newSession != session {
			o.isMoved, session = !o.isFirst, newSession
		}
		z.mu.Lock()
		z.replies = append(z.replies, o)
		z.mu.Unlock()
	}
}

// getSession sends one request. It returns the worker, and the session ID if the response sets one.
func getSession(client *http.Client, address, session string) (worker, newSession string, err error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+address+"/shop/session", nil)
	if err != nil {
		return "", "", err
	}
	request.Host = "localhost"
	if session != "" {
		request.Header.Set("Cookie", "JSESSIONID="+session)
	}
	response, err := client.Do(request)
	if err != nil {
		return "", "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return "", "", err
	}
	for _, cookie := range response.Cookies() {
		if cookie.Name == "JSESSIONID" {
			newSession = cookie.Value
		}
	}
	if response.StatusCode != http.StatusOK || (session == "" && newSession == "") {
		return "", "", fmt.Errorf("status %d with the new session %q: %.200s", response.StatusCode, newSession, body)
	}
	return response.Header.Get("X-Worker"), newSession, nil
}

// runFor waits until the clients have run for the given time and completed the given number of further
// requests. A busy host therefore prolongs a measurement instead of shrinking its sample.
func (z *zoneClients) runFor(t *testing.T, least time.Duration, requests int) {
	t.Helper()
	completed := func() int {
		z.mu.Lock()
		defer z.mu.Unlock()
		return len(z.replies)
	}
	before := completed()
	time.Sleep(least)
	e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprint(requests, " requests"), func() error {
		if n := completed() - before; n < requests {
			return fmt.Errorf("only %d", n)
		}
		return nil
	})
}

// stop waits for the requests in flight, and returns all replies.
func (z *zoneClients) stop() replies {
	z.cancel()
	z.running.Wait()
	return z.replies
}

type replies []reply

func (list replies) where(is func(reply) bool) replies {
	return slices.DeleteFunc(slices.Clone(list), func(o reply) bool { return !is(o) })
}

func (list replies) between(from, to time.Time) replies {
	return list.where(func(o reply) bool { return !o.sent.Before(from) && o.sent.Before(to) })
}

func (list replies) from(zone sitenet.Site) replies {
	return list.where(func(o reply) bool { return o.zone == zone.Name })
}

func (list replies) failed() replies {
	return list.where(func(o reply) bool { return o.err != nil })
}

func (list replies) moved() replies { return list.where(func(o reply) bool { return o.isMoved }) }

func (list replies) started() replies {
	return list.where(func(o reply) bool { return o.isFirst && o.err == nil })
}

// shareOf returns the fraction of the requests that a worker has served.
func (list replies) shareOf(worker string) float64 {
	return float64(len(list.where(func(o reply) bool { return o.worker == worker }))) / float64(len(list))
}

func (list replies) String() string {
	var slowest time.Duration
	for _, o := range list {
		slowest = max(slowest, o.took)
	}
	text := fmt.Sprintf("%d requests, %d new sessions, %d across zones, %d failed, %d sessions moved, the slowest took %s",
		len(list), len(list.started()), len(list.where(reply.crosses)), len(list.failed()), len(list.moved()), slowest.Round(time.Millisecond))
	if harmed := append(list.failed(), list.moved()...); len(harmed) > 0 {
		o := harmed[0]
		text += fmt.Sprintf("; for example at %s in %s: worker %q, error %v", o.sent.Format("15:04:05.000"), o.zone, o.worker, o.err)
	}
	return text
}

// wantUnharmed fails the test unless there are requests, of which none has failed or lost its session.
func (list replies) wantUnharmed(t *testing.T, what string) {
	t.Helper()
	t.Logf("figure: %s: %s", what, list)
	if len(list) == 0 || len(list.failed())+len(list.moved()) > 0 {
		t.Errorf("%s: want requests, without a failure or a moved session", what)
	}
}
