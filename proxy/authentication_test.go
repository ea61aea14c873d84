package proxy

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

const secretHash = "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=" // the hash of "secret"

func basicLogin(credentials string) string {
	return "authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

// allowedFile writes a file into a new directory, which becomes the only allowed one.
func (r *rig) allowedFile(text string) string {
	dir := r.t.TempDir()
	r.cfg.Files.Configure(allowdir.Config{Allowed: []string{dir}})
	name := filepath.Join(dir, "file")
	r.rewriteFile(name, text)
	return name
}

// rewriteFile replaces a file atomically and makes the proxy read it.
func (r *rig) rewriteFile(name, text string) {
	if err := fsutil.WriteAtomically(name, []byte(text)); err != nil {
		r.t.Fatal(err)
	}
	r.auth.Reload()
}

func (r *rig) basicAuth(users ...string) fsm.Auth {
	return fsm.Auth{Type: "basic", File: r.allowedFile("alice:" + secretHash + "\nbob:" + secretHash + "\n"), Users: users}
}

func (r *rig) wantAuthProblem(want string) {
	r.t.Helper()
	if list := r.AuthProblems(); (want == "") != (len(list) == 0) || !strings.Contains(fmt.Sprint(list), want) {
		r.t.Errorf("problems: %v, want %q", list, want)
	}
}

func forwardAuth(service *worker, identityHeaders ...string) fsm.Auth {
	return fsm.Auth{Type: "forward", URL: "http://" + service.addr + "/check?a=1", IdentityHeaders: identityHeaders, Timeout: patience.Milliseconds()}
}

func serviceResponse(status, body string, lines ...string) func(net.Conn, *receivedRequest) bool {
	return respondWith(fmt.Sprintf("HTTP/1.1 %s\r\n%sContent-Length: %d\r\n\r\n%s", status, strings.Join(append(lines, ""), "\r\n"), len(body), body))
}

func TestBasicAuth(t *testing.T) {
	r := startRules(t, nil)
	a := r.basicAuth("alice")
	a.Realm = `The "admin" area`
	r.setRules(fsm.Rule{PathPrefix: "/admin/health", Auth: fsm.Auth{Type: "none"}}, fsm.Rule{PathPrefix: "/admin", Auth: a})
	for _, s := range r.requestAllWays("POST", "/admin", "body", basicLogin("alice:secret"), "x-forwarded-user: root") {
		if s.status != 200 || s.header("X-Forwarded-User") != "alice" {
			t.Fatalf("%s: status %d, or the worker did not receive the user", s.way, s.status)
		}
	}
	if got := r.ajp.requests()[0].Attributes; got[ajp.AttrRemoteUser] != "alice" || got[ajp.AttrAuthType] != "Basic" {
		t.Errorf("AJP attributes: %v", got)
	}
	for _, lines := range [][]string{nil, {basicLogin("alice:wrong")}, {basicLogin("alice:")}, {basicLogin("alice")}, {basicLogin("bob:secret")},
		{basicLogin("eve:secret")}, {"authorization: Basic !"}, {"authorization: Bearer YWxpY2U6c2VjcmV0"}, {basicLogin("alice:secret"), basicLogin("root:x")}} {
		for _, s := range r.requestAllWays("POST", "/admin/x", "body", lines...) {
			if got := s.responseHeader("WWW-Authenticate"); s.status != 401 || s.target != "" || got != `Basic realm="The \"admin\" area", charset="UTF-8"` {
				t.Errorf("%s with %q: status %d, challenge %s, forwarded as %q", s.way, lines, s.status, got, s.target)
			}
		}
	}
	for target, status := range map[string]int{"/admin/health": 200, "/%61dmin": 401, "/admin;x/y": 401, "/admin//x": 401, "//admin": 400, "/admin//health": 400} {
		if got := r.get(target).StatusCode; got != status {
			t.Errorf("%s: status %d, want %d", target, got, status)
		}
	}
	r.requestAllWays("GET", "/admin/health", "", basicLogin("alice:secret"))
	if got := r.ajp.requests(); got[len(got)-1].Attributes[ajp.AttrRemoteUser] != "" {
		t.Error("an exempt request has a user")
	}
}

func TestBasicAuthFollowsTheFileAndFailsClosed(t *testing.T) {
	r := startRules(t, nil)
	a := r.basicAuth()
	r.setRules(fsm.Rule{Auth: a})
	expect := func(user string, status int, problem string) {
		t.Helper()
		r.get("/", basicLogin(user+":secret")).want(t, status, "")
		r.wantAuthProblem(problem)
	}
	expect("alice", 200, "")
	r.rewriteFile(a.File, "alice:"+strings.Replace(secretHash, "5", "6", 1)+"\nbob:"+secretHash+"\n")
	expect("alice", 401, "")
	r.rewriteFile(a.File, "alice:secret\nbob:"+secretHash)
	expect("bob", 200, "shared.rules[0].auth.file: "+a.File+": line 1 is ignored")
	if _, _, err := r.cfg.Files.OpenInRoot(filepath.Dir(a.File), filepath.Base(a.File)); err != allowdir.ErrProtected {
		t.Errorf("opening the password file as a static file: %v", err)
	}

	r.cfg.Files.Configure(allowdir.Config{})
	r.auth.Reload()
	expect("bob", 503, "traffic.allowed_directories")
	r.cfg.Files.Configure(allowdir.Config{Allowed: []string{filepath.Dir(a.File)}})
	r.rewriteFile(a.File, "bob:"+secretHash)
	expect("bob", 200, "")

	testenv.Eventually(t, "the file is removed", func() bool { return os.Remove(a.File) == nil }) // Windows refuses while it is being read
	testenv.Eventually(t, "the missing file is reported", func() bool { return len(r.AuthProblems()) == 1 })
	expect("bob", 503, a.File)
	r.setRules()
	expect("bob", 200, "")
}

func TestAuthProtectsRewrittenPathsAndIndexFiles(t *testing.T) {
	r := startRules(t, nil)
	a := r.basicAuth("alice")
	root := filepath.Dir(a.File)
	r.rewriteFile(filepath.Join(root, "index.html"), "index")
	r.setRules(
		fsm.Rule{PathRegex: "^/open/(.*)", RewritePath: "/$1", Auth: fsm.Auth{Type: "none"}},
		fsm.Rule{PathPrefix: "/admin", Auth: a},
		fsm.Rule{Path: "/docs/index.html", Auth: a},
		fsm.Rule{PathPrefix: "/docs", ReplacePrefix: "/", Action: "files", Root: root, Fallback: "/index.html"})
	r.get("/open/public").want(t, 200, "ok")
	for target, body := range map[string]string{"/open/admin/x": "ok", "/docs/": "index", "/docs/missing": "index"} {
		r.get(target).want(t, 401, "")
		r.get(target, basicLogin("bob:secret")).want(t, 401, "")
		r.get(target, basicLogin("alice:secret")).want(t, 200, body)
	}
	for _, target := range []string{"/docs/", "/docs/index.html", "/docs/missing"} {
		facts := route.NewFacts("localhost", route.Path{}, nil)
		facts.Method = "GET"
		if in := r.Settings().Inspect(r.Table(), facts, "localhost", target, nil); !strings.HasSuffix(in.Files.Outcome, "only after authentication by shared.rules[2]") {
			t.Errorf("why %s: %s", target, in.Files.Outcome)
		}
	}
	// The body of a refused request must not affect the next request.
	c := dial(t, r.addr)
	c.send("GET /docs/ HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n")
	refusal := c.read("GET")
	if refusal.want(t, 401, ""); !refusal.Close { // on a busy host, discarding the body can time out
		c.get().want(t, 200, "ok")
	}
}

func TestAuthOrderAndAccessLog(t *testing.T) {
	lines := &logBuffer{}
	access, err := accesslog.Open(accesslog.Config{Writer: lines, Sample: 1, Format: "json", Fields: []string{"user"}})
	if err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() { written <- access.Run(t.Context()) }()
	t.Cleanup(func() { <-written })
	r := startProxy(t, func(c *Config) { c.AccessLog = access })
	r.register("w1", startWorker(t, respondWithName("w1")))
	service := startWorker(t, serviceResponse("200 OK", "", "X-Token: t", "X-Username: carol"))
	r.setRules(fsm.Rule{PathPrefix: "/denied", AllowClients: []string{"none"}},
		fsm.Rule{PathPrefix: "/sso", Auth: forwardAuth(service, "X-Token", "X-Username"), RateLimit: perDay(0, "")},
		fsm.Rule{Auth: r.basicAuth(), RateLimit: perDay(2, "")})
	r.get("/sso").want(t, 200, "")
	r.get("/denied").want(t, 403, "")
	r.get("/", basicLogin("alice:secret")).want(t, 200, "")
	r.get("/", basicLogin("bob:wrong")).want(t, 401, "")
	r.get("/", basicLogin("alice:secret")).want(t, 429, "")
	for _, want := range []string{`"user":"alice"`, `"user":"carol"`, "shared.rules[2].auth: wrong user name or password", "rate limit of shared.rules[2] exceeded"} {
		testenv.Eventually(t, "the access log has "+want, func() bool { return strings.Contains(lines.String(), want) })
	}
}

// A challenge would make a browser send its password without TLS, and would let a denied client
// test passwords.
func TestRedirectsAndAccessControlPrecedeAuth(t *testing.T) {
	r := startRules(t, nil)
	r.setRules(fsm.Rule{PathPrefix: "/tls", RedirectToHTTPS: new(true)}, fsm.Rule{PathPrefix: "/closed", AllowClients: []string{"none"}},
		fsm.Rule{PathPrefix: "/limited", AllowClients: []string{"none"}, RateLimit: perDay(1, ""), Auth: fsm.Auth{Type: "none"}},
		fsm.Rule{PathPrefix: "/gone", Action: "reject"}, fsm.Rule{Auth: r.basicAuth()})
	for prefix, status := range map[string]int{"/tls": 308, "/closed": 403, "/limited": 403, "/gone": 404, "/other": 401} {
		for _, rest := range []string{"/a", "//a", "/a//"} {
			if got := r.get(prefix + rest).StatusCode; got != status {
				t.Errorf("%s: status %d, want %d", prefix+rest, got, status)
			}
		}
	}
}

func TestAuthPrecedesContinueAndUpgrade(t *testing.T) {
	r, w := startTunnels(t, nil, greetAndEcho)
	r.setRules(fsm.Rule{Auth: r.basicAuth()})
	r.do("PUT / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 100000\r\n\r\n").want(t, 401, "")
	r.do(askWebSocket).want(t, 401, "")

	service := startWorker(t, serviceResponse("200 OK", "", "Remote-User: alice"))
	r.setRules(fsm.Rule{Auth: forwardAuth(service, "Remote-User")})
	c := dial(t, r.addr)
	c.send(askWebSocket)
	if response, err := http.ReadResponse(c.r, nil); err != nil || response.StatusCode != 101 {
		t.Fatal(response, err)
	}
	if got := w.requests(); len(got) != 1 || got[0].header("Remote-User") != "alice" || service.requests()[0].header("Upgrade") != "" {
		t.Errorf("the worker received %v, and the service %v", got, service.requests()[0])
	}
}

func TestForwardAuthGrants(t *testing.T) {
	service := startWorker(t, serviceResponse("202 Accepted", "ok", "Remote-User: $host", "Remote-Groups: a", "Remote-Groups: b", "X-Other: 1", "Set-Cookie: s=new"))
	r := startRules(t, nil, fsm.Rule{PathPrefix: "/app", ReplacePrefix: "/inner", RequestHeaders: fsm.HeaderChanges{Remove: []string{"remote-user"}},
		Auth: forwardAuth(service, "Remote-Groups", "Remote-User", "Remote-Email", "Authorization")})
	for _, s := range r.requestAllWays("POST", "/app/%61;p=1/b%20c?q=%2F", "body", "remote-email: forged", "authorization: Bearer t", "if-none-match: *") {
		if s.status != 200 || s.responseHeader("Set-Cookie") != "s=new" {
			t.Fatalf("%s: status %d, Set-Cookie %q", s.way, s.status, s.responseHeader("Set-Cookie"))
		}
		for name, want := range map[string]string{"Remote-User": "$host", "Remote-Groups": "a|b", "Remote-Email": "", "X-Other": "", "Authorization": ""} {
			if got := s.header(name); got != want {
				t.Errorf("%s: the worker received %s: %q, want %q", s.way, name, got, want)
			}
		}
	}
	if got := r.ajp.requests()[0].Attributes; got[ajp.AttrRemoteUser] != "$host" || got[ajp.AttrAuthType] != "Forward" {
		t.Errorf("AJP attributes: %v", got)
	}
	q := service.requests()[0]
	if q.line != "GET /check?a=1 HTTP/1.1" || q.body != "" || r.web.requests()[0].body != "body" {
		t.Errorf("the service received %s with the body %q", q.line, q.body)
	}
	for name, want := range map[string]string{"X-Forwarded-Method": "POST", "X-Forwarded-Uri": "/app/a/b%20c?q=%2F", "X-Forwarded-Host": "localhost", "X-Forwarded-Proto": "http",
		"X-Forwarded-For": "127.0.0.1", "Cookie": "JSESSIONID=1.web", "Authorization": "Bearer t", "Remote-Email": "", "If-None-Match": "", "Content-Length": ""} {
		if got := q.header(name); got != want {
			t.Errorf("the service received %s: %q, want %q", name, got, want)
		}
	}
	if !slices.ContainsFunc(service.requests(), func(q *receivedRequest) bool { return q.nth > 1 }) {
		t.Error("no connection to the service was reused")
	}
	if s := r.requestAllWays("GET", "/public", "", "authorization: Bearer t")[0]; s.header("Authorization") != "Bearer t" || s.responseHeader("Set-Cookie") != "" {
		t.Error("authentication has affected a request for another path")
	}
}

func TestForwardAuthCookiesAreEdited(t *testing.T) {
	secure := fsm.HeaderChanges{Edit: []fsm.HeaderEdit{{Name: "Set-Cookie", Regex: "$", Replacement: "; Secure"}}}
	for _, status := range []string{"200 OK", "401 Unauthorized"} {
		service := startWorker(t, serviceResponse(status, "", "Set-Cookie: s=new"))
		r := startRules(t, nil, fsm.Rule{Auth: forwardAuth(service), ResponseHeaders: secure})
		for _, s := range r.requestAllWays("GET", "/", "") {
			if got := s.responseHeader("Set-Cookie"); got != "s=new; Secure" {
				t.Errorf("%s after %s: Set-Cookie %q", s.way, status, got)
			}
		}
	}
}

// A service with its own path policies must see every path that the request can reach.
func TestForwardAuthSeesRewrittenAndDecodedPaths(t *testing.T) {
	service := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if uri := q.header("X-Forwarded-Uri"); strings.HasPrefix(uri, "/admin/") || strings.HasPrefix(uri, "/go/closed") {
			return serviceResponse("403 Forbidden", "")(c, q)
		}
		return serviceResponse("200 OK", "")(c, q)
	})
	r := startRules(t, nil, fsm.Rule{PathRegex: "^/go/(.*)", RewritePath: "/$1"}, fsm.Rule{EncodedSlash: "keep", Auth: forwardAuth(service)})
	r.get("/open").want(t, 200, "ok")
	if n := len(service.requests()); n != 1 {
		t.Errorf("%d subrequests for an ordinary request, want 1", n)
	}
	for target, status := range map[string]int{
		"/go/open": 200, "/open%2Fx": 200, "/go/closed": 403, "/go/admin/x": 403, "/admin%2Fx": 403, "/go/admin%2fx": 403,
	} {
		if got := r.get(target).StatusCode; got != status {
			t.Errorf("%s: status %d, want %d", target, got, status)
		}
	}
}

func TestForwardAuthSeesIndexAndFallbackFiles(t *testing.T) {
	service := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.header("X-Forwarded-Uri") == "/private/index.html?a=1" {
			return serviceResponse("403 Forbidden", "")(c, q)
		}
		return serviceResponse("200 OK", "")(c, q)
	})
	r := startRules(t, nil)
	root := filepath.Dir(r.basicAuth().File)
	r.rewriteFile(filepath.Join(root, "index.html"), "index")
	files := fsm.Rule{PathPrefix: "/private", ReplacePrefix: "/", Action: "files", Root: root, Fallback: "/index.html"}
	for _, protected := range []fsm.Rule{{Auth: forwardAuth(service)}, {Path: "/private/index.html", Auth: forwardAuth(service)}} {
		r.setRules(protected, files)
		for _, path := range []string{"/private/index.html", "/private/", "/private/missing"} {
			r.get(path+"?a=1").want(t, 403, "")
			r.get(path+"?a=2").want(t, 200, "index")
		}
	}
}

func TestResponseWithARefreshedCookieIsPrivate(t *testing.T) {
	for cookie, want := range map[string][]string{"Set-Cookie: s=new": {"max-age=60", "private"}, "Other: 1": {"max-age=60"}} {
		r := startProxy(t, nil)
		r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\nContent-Length: 0\r\n\r\n")))
		r.setRules(fsm.Rule{Auth: forwardAuth(startWorker(t, serviceResponse("200 OK", "", cookie)))})
		if got := r.get("/").Header["Cache-Control"]; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", cookie, got, want)
		}
	}
}

func TestLaterSubrequestsCarryTheRefreshedCookie(t *testing.T) {
	var redeemed sync.Map
	service := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		cookie := q.header("Cookie")
		if cookie == "a=1; s=new" {
			return serviceResponse("200 OK", "")(c, q)
		}
		if _, again := redeemed.LoadOrStore(cookie, true); again {
			return serviceResponse("401 No", "")(c, q)
		}
		return serviceResponse("200 OK", "", "Set-Cookie: s=new; Path=/")(c, q)
	})
	r := startFiles(t, nil, "www/index.html", "www/a.js")
	r.setRules(fsm.Rule{Auth: forwardAuth(service)}, fsm.Rule{PathRegex: "^/v1/(.*)", RewritePath: "/$1"}, r.rule("/", "www", "/index.html"))
	for i, path := range []string{"/a.js", "/", "/orders/7", "/v1/a.js", "/v1/"} {
		a := r.get(path, fmt.Sprint("Cookie: a=1; s=due", i))
		if got := a.Header["Set-Cookie"]; a.StatusCode != 200 || !slices.Equal(got, []string{"s=new; Path=/"}) {
			t.Errorf("%s: %s, Set-Cookie %q", path, a.Status, got)
		}
	}
}

func TestEncodedSemicolonsStayEncoded(t *testing.T) {
	service := startWorker(t, serviceResponse("200 OK", ""))
	r := startProxy(t, nil)
	r.register("w", startWorker(t, serviceResponse("302 Found", "", "Location: /inner/next")))
	r.setRules(fsm.Rule{PathPrefix: "/a;b", ReplacePrefix: "/inner", Auth: forwardAuth(service)})
	location := r.get("/a%3Bb/c;p=1").Header.Get("Location")
	if uri := service.requests()[0].header("X-Forwarded-Uri"); uri != "/a%3Bb/c" || location != "/a%3Bb/next" {
		t.Errorf("the service received %s, and the client was redirected to %s", uri, location)
	}
}

func TestAuthURLSecretsAreNotReported(t *testing.T) {
	a := forwardAuth(startWorker(t, serviceResponse("500 Internal Server Error", "")))
	a.URL += "&token=hunter2"
	r := startRules(t, nil, fsm.Rule{Auth: a})
	r.get("/").want(t, 503, "")
	testenv.Eventually(t, "the failure is reported", func() bool { return len(r.AuthProblems()) == 1 })
	facts := route.NewFacts("localhost", route.Path{Match: "/", Target: "/"}, nil)
	for _, text := range []string{fmt.Sprint(r.AuthProblems()), fmt.Sprint(route.Explain(r.Table(), &facts).Steps)} {
		if !strings.Contains(text, "&token=*") || strings.Contains(text, "hunter2") {
			t.Errorf("the token is not masked: %s", text)
		}
	}
}

func TestIdentityHeadersCannotBeForged(t *testing.T) {
	r := runH2(t, func(c *Config) { trustLoopback(c); c.Underscores = true })
	w, service := startWorker(t, respondWithName("w1")), startWorker(t, serviceResponse("200 OK", "", "Remote-User: alice"))
	r.register("w1", w)
	r.setRules(fsm.Rule{PathPrefix: "/app", Auth: forwardAuth(service, "Remote-User", "X-Forwarded-Email")})
	forged := "Remote-User: forged\r\nREMOTE_USER: forged\r\nx-forwarded-email: forged\r\nX_Forwarded-Email: forged\r\n"
	for target, user := range map[string]string{"/app": "alice", "/public": ""} {
		for _, size := range []int{1, 3 * bufferSize} { // a buffered and a streamed body
			r.do(fmt.Sprintf("POST %s HTTP/1.1\r\nHost: localhost\r\nConnection: Remote-User\r\n%sTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n%sX-Sum: 1\r\n\r\n",
				target, forged, size, strings.Repeat("x", size), forged)).want(t, 200, "")
			q := w.requests()[len(w.requests())-1]
			if strings.Contains(q.head, "forged") || q.trailer != "X-Sum: 1\n" || q.header("Remote-User") != user {
				t.Errorf("%s: the worker received\n%s%s", target, q.head, q.trailer)
			}
		}
	}
	peer := dialH2(t, r.addr, nil)
	peer.Request(1, false, "POST", "/public")
	peer.SendHeaders(1, true, "remote-user: forged", "x-sum: 2")
	if peer.WaitResponse(1); w.requests()[4].trailer != "X-Sum: 2\n" {
		t.Errorf("HTTP/2 trailers: %s", w.requests()[4].trailer)
	}
	r.get("/app", "X-Forwarded-Uri: /forged", "X_Forwarded_Method: forged", "X-Original-URL: /forged", "X-Forwarded-For: unknown").want(t, 200, "")
	for _, q := range service.requests() {
		if strings.Contains(q.head, "forged") || (q.header("X-Forwarded-Method") == "GET" && q.header("X-Forwarded-For") != "unknown") {
			t.Errorf("the service received\n%s", q.head)
		}
	}
}

func TestForwardAuthRelaysDenials(t *testing.T) {
	r := startRules(t, nil)
	page := strings.Repeat("log in ", 5000)
	for _, status := range []int{302, 401, 403} {
		r.setRules(fsm.Rule{Auth: forwardAuth(startWorker(t, serviceResponse(fmt.Sprint(status, " No"), page, "Location: /login", "Set-Cookie: csrf=1", "WWW-Authenticate: Bearer")))})
		r.peer = dialH2(t, r.addr, nil)
		for _, s := range r.requestAllWays("POST", "/", "body") {
			if h := s.responseHeader; s.status != status || s.target != "" || s.body != page || h("Location")+h("Set-Cookie")+h("WWW-Authenticate") != "/logincsrf=1Bearer" {
				t.Errorf("%s: status %d, want %d with the service's headers and body; forwarded as %q", s.way, s.status, status, s.target)
			}
		}
	}
	a := forwardAuth(startWorker(t, serviceResponse("401 No", "no", "Set-Cookie: s=; Max-Age=0")))
	a.SignInURL = "/start?rd=$uri&url=$url"
	r.setRules(fsm.Rule{Auth: a})
	if got := r.get("//a?b=1&c"); got.StatusCode != 302 || got.Header.Get("Set-Cookie") == "" ||
		got.Header.Get("Location") != "/start?rd=%2Fa%3Fb%3D1%26c&url=http%3A%2F%2Flocalhost%2Fa%3Fb%3D1%26c" {
		t.Errorf("%s %v", got.Status, got.Header)
	}
	r.get("/", "Accept: application/json").want(t, 401, "no")
	r.do("POST / HTTP/1.1\r\nHost: localhost\r\n\r\n").want(t, 401, "no")
	r.wantAuthProblem("")
}

func TestForwardAuthFailsClosed(t *testing.T) {
	r := startRules(t, nil)
	for problem, handler := range map[string]func(net.Conn, *receivedRequest) bool{
		"status 500":              serviceResponse("500 Error", ""),
		"status 304":              serviceResponse("304 Not Modified", ""),
		"auth.url":                func(net.Conn, *receivedRequest) bool { return false },
		"malformed HTTP":          respondWith("garbage\r\n\r\n"),
		"malformed":               serviceResponse("401 No", "", "Bad Name: 1"),
		"256 KiB":                 serviceResponse("403 No", strings.Repeat("x", 300<<10)),
		"no response within 20ms": func(c net.Conn, _ *receivedRequest) bool { io.Copy(io.Discard, c); return false },
	} {
		a := forwardAuth(startWorker(t, handler))
		if strings.Contains(problem, "20ms") {
			a.Timeout = 20
		}
		r.setRules(fsm.Rule{Auth: a})
		r.get("/").want(t, 503, "Authentication is temporarily unavailable")
		r.wantAuthProblem(problem)
	}
	r.setRules(fsm.Rule{Auth: fsm.Auth{Type: "forward", URL: "http://" + r.addr + "/loop", Timeout: time.Hour.Milliseconds()}})
	r.get("/").want(t, 503, "")
	if n := len(r.web.requests()) + len(r.ajp.requests()); n != 0 || strings.Count(r.logs.String(), "authentication service failed") != 1 {
		t.Errorf("%d requests were forwarded; log:\n%s", n, r.logs)
	}
}

func TestForwardAuthOverTLS(t *testing.T) {
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	certificate := testcert.New("127.0.0.1")
	service.TLS, service.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{certificate.TLS}}, log.New(io.Discard, "", 0)
	service.StartTLS()
	defer service.Close()
	r := startRules(t, nil)
	a := fsm.Auth{Type: "forward", URL: service.URL, CAFile: r.allowedFile("text"), Timeout: patience.Milliseconds()}
	r.setRules(fsm.Rule{Auth: a})
	r.get("/").want(t, 503, "")
	r.wantAuthProblem("contains no PEM certificate")
	r.rewriteFile(a.CAFile, string(testcert.New("other").CertPEM()))
	r.get("/").want(t, 503, "")
	r.wantAuthProblem("unknown authority")
	r.rewriteFile(a.CAFile, string(certificate.CertPEM()))
	r.get("/").want(t, 200, "")
	r.wantAuthProblem("")
}
