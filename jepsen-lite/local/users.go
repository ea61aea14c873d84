package local

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// wish is something that users do. One in ten users speaks HTTP/2, one in four keeps no session.
type wish struct {
	often        int           // of a hundred requests
	method, path string        // without /shop: in an application of a deployer
	leaves       time.Duration // the user hangs up after this time; 0: it waits
	slow         bool          // the user reads slowly
}

var wishes = []wish{
	{often: 50, method: http.MethodGet, path: "/shop/"},
	{often: 20, method: http.MethodPost, path: "/shop/echo"},
	{often: 11, method: http.MethodGet, path: "/"},
	{often: 2, method: http.MethodGet, path: "/slow?for=1s"},
	{often: 5, method: http.MethodGet, path: "/shop/slow?for=300ms"},
	{often: 4, method: http.MethodGet, path: "/shop/?do=stream&for=200ms"},
	{often: 4, method: http.MethodGet, path: "/shop/slow?for=1s", leaves: 50 * time.Millisecond},
	{often: 2, method: http.MethodPost, path: "/shop/slow?for=1s", leaves: 50 * time.Millisecond},
	{often: 2, method: http.MethodGet, path: "/shop/big", slow: true},
}

func (l *lab) wish(fate *rand.Rand) wish {
	w, dice := wishes[0], fate.IntN(100)
	for i := 0; dice >= w.often; i++ {
		dice -= w.often
		w = wishes[i+1]
	}
	if !strings.HasPrefix(w.path, "/shop") {
		app, _ := l.sites[fate.IntN(len(l.sites))].app.Load().(string)
		w.path = app + w.path
	}
	return w
}

// answerTime is how long a user waits for an answer.
const answerTime = 30 * time.Second

// user keeps connections, and sessions.
type user struct {
	name     string
	home     *localcluster.Replica
	roams    bool // something in front sends its requests to all replicas, and it never takes another session
	stays    bool // has sessions
	client   *http.Client
	sessions map[string]string // by what comes before "-" in the path: there is one for all applications of a deployer
}

func (l *lab) newUser(i int) *user {
	speaks := new(http.Protocols)
	speaks.SetHTTP1(i%10 != 9)
	speaks.SetUnencryptedHTTP2(i%10 == 9)
	name := fmt.Sprintf("user%d", i+1)
	return &user{
		name: name, home: l.replicas[i%len(l.replicas)], roams: i%5 == 0, stays: i%4 != 3, sessions: map[string]string{},
		client: &http.Client{Timeout: answerTime, Transport: &http.Transport{
			Protocols: speaks, DisableCompression: true,
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				if err != nil {
					return nil, err
				}
				at := slices.IndexFunc(l.replicas, func(r *localcluster.Replica) bool { return r.Traffic == address })
				mine, err := l.network.Wrap(conn.(*net.TCPConn), name, l.replicas[at].Name)
				if err != nil {
					return nil, err
				}
				for _, c := range []*net.TCPConn{conn.(*net.TCPConn), mine} {
					c.SetReadBuffer(16 << 10) // so that a slow reader holds up who writes
				}
				return mine, nil
			},
		}},
	}
}

// use is one user at work, until the lab stops.
func (l *lab) use(i int) {
	me, fate := l.newUser(i), rand.New(rand.NewPCG(l.Seed, uint64(1000+i)))
	defer me.client.CloseIdleConnections()
	due := time.Now().Add(time.Duration(i) * time.Second / requestRate)
	for n := 0; l.next(due, 0, 1); n++ {
		// Nobody catches up. On a busy machine many users in a hurry would leave the replicas no time to
		// hear each other.
		if now := time.Now(); now.After(due) {
			due = now
		}
		due = due.Add(users * time.Second / requestRate)
		w, r := l.wish(fate), me.home
		if me.roams {
			r = l.replicas[fate.IntN(len(l.replicas))]
		}
		o := me.ask(r, w, fmt.Sprintf("%s-%d", me.name, n))
		l.record.Add(o)
		if o.Outcome == history.Unknown {
			time.Sleep(100 * time.Millisecond) // a replica that does not run refuses thousands a second
		}
		if w.method == http.MethodGet && o.Outcome != history.OK && o.Outcome != history.GaveUp {
			l.record.Add(me.ask(r, w, o.ID+"-again")) // as people do
		}
	}
}

// ask does one request. Package http sends a GET again when a kept connection was closed before an
// answer began, as browsers do (RFC 9112, section 9.3.1). It sends no POST twice.
func (me *user) ask(r *localcluster.Replica, w wish, id string) history.Operation {
	ctx := context.Background()
	if w.leaves != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.leaves)
		defer cancel()
	}
	site, _, _ := strings.Cut(strings.Split(w.path, "/")[1], "-")
	o := history.Operation{Kind: history.Request, Who: me.name, Via: r.Name, ID: id, Session: me.sessions[site], Began: time.Now(),
		What: w.method + " " + w.path, Outcome: history.OK}
	resp, text, err := me.exchange(ctx, "http://"+r.Traffic+w.path, w, id, o.Session)
	o.Ended = time.Now()
	if w.slow { // the replica may have ended long ago. What was still on its way has hidden that
		me.client.CloseIdleConnections()
	}
	if resp != nil {
		o.Worker = resp.Header.Get("X-Worker")
		for _, c := range resp.Cookies() {
			if me.stays && !(me.roams && o.Session != "") {
				me.sessions[site] = c.Value
			}
		}
	}
	switch {
	case err != nil && ctx.Err() != nil:
		o.Outcome = history.GaveUp
	case err != nil:
		o.Outcome, o.Note = history.Unknown, err.Error()
	case resp.StatusCode >= 400:
		o.Outcome, o.Note = history.Refused, fmt.Sprint(resp.StatusCode, " ", strings.Join(strings.Fields(text), " "))
	}
	return o
}

// exchange returns an answer even if it was not finished.
func (me *user) exchange(ctx context.Context, url string, w wish, id, session string) (resp *http.Response, text string, err error) {
	var body io.Reader
	if w.method == http.MethodPost {
		body = strings.NewReader("hello")
	}
	r, err := http.NewRequestWithContext(ctx, w.method, url, body)
	if err != nil {
		return nil, "", err
	}
	r.Header.Set("X-Id", id)
	if session != "" {
		r.AddCookie(&http.Cookie{Name: "JSESSIONID", Value: session})
	}
	if resp, err = me.client.Do(r); err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	if w.slow {
		return resp, "", readSlowly(resp.Body)
	}
	all, err := io.ReadAll(resp.Body)
	return resp, string(all), err
}

func readSlowly(r io.Reader) error {
	for {
		time.Sleep(10 * time.Millisecond)
		switch _, err := io.CopyN(io.Discard, r, 32<<10); err {
		case nil:
		case io.EOF:
			return nil
		default:
			return err
		}
	}
}
