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
)

// answerTime is how long a user waits for an answer.
const answerTime = 30 * time.Second

// User keeps one connection to one address, as a browser does, and perhaps a session.
type User struct {
	Conn   net.Conn // nil when there is none
	Reader *bufio.Reader

	c      *UsersConfig
	target int
	cookie string
	worker string    // of the session
	since  time.Time // when the session began
}

// NewUser is a user of one address who has no connection yet.
func NewUser(target string) *User { return &User{c: &UsersConfig{Targets: []string{target}}} }

// Target is the address that the user asks.
func (me *User) Target() string { return me.c.Targets[me.target] }

// Adopt makes conn the user's connection.
func (me *User) Adopt(conn net.Conn) { me.Conn, me.Reader = conn, bufio.NewReader(conn) }

// HangUp closes the connection if there is one.
func (me *User) HangUp() {
	if me.Conn != nil {
		me.Conn.Close()
		me.Conn = nil
	}
}

// Connect makes a connection.
func (me *User) Connect() error { return me.dial(&Seen{}) }

// dial connects; a user who may move takes whichever address accepts.
func (me *User) dial(got *Seen) error {
	for tries := 1; ; tries++ {
		conn, err := net.DialTimeout("tcp", me.Target(), 5*time.Second)
		if err == nil {
			me.Adopt(conn)
			return nil
		}
		reset := errors.Is(err, syscall.ECONNRESET)
		if !me.c.Move || !reset && !errors.Is(err, syscall.ECONNREFUSED) || tries == 2*len(me.c.Targets) {
			return err
		}
		if reset {
			got.Reset++
		}
		me.move(got)
	}
}

func (me *User) move(got *Seen) {
	me.target = (me.target + 1) % len(me.c.Targets)
	got.Moves++
}

// Ask sends GET path, on the kept connection or a new one, and reads the answer. An error is
// a failure: UsersConfig says what is none.
func (me *User) Ask(path string) (*Seen, error) {
	got := &Seen{Workers: map[string]int{}}
	began := time.Now()
	if me.c.Stay > 0 && began.Sub(me.since) >= me.c.Stay {
		me.cookie = ""
	}
	for retries := 0; ; {
		kept := me.Conn != nil
		if !kept {
			if err := me.dial(got); err != nil {
				if me.died(began, got) {
					return got, nil
				}
				return got, err
			}
		}
		me.Conn.SetDeadline(time.Now().Add(answerTime))
		resp, body, begun, err := me.get(path)
		switch {
		case err == nil:
			return got, me.take(resp, body, got)
		case me.died(began, got):
			return got, nil
		case me.c.Retry && retries < len(me.c.Targets) && !IsTimeout(err):
			me.HangUp()
			retries++
			got.Again++
			me.move(got)
		case begun:
			me.HangUp()
			if me.c.Cut {
				got.Cut++
				return got, nil
			}
			return got, fmt.Errorf("response truncated after %d bytes: %w", len(body), err)
		case kept && !IsTimeout(err):
			me.HangUp() // it was closed between two requests
			got.Again++
		case me.c.Move && got.Reset < len(me.c.Targets) && !IsTimeout(err):
			me.HangUp()
			got.Reset++
			me.move(got)
		default:
			me.HangUp()
			return got, fmt.Errorf("no response: %w", err)
		}
	}
}

// died excuses a request whose replica was dead meanwhile.
func (me *User) died(since time.Time, got *Seen) bool {
	if me.c.Down == nil || !me.c.Down(me.Target(), since) {
		return false
	}
	me.HangUp()
	got.Died++
	me.move(got)
	return true
}

// IsTimeout says whether a connection failed because time was up.
func IsTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// get sends one request and reads the answer; begun: some of it came.
func (me *User) get(path string) (resp *http.Response, body []byte, begun bool, err error) {
	head := "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n"
	if me.cookie != "" {
		head += "Cookie: JSESSIONID=" + me.cookie + "\r\n"
	}
	if _, err := io.WriteString(me.Conn, head+"\r\n"); err != nil {
		return nil, nil, false, err
	}
	if _, err := me.Reader.Peek(1); err != nil {
		return nil, nil, false, err
	}
	resp, body, err = me.answer(http.MethodGet)
	return resp, body, true, err
}

func (me *User) answer(method string) (*http.Response, []byte, error) {
	resp, err := http.ReadResponse(me.Reader, &http.Request{Method: method})
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}

// take draws the conclusions of a whole answer.
func (me *User) take(resp *http.Response, body []byte, got *Seen) error {
	if resp.Close || me.c.Fresh {
		me.HangUp()
	}
	if resp.Close && me.c.Move {
		me.move(got)
	}
	if resp.StatusCode >= 400 {
		return fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(body)))
	}
	worker := resp.Header.Get("X-Worker")
	got.Workers[worker]++
	if !me.c.Session {
		return nil
	}
	if me.cookie != "" && worker != me.worker {
		got.Switched++
	}
	me.worker = worker
	for _, c := range resp.Cookies() {
		if c.Name == "JSESSIONID" {
			if me.cookie == "" {
				me.since = time.Now()
			}
			me.cookie = c.Value
		}
	}
	return nil
}

// Send sends a request as it is, on the kept connection or a new one, and reads the answer.
// It never sends twice.
func (me *User) Send(method, text string) (*http.Response, []byte, error) {
	if me.Conn == nil {
		if err := me.Connect(); err != nil {
			return nil, nil, err
		}
	}
	me.Conn.SetDeadline(time.Now().Add(answerTime))
	resp, body, err := me.Exchange(method, text)
	if err != nil || resp.Close {
		me.HangUp()
	}
	return resp, body, err
}

// Exchange is Send on the connection that there is, which stays open and keeps its deadline.
func (me *User) Exchange(method, text string) (*http.Response, []byte, error) {
	if _, err := io.WriteString(me.Conn, text); err != nil {
		return nil, nil, err
	}
	return me.answer(method)
}

// Get is one GET on a connection of its own. cookie is a session's id, or empty.
func Get(address, path, cookie string) (status int, worker string, err error) {
	me := NewUser(address)
	me.cookie = cookie
	defer me.HangUp()
	if err := me.Connect(); err != nil {
		return 0, "", err
	}
	me.Conn.SetDeadline(time.Now().Add(answerTime))
	resp, _, _, err := me.get(path)
	if err != nil {
		return 0, "", err
	}
	return resp.StatusCode, resp.Header.Get("X-Worker"), nil
}
