package sharedsettings

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

// Every key of shared.workers round-trips through the state, and changing one key affects no other.
func TestStaticWorkerKeysRoundTrip(t *testing.T) {
	const base = "name: api-1, url: http://Backend:9000/, contexts: [/b/, /a], hosts: [Shop.example]"
	load := func(items ...string) []byte {
		text := "shared:\n  workers:\n"
		for _, item := range items {
			text += "    - {" + item + "}\n"
		}
		return []byte(text)
	}
	s := statetest.Newest(t)
	apply := func(text []byte) []string {
		t.Helper()
		cmds, changes, err := new(Bodies).PlanStaticWorkers(text, s, s.Settings())
		if err != nil {
			t.Fatalf("%s\n%v", text, err)
		}
		if len(cmds) > 0 {
			s = statetest.MustApply(t, s, cmds...)
		}
		var lines []string
		for _, c := range changes {
			lines = append(lines, c.Key+" "+c.From+" -> "+c.To)
		}
		return lines
	}
	for _, x := range []struct {
		items []string
		want  string
	}{
		{[]string{base}, "none -> {name: api-1, url: http://backend:9000, contexts: [/a, /b], hosts: [shop.example]}"},
		{[]string{base + ", balancer: mycluster"}, ""}, // the default balancer, so nothing changes
		{[]string{base + ", balancer: api"}, "hosts: [shop.example], balancer: api}"},
		{[]string{base + ", domain: east"}, "domain: east}"},
		{[]string{base + ", load: 0"}, "load: 0}"},
		{[]string{base + ", affinity_cookie: ROUTEID"}, "affinity_cookie: ROUTEID}"},
		{[]string{base + ", response_timeout: 90s"}, "response_timeout: 90s}"},
		{[]string{"name: api-1, url: 'ajp://[::1]'"}, "{name: api-1, url: \"ajp://[::1]:8009\"}"},
		{[]string{"name: api-1, url: 'ajp://[::1]:8009', contexts: [/]", "name: api-2, url: http://backend:9000"}, "none -> "},
		{[]string{"name: api-1, url: 'tcp://db:5432', balancer: mycluster"}, "-> {name: api-1, url: tcp://db:5432, balancer: mycluster}"},
		{[]string{"name: api-1, url: 'tcp://db:5432', balancer: db"}, "balancer: db}"},
		{[]string{base}, "-> {name: api-1, url: http://backend:9000, contexts: [/a, /b], hosts: [shop.example]}"},
		{nil, " -> none"},
	} {
		text := load(x.items...)
		if x.items == nil {
			text = []byte("shared: {workers: []}")
		}
		got := apply(text)
		if (x.want == "" && len(got) > 0) || (x.want != "" && (len(got) == 0 || !strings.Contains(strings.Join(got, "\n"), x.want))) {
			t.Errorf("%s changes %q, want %q", text, got, x.want)
		}
		if again := apply(text); len(again) > 0 {
			t.Errorf("%s changes again %q", text, again)
		}
		conf, err := config.LoadShared("body", text)
		if err != nil {
			t.Fatal(err)
		}
		if is, want := StaticWorkers(s, "mycluster"), configuredWorkers(conf.Shared.Workers, "mycluster"); !reflect.DeepEqual(is, want) {
			t.Errorf("the log has\n%+v, not\n%+v", is, want)
		}
	}
}

// shared.workers never affects MCMP workers, and omitting the key leaves static workers unchanged.
// Removals come before additions, to free capacity.
func TestPlanStaticWorkersIgnoresMCMPWorkers(t *testing.T) {
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpConfig, Route: "app-1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}})
	for _, x := range []struct{ text, want string }{
		{"shared: {workers: [{name: a, url: http://10.0.0.2}, {name: b, url: http://10.0.0.3}]}", "CONFIG a ENABLE a STATUS a CONFIG b ENABLE b STATUS b"},
		{"shared: {no_context_status: 410}", ""},
		{"{}", ""},
		{"shared: {workers: [{name: b, url: http://10.0.0.3, contexts: [/x]}, {name: c, url: http://10.0.0.2}]}", "DROP a CONFIG b REMOVE b ENABLE b STATUS b CONFIG c ENABLE c STATUS c"},
		{"shared: {workers: [{name: b, url: http://10.0.0.3, contexts: [/x, /y]}]}", "DROP c CONFIG b ENABLE b STATUS b"},
		{"shared: {default_balancer: other, workers: [{name: b, url: http://10.0.0.3, contexts: [/x, /y]}]}", "CONFIG b ENABLE b STATUS b"},
	} {
		conf, err := config.LoadShared("body", []byte(x.text))
		if err != nil {
			t.Fatal(err)
		}
		next := *s.Settings()
		next.DefaultBalancer = conf.Shared.DefaultBalancer
		cmds, _, err := new(Bodies).PlanStaticWorkers([]byte(x.text), s, &next)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range cmds {
			got = append(got, c.Op.String()+" "+string(c.Route))
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("%s: %q, want %q", x.text, got, x.want)
		}
		s = statetest.MustApply(t, s, append([]fsm.Command{{Op: fsm.OpSettings, Settings: &next}}, cmds...)...)
	}
	if n := s.Node("app-1"); n == nil || n.Removed != 0 {
		t.Error("app-1 is gone")
	}
	if n := s.Node("b"); n.Config.Balancer != "other" {
		t.Errorf("b is in %s", n.Config.Balancer)
	}
}

// A new cluster registers the workers in the configuration file.
func TestBootstrapRegistersConfiguredWorkers(t *testing.T) {
	conf, err := config.Load(config.Source{Set: []string{"shared.workers[0].name=a", "shared.workers[0].url=https://10.0.0.2"}})
	if err != nil {
		t.Fatal(err)
	}
	s := statetest.MustApply(t, statetest.Newest(t), BootstrapWorkerCommands(conf)...)
	n := s.Node("a")
	if n == nil || n.New || n.Load != 100 || n.Config.URL() != "https://10.0.0.2:443" || !slices.Equal(n.VHosts[0].Aliases, []string{"*"}) {
		t.Errorf("%+v", n)
	}
}

// Adding a worker that shared.workers omits is flagged, because applying the file would remove it.
func TestFileDiffers(t *testing.T) {
	for text, want := range map[string]bool{
		"{}":                    false,
		"shared: {workers: []}": true,
		"shared: {workers: [{name: a, url: http://h}]}":          false,
		"shared: {workers: [{name: a, url: http://h, load: 0}]}": true,
	} {
		conf, err := config.LoadShared("q.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		w := config.Worker{Name: "a", URL: "http://h:80", Contexts: []string{"/"}, Load: 100}
		if got := FileDiffers(conf, w.Canonical(""), ""); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

func TestRelatedNodes(t *testing.T) {
	state := statetest.Newest(t)
	for _, w := range []config.Worker{
		{Name: "a-same-name", URL: "http://10.0.0.2:80"},
		{Name: "b-same-address", URL: "http://[2001:db8::1]:80"},
		{Name: "c-other-cookie", URL: "http://10.0.0.3:80", AffinityCookie: "OTHER"},
		{Name: "d-unrelated", URL: "http://[2001:db8::1]:81", AffinityCookie: "ROUTEID"},
	} {
		w.Contexts, w.Load = []string{"/"}, 100
		state = statetest.MustApply(t, state, RegistrationCommands(w, nil)...)
	}
	var got []fsm.JVMRoute
	for _, n := range RelatedNodes(state, config.Worker{Name: "a-same-name", URL: "http://[2001:db8::1]:80", AffinityCookie: "ROUTEID"}) {
		got = append(got, n.Route)
	}
	if want := []fsm.JVMRoute{"a-same-name", "b-same-address", "c-other-cookie"}; !slices.Equal(got, want) {
		t.Errorf("related nodes %v, want %v", got, want)
	}
	if got := RelatedNodes(state, config.Worker{Name: "e", URL: "http://10.0.0.4:80"}); len(got) > 0 {
		t.Errorf("a worker without a cookie has %d related nodes", len(got))
	}
}

func TestStaticWorkerMustNameAZoneOfTheCluster(t *testing.T) {
	s := statetest.Newest(t)
	next := *s.Settings()
	next.Zones = []fsm.Zone{{Name: "west"}}
	_, _, err := new(Bodies).PlanStaticWorkers([]byte("shared: {workers: [{name: a, url: http://a, zone: west}, {name: b, url: http://b, zone: wset}]}"), s, &next)
	if err == nil || err.Error() != "shared.workers[1].zone: wset: must be one of the names in shared.zones: west" {
		t.Errorf("error %v", err)
	}
}

func TestZoneIsCheckedOnlyIfBothWorkerAndClusterHaveOne(t *testing.T) {
	for zone, known := range map[string][]fsm.Zone{"": {{Name: "west"}}, "east": nil} {
		if err := CheckZone(config.Worker{Zone: zone}, &fsm.Settings{Zones: known}, "zone"); err != nil {
			t.Errorf("%q in %v: %v", zone, known, err)
		}
	}
}

func TestStaticWorkerLeavesItsFormerHosts(t *testing.T) {
	state := statetest.Newest(t)
	for _, host := range []string{"a.example", "b.example"} {
		state = replaceSettings(t, state, "shared: {workers: [{name: a, url: 'http://a', hosts: ["+host+"]}]}")
		if got := StaticWorkers(state, "")["a"].Hosts; !slices.Equal(got, []string{host}) {
			t.Errorf("got the hosts %q, want %s", got, host)
		}
	}
}
