package manager

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// newManagerAPI returns a server whose manager page needs no nonce.
func newManagerAPI(t *testing.T, log *bytes.Buffer, change func(*Manager)) *testAPI {
	f := newFakeCluster(t)
	return f.openAPI(t, func(c *Config) {
		logTo(log)(c)
		c.Manager = f.managerConfig()
		c.Manager.CheckNonce = false
		change(c.Manager)
	})
}

func TestManagerStatesItsAgeOnlyWithoutAQuorum(t *testing.T) {
	for age, want := range map[time.Duration]string{0: "", 42 * time.Second: "42"} {
		a := newManagerAPI(t, new(bytes.Buffer), func(m *Manager) {
			m.Read = func(context.Context) (*fsm.State, time.Duration, error) { return fsm.New(), age, nil }
		})
		r := a.call("GET "+ManagerPath+"?refresh=1", "").wantStatus(200)
		wantEqual(t, "the age and the refresh", []string{r.Header().Get("Age"), r.Header().Get("Refresh")}, []string{want, "1"})
	}
}

func TestManagerReportsAnUnreadableState(t *testing.T) {
	var log bytes.Buffer
	a := newManagerAPI(t, &log, func(m *Manager) {
		m.Read = func(context.Context) (*fsm.State, time.Duration, error) { return nil, 0, errors.New("no state") }
	})
	wantContains(t, a.call("GET "+ManagerPath, "").wantStatus(503).Body.String(), "no state")
	wantEqual(t, "the log", log.String(), "")
	r := a.call("GET "+ManagerPath+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", "")
	wantEqual(t, "the message", r.Header().Get("Mess"), "MEM: no state")
}

func TestManagerReportsARefusedCommand(t *testing.T) {
	a := newManagerAPI(t, new(bytes.Buffer), func(m *Manager) {
		m.Propose = func(context.Context, fsm.Command) (fsm.Result, error) {
			return fsm.Result{Code: fsm.Mem, Mess: "too late"}, nil
		}
	})
	r := a.call("GET "+ManagerPath+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", "")
	wantEqual(t, "the message", r.Header().Get("Mess"), "MEM: too late")
}

func TestManagerStreamsALargeReplyToALinkFromAnotherSite(t *testing.T) {
	a := newManagerAPI(t, new(bytes.Buffer), func(m *Manager) {
		m.Show = func(_ context.Context, what string, _ bool) Shown {
			return Shown{Type: "text/plain", Write: func(w io.Writer) { io.WriteString(w, what) }}
		}
	})
	for _, command := range []string{"INFO", "DUMP"} {
		r := a.call("GET "+ManagerPath+"?Cmd="+command, "", "Sec-Fetch-Site", "cross-site")
		wantEqual(t, "the reply", r.Body.String(), command)
	}
}

func TestOnlyAliasesAndContextsAccumulateInAQuery(t *testing.T) {
	got, err := parseQuery("Alias=a&alias=b&Context=/c&Context=/d&Cmd=INFO&Cmd=DUMP")
	if err != nil {
		t.Fatal(err)
	}
	wantEqual(t, "the query", got, query{"alias": "a,b", "context": "/c,/d", "cmd": "DUMP"})
}

func TestManagerLooksUpNamesOfTheMaximumLength(t *testing.T) {
	f := newFakeCluster(t)
	f.mustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "app-3", Whole: true})
	for _, q := range []query{
		{"range": "NODE", "jvmroute": strings.Repeat("x", fsm.MaxRoute)},
		{"range": "DOMAIN", "domain": strings.Repeat("x", fsm.MaxDomain)},
		{"range": "NODE", "jvmroute": "app-3"},
		{"range": "DOMAIN", "domain": ""}, // only app-3 had no domain
	} {
		q["cmd"] = "STOP-APP"
		if _, err := new(Server).planCommands(f.state(), q); err == nil || err.kind != "MEM" {
			t.Errorf("%.20q: %v, want a MEM error", q, err)
		}
	}
}

func TestManagerReusesTheAliasOfAnExistingHold(t *testing.T) {
	host := &fsm.VHost{Aliases: []string{"first", "second"}}
	intent := &fsm.Intent{Contexts: []fsm.ContextHold{{Path: "/api", Alias: "elsewhere"}, {Path: "/shop", Alias: "second"}}}
	wantEqual(t, "the held context", holdAlias(intent, host, "/shop"), "second")
	wantEqual(t, "a context that is held on another host", holdAlias(intent, host, "/api"), "first")
}

func TestManagerLinksAreSpelledAsInHTTPD(t *testing.T) {
	m := newManager(&Server{}, Manager{}).at("/mod_cluster_manager")
	link := m.linkTo("JVMRoute", "host:one", "Context", `/a b&"`)
	wantEqual(t, "the link", link, "/mod_cluster_manager?JVMRoute=host:one&Context=/a%20b%26%22")
}

func TestManagerShowsTheRoutedNodeWithoutLinksForAHostWithoutAliases(t *testing.T) {
	routed := &fsm.Node{Route: "routed", VHosts: []fsm.VHost{{Contexts: []fsm.Context{{Path: "/shop", Status: fsm.Enabled}}}}}
	m := newManager(&Server{}, Manager{AllowCmd: true,
		Seen:     func(*fsm.Node) Seen { return Seen{Node: routed} },
		Requests: func(fsm.JVMRoute, int, fsm.Path) int64 { return 0 },
	})
	view := m.newNodeView(&fsm.Node{Route: "replicated"})
	wantContains(t, view.Head, "Node routed ")
	wantEqual(t, "links", len(view.Hosts[0].Contexts[0].Links), 0)
}

func TestSingleControlCharacterIsEscaped(t *testing.T) {
	wantEqual(t, "DEL", escapeInvisible("a\x7f"), `a\x7f`)
	wantEqual(t, "a tab", escapeInvisible("a\t"), `a\t`)
}

func TestManagerAcceptsAnEmptyPlaceForTheNonce(t *testing.T) {
	a := newManagerAPI(t, new(bytes.Buffer), func(*Manager) {})
	wantEqual(t, "the reply", a.call("GET "+ManagerPath+"?&Cmd=INFO", "").Body.String(), "INFO\n")
}

func TestManagerRedirectsOnlyBrowsersAfterACommand(t *testing.T) {
	page := newFakeCluster(t).startManager(t, nil)
	nonce := "?nonce=" + fetchNonce(t, page)
	for _, c := range []struct {
		header, value, query string
		location             string
	}{
		{"Accept", "text/html", "", ""},
		{"Sec-Fetch-Mode", "cors", "", ""},
		{"Sec-Fetch-Mode", "navigate", "", ManagerPath + nonce},
		{"Upgrade-Insecure-Requests", "1", "&refresh=5", ManagerPath + nonce + "&refresh=5"},
	} {
		r, _ := http.NewRequest(http.MethodGet, page+nonce+"&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1"+c.query, nil)
		r.Header.Set(c.header, c.value)
		r.Close = true
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		wantEqual(t, "the location with "+c.header+": "+c.value, response.Header.Get("Location"), c.location)
	}
}
