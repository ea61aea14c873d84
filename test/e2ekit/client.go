package e2ekit

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/loadgen"
)

// browserHost is the host of a browser's requests, unless they name another.
const browserHost = "shop.example"

// StartBrowsers starts clients with sessions, which together send rate requests per second. Each
// uses the requests and the targets in turn.
func StartBrowsers(t testing.TB, targets []string, clients int, rate float64, requests []loadgen.Request) *loadgen.Load {
	return loadgen.Start(t, loadgen.Config{
		Targets: targets, Clients: clients, Rate: rate, Host: browserHost, Sessions: true, Visit: loadgen.Browse(requests...),
	})
}

// NewBrowser returns a client with a session, for single requests.
func NewBrowser() *loadgen.Client {
	return loadgen.NewClient(loadgen.Config{Host: browserHost, Sessions: true})
}

// Get sends a GET request on a new connection and returns the response's status and X-Worker
// header.
func Get(addr, path, cookie string) (status int, worker string, err error) {
	return localcluster.Get(addr, path, cookie)
}

// SendWithID sends a request with an X-Id header. The worker must respond with the ID, an arrival
// count of 1 and the request body.
func SendWithID(me *localcluster.User, method, path, id string) error {
	body := ""
	if method == http.MethodPost {
		body = "this is " + id
	}
	resp, got, err := me.Send(method, fmt.Sprintf("%s %s HTTP/1.1\r\nHost: localhost\r\nX-Id: %s\r\nContent-Length: %d\r\n\r\n%s", method, path, id, len(body), body))
	if err != nil {
		return fmt.Errorf("%s %s: %w", method, id, err)
	}
	if want := id + " 1 " + body; resp.StatusCode != http.StatusOK || string(got) != want {
		return fmt.Errorf("%s %s: %s %q, want %q", method, id, resp.Status, got, want)
	}
	return nil
}

// Fetch sends a GET request with header lines, and returns the response without its body.
func Fetch(t testing.TB, address, target string, headers ...string) *http.Response {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\n%s\r\n", target, strings.Join(append(headers, "Host: localhost\r\n"), "\r\n"))
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

// CheckResponseStatus requests path from the first replica, and checks the status code.
func CheckResponseStatus(t *testing.T, c *Cluster, path string, want int) {
	t.Helper()
	if got, _, err := Get(c.Replicas[0].Traffic, path, ""); got != want {
		t.Errorf("GET %s: %d (%v), want %d", path, got, err, want)
	}
}

// CheckHostStatus requests /shop/ from the first replica under a host name, and checks the
// status code.
func CheckHostStatus(t *testing.T, c *Cluster, host string, want int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.Replicas[0].Traffic+"/shop/", nil)
	c.Must(err)
	request.Host, request.Close = host, true
	response, err := http.DefaultClient.Do(request)
	c.Must(err)
	response.Body.Close()
	if response.StatusCode != want {
		t.Errorf("%s: status %d, want %d", host, response.StatusCode, want)
	}
}
