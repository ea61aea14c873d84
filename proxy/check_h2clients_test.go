//go:build check

package proxy

import (
	"crypto/tls"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/websocket"
)

// An h2Site is an HTTP/2-only Proxy in front of a worker with an endpoint for each test.
type h2Site struct {
	*rig
	plain, secure string // the listeners' addresses
	cert          testcert.Certificate
	certFile      string
}

func startH2Site(t *testing.T) *h2Site {
	mux := http.NewServeMux()
	mux.HandleFunc("/bytes/{n}", func(w http.ResponseWriter, q *http.Request) {
		n, _ := strconv.Atoi(q.PathValue("n"))
		w.Header().Set("Content-Length", strconv.Itoa(n))
		io.CopyN(w, zeros{}, int64(n))
	})
	mux.HandleFunc("/sum", func(w http.ResponseWriter, q *http.Request) {
		sum := crc32.NewIEEE()
		n, err := io.Copy(sum, q.Body)
		if err != nil {
			return // the client will report the error
		}
		fmt.Fprintf(w, "%d %08x%s", n, sum.Sum32(), q.Trailer.Get("X-Sum"))
	})
	mux.HandleFunc("/refuses", func(w http.ResponseWriter, q *http.Request) { w.WriteHeader(403) })
	mux.Handle("/echo", websocket.Server{Handler: func(c *websocket.Conn) { io.Copy(c, c) }})
	worker1 := httptest.NewServer(mux)
	t.Cleanup(worker1.Close)

	s := &h2Site{cert: testcert.New("127.0.0.1")}
	var err error
	if s.certFile, _, err = s.cert.Write(t.TempDir(), "site"); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.rig = startProxyWithLinger(t, patience, func(c *Config) {
		c.Listeners[0].Protocols = []string{"h2"}
		c.Listeners = append(c.Listeners, Listener{Listener: l, Protocols: []string{"h2"}, TLS: &tls.Config{Certificates: []tls.Certificate{s.cert.TLS}}})
		c.MaxStreams = 100
		c.Limits.HeaderBytes = 32 << 10
		c.Upstream.Upgrade.Protocols = []string{"websocket"}
	})
	s.plain, s.secure = "http://"+s.addr, "https://"+l.Addr().String()
	s.register("w1", &worker{addr: worker1.Listener.Addr().String()})
	return s
}

// zeros is an endless reader of zero bytes.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// runClient runs a client program and returns its output.
func runClient(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", name, args, err, out, &complaints)
	}
	return string(out)
}

// createUpload creates a file, and returns the response that the worker sends after receiving it.
func createUpload(t *testing.T, size int) (file, answer string) {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(i>>12 ^ i)
	}
	file = filepath.Join(t.TempDir(), "upload")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return file, fmt.Sprintf("%d %08x", size, crc32.ChecksumIEEE(b))
}

// TestCheckHTTP2Clients tests interoperability with real HTTP/2 clients.
func TestCheckHTTP2Clients(t *testing.T) {
	s := startH2Site(t)
	large, largeSum := createUpload(t, 100<<20)
	small, smallSum := createUpload(t, 200<<10)

	t.Run("curl", func(t *testing.T) {
		for server, how := range map[string]string{s.plain: "--http2-prior-knowledge", s.secure: "--http2"} {
			curl := func(args ...string) string {
				return runClient(t, "curl", append([]string{"-sS", "--cacert", s.certFile, how, "-w", " %{http_version} %{http_code}"}, args...)...)
			}
			if got := curl(server + "/sum"); got != "0 00000000 2 200" {
				t.Errorf("GET: %s", got)
			}
			if got := curl("-T", large, server+"/sum"); got != largeSum+" 2 200" {
				t.Errorf("100 MB up: %s, want %s", got, largeSum)
			}
			if got := curl("-o", "/dev/null", "-w", "%{size_download}", server+"/bytes/20000000"); got != "20000000" {
				t.Errorf("20 MB down: %s", got)
			}
			for range 5 { // repeat, because the amount that curl has uploaded before the 403 varies
				if got := curl("-T", large, server+"/refuses"); got != " 2 403" {
					t.Errorf("an upload that nobody wants: %s", got)
				}
			}
			if server == s.plain { // curl 7.88 multiplexes only over TLS
				continue
			}
			got := curl("-Z", "--parallel-max", "200", "-o", "/dev/null", "-w", "%{http_code} %{size_download}\n", server+"/bytes/[1000-1499]")
			if strings.Count(got, "200 1") != 500 {
				t.Errorf("500 at once: %s", got)
			}
		}
	})

	t.Run("h2load", func(t *testing.T) {
		for name, args := range map[string][]string{
			"many streams":        {"-n", "5000", "-c", "4", "-m", "100", s.secure + "/bytes/1000"},
			"more than agreed":    {"-n", "5000", "-c", "2", "-m", "500", s.plain + "/bytes/10"},
			"long answers":        {"-n", "500", "-c", "5", "-m", "20", s.plain + "/bytes/300000"},
			"small windows":       {"-n", "100", "-c", "5", "-m", "20", "-w", "10", "-W", "12", s.plain + "/bytes/30000"},
			"uploads":             {"-n", "500", "-c", "5", "-m", "20", "-d", small, s.secure + "/sum"},
			"uploads, not wanted": {"-n", "500", "-c", "5", "-m", "20", "-d", small, s.secure + "/refuses"},
		} {
			out := runClient(t, "h2load", args...)
			n := args[1]
			if !strings.Contains(out, fmt.Sprintf("requests: %s total, %s started, %s done, ", n, n, n)) || !strings.Contains(out, " 0 errored, 0 timeout") ||
				strings.Contains(out, " 0 failed") == strings.Contains(out, n+" 4xx") {
				t.Errorf("%s: %s", name, out)
			}
		}
	})

	t.Run("nghttp", func(t *testing.T) {
		for name, args := range map[string][]string{
			"priorities of RFC 7540": nil,
			"no priorities":          {"--no-dep"},
			"small windows":          {"-w", "3", "-W", "5"},
			"padding":                {"--padding", "255"},
			"a head in pieces":       {"--continuation"},
			"100 Continue":           {"--expect-continue"},
			"trailers":               {"--trailer", "x-sum: !", "--no-content-length"},
			"a small table":          {"-c", "64", "--encoder-header-table-size", "100"},
		} {
			want := smallSum
			if name == "trailers" {
				want += "!"
			}
			for _, server := range []string{s.plain, s.secure} {
				if got := runClient(t, "nghttp", append(args, "-y", "-d", small, server+"/sum")...); got != want {
					t.Errorf("%s: %q, want %q", name, got, want)
				}
			}
		}
	})

	t.Run("Go", func(t *testing.T) {
		transport := &http.Transport{Protocols: new(http.Protocols), TLSClientConfig: &tls.Config{RootCAs: s.cert.Pool()}}
		transport.Protocols.SetHTTP2(true)
		transport.Protocols.SetUnencryptedHTTP2(true)
		defer transport.CloseIdleConnections()
		client := &http.Client{Transport: transport}
		var all sync.WaitGroup
		for i := range 300 {
			all.Go(func() {
				server := []string{s.plain, s.secure}[i%2]
				resp, err := client.Post(server+"/sum", "", io.LimitReader(zeros{}, int64(1000*i)))
				if err != nil {
					t.Error(err)
					return
				}
				defer resp.Body.Close()
				if b, err := io.ReadAll(resp.Body); err != nil || resp.ProtoMajor != 2 || !strings.HasPrefix(string(b), fmt.Sprint(1000*i, " ")) {
					t.Errorf("%s %s %q %v", resp.Proto, resp.Status, b, err)
				}
			})
		}
		all.Wait()
	})

	t.Run("Java", func(t *testing.T) {
		javatest.Start(t, ".", nil, "testdata/clients/Http2.java", s.certFile, s.secure).Expect("done")
	})

	testenv.Eventually(t, "nothing is left", func() bool { return s.Stats().InFlight == 0 && s.Stats().ClientConnections == 0 })
}
