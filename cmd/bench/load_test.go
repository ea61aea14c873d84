//go:build linux

package main

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == floor {
		os.Exit(run(os.Args[1:]))
	}
	goleak.VerifyTestMain(m)
}

// listen runs serve on a loopback listener until the test ends, and returns the address.
func listen(t *testing.T, serve func(net.Listener)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	group.Go(func() { serve(l) })
	t.Cleanup(func() {
		l.Close()
		group.Wait()
	})
	return l.Addr().String()
}

// startOrigins starts a worker that serves HTTP, HTTPS and HTTP/2.
func startOrigins(t *testing.T) (plain, secure, h2 string, cert certificate) {
	t.Helper()
	cert, err := newCertificate(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(cert.cert, cert.key)
	if err != nil {
		t.Fatal(err)
	}
	plain = listen(t, func(l net.Listener) { serveWorker(l, newWorkerServer("w1", 0, new(streamSet))) })
	conf := &tls.Config{Certificates: []tls.Certificate{pair}}
	secure = listen(t, func(l net.Listener) { serveWorker(tls.NewListener(l, conf), newWorkerServer("w1", 0, new(streamSet))) })
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && (len(body) == 0 || bytes.Equal(body, pattern(postBody))) {
			w.Write(wantBody(r.URL.Path))
		}
	})}
	t.Cleanup(func() { server.Close() })
	h2 = listen(t, func(l net.Listener) { server.ServeTLS(l, cert.cert, cert.key) })
	return plain, secure, h2, cert
}

// Every kind of load works directly against the workers, without a proxy.
func TestEveryLoadKindWorksWithoutProxy(t *testing.T) {
	testenv.SkipIfShort(t)
	plain, secure, h2, cert := startOrigins(t)
	for name, j := range map[string]Job{
		"keep-alive": {Kind: "http", Path: pathKB},
		"100 KB":     {Kind: "http", Path: path100KB},
		"upload":     {Kind: "http", Method: "POST", Path: pathSink, Body: postBody},
		"connect":    {Kind: "http", Path: pathKB, NewConn: true},
		"rate":       {Kind: "http", Path: pathKB, Rate: 500},
		"websocket":  {Kind: "http", Path: pathEcho},
		"TLS":        {Kind: "tls", Path: pathKB, Address: secure},
		"handshakes": {Kind: "tls", Path: pathKB, Address: secure, NewConn: true},
		"HTTP/2":     {Kind: "h2", Path: pathKB, Address: h2, Streams: 2},
		"100 KB h2":  {Kind: "h2", Path: path100KB, Address: h2, Streams: 3},
		"rate h2":    {Kind: "h2", Path: pathKB, Address: h2, Streams: 2, Rate: 500},
		"upload h2":  {Kind: "h2", Path: pathSink, Address: h2, Streams: 100, Method: "POST", Body: postBody},
	} {
		t.Run(name, func(t *testing.T) {
			j.PID, j.Clients, j.CA, j.Cookies = os.Getpid(), 4, cert.der, []string{"JSESSIONID=1.w1"}
			j.Warm, j.Measure = 20*time.Millisecond, 200*time.Millisecond
			if j.Address == "" {
				j.Address = plain
			}
			if j.Method == "" {
				j.Method = http.MethodGet
			}
			r := runLoad(t, &j)
			// On a busy host, a short measurement can end before any response completes.
			for r.Requests == 0 && j.Measure < 10*time.Second {
				j.Measure *= 4
				r = runLoad(t, &j)
			}
			if r.Err != "" || r.Requests == 0 || r.Total < r.Requests || r.Seconds < 0.2 || r.RSS == 0 {
				t.Fatalf("%+v", r)
			}
			if j.Rate > 0 && (r.Latency.P50 <= 0 || r.Latency.P99 < r.Latency.P50) {
				t.Errorf("latency %+v", r.Latency)
			}
		})
	}
	for kind, address := range map[string]string{"http": plain, "tls": secure, "h2": h2} {
		j := Job{Kind: kind, Address: address, PID: os.Getpid(), Method: http.MethodGet, Path: pathKB, CA: cert.der,
			Clients: 4, Streams: 1, Limit: 200, Measure: time.Hour}
		if r := runLoad(t, &j); r.Err != "" || r.Total < 200 || r.Total > 200+2*j.Clients {
			t.Errorf("%s with a limit of 200 responses: %+v", kind, r)
		}
		j.Limit, j.Idle, j.Measure = 0, 20, 10*time.Millisecond
		if r := runLoad(t, &j); r.Err != "" || r.Requests != 20 || r.Total != 40 || r.Before == 0 {
			t.Errorf("%s: %+v", kind, r)
		}
	}
}

// An idle load passes if the proxy relays everything. It fails if the proxy drops later data from
// the workers, or keeps a worker connection open after its client has disconnected.
func TestIdleLoadDetectsBrokenStreams(t *testing.T) {
	for _, path := range []string{pathEcho, pathEvents, pathPoll} {
		for _, fault := range []string{"", "after being idle", "disconnected"} {
			t.Run(path+" "+fault, func(t *testing.T) {
				worker := listen(t, func(l net.Listener) { serveWorker(l, newWorkerServer("w1", 0, new(streamSet))) })
				j := Job{Kind: "http", Worker: worker, PID: os.Getpid(), Method: http.MethodGet, Path: path,
					Clients: 2, Idle: 6, DrainTimeout: streamTimeout}
				if fault == "disconnected" {
					j.DrainTimeout = 10 * time.Millisecond
				}
				j.Address = startFaultyRelay(t, &j, fault)
				r := runLoad(t, &j)
				succeeded := r.Err == "" && r.Requests == j.Idle && r.Before != 0 && r.Disconnect > 0
				if (fault == "" && !succeeded) || !strings.Contains(r.Err, fault) {
					t.Errorf("%+v", r)
				}
			})
		}
	}
}

// startFaultyRelay relays the connections of an idle load to its worker. The fault applies to the
// connections after the warm-up.
func startFaultyRelay(t *testing.T, j *Job, fault string) (address string) {
	// A healthy stream carries this many bytes before it becomes idle.
	_, echo := echoFrames()
	beforeIdle := map[string]int{pathEcho: len(upgradeResponse(websocketKey)) + len(echo), pathEvents: len(eventStreamStart)}[j.Path]
	return listen(t, func(l net.Listener) {
		var group sync.WaitGroup
		defer group.Wait()
		for n := 0; ; n++ {
			client, err := l.Accept()
			if err != nil {
				return
			}
			defer client.Close()
			worker, err := net.Dial("tcp", j.Worker)
			if err != nil {
				t.Error(err)
				return
			}
			defer worker.Close()
			faulty := n >= j.Clients
			group.Go(func() {
				io.Copy(worker, client)
				if !faulty || fault != "disconnected" {
					worker.Close()
				}
			})
			group.Go(func() {
				if faulty && fault == "after being idle" {
					io.CopyN(client, worker, int64(beforeIdle))
					worker.Read(make([]byte, 1))
					client.Close()
				}
				io.Copy(client, worker)
			})
		}
	})
}

// runLoad runs j on its own thread, as the child process does.
func runLoad(t *testing.T, j *Job) (r Result) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		var err error
		if r, err = j.run(); err != nil {
			r.Err = err.Error()
		}
	}()
	<-done
	return r
}

// A load fails if any response is invalid.
func TestInvalidResponseFailsLoad(t *testing.T) {
	testenv.SkipIfShort(t)
	right := string(newWorkerServer("w1", 0, new(streamSet)).kb)
	late := 300 * time.Millisecond
	for name, c := range map[string]struct {
		answer string // the response to every request
		close  bool   // close the connection immediately
		idle   bool   // close the connection between requests
		says   string
	}{
		"status":     {answer: strings.Replace(right, "200 OK", "502 Bad Gateway", 1), says: "unexpected response"},
		"byte":       {answer: right[:len(right)-1] + "?", says: "wrong body"},
		"too much":   {answer: right + "?", says: "after the response"},
		"short":      {answer: right[:len(right)-5], close: true, says: "closed after 1019 bytes"},
		"nothing":    {answer: "", close: true, says: "closed after 0 bytes"},
		"silence":    {answer: right[:len(right)-5], says: "no response"},
		"idle close": {answer: right, idle: true, says: "connection closed while idle"},
	} {
		t.Run(name, func(t *testing.T) {
			address := listen(t, func(l net.Listener) {
				var group sync.WaitGroup
				defer group.Wait()
				for {
					conn, err := l.Accept()
					if err != nil {
						return
					}
					group.Go(func() {
						defer conn.Close()
						b := make([]byte, 4096)
						for {
							if _, err := conn.Read(b); err != nil {
								return
							}
							io.WriteString(conn, c.answer)
							if c.close || c.idle {
								return
							}
						}
					})
				}
			})
			j := Job{Kind: "http", Address: address, PID: os.Getpid(), Method: http.MethodGet, Path: pathKB,
				Clients: 1, Measure: late, DrainTimeout: late}
			if c.idle {
				// Send one request per second, so that the connection is idle when the server
				// closes it. The load then fails long before the minute is over.
				j.Rate, j.Measure = 1, time.Minute
			}
			if r := runLoad(t, &j); !strings.Contains(r.Err, c.says) {
				t.Errorf("%q, not %q", r.Err, c.says)
			}
		})
	}
}

func TestInvalidHTTP2ResponseFailsLoad(t *testing.T) {
	cert, err := newCertificate(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	right := wantBody(pathKB)
	for says, answer := range map[string]func(w http.ResponseWriter, r *http.Request){
		"unexpected response 502":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		"wrong body":                func(w http.ResponseWriter, _ *http.Request) { w.Write(append(right[:len(right)-1:len(right)-1], '?')) },
		"Content-Length":            func(w http.ResponseWriter, _ *http.Request) { w.Write(right[1:]) },
		"response body has 0 bytes": func(w http.ResponseWriter, _ *http.Request) { w.(http.Flusher).Flush() },
		"RST_STREAM":                func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"without a response":        func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		server := &http.Server{Handler: http.HandlerFunc(answer)}
		address := listen(t, func(l net.Listener) { server.ServeTLS(l, cert.cert, cert.key) })
		j := Job{Kind: "h2", Address: address, PID: os.Getpid(), Method: http.MethodGet, Path: pathKB, CA: cert.der,
			Clients: 1, Streams: 2, Measure: 200 * time.Millisecond, DrainTimeout: 200 * time.Millisecond}
		if r := runLoad(t, &j); !strings.Contains(r.Err, says) {
			t.Errorf("%q, not %q", r.Err, says)
		}
		server.Close()
	}
}

func TestWorkerRejectsCorruptUpload(t *testing.T) {
	address := listen(t, func(l net.Listener) { serveWorker(l, newWorkerServer("w1", 0, new(streamSet))) })
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	body := pattern(postBody)
	body[postBody-1]++
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", pathSink, postBody, body)
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	if b, err := io.ReadAll(conn); err == nil && len(b) > 0 {
		t.Errorf("a wrong upload was answered %q", b)
	}
}
