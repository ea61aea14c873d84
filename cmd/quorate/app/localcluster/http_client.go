package localcluster

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

// responseTimeout is how long a client waits for a response.
const responseTimeout = 30 * time.Second

// User is an HTTP client that, like a browser, keeps one connection open and can have a session.
type User struct {
	Conn   net.Conn // nil if not connected
	Reader *bufio.Reader

	cfg    *UsersConfig
	target int
	cookie string
	since  time.Time // when the session started
}

// NewUser returns an unconnected client for the given address.
func NewUser(target string) *User { return &User{cfg: &UsersConfig{Targets: []string{target}}} }

// Target returns the address to which the client currently sends requests.
func (u *User) Target() string { return u.cfg.Targets[u.target] }

// Adopt makes conn the client's connection.
func (u *User) Adopt(conn net.Conn) { u.Conn, u.Reader = conn, bufio.NewReader(conn) }

// HangUp closes the connection if there is one.
func (u *User) HangUp() {
	if u.Conn != nil {
		u.Conn.Close()
		u.Conn = nil
	}
}

// Connect connects to the target. If that fails and the client is allowed to switch addresses, it
// tries the other addresses in turn.
func (u *User) Connect() error {
	for tries := 1; ; tries++ {
		conn, err := net.DialTimeout("tcp", u.Target(), 5*time.Second)
		if err == nil {
			u.Adopt(conn)
			return nil
		}
		if !u.cfg.Move || !oserr.Is(err, syscall.ECONNRESET, syscall.ECONNREFUSED) || tries == 2*len(u.cfg.Targets) {
			return err
		}
		u.nextTarget()
	}
}

func (u *User) nextTarget() {
	u.target = (u.target + 1) % len(u.cfg.Targets)
}

// Ask sends a GET request for path, on the existing connection or a new one, and reads the
// response. It returns an error for any failure that the UsersConfig does not tolerate.
func (u *User) Ask(path string) error {
	retries := 0
	resets := 0
	if u.cfg.Stay > 0 && time.Since(u.since) >= u.cfg.Stay {
		u.cookie = ""
	}
	for {
		if u.Conn == nil {
			if err := u.Connect(); err != nil {
				return err
			}
		}
		u.Conn.SetDeadline(time.Now().Add(responseTimeout))
		resp, body, begun, err := u.get(path)
		switch {
		case err == nil:
			return u.handleResponse(resp, body)
		case u.cfg.Retry && retries < len(u.cfg.Targets) && !IsTimeout(err):
			u.HangUp()
			retries++
			u.nextTarget()
		case begun:
			u.HangUp()
			return fmt.Errorf("response truncated after %d bytes: %w", len(body), err)
		case u.cfg.Move && resets < len(u.cfg.Targets) && !IsTimeout(err):
			u.HangUp()
			resets++
			u.nextTarget()
		default:
			u.HangUp()
			return fmt.Errorf("no response: %w", err)
		}
	}
}

// IsTimeout reports whether err is a network timeout.
func IsTimeout(err error) bool {
	n, ok := errors.AsType[net.Error](err)
	return ok && n.Timeout()
}

// get sends one request and reads the response. The begun result is true if any part of the
// response arrived.
func (u *User) get(path string) (resp *http.Response, body []byte, begun bool, err error) {
	head := "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n"
	if u.cookie != "" {
		head += "Cookie: JSESSIONID=" + u.cookie + "\r\n"
	}
	if _, err := io.WriteString(u.Conn, head+"\r\n"); err != nil {
		return nil, nil, false, err
	}
	if _, err := u.Reader.Peek(1); err != nil {
		return nil, nil, false, err
	}
	resp, body, err = u.readResponse(http.MethodGet)
	return resp, body, true, err
}

func (u *User) readResponse(method string) (*http.Response, []byte, error) {
	resp, err := http.ReadResponse(u.Reader, &http.Request{Method: method})
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}

// handleResponse updates the connection and the session after a complete response.
func (u *User) handleResponse(resp *http.Response, body []byte) error {
	if resp.Close {
		u.HangUp()
	}
	if resp.Close && u.cfg.Move {
		u.nextTarget()
	}
	if resp.StatusCode >= 400 {
		return fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(body)))
	}
	if !u.cfg.Session {
		return nil
	}
	for _, c := range resp.Cookies() {
		if c.Name == "JSESSIONID" {
			if u.cookie == "" {
				u.since = time.Now()
			}
			u.cookie = c.Value
		}
	}
	return nil
}

// Send sends a raw request, on the existing connection or a new one, and reads the response. It
// never retries.
func (u *User) Send(method, text string) (*http.Response, []byte, error) {
	if u.Conn == nil {
		if err := u.Connect(); err != nil {
			return nil, nil, err
		}
	}
	u.Conn.SetDeadline(time.Now().Add(responseTimeout))
	resp, body, err := u.Exchange(method, text)
	if err != nil || resp.Close {
		u.HangUp()
	}
	return resp, body, err
}

// Exchange is like Send, but uses the existing connection, leaves it open and does not change its
// deadline.
func (u *User) Exchange(method, text string) (*http.Response, []byte, error) {
	if _, err := io.WriteString(u.Conn, text); err != nil {
		return nil, nil, err
	}
	return u.readResponse(method)
}

// Get sends one GET request on a new connection. cookie is a session ID, or empty.
func Get(address, path, cookie string) (status int, worker string, err error) {
	u := NewUser(address)
	u.cookie = cookie
	defer u.HangUp()
	if err := u.Connect(); err != nil {
		return 0, "", err
	}
	u.Conn.SetDeadline(time.Now().Add(responseTimeout))
	resp, _, _, err := u.get(path)
	if err != nil {
		return 0, "", err
	}
	return resp.StatusCode, resp.Header.Get("X-Worker"), nil
}
