package loadgen

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A spy counts the errors of a load instead of failing the test.
type spy struct {
	testing.TB
	errors atomic.Int64
}

func (s *spy) Errorf(string, ...any) { s.errors.Add(1) }

// A server passes the number of each request, from 1, to its handler.
type server struct {
	*httptest.Server
	requests atomic.Int64
}

// addServer starts a server that supports only the protocol of cfg, and adds it to the targets.
func addServer(t *testing.T, cfg *Config, handle func(s *server, w http.ResponseWriter, n int64)) *server {
	s := new(server)
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		handle(s, w, s.requests.Add(1))
	}))
	s.EnableHTTP2 = cfg.HTTP2
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(!cfg.HTTP2)
	s.Config.Protocols.SetHTTP2(cfg.HTTP2)
	s.Config.Protocols.SetUnencryptedHTTP2(cfg.HTTP2)
	if cfg.TLS != nil {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	cfg.Targets = append(cfg.Targets, s.Listener.Addr().String())
	return s
}

func respondOK(*server, http.ResponseWriter, int64) {}

// sendFive sends five requests in sequence, and checks how many fail the test.
func sendFive(t *testing.T, cfg Config, request Request, wantErrors int64) Records {
	t.Helper()
	cfg.Clients, cfg.Rate, cfg.Visit = 1, 1000, Browse(request)
	s := &spy{TB: t}
	records := Run(s, cfg, 5*time.Millisecond)
	if got := s.errors.Load(); got != wantErrors {
		t.Fatalf("%d requests failed the test, want %d: %s", got, wantErrors, records)
	}
	return records
}

func forEachTransport(t *testing.T, test func(*testing.T, Config)) {
	secure := &tls.Config{InsecureSkipVerify: true}
	for name, cfg := range map[string]Config{
		"keep-alive": {}, "fresh": {Fresh: true}, "failover": {Failover: true},
		"tls": {TLS: secure}, "h2c": {HTTP2: true}, "h2": {HTTP2: true, TLS: secure},
	} {
		t.Run(name, func(t *testing.T) { test(t, cfg) })
	}
}

func TestDroppedConnectionFailsWithoutRetry(t *testing.T) {
	test := func(t *testing.T, cfg Config) {
		s := addServer(t, &cfg, func(s *server, _ http.ResponseWriter, n int64) {
			if n == 3 {
				s.CloseClientConnections()
			}
		})
		got := sendFive(t, cfg, Request{}, 1)
		if len(got) != 5 || s.requests.Load() != 5 || got[2].Stage != Unanswered || got[2].Reused == cfg.Fresh {
			t.Errorf("the server got %d requests: %s", s.requests.Load(), got)
		}
	}
	forEachTransport(t, test)
	t.Run("h2c with failover", func(t *testing.T) { test(t, Config{HTTP2: true, Failover: true}) })
}

func TestSwitchDropsOneConnectionUnlessFailuresAreExpected(t *testing.T) {
	t.Setenv(dropVariable, "1")
	forEachTransport(t, func(t *testing.T, cfg Config) {
		addServer(t, &cfg, respondOK)
		if r := sendFive(t, cfg, Request{}, 1).Failed()[0]; r.Stage != Unanswered || r.Reused == cfg.Fresh {
			t.Errorf("reused=%t: %s", r.Reused, r)
		}
		cfg.MayFail = true
		if got := sendFive(t, cfg, Request{}, 0); len(got.Served()) != 5 {
			t.Error(got)
		}
	})
}

func TestOnlyACompleteAndCorrectResponseSucceeds(t *testing.T) {
	var cfg Config
	addServer(t, &cfg, func(_ *server, w http.ResponseWriter, n int64) {
		switch n {
		case 1:
			w.WriteHeader(http.StatusFound)
		case 2:
			w.Header().Set("Content-Length", fmt.Sprint(3*maxBodyBytes))
			w.Write(make([]byte, 2*maxBodyBytes))
		case 3:
			w.Header().Set("X-Worker", "wrong")
		}
	})
	got := sendFive(t, cfg, Request{Check: func(r Record) error {
		if r.Worker == "wrong" {
			return errors.New("wrong worker")
		}
		return nil
	}}, 3)
	if got[1].Stage != Truncated || len(got[3:].Served()) != 2 {
		t.Error(got)
	}
}

func TestClientGivesUpAfterItsTimeout(t *testing.T) {
	cfg := Config{Timeout: 5 * time.Millisecond, MayFail: true}
	addServer(t, &cfg, func(*server, http.ResponseWriter, int64) { <-t.Context().Done() })
	if got := sendFive(t, cfg, Request{}, 0); len(got.Failed()) != 5 {
		t.Error(got)
	}
}

func TestFailoverRecordsEachAttempt(t *testing.T) {
	cfg := Config{Failover: true}
	first, second := addServer(t, &cfg, respondOK), addServer(t, &cfg, respondOK)
	first.Close()
	if got := sendFive(t, cfg, Request{}, 0); len(got.Served()) != 5 || len(got.Excused()) != 3 {
		t.Error(got)
	}
	second.Close()
	sendFive(t, cfg, Request{}, 5)
}

// A server can send GOAWAY long before it closes the connection, which takes no request meanwhile.
func TestFailoverLeavesConnectionAfterGOAWAY(t *testing.T) {
	cfg := Config{HTTP2: true, Failover: true}
	s := addServer(t, &cfg, func(_ *server, w http.ResponseWriter, n int64) {
		if n == 2 {
			w.Header().Set("Connection", "close") // net/http sends GOAWAY instead
			http.NewResponseController(w).Flush()
			<-t.Context().Done()
		}
	})
	client := NewClient(cfg)
	defer client.Close()
	target := client.Target()
	client.SendTo(target, Request{})

	// An unfinished response keeps the connection open.
	idle := client.pool.take(target)
	request, _ := http.NewRequest(http.MethodGet, s.URL, nil)
	response, err := idle.http2.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	for idle.http2.Available() > 0 {
		time.Sleep(time.Millisecond)
	}
	client.pool.put(idle)

	r := client.SendTo(target, Request{Method: http.MethodPost, Body: "order"})
	if !r.IsServed() || r.Reused || s.requests.Load() != 3 {
		t.Errorf("the server got %d requests, reused=%t: %s", s.requests.Load(), r.Reused, r)
	}
}

func TestKillsExcuseOnlyWhatTheyCause(t *testing.T) {
	var l Load
	l.ExpectReplicaKill("killed")
	l.ExpectWorkerKill()
	for _, x := range []struct {
		target, method   string
		stage            Stage
		status           int
		excused, retried bool
	}{
		{"killed", "GET", Unanswered, 0, true, true},
		{"killed", "POST", NotSent, 0, true, true},
		{"killed", "POST", Unanswered, 0, true, false},
		{"killed", "GET", Truncated, 0, true, false},
		{"killed", "GET", Complete, 502, false, false},
		{"other", "GET", Unanswered, 0, false, false},
		{"other", "POST", Complete, 502, true, false},
		{"other", "POST", Complete, 503, false, false},
	} {
		got := l.exceptionFor(Record{Request: Request{Method: x.method}, Target: x.target, Stage: x.stage, Status: x.status, Err: errors.New("failed")})
		if (got.name != "") != x.excused || got.retries != x.retried {
			t.Errorf("%+v: got %q, retries=%t", x, got.name, got.retries)
		}
	}
}

func TestRecordsShowMovedLostAndMiscountedSessions(t *testing.T) {
	responses := []struct {
		worker, id string
		count      int
	}{{"w1", "a", 1}, {"w1", "a", 2}, {"w2", "a", 3}, {"w2", "b", 1}, {"w2", "b", 3}}
	cfg := Config{Sessions: true}
	addServer(t, &cfg, func(_ *server, w http.ResponseWriter, n int64) {
		x := responses[n-1]
		w.Header().Set("X-Worker", x.worker)
		http.SetCookie(w, &http.Cookie{Name: sessionCookie, Value: x.id})
		fmt.Fprintf(w, "session %s count %d", x.id, x.count)
	})
	for i, r := range sendFive(t, cfg, Request{Counted: true}, 1) {
		if r.Moved != (i == 2 || i == 3) || r.Lost != (i == 3) || r.IsFailed() != (i == 4) {
			t.Errorf("request %d: moved=%t, lost=%t: %s", i, r.Moved, r.Lost, r)
		}
	}
}

func TestSlowVisitsDoNotDelayArrivals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, got := time.Now(), make([]time.Duration, 3)
		Run(t, Config{Rate: 1, Visit: func(c *Client) {
			got[c.ID] = time.Since(began)
			c.Pause(time.Hour)
		}}, 3*time.Second)
		if want := []time.Duration{0, time.Second, 2 * time.Second}; !slices.Equal(got, want) {
			t.Errorf("arrivals after %v, want %v", got, want)
		}
	})
}
