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

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// requestKind is a kind of request that clients send.
type requestKind struct {
	percent      int           // share of all requests, in percent
	method, path string        // a path that does not start with /shop is relative to a deployer's application
	abortAfter   time.Duration // if nonzero, the client disconnects after this time
	slow         bool          // the client reads the response slowly
}

var requestKinds = []requestKind{
	{percent: 50, method: http.MethodGet, path: "/shop/"},
	{percent: 20, method: http.MethodPost, path: "/shop/echo"},
	{percent: 11, method: http.MethodGet, path: "/"},
	{percent: 2, method: http.MethodGet, path: "/slow?for=1s"},
	{percent: 5, method: http.MethodGet, path: "/shop/slow?for=300ms"},
	{percent: 4, method: http.MethodGet, path: "/shop/?do=stream&for=200ms"},
	{percent: 4, method: http.MethodGet, path: "/shop/slow?for=1s", abortAfter: 50 * time.Millisecond},
	{percent: 2, method: http.MethodPost, path: "/shop/slow?for=1s", abortAfter: 50 * time.Millisecond},
	{percent: 2, method: http.MethodGet, path: "/shop/big", slow: true},
}

func (l *localRunner) randomRequestKind(rng *rand.Rand) requestKind {
	w, roll := requestKinds[0], rng.IntN(100)
	for i := 0; roll >= w.percent; i++ {
		roll -= w.percent
		w = requestKinds[i+1]
	}
	if !strings.HasPrefix(w.path, "/shop") {
		app, _ := l.deployerServers[rng.IntN(len(l.deployerServers))].app.Load().(string)
		w.path = app + w.path
	}
	return w
}

// responseTimeout is how long a client waits for a response.
const responseTimeout = 30 * time.Second

// httpClient is a simulated client with its connections and sessions. One in ten clients uses
// HTTP/2, and one in four keeps no sessions.
type httpClient struct {
	name string
	home *localcluster.Replica
	// roams makes the client send each request to a random replica, as through a front-end load
	// balancer, and keep its first session.
	roams         bool
	keepsSessions bool
	client        *http.Client
	// sessions holds the session IDs, keyed by the first path segment up to any "-". All
	// applications of one deployer therefore share a session.
	sessions map[string]string
}

func (l *localRunner) newClient(i int) *httpClient {
	speaks := new(http.Protocols)
	speaks.SetHTTP1(i%10 != 9)
	speaks.SetUnencryptedHTTP2(i%10 == 9)
	name := fmt.Sprintf("user%d", i+1)
	return &httpClient{
		name: name, home: l.replicas[i%len(l.replicas)], roams: i%5 == 0, keepsSessions: i%4 != 3, sessions: map[string]string{},
		client: &http.Client{Timeout: responseTimeout, Transport: &http.Transport{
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
					c.SetReadBuffer(16 << 10) // a small buffer, so that a slow reader exerts backpressure
				}
				return mine, nil
			},
		}},
	}
}

// runClient runs the ith client until the workload stops.
func (l *localRunner) runClient(i int) {
	hc, rng := l.newClient(i), rand.New(rand.NewPCG(l.Seed, uint64(1000+i)))
	defer hc.client.CloseIdleConnections()
	due := time.Now().Add(time.Duration(i) * time.Second / requestRate)
	for n := 0; l.workload.AwaitDue(due, 0, 1); n++ {
		// Do not catch up on missed requests. On a busy host, the resulting bursts would starve the
		// replicas' heartbeats.
		if now := time.Now(); now.After(due) {
			due = now
		}
		due = due.Add(clientCount * time.Second / requestRate)
		w, r := l.randomRequestKind(rng), hc.home
		if hc.roams {
			r = l.replicas[rng.IntN(len(l.replicas))]
		}
		o := hc.doRequest(r, w, fmt.Sprintf("%s-%d", hc.name, n))
		l.record.Add(o)
		if o.Outcome == history.Unknown {
			time.Sleep(100 * time.Millisecond) // back off, because a stopped replica refuses thousands of connections per second
		}
		if w.method == http.MethodGet && o.Outcome != history.OK && o.Outcome != history.GaveUp {
			l.record.Add(hc.doRequest(r, w, o.ID+"-again")) // retry the failed GET, as a person would reload the page
		}
	}
}

// doRequest performs one request and returns its operation. Like a browser, net/http retries a GET
// if a keep-alive connection closes before the response starts (RFC 9112, section 9.3.1). It never
// retries a POST.
func (hc *httpClient) doRequest(r *localcluster.Replica, w requestKind, id string) history.Operation {
	ctx := context.Background()
	if w.abortAfter != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.abortAfter)
		defer cancel()
	}
	site, _, _ := strings.Cut(strings.Split(w.path, "/")[1], "-")
	o := history.Operation{Kind: history.Request, Who: hc.name, Via: r.Name, ID: id, Session: hc.sessions[site], Began: time.Now(),
		What: w.method + " " + w.path, Outcome: history.OK}
	resp, text, err := hc.roundTrip(ctx, "http://"+r.Traffic+w.path, w, id, o.Session)
	o.Ended = time.Now()
	// Do not reuse the connection after a slow read. The replica may have exited long ago while the
	// client was still reading buffered data.
	if w.slow {
		hc.client.CloseIdleConnections()
	}
	if resp != nil {
		o.Worker = resp.Header.Get("X-Worker")
		for _, c := range resp.Cookies() {
			if hc.keepsSessions && !(hc.roams && o.Session != "") {
				hc.sessions[site] = c.Value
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

// roundTrip sends a request and reads the response. It returns the response even if reading the
// body fails.
func (hc *httpClient) roundTrip(ctx context.Context, url string, w requestKind, id, session string) (resp *http.Response, text string, err error) {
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
	if resp, err = hc.client.Do(r); err != nil {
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
