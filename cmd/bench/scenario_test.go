//go:build linux

package main

import (
	"bytes"
	"crypto/rsa"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// startHandler serves h over HTTP and HTTPS, and returns a job with the address for its kind.
func startHandler(t *testing.T, j Job, newCert func(dir string) (certificate, error), h http.HandlerFunc) *Job {
	t.Helper()
	cert, err := newCert(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: h}
	t.Cleanup(func() { server.Close() })
	j.Address = listen(t, func(l net.Listener) {
		if j.usesTLS() {
			server.ServeTLS(l, cert.cert, cert.key)
		} else {
			server.Serve(l)
		}
	})
	j.PID, j.CA = os.Getpid(), cert.der
	return &j
}

func TestStaticFilesAreRequestedInTurnAndVerified(t *testing.T) {
	const count, first = 2 * fileContents, fileContents - 20 // the requests reach both files and links
	dir := t.TempDir()
	if err := writeStaticFiles(dir, count); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"http", "h2"} {
		var seen sync.Map
		var corrupt atomic.Bool
		var small, large atomic.Int64
		j := startHandler(t, Job{Kind: kind, Method: "GET", Path: pathFiles, First: first, Clients: 2, Streams: 2, Limit: 50, Measure: time.Minute},
			newCertificate, func(w http.ResponseWriter, r *http.Request) {
				content, err := os.ReadFile(dir + "/www" + r.URL.Path)
				if _, again := seen.LoadOrStore(r.URL.Path, true); err != nil || (again && !corrupt.Load()) {
					t.Errorf("%s: %s: requested again: %t, %v", kind, r.URL.Path, again, err)
					return
				}
				if len(content) > 64<<10 {
					large.Add(1)
				} else {
					small.Add(1)
				}
				if corrupt.Load() {
					content[len(content)-1]++
				}
				http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
			})
		if r := runLoad(t, j); r.Err != "" || r.Total < 50 || small.Load() == 0 || large.Load() == 0 {
			t.Errorf("%s: %d small and %d large files, %+v", kind, small.Load(), large.Load(), r)
		}
		corrupt.Store(true)
		if r := runLoad(t, j); !strings.Contains(r.Err, "wrong body") {
			t.Errorf("%s with corrupt files: %+v", kind, r)
		}
	}
}

// At a fixed rate, a connection sends further requests while the first has no response.
func TestHTTP2AtFixedRateDoesNotWaitForResponses(t *testing.T) {
	var arrived atomic.Int64
	third := make(chan struct{})
	j := startHandler(t, Job{Kind: "h2", Method: "GET", Path: pathKB, Clients: 1, Streams: 3, Rate: 100, Limit: 10, Measure: 20 * time.Second},
		newCertificate, func(w http.ResponseWriter, r *http.Request) {
			if arrived.Add(1) == 3 {
				close(third)
			}
			select {
			case <-third:
				w.Write(wantBody(pathKB))
			case <-r.Context().Done():
			}
		})
	start := time.Now()
	if r := runLoad(t, j); r.Err != "" || r.Total < 10 || time.Since(start) < 90*time.Millisecond {
		t.Errorf("after %s: %+v", time.Since(start), r)
	}
}

func TestWorkerDelaysOnlySlowPaths(t *testing.T) {
	s := newWorkerServer("w1", 0, new(streamSet))
	s.delay = delayRange{30 * time.Millisecond, 40 * time.Millisecond}
	for _, path := range []string{pathSlow, contextReal + browserResources[0].path} {
		start := time.Now()
		if s.responseToGet(path, nil); time.Since(start) < s.delay.Min {
			t.Errorf("%s took only %s", path, time.Since(start))
		}
	}
	s.delay = delayRange{time.Hour, time.Hour}
	s.responseToGet(pathKB, nil)
}

func TestOpenedConnectionsAreCounted(t *testing.T) {
	for _, newConn := range []bool{false, true} {
		worker := listen(t, func(l net.Listener) { serveWorker(l, newWorkerServer("w1", 0, new(streamSet))) })
		r := runLoad(t, &Job{Kind: "http", Address: worker, Worker: worker, PID: os.Getpid(), Method: "GET", Path: pathKB,
			Sites: siteCount, Clients: 1, Rate: 1000, NewConn: newConn, Limit: 20, Measure: time.Minute})
		if r.Err != "" || (newConn && r.Opened < 20) || (!newConn && r.Opened != 1) {
			t.Errorf("a connection per request: %t, %+v", newConn, r)
		}
	}
}

// An upload cannot be faster than the link, or than the receiver's window per round trip.
func TestUploadIsLimitedByLink(t *testing.T) {
	testenv.SkipIfShort(t)
	const window = 1 << 20 // of net/http
	for name, c := range map[string]struct {
		link  link
		least time.Duration
	}{
		"bandwidth":  {link{0, 8 * uploadBody}, time.Second},
		"round trip": {link{16 * time.Millisecond, 1000 * uploadBody}, uploadBody / window * 16 * time.Millisecond},
	} {
		j := startHandler(t, Job{Kind: "h2", Method: "POST", Path: pathUpload, Body: uploadBody, Clients: 1, Link: c.link},
			newCertificate, func(w http.ResponseWriter, r *http.Request) {
				if n, _ := io.Copy(io.Discard, r.Body); n == uploadBody {
					w.Write(wantBody(pathUpload))
				}
			})
		if r := runLoad(t, j); r.Err != "" || r.Seconds < c.least.Seconds() {
			t.Errorf("%s: %+v, want at least %s", name, r, c.least)
		}
	}
}

func TestBurstReportsLongestWaitOfConnectedClient(t *testing.T) {
	const stall = 100 * time.Millisecond
	var probed atomic.Bool
	var clients sync.Map
	j := startHandler(t, Job{Kind: "tls", Method: "GET", Path: pathKB, Clients: 10, Burst: true},
		newRSACertificate, func(w http.ResponseWriter, r *http.Request) {
			clients.Store(r.RemoteAddr, true)
			if !probed.Swap(true) {
				time.Sleep(stall)
			}
			w.Write(wantBody(pathKB))
		})
	r := probeDuring(t.Context(), j, func() Result {
		for !probed.Load() {
			time.Sleep(time.Millisecond)
		}
		return runLoad(t, j)
	})
	connections := 0
	for range clients.Range {
		connections++
	}
	if r.Err != "" || r.LongestWait < stall || connections != 11 || r.Total < 11 {
		t.Errorf("%d connections, %+v", connections, r)
	}
}

func TestRSACertificateHasRSAKey(t *testing.T) {
	cert, err := newRSACertificate(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(cert.both, cert.both)
	if key, ok := pair.PrivateKey.(*rsa.PrivateKey); err != nil || !ok || key.N.BitLen() != 2048 {
		t.Errorf("%T, %v", pair.PrivateKey, err)
	}
}

// Each scenario has its own metric in the summary and on the page, including those that are never
// pinned.
func TestScenariosReportTheirOwnMetrics(t *testing.T) {
	good := Result{Requests: 100, Seconds: 1, CPU: 0.01, Opened: 1, LongestWait: 10 * time.Millisecond}
	bad := Result{Requests: 100, Seconds: 4, CPU: 0.08, Opened: 30, LongestWait: 80 * time.Millisecond}
	for name, row := range map[string]string{
		"everyday":      "| 100.0 | 100.0 | 800.0 | 8.00 |",
		"many-clients":  "| 100.0 | 100.0 | 800.0 | 8.00 |",
		"h2-upload":     "| 1,000 | 1,000 | 4,000 | 4.00 |",
		"tls-burst":     "| 1,000 / 10 | 1,000 / 10 | 4,000 / 80 | 8.00 |",
		"https-workers": "| 1.0 | 1.0 | 30.0 |",
		"idle-trio":     "| 1.00 | 2.00 |",
	} {
		selected, err := selectByName("scenario", name, allScenarios(), func(s *scenario) string { return s.name })
		if err != nil {
			t.Fatal(err)
		}
		s := selected[0]
		o := &Outcome{Scenario: name, Kind: s.kind(), Series: pinned, Cells: []*Cell{{Peer: "quorate", Rounds: []Result{bad}}}}
		if s.allCPUs {
			o.Series = unpinned
		}
		for _, p := range []string{"haproxy", "nginx", against} {
			if (p == against) == s.trio {
				o.Cells = append(o.Cells, &Cell{Peer: p, Rounds: []Result{good}})
			}
		}
		r := &Report{Outcomes: []*Outcome{o}}
		wantCode := 3
		if s.trio { // it has no goal to miss
			wantCode = 0
		}
		if page := string(append(r.markdown(summaryPage), r.markdown(resultsPage)...)); r.exitCode() != wantCode || !strings.Contains(page, row) {
			t.Errorf("%s: exit code %d, want %d and the row %s in\n%s", name, r.exitCode(), wantCode, row, page)
		}
	}
}

func TestCacheScenariosCompareTheProxiesThatCache(t *testing.T) {
	list := cacheScenarios()
	names := map[string]bool{}
	for _, sc := range list {
		names[sc.name] = true
		if len(wantBody(sc.job.Path)) < 1<<10 || !sc.includesPeer(&peer{name: "haproxy"}) || sc.includesPeer(&peer{name: "caddy", slow: true}) {
			t.Errorf("%s has no page, or the wrong peers", sc.name)
		}
	}
	if len(names) != 12 || !names["h2-cache-300k-gzip"] {
		t.Errorf("the scenarios are %v", names)
	}
}
