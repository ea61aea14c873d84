package manager

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

// newManagerAPI returns a client of a manager page that needs no nonce.
func newManagerAPI(t *testing.T, change func(*Config)) *apitest.Client {
	f := apitest.NewCluster(t)
	return &apitest.Client{T: t, Cluster: f, Handler: openAdmin(t, f, func(c *testConfig) {
		c.Manager.CheckNonce = false
		if change != nil {
			change(&c.Manager)
		}
	})}
}

func TestManagerStatesItsAgeOnlyWithoutAQuorum(t *testing.T) {
	for err, want := range map[error]string{nil: "", raftnode.ErrNoLeader: "42"} {
		a := newManagerAPI(t, nil)
		a.Cluster.ReadError = err
		r := a.Call("GET "+admin.ManagerPath+"?refresh=1", "").WantStatus(200)
		apitest.WantEqual(t, "the age and the refresh", []string{r.Header().Get("Age"), r.Header().Get("Refresh")}, []string{want, "1"})
	}
}

func TestManagerReportsARefusedCommand(t *testing.T) {
	a := newManagerAPI(t, nil)
	a.Cluster.Apply = func(...fsm.Command) ([]fsm.Result, error) {
		return []fsm.Result{{Code: fsm.Mem, Mess: "too late"}}, nil
	}
	r := a.Call("GET "+admin.ManagerPath+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", "")
	apitest.WantEqual(t, "the message", r.Header().Get("Mess"), "MEM: too late")
}

func TestManagerStreamsALargeReplyToALinkFromAnotherSite(t *testing.T) {
	a := newManagerAPI(t, func(m *Config) {
		m.Show = func(_ context.Context, what string, _ bool) mcmp.Shown {
			return mcmp.Shown{Type: "text/plain", Write: func(w io.Writer) { io.WriteString(w, what) }}
		}
	})
	for _, command := range []string{"INFO", "DUMP"} {
		r := a.Call("GET "+admin.ManagerPath+"?Cmd="+command, "", "Sec-Fetch-Site", "cross-site")
		apitest.WantEqual(t, "the reply", r.Body.String(), command)
	}
}

func TestOnlyAliasesAndContextsAccumulateInAQuery(t *testing.T) {
	got, err := parseQuery("Alias=a&alias=b&Context=/c&Context=/d&Cmd=INFO&Cmd=DUMP")
	if err != nil {
		t.Fatal(err)
	}
	apitest.WantEqual(t, "the query", got, parameters{"alias": "a,b", "context": "/c,/d", "cmd": "DUMP"})
}

func TestManagerLooksUpNamesOfTheMaximumLength(t *testing.T) {
	f := apitest.NewCluster(t)
	f.MustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-3", Whole: true})
	for _, q := range []parameters{
		{"range": "NODE", "jvmroute": strings.Repeat("x", fsm.MaxRoute)},
		{"range": "DOMAIN", "domain": strings.Repeat("x", fsm.MaxDomain)},
		{"range": "NODE", "jvmroute": "app-3"},
		{"range": "DOMAIN", "domain": ""}, // only app-3 had no domain
	} {
		q["cmd"] = "STOP-APP"
		if _, err := planCommands(f.Current(), q); err == nil || err.kind != "MEM" {
			t.Errorf("%.20q: %v, want a MEM error", q, err)
		}
	}
}

func TestManagerReusesTheAliasOfAnExistingHold(t *testing.T) {
	host := &fsm.VHost{Aliases: []string{"first", "second"}}
	intent := &fsm.Intent{Contexts: []fsm.ContextHold{{Path: "/api", Alias: "elsewhere"}, {Path: "/shop", Alias: "second"}}}
	apitest.WantEqual(t, "the held context", holdAlias(intent, host, "/shop"), "second")
	apitest.WantEqual(t, "a context that is held on another host", holdAlias(intent, host, "/api"), "first")
}

func TestManagerLinksAreSpelledAsInHTTPD(t *testing.T) {
	m := newManager(Config{Control: new(control.Control)}).at("/mod_cluster_manager")
	link := m.linkTo("JVMRoute", "host:one", "Context", `/a b&"`)
	apitest.WantEqual(t, "the link", link, "/mod_cluster_manager?JVMRoute=host:one&Context=/a%20b%26%22")
}

func TestManagerShowsTheRoutedNodeWithoutLinksForAHostWithoutAliases(t *testing.T) {
	routed := &fsm.Node{Route: "routed", VHosts: []fsm.VHost{{Contexts: []fsm.Context{{Path: "/shop", Status: fsm.Enabled}}}}}
	m := newManager(Config{Control: new(control.Control), AllowCmd: true,
		Seen:     func(*fsm.Node) query.Seen { return query.Seen{Node: routed} },
		Requests: func(fsm.JVMRoute, int, fsm.Path) int64 { return 0 },
	})
	view := m.newNodeView(&fsm.Node{Route: "replicated"})
	apitest.WantContains(t, view.Head, "Node routed ")
	apitest.WantEqual(t, "links", len(view.Hosts[0].Contexts[0].Links), 0)
}

func TestSingleControlCharacterIsEscaped(t *testing.T) {
	apitest.WantEqual(t, "DEL", escapeInvisible("a\x7f"), `a\x7f`)
	apitest.WantEqual(t, "a tab", escapeInvisible("a\t"), `a\t`)
}

func TestManagerAcceptsAnEmptyPlaceForTheNonce(t *testing.T) {
	a := newManagerAPI(t, nil)
	apitest.WantEqual(t, "the reply", a.Call("GET "+admin.ManagerPath+"?&Cmd=INFO", "").Body.String(), "INFO\n")
}

func TestManagerRedirectsOnlyBrowsersAfterACommand(t *testing.T) {
	page := startManager(t, apitest.NewCluster(t), nil)
	nonce := "?nonce=" + fetchNonce(t, page)
	for _, c := range []struct {
		header, value, query string
		location             string
	}{
		{"Accept", "text/html", "", ""},
		{"Sec-Fetch-Mode", "cors", "", ""},
		{"Sec-Fetch-Mode", "navigate", "", admin.ManagerPath + nonce},
		{"Upgrade-Insecure-Requests", "1", "&refresh=5", admin.ManagerPath + nonce + "&refresh=5"},
	} {
		r, _ := http.NewRequest(http.MethodGet, page+nonce+"&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1"+c.query, nil)
		r.Header.Set(c.header, c.value)
		r.Close = true
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		apitest.WantEqual(t, "the location with "+c.header+": "+c.value, response.Header.Get("Location"), c.location)
	}
}
