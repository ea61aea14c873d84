package manager

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/golden"
)

// contextStatuses lists every context with its effective status, one per line.
func contextStatuses(f *apitest.Cluster) string {
	var b strings.Builder
	for _, n := range f.Current().Nodes() {
		if n.Removed != 0 {
			continue
		}
		for i := range n.VHosts {
			for k := range n.VHosts[i].Contexts {
				c := &n.VHosts[i].Contexts[k]
				b.WriteString(string(n.Route) + " " + n.VHosts[i].Aliases[0] + " " + string(c.Path) + " " + n.Effective(c).String() + "\n")
			}
		}
	}
	return b.String()
}

func managerConfig(f *apitest.Cluster) Config {
	return Config{
		CheckNonce: true,
		AllowCmd:   true,
		Version:    "0.1.0",
		Control:    f.Control(),
		Show: func(_ context.Context, what string, asXML bool) mcmp.Shown {
			if asXML {
				return mcmp.Shown{Type: "text/xml", Body: []byte("<" + what + "/>")}
			}
			return mcmp.Shown{Type: "text/plain", Body: []byte(what + "\n"), Stale: true, Age: 3 * time.Second}
		},
		Seen: func(n *fsm.Node) query.Seen {
			return query.Seen{Node: n, OK: n.Load >= 0, Elected: 12, Read: 4096, Transferred: 512, Connected: 1}
		},
		Requests: func(fsm.JVMRoute, int, fsm.Path) int64 { return 3 },
	}
}

// A testConfig configures the page and its admin port.
type testConfig struct {
	Manager Config
	Tokens  []admin.Token
}

func openAdmin(t *testing.T, f *apitest.Cluster, change func(*testConfig)) *admin.Server {
	t.Helper()
	c := testConfig{Manager: managerConfig(f)}
	if change != nil {
		change(&c)
	}
	s, err := admin.Open(admin.Config{Address: "127.0.0.1:0", Allowed: apitest.Loopback, Control: f.Control(), Manager: Pages(c.Manager),
		Tokens: c.Tokens, NotReady: func() []string { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// startManager starts a server with the manager page and returns the page's URL.
func startManager(t *testing.T, f *apitest.Cluster, change func(*testConfig)) string {
	t.Helper()
	return "http://" + apitest.Serve(t, openAdmin(t, f, change), nil) + managerPaths[0]
}

var nonceOf = regexp.MustCompile(`\?nonce=([^&"]+)`)

// fetchNonce extracts the nonce from the page's links, as a script would.
func fetchNonce(t *testing.T, url string, header ...string) string {
	t.Helper()
	a := apitest.Get(t, url, header...)
	m := nonceOf.FindStringSubmatch(a.Body)
	if m == nil {
		t.Fatalf("no nonce in %d %s", a.Code, a.Body)
	}
	return m[1]
}

func TestManagerGolden(t *testing.T) {
	f := apitest.NewCluster(t)
	f.MustApply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "app-1", Context: "/shop", Alias: "localhost", By: "ops", Reason: "kernel update"})
	f.MustApply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: "app-3", By: "ops"})
	m := newManager(managerConfig(f))
	m.nonce = "NONCE"
	for name, p := range map[string]page{
		"manager": m.buildPage(f.Current(), 0),
		"stale":   m.buildPage(fsm.New(), 42*time.Second),
		"failed":  {Failed: "Command failed", Mess: `MEM: Can't read node with "app-9" JVMRoute`, Continue: m.linkTo()},
	} {
		p.Product, p.Replica = "quorate/0.1.0", "lb1"
		var b strings.Builder
		if err := m.page.Execute(&b, p); err != nil {
			t.Fatal(err)
		}
		golden.File(t, filepath.Join("testdata", name+".html"), b.String())
	}
}

func TestManagerHeaders(t *testing.T) {
	url := startManager(t, apitest.NewCluster(t), nil)
	a := apitest.Get(t, url)
	policy := a.Header.Get("Content-Security-Policy")
	apitest.WantEqual(t, "the policy", policy, "default-src 'none'; style-src '"+managerStyleHash+"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	for name, want := range map[string]string{
		"Content-Type": "text/html; charset=utf-8", "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer",
		"X-Frame-Options": "DENY", "Cache-Control": "no-store",
	} {
		if got := a.Header.Get(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	for _, element := range pageStructure(t, strings.ReplaceAll(a.Body, "?nonce=", "?nonce=NONCE")) {
		switch name, attributes, _ := strings.Cut(element, " "); {
		case slices.Contains([]string{"script", "link", "img", "iframe", "form", "object", "base"}, name):
			t.Errorf("a strict page has no %s", name)
		case attributes != "" && attributes != "href" && element != "meta name content":
			t.Errorf("unexpected attributes: %s", element)
		}
	}
	h := apitest.Do(t, "HEAD", url)
	if h.Code != 200 || h.Body != "" || h.Header.Get("Content-Length") != a.Header.Get("Content-Length") {
		t.Errorf("HEAD: %d, length %s %q, GET has %s", h.Code, h.Header.Get("Content-Length"), h.Body, a.Header.Get("Content-Length"))
	}
	for _, path := range []string{managerPaths[1], managerPaths[0] + "/", managerPaths[1] + "/"} {
		if other := apitest.Get(t, strings.Replace(url, managerPaths[0], path, 1)); other.Body != strings.ReplaceAll(a.Body, admin.ManagerPath, path) {
			t.Errorf("%s shows another page", path)
		}
	}
	for _, method := range []string{"POST", "PUT", "DELETE", "CONFIG", "STATUS"} {
		if a := apitest.Do(t, method, url); a.Code != 405 || a.Header.Get("Allow") != "GET, HEAD" {
			t.Errorf("%s: %d, Allow %q", method, a.Code, a.Header.Get("Allow"))
		}
	}
}

func TestManagerShowsInfoAndDump(t *testing.T) {
	url := startManager(t, apitest.NewCluster(t), nil)
	n := "?nonce=" + fetchNonce(t, url)
	for _, c := range []struct{ query, accept, kind, body, age string }{
		{"&Cmd=INFO&Range=ALL", "", "text/plain", "INFO\n", "3"},
		{"&cmd=dump", "text/html, */*", "text/plain", "DUMP\n", "3"},
		{"&Cmd=INFO&Range=NODE&JVMRoute=nobody", "text/xml", "text/xml", "<INFO/>", ""},
		{"&Cmd=DUMP", "application/json, text/xml;q=0.5", "text/xml", "<DUMP/>", ""},
	} {
		a := apitest.Get(t, url+n+c.query, "Accept", c.accept)
		if a.Code != 200 || a.Header.Get("Content-Type") != c.kind || a.Body != c.body || a.Header.Get("Age") != c.age {
			t.Errorf("%s: %d %s %q, age %q", c.query, a.Code, a.Header.Get("Content-Type"), a.Body, a.Header.Get("Age"))
		}
	}
	off := startManager(t, apitest.NewCluster(t), func(c *testConfig) { c.Manager.AllowCmd = false })
	if a := apitest.Get(t, off+"?nonce="+fetchNonce(t, off)+"&Cmd=INFO"); a.Body != "INFO\n" {
		t.Errorf("INFO without allow_cmd: %q", a.Body)
	}
}

func TestManagerRefresh(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startManager(t, f, nil)
	no := fetchNonce(t, url)
	for query, want := range map[string]string{
		"": "", "&refresh=30": "30", "&Refresh=0": "10", "&refresh=-7": "10", "&refresh=soon": "10", "&refresh=": "10",
		"&Cmd=INFO&refresh=20":                               "20",
		"&Cmd=STOP-APP&Range=NODE&JVMRoute=app-3&refresh=20": "20; url=/mod_cluster-manager?nonce=" + no + "&refresh=20",
	} {
		if got := apitest.Get(t, url+"?nonce="+no+query).Header.Get("Refresh"); got != want {
			t.Errorf("%s: Refresh %q, want %q", query, got, want)
		}
	}
	if got := apitest.Get(t, url+"?refresh=30").Header.Get("Refresh"); got != "" {
		t.Errorf("without nonce: Refresh %q", got)
	}
	if n := len(f.Commands()); n != 1 {
		t.Errorf("%d commands, want 1", n)
	}
}

// A command runs only if it has the page's nonce and does not come from another site.
func TestManagerIgnoresUntrustedCommands(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startManager(t, f, nil)
	before := contextStatuses(f)
	stop := "&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1"
	no := fetchNonce(t, url)
	plain := apitest.Get(t, url).Body
	for _, c := range []struct{ method, query, header, value string }{
		{"GET", "?x=1" + stop, "", ""},
		{"GET", "?nonce=" + stop, "", ""},
		{"GET", "?nonce=" + no[1:] + stop, "", ""},
		{"GET", "?nonce=" + strings.ToUpper(no) + "0" + stop, "", ""},
		{"GET", "?nonce=" + no + stop, "Sec-Fetch-Site", "cross-site"},
		{"GET", "?nonce=" + no + stop, "Sec-Fetch-Site", "same-site"},
		{"GET", "?nonce=wrong&Cmd=INFO", "", ""},
		{"HEAD", "?nonce=wrong" + stop, "", ""},
		{"HEAD", "?nonce=" + no + stop, "Sec-Fetch-Site", "cross-site"},
	} {
		a := apitest.Do(t, c.method, url+c.query, c.header, c.value)
		if a.Code != 200 || (c.method == "GET" && a.Body != plain) {
			t.Errorf("%s %s %s: %d, not the plain page", c.method, c.query, c.value, a.Code)
		}
	}
	if after := contextStatuses(f); after != before || len(f.Commands()) != 0 {
		t.Errorf("changed:\n%s", after)
	}

	open := startManager(t, f, func(c *testConfig) { c.Manager.CheckNonce = false })
	apitest.Get(t, open+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", "Sec-Fetch-Site", "cross-site")
	if len(f.Commands()) != 0 {
		t.Error("without check_nonce another site's link is obeyed")
	}
	apitest.Get(t, open+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1")
	if len(f.Commands()) != 1 {
		t.Error("without check_nonce a script is not obeyed")
	}
}

// Without tokens the page rejects host names, which could be used for DNS rebinding.
func TestManagerRejectsForeignHostNames(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startManager(t, f, nil)
	port := url[strings.LastIndex(url, ":"):]
	port = port[:strings.Index(port, "/")]
	stop := "?nonce=" + fetchNonce(t, url) + "&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1"
	for _, host := range []string{"evil.example" + port, "evil.example", "localhost.evil.example" + port} {
		if a := apitest.Get(t, url+stop, "Host", host, "Sec-Fetch-Site", "same-origin"); a.Code != 421 || strings.Contains(a.Body, "nonce=") {
			t.Errorf("%s: %d", host, a.Code)
		}
	}
	if len(f.Commands()) != 0 {
		t.Errorf("obeyed: %v", f.Commands())
	}
	for _, host := range []string{"localhost" + port, "127.0.0.1", "[::1]" + port, "10.0.0.1" + port} {
		if a := apitest.Get(t, url, "Host", host); a.Code != 200 {
			t.Errorf("%s: %d", host, a.Code)
		}
	}
}

func TestManagerTokens(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startManager(t, f, func(c *testConfig) {
		for _, role := range []string{"view", "drain", "admin"} {
			c.Tokens = append(c.Tokens, admin.Token{Name: "the-" + role, Role: role, Hash: sha256.Sum256([]byte("secret-" + role))})
		}
	})
	basic := func(role string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte("anyone:secret-"+role))
	}
	for _, auth := range []string{"", "Bearer wrong", basic("wrong"), "Basic ?"} {
		a := apitest.Get(t, url, "Authorization", auth)
		if a.Code != 401 || len(a.Header.Values("WWW-Authenticate")) != 2 || strings.Contains(a.Body, "nonce") {
			t.Errorf("%q: %d %q", auth, a.Code, a.Header.Values("WWW-Authenticate"))
		}
	}
	no := fetchNonce(t, url, "Authorization", "Bearer secret-view")
	if basic := fetchNonce(t, url, "Authorization", basic("view")); basic != no {
		t.Errorf("nonce %s by Basic, %s by Bearer", basic, no)
	}
	for _, c := range []struct {
		role, query string
		code        int
	}{
		{"view", "&Cmd=INFO", 200},
		{"view", "&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", 401},
		{"drain", "&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", 200},
		{"drain", "&Cmd=REMOVE-APP&Range=NODE&JVMRoute=app-3", 401},
		{"admin", "&Cmd=REMOVE-APP&Range=NODE&JVMRoute=app-3", 200},
	} {
		if a := apitest.Get(t, url+"?nonce="+no+c.query, "Authorization", basic(c.role)); a.Code != c.code {
			t.Errorf("%s %s: %d, want %d", c.role, c.query, a.Code, c.code)
		}
	}
	head := apitest.Do(t, "HEAD", url+"?nonce="+no+"&Cmd=STOP-APP&Range=NODE&JVMRoute=app-2", "Authorization", basic("view"))
	apitest.WantEqual(t, "the status of HEAD without the role", head.Code, 401)
	log := f.Commands()
	if len(log) != 2 || log[0].By != "the-drain" || log[0].Source != "manager:the-drain" || log[0].Origin != fsm.FromOperator ||
		log[0].Replica != "lb1" || log[0].Reason != "manager page" || log[1].Op != fsm.OpDrop || log[1].By != "the-admin" {
		t.Errorf("commands: %+v", log)
	}
}

func TestManagerWithoutLeader(t *testing.T) {
	f := apitest.NewCluster(t)
	f.Down = errors.New("no leader\r\nX: y")
	url := startManager(t, f, nil)
	a := apitest.Get(t, url+"?nonce="+fetchNonce(t, url)+"&Cmd=STOP-APP&Range=DOMAIN&Domain=blue")
	if a.Code != 200 || a.Header.Get("Type") != "MEM" || a.Header.Get("Mess") != "MEM: no leader  X: y" || !strings.Contains(a.Body, "Command failed") {
		t.Errorf("%d %v %s", a.Code, a.Header, a.Body)
	}
}

// Only one page is rendered at a time. A request that times out while waiting gets an error.
func TestManagerRendersOnePageAtATime(t *testing.T) {
	m := newManager(managerConfig(apitest.NewCluster(t)))
	m.renderSem <- struct{}{}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	w := httptest.NewRecorder()
	m.serveNodes(gone, w)
	if w.Code != 503 || !strings.Contains(w.Body.String(), "busy rendering this page for other clients") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	<-m.renderSem
	w = httptest.NewRecorder()
	m.serveNodes(t.Context(), w)
	if w.Code != 200 || len(m.renderSem) != 0 {
		t.Errorf("%d, turn taken: %d", w.Code, len(m.renderSem))
	}
}
