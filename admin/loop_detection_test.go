package admin

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/internal/loopdetect"
)

// If the admin port is mistakenly registered as a worker, its response to a replica's health check
// identifies it as an admin port. The health check needs no token.
func TestCheckByReplica(t *testing.T) {
	url := startServer(t, func(c *testConfig) {
		c.Tokens = []Token{}
	})
	for _, c := range []struct {
		method, path, check string
		status              int
		replica             string
	}{
		{"GET", "/health/live", loopdetect.Name("one"), loopdetect.Status, "admin lb1"},
		{"HEAD", "/x", loopdetect.Name("one"), loopdetect.Status, "admin lb1"},
		{"OPTIONS", "*", loopdetect.Name("one"), loopdetect.Status, "admin lb1"},
		{"OPTIONS", "*", "", 200, ""},
		{"GET", "/health/live", loopdetect.Name("two"), 200, ""},
	} {
		q, _ := http.NewRequest(c.method, url, nil)
		q.URL.Path = c.path
		if c.path == "*" {
			q.URL.Path, q.URL.Opaque = "", "*"
		}
		q.Header.Set(loopdetect.Check, c.check)
		a, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if got := a.Header.Get(loopdetect.Replica); a.StatusCode != c.status || got != c.replica {
			t.Errorf("%s %s %q: %d, %q", c.method, c.path, c.check, a.StatusCode, got)
		}
	}
}

func TestRootRedirectsWithoutConsole(t *testing.T) {
	for url, want := range map[string]string{
		startServer(t, withManager): ManagerPath,
		startServer(t, nil):         "/api/v1/status",
	} {
		base, _ := http.NewRequest("GET", url, nil)
		base.URL.Path = "/"
		a, err := http.DefaultTransport.RoundTrip(base)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if a.StatusCode != 302 || a.Header.Get("Location") != want {
			t.Errorf("%d to %s, want %s", a.StatusCode, a.Header.Get("Location"), want)
		}
	}
}
