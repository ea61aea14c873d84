package mcmp

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/loopdetect"
)

// A replica that probes this port as if it were a worker gets the loop detection response, even
// without a token. Other clusters and other clients do not.
func TestCheckByReplica(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) {
		c.Cluster = func() string { return "one" }
		c.Tokens = []string{"secret"}
	})
	for _, c := range []struct {
		method, check string
		status        int
		replica       string
	}{
		{"GET", loopdetect.Name("one"), loopdetect.Status, "mcmp lb1"},
		{"HEAD", loopdetect.Name("one"), loopdetect.Status, "mcmp lb1"},
		{"OPTIONS", loopdetect.Name("one"), loopdetect.Status, "mcmp lb1"},
		{"GET", loopdetect.Name("two"), 403, ""},
		{"GET", "", 403, ""},
	} {
		q, _ := http.NewRequest(c.method, "http://"+r.addr+"/", nil)
		q.Header.Set(loopdetect.Check, c.check)
		a, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if got := a.Header.Get(loopdetect.Replica); a.StatusCode != c.status || got != c.replica {
			t.Errorf("%s %q: %d, %q", c.method, c.check, a.StatusCode, got)
		}
	}
}

func TestBrowserIsPointedToManagerPage(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) {
		c.Manager = func(host string) string { return "http://" + host + ":7302/page" }
	})
	a, err := http.Get("http://" + r.addr + "/mod_cluster_manager")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	text, _ := io.ReadAll(a.Body)
	if a.StatusCode != 405 || !strings.Contains(string(text), "The manager page is at http://127.0.0.1:7302/page\n") {
		t.Errorf("%d %s", a.StatusCode, text)
	}
}
