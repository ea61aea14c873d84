package manager

import (
	"html"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

// The commands run in sequence against one state. Each step lists the context statuses that differ
// from the initial ones.
func TestManagerCommandsChangeStatuses(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startManager(t, f, nil)
	no := fetchNonce(t, url)
	const start = "app-1 default-host /api ENABLED\napp-1 default-host /shop ENABLED\n" +
		"app-1 admin.example.com / ENABLED\napp-1 admin.example.com /shop ENABLED\n" +
		"app-2 default-host /api DISABLED\napp-2 default-host /shop ENABLED\n" +
		"app-3 default-host /api ENABLED\napp-3 default-host /shop ENABLED\n"
	if got := contextStatuses(f); got != start {
		t.Fatalf("at the start:\n%s", got)
	}
	app1 := func(status string) []string {
		return []string{"app-1 default-host /api " + status, "app-1 default-host /shop " + status,
			"app-1 admin.example.com / " + status, "app-1 admin.example.com /shop " + status}
	}
	app2 := func(status string) []string {
		return []string{"app-2 default-host /api " + status, "app-2 default-host /shop " + status}
	}
	for _, c := range []struct {
		query string
		want  []string // statuses that differ from the initial ones
	}{
		{"Cmd=DISABLE-APP&Range=NODE&JVMRoute=app-1", app1("DISABLED")},
		{"Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", app1("STOPPED")},
		{"Cmd=DISABLE-APP&Range=NODE&JVMRoute=app-1", app1("DISABLED")}, // the latest command wins
		{"Cmd=ENABLE-APP&Range=NODE&JVMRoute=app-1", nil},
		{"Cmd=STOP-APP&Range=DOMAIN&Domain=blue", append(app1("STOPPED"), app2("STOPPED")...)},
		{"cmd=disable-app&range=domain&domain=blue", append(app1("DISABLED"), app2("DISABLED")...)},
		{"Cmd=ENABLE-APP&Range=DOMAIN&Domain=blue", nil}, // a context that the worker disabled stays disabled
		{"Cmd=STOP-APP&Range=DOMAIN&Domain=", []string{"app-3 default-host /api STOPPED", "app-3 default-host /shop STOPPED"}},
		{"Cmd=ENABLE-APP&Range=DOMAIN&Domain=", nil},
		{"Cmd=STOP-APP&Range=CONTEXT&JVMRoute=app-1&Alias=localhost&Context=%2Fshop", []string{"app-1 default-host /shop STOPPED"}},
		{"Cmd=DISABLE-APP&JVMRoute=app-1&Alias=nobody,DEFAULT-HOST&Context=/shop", []string{"app-1 default-host /shop DISABLED"}},
		{"Cmd=DISABLE-APP&Range=CONTEXT&JVMRoute=app-1&Alias=admin.example.com&Context=/&Context=/shop",
			[]string{"app-1 default-host /shop DISABLED", "app-1 admin.example.com / DISABLED", "app-1 admin.example.com /shop DISABLED"}},
		{"Cmd=ENABLE-APP&Range=CONTEXT&JVMRoute=app-1&Alias=default-host&Context=/shop",
			[]string{"app-1 admin.example.com / DISABLED", "app-1 admin.example.com /shop DISABLED"}},
		{"Cmd=ENABLE-APP&Range=NODE&JVMRoute=app-1", nil}, // also releases the contexts
		{"Cmd=ENABLE-APP&Range=CONTEXT&JVMRoute=app-1&Alias=default-host&Context=/shop", nil},
	} {
		a := apitest.Get(t, url+"?nonce="+no+"&"+c.query)
		if a.Code != 200 || a.Header.Get("Mess") != "" {
			t.Fatalf("%s: %d %s", c.query, a.Code, a.Header.Get("Mess"))
		}
		want := start
		for _, line := range c.want {
			key := line[:strings.LastIndex(line, " ")+1]
			i := strings.Index(want, key)
			if i < 0 {
				t.Fatalf("no line %s", key)
			}
			end := i + strings.Index(want[i:], "\n")
			want = want[:i] + line + want[end:]
		}
		got := contextStatuses(f)
		if got != want {
			t.Fatalf("after %s:\n%s\nwant:\n%s", c.query, got, want)
		}
		for line := range strings.Lines(got) {
			fields := strings.Fields(line)
			if !strings.Contains(a.Body, fields[2]+", Status: "+fields[3]+" Request: 3 <") {
				t.Errorf("after %s the page does not show %s", c.query, line)
			}
		}
	}

	for _, query := range []string{"Cmd=REMOVE-APP&JVMRoute=app-1&Alias=admin.example.com&Context=/", "Cmd=REMOVE-APP&Range=NODE&JVMRoute=app-3"} {
		if a := apitest.Get(t, url+"?nonce="+no+"&"+query); a.Header.Get("Mess") != "" {
			t.Fatalf("%s: %s", query, a.Header.Get("Mess"))
		}
	}
	want := strings.Replace(start[:strings.Index(start, "app-3")], "app-1 admin.example.com / ENABLED\n", "", 1)
	if got := contextStatuses(f); got != want {
		t.Errorf("after the removals:\n%s", got)
	}
	for _, c := range f.Commands() {
		if c.Origin != fsm.FromOperator || c.Source != "manager:127.0.0.1" || c.By != "127.0.0.1" {
			t.Errorf("not an operator's: %+v", c)
		}
	}
}

func TestManagerRejectsInvalidCommands(t *testing.T) {
	f := apitest.NewCluster(t)
	f.MustApply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: "app-3", By: "ops"})
	url := startManager(t, f, nil)
	no := fetchNonce(t, url)
	before := contextStatuses(f)
	for query, mess := range map[string]string{
		"Cmd=CONFIG&JVMRoute=app-1":                                          `SYNTAX: Command "CONFIG" is not supported`,
		"Cmd=STATUS&Range=NODE&JVMRoute=app-1&Load=0":                        `SYNTAX: Command "STATUS" is not supported`,
		"Cmd=STOP-APP&Range=NODE":                                            `SYNTAX: JVMRoute can't be empty`,
		"Cmd=STOP-APP&Range=NODE&JVMRoute=app-9":                             `MEM: Can't read node with "app-9" JVMRoute`,
		"Cmd=REMOVE-APP&Range=NODE&JVMRoute=app-9":                           `MEM: Can't read node with "app-9" JVMRoute`,
		"Cmd=STOP-APP&Range=NODE&JVMRoute=" + strings.Repeat("x", 1025):      `SYNTAX: JVMRoute field too big`,
		"Cmd=STOP-APP&Range=NODE&JVMRoute=%0D%0AX:%20y":                      `MEM: Can't read node with "\r\nX: y" JVMRoute`,
		"Cmd=STOP-APP&Range=DOMAIN":                                          `SYNTAX: Mandatory field(s) missing in message: Domain`,
		"Cmd=STOP-APP&Range=DOMAIN&Domain=green":                             `MEM: Can't read node with "green" LBGroup`,
		"Cmd=STOP-APP&Range=DOMAIN&Domain=" + strings.Repeat("x", 1025):      `SYNTAX: LBGroup field too big`,
		"Cmd=STOP-APP&JVMRoute=app-1":                                        `SYNTAX: No Context and Alias in APP command`,
		"Cmd=STOP-APP&JVMRoute=app-1&Alias=localhost":                        `SYNTAX: Alias without Context`,
		"Cmd=STOP-APP&JVMRoute=app-1&Context=/shop&Alias=,":                  `SYNTAX: Context without Alias`,
		"Cmd=STOP-APP&JVMRoute=app-1&Alias=localhost&Context=/none":          `MEM: Can't read context "/none" of host alias "localhost" of node "app-1"`,
		"Cmd=STOP-APP&JVMRoute=app-1&Alias=no.example.com&Context=/shop":     `MEM: Can't read context "/shop" of host alias "no.example.com" of node "app-1"`,
		"Cmd=ENABLE-APP&JVMRoute=app-2&Alias=localhost&Context=/api":         `MEM: Can't enable context "/api": worker "app-2" reports it as DISABLED`,
		"Cmd=ENABLE-APP&JVMRoute=app-3&Alias=localhost&Context=/shop":        `MEM: Can't enable context "/shop" individually: the entire node "app-3" was put on hold by ops; use Enable Contexts on the node`,
		"Cmd=%3Cscript%3E&Range=NODE&JVMRoute=%3Cscript%3Ealert(1)%3Cscript": `SYNTAX: Command "<SCRIPT>" is not supported`,
	} {
		a := apitest.Get(t, url+"?nonce="+no+"&"+query)
		kind, _, _ := strings.Cut(mess, ":")
		if a.Code != 200 || a.Header.Get("Mess") != mess || a.Header.Get("Type") != kind || a.Header.Get("Version") != "0.2.1" {
			t.Errorf("%s: %d %q, want %q", query, a.Code, a.Header.Get("Mess"), mess)
		}
		if !strings.Contains(a.Body, "<h2>Command failed</h2>\n<p>"+html.EscapeString(mess)) || !strings.Contains(a.Body, `<a href="/mod_cluster-manager?nonce=`+no+`">Continue</a>`) {
			t.Errorf("%s: the page does not say so:\n%s", query, a.Body)
		}
	}
	for query, why := range map[string]string{
		"Cmd":                   "expected name=value",
		"nonce=" + no + "&Cmd":  "expected name=value",
		"a=1&&b=2":              "expected name=value",
		"nonce=%zz":             "cannot decode query parameter",
		"JVMRoute=%":            "cannot decode query parameter",
		"nonce=" + no + "&x=%4": "cannot decode query parameter",
	} {
		if a := apitest.Get(t, url+"?"+query); a.Code != 400 || !strings.Contains(a.Body, why) || !strings.Contains(a.Body, "Continue") {
			t.Errorf("%s: %d %s", query, a.Code, a.Body)
		}
	}
	if after := contextStatuses(f); after != before {
		t.Errorf("changed:\n%s", after)
	}

	off := startManager(t, f, func(c *testConfig) { c.Manager.AllowCmd = false })
	a := apitest.Get(t, off+"?nonce="+fetchNonce(t, off)+"&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1")
	if a.Header.Get("Mess") != "SYNTAX: STOP-APP is not allowed: admin.manager.allow_cmd is false" {
		t.Errorf("without allow_cmd: %d %q", a.Code, a.Header.Get("Mess"))
	}
	if page := apitest.Get(t, off).Body; strings.Contains(page, "-APP") {
		t.Error("without allow_cmd there are links that change something")
	}
}

func TestManagerCommandNeedsAConfirmedState(t *testing.T) {
	a := newManagerAPI(t, nil)
	a.Cluster.ReadError = raftnode.ErrNoLeader
	r := a.Call("GET "+admin.ManagerPath+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", "")
	apitest.WantContains(t, r.Header().Get("Mess"), "MEM: the cluster has no leader")
	apitest.WantEqual(t, "the proposed commands", len(r.Commands), 0)
}

func TestManagerCannotEndAHoldOnAllWorkers(t *testing.T) {
	a := newManagerAPI(t, nil)
	a.Call("POST /api/v1/contexts/hold", `{"context": "localhost/api"}`).WantStatus(200)
	r := a.Call("GET "+admin.ManagerPath+"?Cmd=ENABLE-APP&JVMRoute=app-1&Alias=localhost&Context=/api", "")
	apitest.WantContains(t, r.Header().Get("Mess"), "quorate release --context localhost/api")

	a.Call("POST /api/v1/contexts/release", `{"context": "localhost/api"}`).WantStatus(200)
	r = a.Call("GET "+admin.ManagerPath+"?Cmd=ENABLE-APP&JVMRoute=app-1&Alias=localhost&Context=/api", "")
	if message := r.Header().Get("Mess"); message != "" {
		t.Errorf("after the release: %s", message)
	}
}
