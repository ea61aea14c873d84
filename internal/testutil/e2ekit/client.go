package e2ekit

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
)

// StartClients starts clients that send requests until Users.End is called or the test ends.
func StartClients(t testing.TB, c localcluster.UsersConfig) *localcluster.Users {
	u := localcluster.StartUsers(c)
	t.Cleanup(func() { u.End() })
	return u
}

// WaitRequests waits until the clients have sent n requests in total.
func WaitRequests(t testing.TB, u *localcluster.Users, n int) {
	t.Helper()
	WaitFor(t, Timeout, "requests", func() error {
		if got := u.SoFar(); got < n {
			return fmt.Errorf("%d of %d", got, n)
		}
		return nil
	})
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
