package console

import (
	"bufio"
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/testenv"
)

// An open page receives the changed parts, with heartbeats in between.
func TestLiveUpdatesSendChangedParts(t *testing.T) {
	testenv.SkipIfShort(t)
	var leader atomic.Value
	leader.Store("lb1")
	url := startConsole(t, func(c *Config) {
		c.HeadlineParts = func(*api.Status) (string, string) { return "Healthy", "leader " + leader.Load().(string) }
	}).URL + "/"
	r, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/event-stream")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var seen []string
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20)
	event := ""
	for lines.Scan() {
		line := lines.Text()
		if name, found := strings.CutPrefix(line, "event: "); found {
			event = name
			seen = append(seen, event)
		}
		if event == "main" && strings.Contains(line, "leader lb2") {
			break
		}
		if len(seen) == 6 { // change the leader only after one update without changes
			leader.Store("lb2")
		}
	}
	if got := strings.Join(seen, " "); !strings.HasPrefix(got, "beat main state lost beat beat") || !strings.HasSuffix(got, "beat main") {
		t.Errorf("events: %s", got)
	}
}

// A page that is slow to render is updated less often, but heartbeats continue. Dialogs are not
// throttled.
func TestSlowPageIsUpdatedLessOften(t *testing.T) {
	for _, x := range []struct {
		path string
		took time.Duration
		made int
	}{
		{"/workers", 25 * time.Millisecond, 4}, // rendered at 0, 3, 6 and 9 s
		{"/workers", 400 * time.Millisecond, 1},
		{"/act?do=drain&worker=app-1", 400 * time.Millisecond, 11},
	} {
		synctest.Test(t, func(t *testing.T) {
			made := 0
			work := func() {
				made++
				time.Sleep(x.took)
			}
			c := Config{Log: slog.New(slog.DiscardHandler), Status: sampleStatus, HeadlineParts: emptyHeadline, Counters: noCounters,
				Workers: func() api.Workers { return api.Workers{} },
				Traffic: func(context.Context) api.TrafficHistory { work(); return api.TrafficHistory{} },
				Drained: func(context.Context, fsm.JVMRoute, appid.ID) api.Drain { work(); return api.Drain{} }}
			ctx, leave := context.WithTimeout(t.Context(), 10500*time.Millisecond)
			defer leave()
			r := httptest.NewRequestWithContext(ctx, "GET", x.path, nil)
			r.Header.Set("Accept", "text/event-stream")
			w := httptest.NewRecorder()
			New(c).Pages()["GET "+r.URL.Path].ServeHTTP(w, r)
			if beats := strings.Count(w.Body.String(), "event: beat"); made != x.made || beats != 11 {
				t.Errorf("%s: made %d times, %d beats", x.path, made, beats)
			}
		})
	}
}
