package server

import (
	"bytes"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
	"github.com/quorate/quorate/test/testenv"
)

// The process log shows which shared keys an operator changed, down to the individual rule.
func TestSettingsAreLogged(t *testing.T) {
	settings := func(status int) *fsm.Settings {
		s := fsm.DefaultSettings()
		s.Rules = []fsm.Rule{{PathPrefix: "/a", Action: "reject", Status: 403}, {PathPrefix: "/b", Action: "reject", Status: status}}
		return &s
	}
	commands := []fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}}
	for _, status := range []int{403, 410} {
		commands = append(commands, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Replica: "lb1", Settings: settings(status)})
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, v := range results[2].Events {
		logEvent(slog.New(slog.NewTextHandler(&b, nil)), state, raftnode.Applied{Index: 7, State: state}, &commands[2], v)
	}
	if want := `msg="shared keys changed" what="rules 2 -> 2 (rules[1]: status)" by=ops via=lb1 index=7`; !strings.Contains(b.String(), want) {
		t.Errorf("the log has %q, want %s", b.String(), want)
	}
}

func TestRefusalEndsWhenTheRegistrationIsApplied(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s, stop := startStandalone(t, t.TempDir(), new(bytes.Buffer))
	defer stop()
	request, err := http.NewRequest("CONFIG", "http://"+s.addresses.MCMP[0], strings.NewReader("JVMRoute=w1&Port=0"))
	if err != nil {
		t.Fatal(err)
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if got := s.queries.Workers().Refused; len(got) != 1 {
		t.Fatalf("after the invalid message: %+v", got)
	}
	// The command bypasses the MCMP server, like one that another replica has received.
	registration := fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Source: "127.0.0.1", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 1}}
	if _, _, err := s.replica.Propose(t.Context(), registration); err != nil {
		t.Fatal(err)
	}
	if got := s.mcmp.Refused(); len(got) > 0 {
		t.Errorf("after the registration: %+v", got)
	}
}

func TestOnlyLoadFactorsThatChangeTheServiceAreLoggedAtInfo(t *testing.T) {
	config := fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Host: "a", Port: 80, Type: "http"}}
	state, _ := fsm.Preview(fsm.New(), config)
	var logged []int
	for _, load := range []int{80, 40, 0, 30, 20, -1} {
		c := fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: "w1", Load: load}
		next, result := fsm.Preview(state, c)
		var b bytes.Buffer
		logEvent(slog.New(slog.NewTextHandler(&b, nil)), state, raftnode.Applied{State: next}, &c, result.Events[0])
		if b.Len() > 0 {
			logged = append(logged, load)
		}
		state = next
	}
	if !slices.Equal(logged, []int{80, 0, 30, -1}) {
		t.Errorf("logged %v", logged)
	}
}

func TestEventsHaveTheirLogMessages(t *testing.T) {
	state := statetest.MustApply(t, statetest.Newest(t), configAtPort(8080), fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 50})
	command := fsm.Command{Origin: fsm.FromOperator, Source: "cli", Replica: "lb1", By: "ops", Reason: "r", Load: 25}
	for _, c := range []struct {
		op      string
		context fsm.Path
		want    string
	}{
		{fsm.EventStatus, "", `INFO msg="worker changed" worker=w1 source=cli via=lb1 index=7 what=d`},
		{fsm.EventRemove, "", `INFO msg="worker removed" worker=w1 source=cli via=lb1 index=7`},
		{fsm.EventRemove, "/x", `INFO msg="context removed" worker=w1 context=/x aliases=d index=7`},
		{fsm.EventStop, "", `INFO msg="context stopped" worker=w1 context="" aliases=d index=7`},
		{fsm.EventDrop, "", `INFO msg="worker removed" worker=w1 source=cli via=lb1 index=7 what=d`},
		{fsm.EventExpire, "", `INFO msg="worker expired" worker=w1 source=cli via=lb1 index=7 what=d`},
		{fsm.EventHold, "/x", `INFO msg="hold set" worker=w1 context=/x alias=a by=ops reason=r index=7`},
		{fsm.EventRelease, "/x", `INFO msg="hold released" worker=w1 context=/x alias=a by=ops index=7`},
		{fsm.EventWeight, "", `INFO msg="weight set" worker=w1 percent=25 by=ops reason=r index=7`},
		{fsm.EventToken, "", `INFO msg="token changed" what=d by=ops index=7`},
		{fsm.EventOutage, "/x", `WARN msg="outage started" context=/x alias=a worker=w1 what=d index=7`},
		{fsm.EventRecover, "/x", `INFO msg="outage ended" context=/x alias=a worker=w1 by=ops what=d index=7`},
		{fsm.EventForgetHost, "", `INFO msg="host name forgotten" alias=a by=ops reason=r index=7`},
		{fsm.EventCachePurge, "", `INFO msg="cache purged" what=d by=ops index=7`},
		{fsm.EventRoll, "/x", `INFO msg="rolling deployment changed" context=/x alias=a what=d by=ops index=7`},
		{fsm.EventRollout, "/x", `INFO msg="rollout changed" context=/x alias=a what=d by=ops index=7`},
		{fsm.EventSettings, "", `INFO msg="shared keys changed" what=d by=ops via=lb1 index=7 reason=r`},
	} {
		var b strings.Builder
		event := fsm.Event{Op: c.op, Route: "w1", Context: c.context, Alias: "a", Detail: "d"}
		logEvent(slog.New(slog.NewTextHandler(&b, nil)), state, raftnode.Applied{Index: 7, State: state}, &command, event)
		_, got, _ := strings.Cut(b.String(), "level=")
		wantEqual(t, c.op, got, c.want+"\n")
	}
}

func TestReachableWorkerIsKeptAfterItsExpiry(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		f.addWorker("w2", "a")
		index := f.commit(fsm.FromSystem, fsm.Command{Op: fsm.OpExpire, Route: "w1"})
		wantEqual(t, "w1 is routed", f.proxy.Table().Node("w1") != nil, true)
		wantEqual(t, "departures", len(f.state().DeparturesOf("w1")), 1)

		f.replica.SetExpireAfter(time.Minute)
		snapshot, _, err := fsm.Apply(f.state(), fsm.Entry{Schema: fsm.SchemaVersion, Time: time.Now().Add(time.Hour).UnixMilli(),
			Commands: []fsm.Command{{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w2"}}})
		must(t, err)
		f.onReset(raftnode.Applied{Index: index + 10, State: snapshot})
		wantEqual(t, "w2 is routed", f.proxy.Table().Node("w2") != nil, true)
		wantEqual(t, "the routed state", f.proxy.Table().State().Hash(), snapshot.Hash())
		wantEqual(t, "the settings before the snapshot", f.recentSettings.At(index), nil)
	})
}

func configAtPort(port int) fsm.Command {
	return fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: port}}
}
