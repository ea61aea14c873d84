package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// runOutageScript applies a list of commands that are separated by semicolons, one per minute.
// "UP w1 a /shop" registers a worker, and "DEAD w1" removes an unreachable one.
func runOutageScript(t *testing.T, s *State, script string) *State {
	t.Helper()
	for line := range strings.SplitSeq(script, "; ") {
		words := strings.Fields(line)
		c := Command{Origin: FromWorker, Route: JVMRoute(words[1])}
		if len(words) > 3 {
			c.Aliases, c.Contexts = splitList(words[2]), splitPaths(words[3])
		}
		var commands []Command
		switch words[0] {
		case "UP", "STATIC", "TAKEOVER":
			config := &NodeConfig{Type: "http", Host: words[1], Port: 8080, Cookie: "JSESSIONID", Fixed: words[0] == "STATIC"}
			if words[0] == "TAKEOVER" {
				config.Host = "w1"
			}
			if len(words) > 4 {
				config.Balancer = words[4]
			}
			c.Op, c.Origin = OpEnable, FromOperator
			commands = []Command{{Op: OpConfig, Route: c.Route, Config: config, Gone: []JVMRoute{"w1"}}}
		case "LOAD":
			c.Op, c.Load = OpStatus, 50
		case "DRAIN", "RELEASE":
			c.Op, c.Origin, c.By = map[string]Op{"DRAIN": OpDrain, "RELEASE": OpRelease}[words[0]], FromOperator, "ops"
		case "LIST":
			settings := *s.Settings()
			settings.Applications = []Application{{Context: "/", Hosts: splitList(words[1])}}
			c = Command{Op: OpSettings, Settings: &settings}
		case "USE-ALIAS":
			settings := *s.Settings()
			settings.UseAlias = words[1]
			c = Command{Op: OpSettings, Settings: &settings}
		case "FORGET-HOST":
			c = forgetHostsCommand(words[1])
		case "LEAVE":
			c.Op, c.Whole = OpRemove, true
		case "DEAD":
			c.Op, c.Origin, c.Gone = OpDrop, FromOperator, []JVMRoute{c.Route}
		case "FORGET":
			c = Command{Op: OpForget, Context: Path(words[1]), Alias: strings.Join(words[2:], "")}
		default:
			c.Op = map[string]Op{"EXPIRE": OpExpire, "DROP": OpDrop, "STOP": OpStop, "REMOVE": OpRemove}[words[0]]
		}
		var results []Result
		s, results = mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time() + 60_000, Commands: append(commands, c)})
		for _, r := range results {
			if r.Code != OK {
				t.Fatalf("%s: %s", line, r.Mess)
			}
		}
		checkState(t, s)
	}
	return s
}

func raisedState(t *testing.T, version uint16) *State {
	s, _ := mustApply(t, New(), Entry{Schema: 1, Time: 1, Commands: []Command{{Op: OpSchema, Version: version}}})
	return s
}

func describeOutages(s *State) string {
	var list []string
	for _, o := range s.Outages() {
		list = append(list, o.Aliases[0]+string(o.Path))
	}
	return strings.Join(list, " ")
}

func TestOutages(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"expiry":                        {"UP w1 a /shop,/; EXPIRE w1", "a/ a/shop"},
		"another worker remains":        {"UP w1 a,b /shop,/wiki; UP w2 B /shop; EXPIRE w1", "a/wiki"},
		"both workers expire":           {"UP w1 a /shop; UP w2 a /shop; EXPIRE w1; EXPIRE w2", "a/shop"},
		"the other worker is stopped":   {"UP w1 a /shop; UP w2 a /shop; STOP w2 a /shop; EXPIRE w1; EXPIRE w2", "a/shop"},
		"the other worker has host b":   {"UP w1 a /shop; UP w2 b /shop; EXPIRE w1", "a/shop"},
		"another balancer":              {"UP w1 a /shop; UP w2 a /shop green; EXPIRE w1", "a/shop"},
		"a static worker for all hosts": {"UP w1 a /shop; STATIC s1 * /shop; EXPIRE w1", ""},
		"address taken over":            {"UP w1 a /shop,/wiki; TAKEOVER w2 a /wiki", "a/shop"},
		"unreachable worker removed":    {"UP w1 a /shop; DEAD w1", "a/shop"},
		"running worker removed":        {"UP w1 a /shop; DROP w1", ""},
		"static worker removed":         {"STATIC s1 a /shop; DEAD s1", ""},
		"graceful shutdown":             {"UP w1 a /shop; LEAVE w1", ""},
		"undeployed before the crash":   {"UP w1 a /shop; REMOVE w1 a /shop; EXPIRE w1", ""},
		"a new worker":                  {"UP w1 a /shop; EXPIRE w1; UP w2 a /shop", ""},
		"returns without the context":   {"UP w1 a /shop,/wiki; EXPIRE w1; UP w1 a /wiki", "a/shop"},
		"returns in another balancer":   {"UP w1 a /shop; EXPIRE w1; UP w1 a /shop green", ""},
		"returns, but does not start":   {"UP w1 a /shop; EXPIRE w1; UP w1 a /x; STOP w1 a /shop", "a/shop"},
		"returns stopped, as it was":    {"UP w1 a /shop; STOP w1 a /shop; EXPIRE w1; UP w1 a /x; STOP w1 a /shop", ""},
		"returns and undeploys":         {"UP w1 a /shop; EXPIRE w1; UP w1 a /x; STOP w1 a /shop; REMOVE w1 a /shop", ""},
		"forgotten":                     {"UP w1 a /shop,/wiki; UP w2 b /shop; EXPIRE w1; EXPIRE w2; FORGET /shop", "a/wiki"},
		"forgotten on one virtual host": {"UP w1 a /shop; UP w2 b /shop; EXPIRE w1; EXPIRE w2; FORGET /shop A", "b/shop"},
	} {
		if got := describeOutages(runOutageScript(t, raisedState(t, 4), c.script)); got != c.want {
			t.Errorf("%s: outages are %q, want %q", name, got, c.want)
		}
	}
}

func TestOutagesRequireSchema4(t *testing.T) {
	s := runOutageScript(t, raisedState(t, 3), "UP w1 a /shop; EXPIRE w1")
	forget := Command{Op: OpForget, Context: "/shop"}
	if _, r := Preview(s, forget); len(s.Outages()) > 0 || r.Mess != "Unknown operation" || s.NotYet(&forget) == "" {
		t.Errorf("outages %q, result %q, NotYet %q", describeOutages(s), r.Mess, s.NotYet(&forget))
	}
}

func TestOutagesSurviveSnapshotRestoreAndPseudonyms(t *testing.T) {
	backup := runOutageScript(t, raisedState(t, 4), "UP w1 a /shop,/wiki; EXPIRE w1; UP w1 a /x")
	read, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, backup)))
	if err != nil || describeOutages(read) != "a/shop a/wiki" {
		t.Fatalf("snapshot: %v", err)
	}

	s := runOutageScript(t, raisedState(t, MinSchema), "UP w2 a /old; EXPIRE w2; UP w3 a /shop")
	s, _ = mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time(), Commands: restoreCommands(s, backup)})
	if got, rest := describeOutages(s), restoreCommands(s, backup); got != "a/shop a/wiki" || len(rest) > 0 {
		t.Errorf("after the restore: outages %q, %d commands remain", got, len(rest))
	}

	renamed := backup.Renamed(func(_, name string) string { return strings.Repeat("x", len(name)) })
	if o := renamed.Outages()[0]; fmt.Sprint(o.Path, " ", o.Aliases, " ", o.Worker, " ", o.Balancer) != "/xxxx [x] xx xxxxxxxxx" {
		t.Errorf("pseudonyms: %+v", o)
	}

	rewound, _ := mustApply(t, backup, Entry{Schema: 4, Time: 5})
	checkState(t, rewound)
	if since := rewound.Outages()[0].Since; since != 5 || backup.Outages()[0].Since == 5 {
		t.Errorf("after the clock was set back, the outage started at %d", since)
	}
}

func TestPseudonymizedLogRestoresTheSameOutage(t *testing.T) {
	backup, before := runOutageScript(t, raisedState(t, 4), "UP w1 a /shop; EXPIRE w1"), raisedState(t, MinSchema)
	names := Names(func(_, name string) string { return strings.Repeat("x", len(name)) })
	e := Entry{Schema: before.Schema(), Time: backup.Time(), Commands: restoreCommands(before, backup)}
	after, _ := mustApply(t, before, e)
	replayed, _ := mustApply(t, before.Renamed(names), e.Renamed(names))
	if got, want := fmt.Sprint(*replayed.Outages()[0]), fmt.Sprint(*after.Renamed(names).Outages()[0]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOldestOutagesAreDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		alias string
		want  int
	}{
		"count": {"a", MaxOutages},
		"size":  {strings.Repeat("a", 1024-len("/00000w2")), maxOutageBytes / 1024},
	} {
		s := *runOutageScript(t, raisedState(t, 4), "UP w1 a /old; EXPIRE w1")
		var list []*Outage
		for i := range MaxOutages {
			list = append(list, &Outage{Path: Path(fmt.Sprintf("/%05d", i)), Aliases: []string{c.alias}, Worker: "w2", Since: s.Time() + 1})
		}
		applier{&s, &Command{}, &Result{}}.startOutages(list)
		if len(s.Outages()) != c.want || len(s.OutagesAt("/old")) > 0 || s.Hash() != s.HashFromNothing() {
			t.Errorf("%s: %d outages, want %d without the oldest", name, len(s.Outages()), c.want)
		}
	}
}

func TestHistoryNamesChangedApplicationSetting(t *testing.T) {
	a, b := DefaultSettings(), DefaultSettings()
	a.Applications = []Application{{Context: "/wiki"}, {Context: "/shop"}}
	b.Applications = []Application{{Context: "/wiki"}, {Context: "/shop", MinWorkers: 2, SlowStart: 1000}}
	if got, want := strings.Join(a.Differences(&b), ", "), "applications 2 -> 2 (applications[1]: min_workers, slow_start)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
