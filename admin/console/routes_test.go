package console

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
)

func TestEveryPageRequiresAToken(t *testing.T) {
	pages := New(Config{}).Pages()
	base := startAdmin(t, admin.Config{Console: pages, Tokens: []admin.Token{{Name: "ops", Role: "admin"}}})
	for pattern := range pages {
		resp, err := http.Get(base + strings.NewReplacer("GET ", "", "{$}", "", "{route}", "w1").Replace(pattern))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s: %d", pattern, resp.StatusCode)
		}
	}
}

func TestHeadOfLivePageCompletes(t *testing.T) {
	conn, err := net.Dial("tcp", strings.TrimPrefix(startConsole(t, nil).URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	io.WriteString(conn, "HEAD / HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\nConnection: close\r\n\r\n")
	if response, err := io.ReadAll(conn); err != nil || !strings.Contains(string(response), "Content-Type: text/event-stream") {
		t.Errorf("%q, %v", response, err)
	}
}

func TestWorkerNamesThatAreNotPathSegments(t *testing.T) {
	for _, name := range []string{".", "..", "/"} {
		base := startConsole(t, func(c *Config) {
			c.Workers = func() api.Workers {
				return api.Workers{Workers: []api.Worker{{Route: name, Status: "unreachable"}}}
			}
		}).URL
		assertPageContains(t, base+new(request).Worker(name)+"&q=x", `data-worker="`+name+`"`, `<input type="hidden" name="route" value="`+name+`">`)
		if got, want := (&actionDialog{Do: "hold", Worker: name}).apiRequest(), "POST /api/v1/workers/-/hold?route="+url.QueryEscape(name); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestLinksToTheSamePageKeepEscapes(t *testing.T) {
	u, _ := url.Parse("/workers/a%2Fb")
	if got := (&request{Request: &http.Request{URL: u}}).With("page", "2"); got != "/workers/a%2Fb?page=2" {
		t.Errorf("got %s", got)
	}
}
