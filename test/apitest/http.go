package apitest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

// A Response is the result of Get or Do.
type Response struct {
	Code   int
	Header http.Header
	Body   string
}

func Get(t *testing.T, url string, header ...string) Response {
	return Do(t, "GET", url, header...)
}

func Do(t *testing.T, method, url string, header ...string) Response {
	t.Helper()
	r, err := http.NewRequest(method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		switch header[i] {
		case "":
		case "Host":
			r.Host = header[i+1]
		default:
			r.Header.Set(header[i], header[i+1])
		}
	}
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return Response{resp.StatusCode, resp.Header, string(b)}
}

// Send sends a request with the given body and header pairs, and returns the status code and
// the decoded response.
func Send(t *testing.T, method, url, body string, header ...string) (int, map[string]any) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	for i := 0; i < len(header); i += 2 {
		if r.Header.Set(header[i], header[i+1]); header[i] == "Host" {
			r.Host = header[i+1]
		}
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var got map[string]any
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil {
		t.Fatalf("%s %s: %d: %v", method, url, resp.StatusCode, err)
	}
	return resp.StatusCode, got
}

// Serve serves the admin API on loopback until the test ends, and returns its address. The queries replace the
// endpoints with their patterns.
func Serve(t *testing.T, admin http.Handler, queries map[string]func() any) string {
	mux := http.NewServeMux()
	mux.Handle("/", admin)
	for pattern, query := range queries {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(query())
		})
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// Loopback is the value for admin.Config.Allowed.
var Loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
