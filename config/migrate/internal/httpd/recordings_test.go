package httpd_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/migratetest"
)

// recordings are generated configurations, with the responses of httpd and two versions of mod_cluster.
type recordings struct {
	Files          []string // below @DIR@
	Configurations []recording
}

type recording struct {
	ID       string
	Config   []string
	Workers  []recordedWorker
	Requests []recordedRequest
	Manual   bool // the conversion is expected to have a manual step
}

type recordedWorker struct {
	Name, Balancer    string
	Contexts, Aliases []string
}

type recordedRequest struct {
	Host, Path, Client string
	Answers            map[string]string // by version; " | " separates the responses to repeated requests
}

var (
	placeholders    = strings.NewReplacer("@WEB@", "80", "@MCMP@", "6666", "@FIXED@", "8081", "@DIR@", "/srv")
	recordedClients = map[string]string{"inside": "127.0.0.1", "outside": "127.0.0.9"}
)

// Without a manual step, the result routes as one of the versions did. With one, it serves nothing more.
func TestRoutingMatchesModCluster(t *testing.T) {
	names, _ := filepath.Glob("testdata/recorded-*.json")
	if len(names) == 0 {
		t.Fatal("no recordings")
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		var all recordings
		if err := json.Unmarshal(text, &all); err != nil {
			t.Fatal(err)
		}
		for _, c := range all.Configurations {
			t.Run(c.ID, func(t *testing.T) { c.replay(t, all.Files) })
		}
	}
}

func (c *recording) replay(t *testing.T, files []string) {
	input := migratetest.FakeFiles{"httpd.conf": placeholders.Replace(strings.Join(c.Config, "\n"))}
	for _, name := range files {
		input["/srv/"+name] = ""
	}
	r := input.Convert(t, migrate.Options{}, "httpd.conf")
	isManual := r.Count(migrate.Manual) > 0
	if isManual != c.Manual {
		t.Errorf("the manual steps are %q", migratetest.ManualSteps(r))
	}
	table := routingTable(t, r, c.Workers)
	for _, request := range c.Requests {
		got := request.send(table, files)
		if !request.accepts(got) && (!isManual || isServed(got)) {
			t.Errorf("%+v: got %s", request, got)
		}
	}
	if t.Failed() {
		t.Logf("%s\n%s\n%s", input["httpd.conf"], r.Report(false), migratetest.ListItems(t, r, "shared.rules"))
	}
}

// routingTable returns the table of a cluster with the converted settings, after the workers have registered.
func routingTable(t *testing.T, r *migrate.Result, workers []recordedWorker) *route.Table {
	t.Helper()
	c, err := config.LoadShared("quorate.yaml", r.Document)
	if err != nil {
		t.Fatal(err)
	}
	commands := sharedsettings.BootstrapWorkerCommands(c)
	for _, w := range workers {
		commands = append(commands, w.commands(c.Shared.DefaultBalancer)...)
	}
	state, results, err := fsm.Apply(sharedsettings.PreviewTable(c).State(), fsm.Entry{Schema: fsm.SchemaVersion, Commands: commands})
	if err != nil || slices.ContainsFunc(results, func(r fsm.Result) bool { return r.Code != fsm.OK }) {
		t.Fatalf("%v: %+v", err, results)
	}
	if state.Schema() != fsm.SchemaVersion {
		t.Fatalf("the state has schema %d, which routes differently", state.Schema())
	}
	return route.Compile(state, route.Options{})
}

func (w recordedWorker) commands(defaultBalancer string) []fsm.Command {
	node := fsm.NodeConfig{Balancer: fsm.Lower(cmp.Or(w.Balancer, defaultBalancer)), Type: "http", Host: w.Name, Port: 8080,
		Ping: 10_000, TTL: 60_000, Smax: -1, Cookie: "JSESSIONID", PathParam: "jsessionid"}
	name := fsm.JVMRoute(w.Name)
	all := []fsm.Command{{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: &node}}
	for _, context := range w.Contexts {
		all = append(all, fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: name, Aliases: w.Aliases, Contexts: []fsm.Path{fsm.Path(context)}})
	}
	return append(all, fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: name, Load: 100})
}

// send routes the request, and returns the response in the form of the recordings.
func (r recordedRequest) send(table *route.Table, files []string) string {
	target, _ := route.ParsePath(r.Path, route.PathOptions{})
	f := route.NewFacts(r.Host, target, nil)
	f.Method, f.Port, f.PublicHost, f.Client = "GET", 80, r.Host, netip.MustParseAddr(recordedClients[r.Client])
	var m route.Matched
	table.Match(&f, &m)
	switch d := route.Decide(table, &f); {
	case d.Node == nil && d.Why != route.FromFiles:
		return strings.TrimSpace(fmt.Sprint(d.Status, " ", strings.TrimPrefix(d.Location, "http://"+r.Host)))
	case m.Auth(0) != nil:
		return "401"
	case d.Node != nil && d.Node.Record().Config.Fixed:
		return "worker fixed " + f.Path.Target
	case d.Node != nil:
		return "worker " + d.Node.Route + " " + f.Path.Target
	}
	name := strings.TrimPrefix(path.Join(m.Files().Root, f.Path.Match), "/srv/")
	if strings.HasSuffix(f.Path.Match, "/") {
		name += "/" + m.Files().Index
	}
	if !slices.Contains(files, name) {
		return "404"
	}
	return "file " + name
}

// accepts reports whether one of the versions had the response. 403 and 404 count as the same refusal, which
// also matches if all versions responded with 503. The AJP workers of the recordings did not report the query.
func (r recordedRequest) accepts(got string) bool {
	isRefusal := func(response string) bool { return response == "403" || response == "404" }
	withoutQuery, _, _ := strings.Cut(got, "?")
	allFailed := true
	for _, responses := range r.Answers {
		for want := range strings.SplitSeq(responses, " | ") {
			if want == got || (isServed(got) && want == withoutQuery) || (isRefusal(want) && isRefusal(got)) {
				return true
			}
			allFailed = allFailed && want == "503"
		}
	}
	return allFailed && isRefusal(got)
}

func isServed(response string) bool {
	return strings.HasPrefix(response, "worker ") || strings.HasPrefix(response, "file ")
}

// mod_cluster chooses among balancers with the same context by their order of registration, and then checks access.
func TestGrantOpensOnlyItsBalancer(t *testing.T) {
	for _, restricted := range []string{"*", "balancer:*", "balancer://internal"} {
		c := recording{
			Config: []string{
				"Listen 127.0.0.1:@WEB@", "Listen 127.0.0.1:@MCMP@",
				"<VirtualHost *:@MCMP@>", "EnableMCPMReceive", "<Location />", "Require ip 127.0.0.1", "</Location>", "</VirtualHost>",
				"<Proxy " + restricted + ">", "Require ip 127.0.0.1", "</Proxy>",
				"<Proxy balancer://public>", "Require all granted", "</Proxy>",
			},
			Workers: []recordedWorker{
				{Name: "intra", Balancer: "internal", Contexts: []string{"/intra", "/shop"}, Aliases: []string{"localhost"}},
				{Name: "shop", Balancer: "public", Contexts: []string{"/shop"}, Aliases: []string{"localhost"}},
			},
			Requests: []recordedRequest{
				{Host: "www.example", Path: "/shop/", Client: "outside", Answers: map[string]string{"2.0": "worker shop /shop/"}},
				{Host: "www.example", Path: "/intra/", Client: "outside", Answers: map[string]string{"2.0": "403"}},
			},
		}
		c.replay(t, nil)
	}
}
