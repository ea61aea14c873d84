package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func tcpWorkerCommands(route JVMRoute, balancer string) []Command {
	commands := workerCommands(route, balancer, TCPAlias, 100, TCPPath(balancer))
	commands[0].Config.Type = TypeTCP
	commands[0].Gone = []JVMRoute{route}
	return commands
}

func declareSiteOf(balancer string, hosts ...string) Command {
	settings := DefaultSettings()
	if len(hosts) > 0 {
		settings.Sites = []Site{{Hosts: hosts, Path: "/", Balancer: balancer}}
	}
	return Command{Op: OpSettings, Settings: &settings}
}

func checkIsTCPWorker(t *testing.T, n *Node) {
	t.Helper()
	if len(n.VHosts) != 1 || len(n.VHosts[0].Contexts) != 1 || len(n.Linger) > 0 || n.AsRegistered() != n {
		t.Fatalf("got %+v", n)
	}
	if v := n.VHosts[0]; !slices.Equal(v.Aliases, []string{TCPAlias}) || v.Contexts[0].Path != TCPPath(n.Config.Balancer) {
		t.Errorf("the worker of %s has %+v", n.Config.Balancer, v)
	}
}

func TestTCPWorkerWaitsForSchema10(t *testing.T) {
	s := raisedState(t, 9)
	config := tcpWorkerCommands("t1", "git")[0]
	if why := s.NotYet(&config); why != notRaisedYet {
		t.Errorf("got %q", why)
	}
	if _, r := Preview(s, config); r.Code == OK {
		t.Error("schema 9 accepts a TCP worker")
	}
	mustAccept(t, s, workerCommands("w1", "git", "localhost", 100, "/tcp:git")...)
}

func TestContextsMustAgreeWithTheTypeOfTheirWorker(t *testing.T) {
	s := mustAccept(t, raisedState(t, 10), slices.Concat(tcpWorkerCommands("t1", "git"), workerCommands("w1", "git", "*", 100, "/"))...)
	enable := func(route JVMRoute, alias string, paths ...Path) Command {
		return Command{Op: OpEnable, Route: route, Aliases: []string{alias}, Contexts: paths}
	}
	configWithContext := tcpWorkerCommands("t2", "git")[0]
	configWithContext.Aliases = []string{TCPAlias}
	configWithContext.Contexts = []Path{"/"}
	for _, c := range []struct {
		command Command
		want    string
	}{
		{enable("t1", TCPAlias, "/"), "send Context=/tcp:git"},
		{enable("t1", TCPAlias, "/tcp:other"), "send Context=/tcp:git"},
		{enable("t1", TCPAlias, "/tcp:git", "/"), "send Context=/tcp:git"},
		{enable("t1", "git.example", "/tcp:git"), "Alias=*"},
		{configWithContext, "send Context=/tcp:git"},
		{enable("w1", TCPAlias, "/tcp:git"), "send Type=tcp"},
		{tcpWorkerCommands("t2", "")[0], "needs the Balancer"},
	} {
		if _, why := try(t, s, c.command); !strings.Contains(why, c.want) {
			t.Errorf("%+v: got %q, want %q", c.command, why, c.want)
		}
	}
}

func TestWorkerLosesTheContextsThatItsNewTypeOrBalancerCannotServe(t *testing.T) {
	s := mustAccept(t, raisedState(t, 10), declareSiteOf("git", "git.example"))
	s = mustAccept(t, s, workerCommands("w1", "git", "localhost", 100, "/")...)
	removed := mustAccept(t, s, Command{Op: OpExpire, Route: "w1"})
	checkIsTCPWorker(t, mustAccept(t, removed, tcpWorkerCommands("w1", "git")...).Node("w1"))

	for _, balancer := range []string{"git", "ssh"} {
		s = mustAccept(t, s, tcpWorkerCommands("w1", balancer)...)
		checkIsTCPWorker(t, s.Node("w1"))
	}
	config := workerCommands("w1", "ssh", "", 0)[0]
	config.Gone = []JVMRoute{"w1"}
	if n := mustAccept(t, s, config).Node("w1"); len(n.VHosts) > 0 {
		t.Errorf("the HTTP worker has %+v", n.VHosts)
	}
}

func TestSitesLeaveTCPWorkersAndTheirRecordsAlone(t *testing.T) {
	const path = Path("/tcp:git")
	s := mustAccept(t, raisedState(t, 10), slices.Concat(tcpWorkerCommands("t1", "git"), tcpWorkerCommands("t2", "git"))...)
	rollout := Rollout{Path: path, Balancer: "git", NewWorkers: []JVMRoute{"t2"}, Plan: DefaultRolloutPlan()}
	s = mustAccept(t, s, rollout.Command(RolloutStart, Figures{}), Command{Op: OpDrain, Context: path})
	for _, hosts := range [][]string{{"git.example"}, {"code.example"}, nil, {"git.example"}} {
		s = mustAccept(t, s, declareSiteOf("git", hosts...))
		s = mustAccept(t, s, tcpWorkerCommands("t3", "git")...)
		s = mustAccept(t, s, Command{Op: OpHold, Route: "t1", Context: path})
		for route, want := range map[JVMRoute]HoldMode{"t1": HoldAll, "t2": HoldDrain, "t3": HoldDrain} {
			checkIsTCPWorker(t, s.Node(route))
			if got := s.Node(route).Context("", path).Hold.Mode; got != want {
				t.Errorf("with %q, %s has the hold %q", hosts, route, got)
			}
		}
		if r := s.Rollout(path); r == nil || r.Alias != "" || len(s.Hosts()) > 0 {
			t.Errorf("with %q, the rollout is %+v, and the host names are %q", hosts, r, s.Hosts())
		}
	}
}

func TestOutageOfTCPWorkersOutlastsAChangeOfTheSites(t *testing.T) {
	s := mustAccept(t, raisedState(t, 10), tcpWorkerCommands("t1", "git")...)
	s = mustAccept(t, s, Command{Op: OpExpire, Route: "t1"}, declareSiteOf("git", "git.example"))
	if list := s.Outages(); len(list) != 1 || !slices.Equal(list[0].Aliases, []string{TCPAlias}) {
		t.Fatalf("got %+v", list)
	}
	if list := mustAccept(t, s, tcpWorkerCommands("t2", "git")...).Outages(); len(list) > 0 {
		t.Errorf("another worker has not ended %+v", list[0])
	}
}

func TestTCPWorkersDoNotDecideTheSessionSettings(t *testing.T) {
	http := workerCommands("w1", "git", "*", 100, "/")
	http[0].Config.Sticky = true
	s := mustAccept(t, raisedState(t, 10), slices.Concat(tcpWorkerCommands("t1", "git"), tcpWorkerCommands("t2", "git"), http)...)
	if !s.Balancer("git").Sticky {
		t.Error("the TCP workers have outvoted the HTTP worker")
	}
}

func TestCopiesOfTheStateKeepATCPWorker(t *testing.T) {
	empty := raisedState(t, 10)
	commands := append(tcpWorkerCommands("t1", "git"), Command{Op: OpHold, Context: "/tcp:git"})
	s := mustAccept(t, empty, commands...)

	var snapshot bytes.Buffer
	if err := s.WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	backup, err := ReadSnapshot(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	isRunning := func(JVMRoute) bool { return false }
	checkIsTCPWorker(t, mustAccept(t, empty, empty.PlanRestore(backup, isRunning).Commands...).Node("t1"))

	names := func(kind, old string) string {
		return strings.NewReplacer("git", kind+"1", "localhost", "host1").Replace(old)
	}
	renamed := s.Renamed(names)
	checkIsTCPWorker(t, renamed.Node("t1"))
	replayed := mustAccept(t, empty, Entry{Commands: commands}.Renamed(names).Commands...)
	if renamed.Hash() != replayed.Hash() || renamed.AppHolds()[0].Path != "/tcp:b1" {
		t.Errorf("got\n%swant\n%s", printState(renamed), printState(replayed))
	}
}
