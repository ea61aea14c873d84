package local

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// oneTimeClient uses a new connection for each request.
var oneTimeClient = &http.Client{CheckRedirect: keepRedirect, Transport: &http.Transport{DisableKeepAlives: true}}

// visit sends a GET request, discards the body, and records a history.Visit unless it is background.
// It returns the response even if reading the body fails.
func (l *localRunner) visit(ctx context.Context, client *http.Client, r *localcluster.Replica, host, path, cookie string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.Traffic+path, nil)
	if err != nil {
		return nil, err
	}
	request.Host = host
	if cookie != "" {
		request.Header.Set("Cookie", cookie)
	}
	o := history.Operation{Kind: history.Visit, Who: "visitor", What: "GET " + path, Via: r.Name, Began: time.Now(), Outcome: history.OK}
	response, err := client.Do(request)
	if err == nil {
		o.Status = response.StatusCode
		_, err = io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
	o.Ended = time.Now()
	switch {
	case err != nil && ctx.Err() != nil:
		o.Outcome = history.GaveUp
	case err != nil:
		o.Outcome, o.Note = history.Unknown, err.Error()
	case o.Status >= 400:
		o.Outcome = history.Refused
	}
	if !isBackground(host, path, o.Status) {
		l.record.Add(o)
	}
	return response, err
}

// isBackground reports whether a response must neither justify an alarm nor excuse a missing one.
func isBackground(host, path string, status int) bool {
	isUnpublished := feature.IsUnpublished(host, path) && wasNotFound(status)
	isExempt := path == feature.ExemptPath && status == http.StatusInternalServerError
	isStyleSheet := strings.HasSuffix(path, "/"+styleSheet) && status == http.StatusOK
	return isUnpublished || isExempt || isStyleSheet
}

// wasNotFound reports whether a status is 404, or the 410 with which the operator can replace it.
func wasNotFound(status int) bool { return status == http.StatusNotFound || status == http.StatusGone }

// startVisitors starts sessions at each replica in turn, until stop is called.
func (l *localRunner) startVisitors(ctx context.Context, host, app string, perSecond int, patience time.Duration) (stop func()) {
	return l.startVisits(ctx, host, app+"/", perSecond, patience)
}

// startVisits requests a path from each replica in turn, until stop is called.
func (l *localRunner) startVisits(ctx context.Context, host, path string, perSecond int, patience time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var visitors sync.WaitGroup
	visitors.Go(func() {
		n := 0
		for range syncutil.Every(ctx, time.Second/time.Duration(perSecond)) {
			n++
			r := l.replicas[n%len(l.replicas)]
			visitors.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, patience)
				defer cancel()
				l.visit(ctx, oneTimeClient, r, host, path, "")
			})
		}
	})
	return func() {
		cancel()
		visitors.Wait()
	}
}

// runExemptClient requests feature.ExemptPath until the workload stops. If its failures were judged,
// they would raise an alarm for which the history has no cause.
func (l *localRunner) runExemptClient(ctx context.Context) {
	const perSecond = 3
	for n := 0; l.workload.Pause(time.Second / perSecond); n++ {
		limited, cancel := context.WithTimeout(ctx, visitorPatience)
		l.visit(limited, oneTimeClient, l.replicas[n%len(l.replicas)], feature.Host, feature.ExemptPath, "")
		cancel()
	}
}
