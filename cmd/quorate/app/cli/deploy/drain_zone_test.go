package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/test/clitest"
)

func TestReleaseOfAZoneNamesAwayWorkersWithoutOne(t *testing.T) {
	var stderr strings.Builder
	target := holdTarget{group: workerGroup{zone: "dc1"}}
	names := target.selectAway(&cmdutil.Globals{Stderr: &stderr}, []api.Away{{Route: "w1", Zone: "dc1"}, {Route: "w2", Zone: "dc2"}, {Route: "w3"}}, nil)
	if fmt.Sprint(names) != "[w1]" || !strings.Contains(stderr.String(), "no known zone: w3.") {
		t.Errorf("selected %q, with the warning %q", names, &stderr)
	}
}

func TestAdviceOnStoppingAZone(t *testing.T) {
	const run = "would remain; Before you stop them, run:; "
	apply := func(voters int) string {
		return run + fmt.Sprintf(`echo "shared: {voters: %d}" > voters.yaml; quorate config apply voters.yaml; quorate status --wait 60s; `, voters)
	}
	transfer := func(name string) string { return "quorate replicas transfer " + name + "; quorate status --wait 60s" }
	restore := func(voters int) string {
		return fmt.Sprintf("When they are back, set shared.voters to %d again.", voters)
	}
	for layout, want := range map[string]string{
		"aL bV cV":         "",
		"aV a bL b cV":     "",
		"aV bL bV":         "",
		"bL bV! cV!":       "",
		"aL aV bV bV -V":   "",
		"aL aV bV":         "(lb1, lb2) would lose the quorum: 1 of 3 voters " + apply(1) + transfer("lb3") + "; " + restore(3),
		"aV aV bL":         apply(1) + transfer("lb3") + "; " + restore(3),
		"aL aV b bV":       apply(1) + transfer("lb4") + "; " + restore(3),
		"aV aV aV bV bL":   apply(1) + transfer("lb5") + "; " + restore(5),
		"aV aV aV bV bL -": apply(1) + transfer("lb5") + "; " + restore(5),
		"aL aV aV bV cV":   apply(3) + restore(5),
		"aL aV bV b b":     apply(5) + restore(3),
		"aL aV bV b -":     apply(5) + restore(3),
		"aL aV! bV b b":    apply(1) + transfer("lb3") + "; " + restore(3),
		"aL b! b":          run + transfer("lb3"),
		"aL aV aV! b b":    apply(1) + transfer("lb4") + "; " + restore(3),
		"aL aV bV b b c!":  apply(5) + restore(3),
		"aL aV aV bV -V":   apply(3) + restore(5),
		"aL aV bV b b!":    apply(1) + transfer("lb3") + "; " + restore(3),
		"aL aV bV c":       apply(1) + transfer("lb3") + "; " + restore(3),
		"aL b":             run + transfer("lb2"),
		"aL bV cV!":        "1 of 3 voters would remain. First bring back lb3",
		"aL aV aV":         "0 of 3 voters would remain. First start a replica in another zone",
	} {
		got, steps := adviseOnStoppingZone(clitest.StatusOfLayout(layout), "a")
		for _, line := range steps {
			got += "; " + strings.TrimSpace(line)
		}
		if !strings.HasSuffix(got, want) || (want == "" && got != "") {
			t.Errorf("%s:\ngot  %s\nwant %s", layout, got, want)
		}
	}
}

// The status also knows about broken links, failing disks and voters without a zone.
func TestAdviceAgreesWithTheStatus(t *testing.T) {
	for outcome, layout := range map[string]string{api.QuorumLost: "aL bV cV", api.QuorumUnknown: "aL bV -V"} {
		s := clitest.StatusOfLayout(layout)
		s.Zones = &api.Zones{List: []api.Zone{{Name: "a", Replicas: &api.ZoneReplicas{QuorumWithout: outcome}}}}
		if warning, _ := adviseOnStoppingZone(s, "a"); warning == "" {
			t.Errorf("%s: no warning, although the quorum without the zone is %s", layout, outcome)
		}
	}
}

func TestQuorumWarningNeedsAStatusWithALeader(t *testing.T) {
	led, workersOnly := clitest.StatusOfLayout("aL b"), api.Status{Cluster: api.Cluster{Leader: "lb1"}}
	led.Cluster.Leader = "lb1"
	workersOnly.Zones = &api.Zones{List: []api.Zone{{Name: "a"}}}
	for _, c := range []struct {
		status any
		want   string
	}{
		{503, "quorate: warning: cannot tell whether the replicas of a can be stopped: lb1: refused\n"},
		{clitest.StatusOfLayout("aV b"), ""},
		{workersOnly, ""},
		{led, "... would lose the quorum...\nBefore you stop them, run:\n  quorate replicas transfer lb2\n  quorate status --wait 60s\n"},
	} {
		g, output := clitest.Stubs{clitest.On(api.GetStatus, c.status)}.Connect()
		warnAboutQuorum(t.Context(), g, "a")
		clitest.WantText(t, output, c.want)
	}
}

func TestGroupIncludesAwayWorkersWithOtherHolds(t *testing.T) {
	var stderr strings.Builder
	g := &cmdutil.Globals{Stderr: &stderr}
	away := []api.Away{{Route: "w1", Context: "/api", Domain: "blue", Zone: "dc1"}, {Route: "w2"}}
	clitest.WantText(t, (&holdTarget{group: workerGroup{domain: "blue"}, Path: "/shop"}).selectAway(g, away, nil), "[w1]")
	clitest.WantText(t, (&holdTarget{group: workerGroup{zone: "dc1"}}).selectAway(g, away[:1], nil), "[w1]")
	clitest.WantText(t, &stderr, "")
}

func TestOnlyAZoneWarnsAboutWorkersWithoutOne(t *testing.T) {
	zones := clitest.On(api.GetSettings, api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: "- name: dc1"}}})
	workers := clitest.Listing(api.Worker{Route: "w1", Domain: "blue", Zone: "dc1"}, api.Worker{Route: "w2"})
	for group, want := range map[workerGroup]string{
		{domain: "blue"}: "",
		{zone: "dc1"}:    "quorate: warning: workers without a zone are not selected, and count for --keep: w2\n",
	} {
		g, output := clitest.Stubs{zones, workers}.Connect()
		names, err := (&holdTarget{group: group}).selectWorkers(t.Context(), g, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		clitest.WantText(t, names, "[w1]")
		clitest.WantText(t, output, want)
	}
}

func TestDrainOfASiteSkipsOnlyItsOwnHolds(t *testing.T) {
	workers := []api.Worker{clitest.ShopWorker("own", "a.example"), clitest.ShopWorker("other", "b.example"), clitest.ShopWorker("shared", "a.example")}
	for _, w := range workers {
		w.Contexts[0].Hold = &api.Hold{Mode: "hold", AllWorkers: w.Route == "shared"}
	}
	g, _ := clitest.Stubs{clitest.Listing(workers...)}.Connect()
	target := holdTarget{Path: "/shop", Alias: "a.example"}
	names, err := target.withoutHeldWorkers(t.Context(), g, []string{"own", "other", "shared"})
	if err != nil {
		t.Fatal(err)
	}
	clitest.WantText(t, names, "[other shared]")
}
