package local

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// site is an application as one kind of client addresses it.
type site struct {
	app, balancer string
	optIn         string // the cookie that makes a rule select the balancer, if any
	affinity      bool   // sessions rely on quorate's affinity cookie
}

func siteOf(w feature.Worker) site {
	return site{w.App, cmp.Or(w.Balancer, feature.DefaultBalancer), w.OptIn, w.AffinityCookie != ""}
}

// sitesOf returns the distinct sites that clients request, in the order of the workers.
func sitesOf(workers []feature.Worker) (sites []site) {
	for _, w := range workers {
		if w.App != feature.Zoned && !slices.Contains(sites, siteOf(w)) {
			sites = append(sites, siteOf(w))
		}
	}
	return sites
}

// target selects the site of a request.
type target int

const (
	toShop     target = iota // the first site
	toOther                  // one of the remaining sites
	toDeployer               // an application of a deployer
)

// requestKind is a kind of request that clients send.
type requestKind struct {
	percent      int // share of all requests, in percent
	to           target
	method, page string        // page is relative to the application
	abortAfter   time.Duration // if nonzero, the client disconnects after this time
	slow         bool          // the client reads the response slowly
	isCall       bool          // a gRPC call
}

var requestKinds = []requestKind{
	{percent: 35, method: http.MethodGet, page: "/"},
	{percent: 17, method: http.MethodPost, page: "/echo"},
	{percent: 2, method: http.MethodPost, page: "/order"},
	{percent: 2, method: http.MethodGet, page: "/text"},
	{percent: 2, method: http.MethodGet, page: "/" + commonScript},
	{percent: 5, method: http.MethodGet, page: "/slow?for=300ms"},
	{percent: 4, method: http.MethodGet, page: "/?do=stream&for=200ms"},
	{percent: 4, method: http.MethodGet, page: "/slow?for=1s", abortAfter: 50 * time.Millisecond},
	{percent: 2, method: http.MethodPost, page: "/slow?for=1s", abortAfter: 50 * time.Millisecond},
	{percent: 2, method: http.MethodGet, page: "/big", slow: true},
	{percent: 10, to: toOther, method: http.MethodGet, page: "/"},
	{percent: 2, to: toOther, method: http.MethodPost, page: "/echo"},
	{percent: 11, to: toDeployer, method: http.MethodGet, page: "/"},
	{percent: 2, to: toDeployer, method: http.MethodGet, page: "/slow?for=1s"},
}

// request is a request that a client is about to send.
type request struct {
	requestKind
	site
}

func (l *localRunner) randomRequest(rng *rand.Rand) request {
	kind, roll := requestKinds[0], rng.IntN(100)
	for i := 0; roll >= kind.percent; i++ {
		roll -= kind.percent
		kind = requestKinds[i+1]
	}
	switch kind.to {
	case toOther:
		return request{kind, l.sites[1+rng.IntN(len(l.sites)-1)]}
	case toDeployer:
		app, _ := l.deployerServers[rng.IntN(len(l.deployerServers))].app.Load().(string)
		return request{kind, site{app: app}}
	}
	return request{kind, l.sites[0]}
}

// responseTimeout is how long a client waits for a response.
const responseTimeout = 30 * time.Second

// httpClient is a simulated client with its connections and sessions. One in ten clients uses
// HTTP/2, three in seven accept gzip, and one in four keeps no sessions.
type httpClient struct {
	name string
	home *localcluster.Replica
	// roams makes the client send each request to a random replica, as through a front-end load
	// balancer, and keep its first session.
	roams         bool
	keepsSessions bool
	usesHTTP2     bool
	client        *http.Client
	// sessions holds the session IDs by site, without the part of the application's path after any
	// "-". All applications of one deployer therefore share a session.
	sessions map[site]string
	// cookies holds the other cookies, as a browser stores them.
	cookies http.CookieJar
}

func clientName(i int) string { return fmt.Sprintf("user%d", i+1) }

func clientRoams(i int) bool { return i%5 == 0 }

func (l *localRunner) newClient(i int) *httpClient {
	speaks := new(http.Protocols)
	speaks.SetHTTP1(i%10 != 9)
	speaks.SetUnencryptedHTTP2(i%10 == 9)
	name := clientName(i)
	cookies, _ := cookiejar.New(nil) // never fails
	return &httpClient{
		name: name, home: l.replicas[i%len(l.replicas)], roams: clientRoams(i), keepsSessions: i%4 != 3, usesHTTP2: speaks.UnencryptedHTTP2(),
		sessions: map[site]string{}, cookies: cookies,
		client: &http.Client{Timeout: responseTimeout, CheckRedirect: keepRedirect, Transport: &http.Transport{
			Protocols: speaks, DisableCompression: i%7 > 2,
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
					// A fixed size, so that a slow reader exerts backpressure. A buffer that is smaller than
					// a segment on loopback would stall TCP for seconds at a time.
					c.SetReadBuffer(96 << 10)
				}
				return mine, nil
			},
		}},
	}
}

// keepRedirect makes an http.Client return a redirect instead of following it.
func keepRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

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
		due = due.Add(l.throttle.stretch(clientCount * time.Second / requestRate))
		w, r := l.randomRequest(rng), hc.home
		if hc.usesHTTP2 && l.features.Has(feature.HTTP2Workers) && rng.IntN(3) == 0 {
			w = request{requestKind{method: http.MethodPost, page: "/echo", isCall: true}, siteOf(feature.Worker{App: feature.Orders})}
		}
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
func (hc *httpClient) doRequest(r *localcluster.Replica, w request, id string) history.Operation {
	ctx := context.Background()
	if w.abortAfter != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.abortAfter)
		defer cancel()
	}
	key := w.site
	key.app, _, _ = strings.Cut(key.app, "-")
	o := history.Operation{Kind: history.Request, Who: hc.name, Via: r.Name, ID: id, Session: hc.sessions[key], Balancer: w.balancer, Began: time.Now(),
		What: w.method + " " + w.app + w.page, Outcome: history.OK}
	resp, text, err := hc.roundTrip(ctx, "http://"+r.Traffic+w.app+w.page, w, id, o.Session)
	o.Ended = time.Now()
	// Do not reuse the connection after a slow read. The replica may have exited long ago while the
	// client was still reading buffered data.
	if w.slow {
		hc.client.CloseIdleConnections()
	}
	if resp != nil {
		o.Worker, o.Status = resp.Header.Get("X-Worker"), resp.StatusCode
		if hc.keepsSessions {
			hc.keepSession(key, resp)
		}
	}
	switch {
	case err != nil && ctx.Err() != nil:
		o.Outcome = history.GaveUp
	case err != nil:
		o.Outcome, o.Note = history.Unknown, err.Error()
	case resp.StatusCode >= 400:
		o.Outcome, o.Note = history.Refused, fmt.Sprint(resp.StatusCode, " ", strings.Join(strings.Fields(text), " "))
	case w.isCall && resp.Trailer.Get("Grpc-Status") != "0":
		o.Outcome, o.Note = history.Refused, "grpc-status "+cmp.Or(resp.Header.Get("Grpc-Status"), resp.Trailer.Get("Grpc-Status"))+" "+resp.Header.Get("Grpc-Message")
	case w.page == "/text" && text != pageText, w.page == "/"+commonScript && text != scriptText(commonScript):
		o.Outcome, o.Note = history.Refused, fmt.Sprintf("the body of %d bytes is not the one that the worker sent", len(text))
	}
	return o
}

const sessionCookie = "JSESSIONID"

// keepSession updates the client's session and cookies after a response from a site.
func (hc *httpClient) keepSession(s site, resp *http.Response) {
	for _, c := range resp.Cookies() {
		switch {
		case c.Name != sessionCookie:
			hc.cookies.SetCookies(resp.Request.URL, []*http.Cookie{c})
		case !s.affinity && !(hc.roams && hc.sessions[s] != ""):
			hc.sessions[s] = c.Value
		}
	}
	// With an affinity cookie, the session is wherever the last response came from, whatever the
	// cookies say. Its ID exists only in the history.
	if worker := resp.Header.Get("X-Worker"); s.affinity && worker != "" {
		hc.sessions[s] = hc.name + "." + worker
	}
}

// roundTrip sends a request and reads the response. It returns the response even if reading the
// body fails.
func (hc *httpClient) roundTrip(ctx context.Context, url string, w request, id, session string) (resp *http.Response, text string, err error) {
	var body io.Reader
	if w.method == http.MethodPost {
		body = strings.NewReader("hello")
	}
	r, err := http.NewRequestWithContext(ctx, w.method, url, body)
	if err != nil {
		return nil, "", err
	}
	r.Header.Set("X-Id", id)
	if r.Host = feature.Host; w.isCall {
		r.Header.Set("Content-Type", grpcwire.MediaType)
	}
	if w.optIn != "" {
		r.Header.Set("Cookie", w.optIn)
	}
	if session != "" && !w.affinity {
		r.AddCookie(&http.Cookie{Name: sessionCookie, Value: session})
	}
	for _, c := range hc.cookies.Cookies(r.URL) {
		r.AddCookie(c)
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
