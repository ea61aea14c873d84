package manager

import (
	"context"
	"errors"
	"html"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// The commands run in sequence against one state. Each step lists the context statuses that differ
// from the initial ones.
func TestManagerCommandsChangeStatuses(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startManager(t, nil)
	no := fetchNonce(t, url)
	const start = "app-1 default-host /api ENABLED\napp-1 default-host /shop ENABLED\n" +
		"app-1 admin.example.com / ENABLED\napp-1 admin.example.com /shop ENABLED\n" +
		"app-2 default-host /api DISABLED\napp-2 default-host /shop ENABLED\n" +
		"app-3 default-host /api ENABLED\napp-3 default-host /shop ENABLED\n"
	if got := f.contextStatuses(); got != start {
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
		a := get(t, url+"?nonce="+no+"&"+c.query)
		if a.code != 200 || a.header.Get("Mess") != "" {
			t.Fatalf("%s: %d %s", c.query, a.code, a.header.Get("Mess"))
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
		got := f.contextStatuses()
		if got != want {
			t.Fatalf("after %s:\n%s\nwant:\n%s", c.query, got, want)
		}
		for line := range strings.Lines(got) {
			fields := strings.Fields(line)
			if !strings.Contains(a.body, fields[2]+", Status: "+fields[3]+" Request: 3 <") {
				t.Errorf("after %s the page does not show %s", c.query, line)
			}
		}
	}

	for _, query := range []string{"Cmd=REMOVE-APP&JVMRoute=app-1&Alias=admin.example.com&Context=/", "Cmd=REMOVE-APP&Range=NODE&JVMRoute=app-3"} {
		if a := get(t, url+"?nonce="+no+"&"+query); a.header.Get("Mess") != "" {
			t.Fatalf("%s: %s", query, a.header.Get("Mess"))
		}
	}
	want := strings.Replace(start[:strings.Index(start, "app-3")], "app-1 admin.example.com / ENABLED\n", "", 1)
	if got := f.contextStatuses(); got != want {
		t.Errorf("after the removals:\n%s", got)
	}
	for _, c := range f.commands() {
		if c.Origin != fsm.FromOperator || c.Source != "manager:127.0.0.1" || c.By != "127.0.0.1" {
			t.Errorf("not an operator's: %+v", c)
		}
	}
}

func TestManagerRejectsInvalidCommands(t *testing.T) {
	f := newFakeCluster(t)
	f.mustApply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: "app-3", By: "ops"})
	url := f.startManager(t, nil)
	no := fetchNonce(t, url)
	before := f.contextStatuses()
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
		a := get(t, url+"?nonce="+no+"&"+query)
		kind, _, _ := strings.Cut(mess, ":")
		if a.code != 200 || a.header.Get("Mess") != mess || a.header.Get("Type") != kind || a.header.Get("Version") != "0.2.1" {
			t.Errorf("%s: %d %q, want %q", query, a.code, a.header.Get("Mess"), mess)
		}
		if !strings.Contains(a.body, "<h2>Command failed</h2>\n<p>"+html.EscapeString(mess)) || !strings.Contains(a.body, `<a href="/mod_cluster-manager?nonce=`+no+`">Continue</a>`) {
			t.Errorf("%s: the page does not say so:\n%s", query, a.body)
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
		if a := get(t, url+"?"+query); a.code != 400 || !strings.Contains(a.body, why) || !strings.Contains(a.body, "Continue") {
			t.Errorf("%s: %d %s", query, a.code, a.body)
		}
	}
	if after := f.contextStatuses(); after != before {
		t.Errorf("changed:\n%s", after)
	}

	off := f.startManager(t, func(c *Config) { c.Manager.AllowCmd = false })
	a := get(t, off+"?nonce="+fetchNonce(t, off)+"&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1")
	if a.header.Get("Mess") != "SYNTAX: STOP-APP is not allowed: admin.manager.allow_cmd is false" {
		t.Errorf("without allow_cmd: %d %q", a.code, a.header.Get("Mess"))
	}
	if page := get(t, off).body; strings.Contains(page, "-APP") {
		t.Error("without allow_cmd there are links that change something")
	}
}

func TestManagerCommandNeedsAConfirmedState(t *testing.T) {
	const noQuorum = "no quorum has confirmed the state of this replica, so nothing was changed"
	for want, err := range map[string]error{noQuorum: nil, "stopping": errors.New("stopping")} {
		f := newFakeCluster(t)
		cfg := f.managerConfig()
		cfg.Read = func(context.Context) (*fsm.State, time.Duration, error) { return f.state(), time.Second, err }
		m := manager{Manager: *cfg}
		wantEqual(t, "the error", m.execute(t.Context(), "ops", query{}), memError("%s", want))
	}
}

func TestManagerCommandWaitsForTheAutomaticRaise(t *testing.T) {
	const obstacle = "lb3 is not running"
	f := newClusterAt(t, fsm.MinSchema-1)
	a := f.openAPI(t, func(c *Config) {
		c.Manager = f.managerConfig()
		c.Manager.CheckNonce = false
		c.Operate.AwaitRaise = func(context.Context) (*fsm.State, error) { return nil, &api.Refused{Detail: obstacle} }
	})
	r := a.call("GET "+ManagerPath+"?Cmd=STOP-APP&Range=NODE&JVMRoute=app-1", "")
	wantEqual(t, "the message", r.Header().Get("Mess"), "MEM: "+obstacle)
	wantEqual(t, "the proposed commands", len(f.commands()), 0)
}
