package fsm

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

func onLocalhost(op Op, w JVMRoute, paths ...Path) Command {
	return Command{Op: op, Route: w, Aliases: []string{"localhost"}, Contexts: paths}
}

func wantDepartures(t *testing.T, s *State, want string) {
	t.Helper()
	var words []string
	for d := range s.Departures() {
		for _, c := range d.Contexts {
			words = append(words, string(d.Worker)+string(c.Path))
			if c.Expired {
				words = append(words, "expired")
			}
			if c.Retired {
				words = append(words, "retired")
			}
		}
	}
	if got := strings.Join(words, " "); got != want {
		t.Errorf("the departures are %q, want %q", got, want)
	}
}

func undeployedShop(t *testing.T, schema uint16) *State {
	return mustAccept(t, deployment(t, schema, "w1"), onLocalhost(OpRemove, "w1", "/shop"))
}

func hoursLater(t *testing.T, s *State, hours int64) *State {
	s, _ = mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time() + hours*hourMillis})
	return s
}

func configInStaging(w JVMRoute) Command {
	return Command{Op: OpConfig, Route: w, Config: &NodeConfig{Type: "http", Host: string(w), Port: 8080, Balancer: "staging"}}
}

func TestDeparturesFollowAWorker(t *testing.T) {
	remove, enable := onLocalhost(OpRemove, "w1", "/shop"), onLocalhost(OpEnable, "w1", "/shop")
	otherSite := Command{Op: OpEnable, Route: "w1", Aliases: []string{"b.example"}, Contexts: []Path{"/shop"}}
	expire, forget := Command{Op: OpExpire, Route: "w1"}, onShop(OpForget, "")
	for name, c := range map[string]struct {
		commands []Command
		want     string
	}{
		"stopped":             {[]Command{onLocalhost(OpStop, "w1", "/shop")}, ""},
		"redeployed":          {[]Command{remove, enable}, ""},
		"flapping":            {[]Command{remove, enable, remove}, "w1/shop"},
		"two applications":    {[]Command{onLocalhost(OpEnable, "w1", "/a", "/b"), remove, onLocalhost(OpRemove, "w1", "/a")}, "w1/a w1/shop"},
		"another site":        {[]Command{remove, otherSite}, "w1/shop"},
		"another balancer":    {[]Command{configInStaging("w1")}, "w1/shop"},
		"expired":             {[]Command{expire}, "w1/shop expired"},
		"expired afterwards":  {[]Command{remove, expire}, "w1/shop"},
		"registered again":    {[]Command{expire, configInZone("w1", "")}, "w1/shop"},
		"outage forgotten":    {[]Command{expire, forget}, "w1/shop expired retired"},
		"no outage to forget": {[]Command{remove, forget}, "w1/shop"},
	} {
		t.Run(name, func(t *testing.T) {
			wantDepartures(t, mustAccept(t, deployment(t, 7, "w1"), c.commands...), c.want)
			wantDepartures(t, throughSnapshot(t, mustAccept(t, deployment(t, 8, "w1"), c.commands...)), c.want)
		})
	}
}

func TestDeparturesAreThePathsThatLeftLast(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	s := mustAccept(t, deployment(t, 8, "w1"))
	isDeployed, leftAt := map[Path]bool{}, map[Path]int64{}
	for range 300 {
		op := []Op{OpEnable, OpRemove}[random.IntN(2)]
		var paths []Path
		for _, i := range random.Perm(12)[:1+random.IntN(5)] {
			paths = append(paths, Path(fmt.Sprint("/", i)))
		}
		previous, before := s, departedContexts(s)
		s, _ = mustApply(t, s, Entry{Schema: 8, Time: s.Time() + 1, Commands: []Command{onLocalhost(op, "w1", paths...)}})
		for _, p := range paths {
			if op == OpEnable {
				delete(leftAt, p)
			} else if isDeployed[p] {
				leftAt[p] = s.Time()
			}
			isDeployed[p] = op == OpEnable
		}
		var want []DepartedContext
		for _, p := range slices.Sorted(maps.Keys(leftAt)) {
			want = append(want, DepartedContext{Path: p, Since: leftAt[p]})
		}
		if got := departedContexts(s); !slices.Equal(got, want) {
			t.Fatalf("after %s %v, the departures are %v, want %v", op, paths, got, want)
		}
		if !slices.Equal(departedContexts(previous), before) {
			t.Fatalf("%s %v has changed the previous state", op, paths)
		}
	}
}

func departedContexts(s *State) (all []DepartedContext) {
	for d := range s.Departures() {
		all = append(all, d.Contexts...)
	}
	return all
}

func TestDeparturesAreReplicatedFromSchema8(t *testing.T) {
	running := undeployedShop(t, 7)
	restarted := throughSnapshot(t, running)
	wantDepartures(t, restarted, "")
	replayed, err := NewReplay(running).State()
	if err != nil {
		t.Fatal(err)
	}
	wantDepartures(t, replayed, "w1/shop")
	for _, s := range []*State{running, restarted, replayed} {
		s = mustAccept(t, s, Command{Op: OpSchema, Version: 8})
		checkState(t, s)
		wantDepartures(t, s, "")
	}
}

func TestDeparturesExpireWithoutEntriesOfTheirOwn(t *testing.T) {
	s := undeployedShop(t, 8)
	if s.Due() != 0 {
		t.Errorf("an entry is due at %d", s.Due())
	}
	wantDepartures(t, hoursLater(t, s, 23), "w1/shop")
	wantDepartures(t, hoursLater(t, s, 25), "")

	settings := DefaultSettings()
	settings.Applications = []Application{{Context: "/shop", SessionTimeout: 48 * hourMillis}}
	s = mustAccept(t, s, Command{Op: OpSettings, Settings: &settings})
	wantDepartures(t, hoursLater(t, s, 47), "w1/shop")
	wantDepartures(t, hoursLater(t, s, 49), "")
}

func TestDepartureLastsWhileABalancerOfOtherHostsReplacesIt(t *testing.T) {
	s := mustAccept(t, undeployedShop(t, 8), configInStaging("s1"), onLocalhost(OpEnable, "s1", "/shop"))
	wantDepartures(t, hoursLater(t, s, 100), "")
	s = mustAccept(t, s, setRulesCommand(Rule{PathPrefix: "/other", Action: "route", Balancer: "staging"}))
	wantDepartures(t, hoursLater(t, s, 100), "")
	s = mustAccept(t, s, setRulesCommand(Rule{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"}))
	wantDepartures(t, hoursLater(t, s, 100), "w1/shop")
	wantDepartures(t, hoursLater(t, mustAccept(t, s, Command{Op: OpSchema, Version: 9}), 100), "w1/shop")
	wantDepartures(t, hoursLater(t, mustAccept(t, s, Command{Op: OpSchema, Version: explicitSchema}), 100), "")
	s = mustAccept(t, s, configInZone("w2", ""), onLocalhost(OpEnable, "w2", "/shop"))
	wantDepartures(t, hoursLater(t, s, 100), "")
}

func TestDeparturesExpireAfterTheClockIsSetBack(t *testing.T) {
	s := mustAccept(t, hoursLater(t, deployment(t, 8, "w1"), 100), onLocalhost(OpRemove, "w1", "/shop"))
	s = hoursLater(t, s, -99)
	checkState(t, s)
	wantDepartures(t, s, "w1/shop")
	wantDepartures(t, hoursLater(t, s, 25), "")
}

func TestLocalCopyHasItsOwnDepartures(t *testing.T) {
	deployed, undeployed := deployment(t, 8, "w1"), undeployedShop(t, 8)
	local, _ := deployed.LocalCopy(undeployed.Nodes())
	wantDepartures(t, local, "w1/shop")
	wantDepartures(t, deployed, "")
	local, _ = undeployed.LocalCopy(deployed.Nodes())
	wantDepartures(t, local, "")
	wantDepartures(t, undeployed, "w1/shop")
}

func TestRestoreKeepsTheDeparturesOfTheCluster(t *testing.T) {
	wantDepartures(t, restoreFrom(t, raisedState(t, 8), undeployedShop(t, 8)), "")
	wantDepartures(t, restoreFrom(t, undeployedShop(t, 8), raisedState(t, 8)), "w1/shop")
}

func TestRenamedDeparturesHaveNoNames(t *testing.T) {
	s := mustAccept(t, deployment(t, 8, "secret1"),
		Command{Op: OpEnable, Route: "secret1", Aliases: []string{"secret.example"}, Contexts: []Path{"/secret", "/t"}},
		Command{Op: OpRemove, Route: "secret1", Whole: true})
	replacer := strings.NewReplacer("secret", "x", "mycluster", "y")
	s = s.Redacted().Renamed(func(_, name string) string { return replacer.Replace(name) })
	wantDepartures(t, throughSnapshot(t, s), "x1/shop x1/t x1/x")
	if text := string(snapshotBytes(t, s)); replacer.Replace(text) != text {
		t.Errorf("the snapshot has a name: %q", text)
	}
}

// churn makes a worker deploy and undeploy 100 new contexts, whose paths start with prefix.
func churn(s *State, w JVMRoute, prefix string) *State {
	var paths []Path
	for i := range 100 {
		paths = append(paths, Path(fmt.Sprint(prefix, "-", i)))
	}
	commands := []Command{configInZone(w, ""), onLocalhost(OpEnable, w, paths...), onLocalhost(OpRemove, w, paths...)}
	s, _, _ = Apply(s, Entry{Schema: s.Schema(), Time: s.Time() + 1, Commands: commands})
	return s
}

func TestWorkerDisplacesOnlyItsOwnOldestDepartures(t *testing.T) {
	s := undeployedShop(t, 8)
	for i := range 100 {
		s = churn(s, "busy", fmt.Sprint("/", i))
	}
	checkState(t, s)
	d := s.DeparturesOf("busy")[0]
	if len(d.Contexts) > maxWorkerDepartures || d.Context("/0-0") != nil || d.Context("/70-0") == nil || s.DeparturesOf("w1") == nil {
		t.Errorf("%d contexts of the busy worker remain, and %v of the other", len(d.Contexts), s.DeparturesOf("w1"))
	}
}

func TestLargeWorkersDisplaceOnlyOldDeparturesOfSmallOnes(t *testing.T) {
	s := mustAccept(t, deployment(t, 8, "old1", "new1"), onLocalhost(OpRemove, "old1", "/shop"))
	s = mustAccept(t, hoursLater(t, s, 2), onLocalhost(OpRemove, "new1", "/shop"))
	for i := range 400 {
		s = churn(s, JVMRoute(fmt.Sprintf("large%03d", i)), "/"+strings.Repeat("x", 200))
	}
	checkState(t, s)
	for w, want := range map[JVMRoute]bool{"old1": false, "new1": true, "large000": false, "large399": true} {
		if got := s.DeparturesOf(w) != nil; got != want || s.departures.bytes > maxDepartureBytes {
			t.Errorf("with %d bytes, %s has departures: %t", s.departures.bytes, w, got)
		}
	}
}

func BenchmarkRedeployment(b *testing.B) {
	for _, departed := range []int{100, 4000} {
		b.Run(fmt.Sprint(departed, " departed"), func(b *testing.B) {
			s, _ := Preview(New(), Command{Op: OpSchema, Version: SchemaVersion})
			for i := range departed / 100 {
				s = churn(s, "w1", fmt.Sprint("/", i))
			}
			for b.Loop() {
				s = s.PreviewAll([]Command{onLocalhost(OpEnable, "w1", "/shop"), onLocalhost(OpRemove, "w1", "/shop")})
			}
		})
	}
}

func TestSnapshotBeforeSchema8CannotHaveDepartures(t *testing.T) {
	w := new(canonical.Writer)
	departureList(undeployedShop(t, 8).DeparturesOf("w1")).write(w)
	for schema, isValid := range map[uint16]bool{7: false, 8: true} {
		s := *raisedState(t, schema)
		err := s.readRecord(kindDepartures, w.Buffer)
		if (err == nil) != isValid {
			t.Errorf("schema %d: the error is %v", schema, err)
		}
	}
}

func decodeDepartures(b []byte) error {
	return canonical.DecodeExactly(b, func(r *canonical.Reader) { readDepartures(new(departureList), r) })
}

func TestTruncatedDeparturesReportTheEndOfTheInput(t *testing.T) {
	w := new(canonical.Writer)
	departureList(undeployedShop(t, 8).DeparturesOf("w1")).write(w)
	if err := decodeDepartures(w.Buffer); err != nil {
		t.Fatal(err)
	}
	for n := range len(w.Buffer) {
		err := decodeDepartures(w.Buffer[:n])
		if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d of %d bytes: got %v, want the end of the input", n, len(w.Buffer), err)
		}
	}
}

func TestIncompleteDeparturesAreNotCanonical(t *testing.T) {
	for name, list := range map[string]departureList{
		"no departures": nil,
		"no contexts":   {{Worker: "w1"}},
		"no time":       {{Worker: "w1", Contexts: []DepartedContext{{Path: "/shop"}}}},
	} {
		w := new(canonical.Writer)
		list.write(w)
		if err := decodeDepartures(w.Buffer); !errors.Is(err, canonical.ErrNotCanonical) {
			t.Errorf("%s: got %v, want %v", name, err, canonical.ErrNotCanonical)
		}
	}
}
