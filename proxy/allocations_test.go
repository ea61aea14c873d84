package proxy

import (
	"fmt"
	"log/slog"
	"net"
	"runtime/debug"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/test/testenv"
)

// Once the pools are warm, a request allocates nothing, whatever the protocols and rules.
func TestRequestsAllocateNothing(t *testing.T) {
	testenv.SkipIfShort(t)
	testenv.SkipIfRace(t)
	for _, c := range []struct {
		name                       string
		body, response, concurrent int
		onlyClient                 string
	}{
		{"GET", 0, 1 << 10, 1, ""},
		{"GET of nothing", 0, 0, 1, ""},
		{"GET of 100 KB", 0, 100 << 10, 1, ""},
		{"POST of 10 KB", 10 << 10, 1 << 10, 1, ""},
		{"POST of 60 KB", 60_000, 1 << 10, 1, ""},
		{"POST of 100 KB", 100 << 10, 1 << 10, 1, "HTTP1"}, // exceeds the flow-control window
		{"20 GETs", 0, 1 << 10, 20, "HTTP2"},
		{"20 GETs of 100 KB", 0, 100 << 10, 20, "HTTP2"},
	} {
		for _, load := range allProtocols(leanLoad{body: c.body, response: c.response, concurrent: c.concurrent}) {
			if c.onlyClient != "" && c.onlyClient != load.client {
				continue
			}
			for _, withRules := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%s/rules=%t/%s", load.client, load.worker, withRules, c.name), func(t *testing.T) {
					if err := checkNoAllocations(startMeasured(t, load, withRules), load.concurrent, 50); err != nil {
						t.Error(err)
					}
				})
			}
		}
	}
}

// The check above must not pass because requests fail, or because connections are not reused.
func TestAllocationCheckDetectsClosingWorker(t *testing.T) {
	testenv.SkipIfShort(t)
	for name, wrap := range map[string]func(net.Conn) net.Conn{
		"before responding": func(c net.Conn) net.Conn { c.Close(); return c },
		"after responding":  func(c net.Conn) net.Conn { return closeAfterWrite{c} },
	} {
		for _, load := range allProtocols(leanLoad{response: 1 << 10, concurrent: 1, wrap: wrap}) {
			t.Run(fmt.Sprintf("%s/%s/%s", load.client, load.worker, name), func(t *testing.T) {
				err := checkNoAllocations(startMeasured(t, load, false), load.concurrent, 1)
				if err == nil {
					t.Error("the check passed")
				}
				t.Log(err)
			})
		}
	}
}

type closeAfterWrite struct{ net.Conn }

func (c closeAfterWrite) Write(b []byte) (int, error) {
	defer c.Close()
	return c.Conn.Write(b)
}

// allProtocols returns a copy of l for each pair of a client protocol and a worker protocol.
func allProtocols(l leanLoad) (all []leanLoad) {
	for _, l.client = range []string{"HTTP1", "HTTP2"} {
		for _, l.worker = range []string{"http", "ajp"} {
			all = append(all, l)
		}
	}
	return all
}

// startMeasured starts a Proxy with an access log, and returns the client's round trip.
func startMeasured(t *testing.T, load leanLoad, withRules bool) (roundTrip func() error) {
	access, _ := startAccessLog(t)
	tracer := tracing.New(slog.New(slog.DiscardHandler))
	if withRules { // unsampled requests must not allocate either
		tracer.Configure(tracing.Settings{Endpoint: "http://127.0.0.1:1"})
	}
	r := load.start(t, func(c *Config) { c.AccessLog, c.Tracer = access, tracer })
	if withRules {
		r.setRules(append(hostRules(), fsm.Rule{PathPrefix: "/shop", ReplacePrefix: "/x", RateLimit: perDay(100_000, "")})...)
		if a := r.get("/shop/a"); a.Header.Get("Strict-Transport-Security") == "" {
			t.Fatalf("the rules do not apply: %s %v", a.Status, a.Header)
		}
	}
	return load.dial(t, r)
}

// checkNoAllocations returns an error if a request fails, or if requests allocate.
//
// The count covers the whole process, including periodic tasks, whose share grows on a busy host.
// They can only add to it, so one clean batch in the given number of attempts is proof.
func checkNoAllocations(roundTrip func() error, concurrent, attempts int) (err error) {
	const batch, limit = 40, 0.1
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a garbage collection would empty the pools
	var perRequest float64
	for range attempts {
		// One run of many requests, because AllocsPerRun rounds down. It warms up with another run.
		perRequest = testing.AllocsPerRun(1, func() {
			for sent := 0; sent < batch && err == nil; sent += concurrent {
				err = roundTrip()
			}
		}) / batch
		if err != nil || perRequest < limit {
			return err
		}
	}
	return fmt.Errorf("got %.2f allocations per request, want 0", perRequest)
}
