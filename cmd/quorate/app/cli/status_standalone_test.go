package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestStandaloneReplicaIsDescribedWithoutRaft(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	const register = "Workers register at 127.0.0.1:... (mcmp.listeners).\n"
	clitest.WantText(t, runAgainst(s, "status").stdout, "Standalone: single replica, no redundancy. No worker is serving clients.\n"+
		"0 workers, 0 available, 0 contexts.\n\nReplica lb1, version ...\nThis is the only replica...\n"+register)
	clitest.WantText(t, runAgainst(s, "workers").stdout, "No workers are registered.\n"+register)

	addWorkers(t, s, "/shop", "", "w1")
	runAgainst(s, "status").want(t, 0, "Last change", "\nWORKER ", "\nw1 ")
	runAgainst(s, "why /shop/").want(t, 0, "state    as of ", "\nresult   worker w1\n")
}

func TestStatusCountsWhatItDoesNotList(t *testing.T) {
	for more, want := range []string{"", "and 1 more"} {
		var workers, affected strings.Builder
		printFirstWorkers(&workers, make([]api.Worker, maxStatusWorkers+more), false)
		printAffected(&affected, make([]api.FailingApplication, maxExplained+more), nil)
		for _, text := range []string{workers.String(), affected.String()} {
			if got := regexp.MustCompile(`and \d+ more`).FindString(text); got != want {
				t.Errorf("got %q, want %q in\n%s", got, want, text)
			}
		}
	}
}

func TestAffectedApplicationHasACommandThatListsItsFailures(t *testing.T) {
	var output strings.Builder
	printAffected(&output, []api.FailingApplication{{Host: "a.example", Context: "/shop"}}, nil)
	if want := "To list them: quorate requests --context a.example/shop --outcome failed --judged\n"; !strings.Contains(output.String(), want) {
		t.Errorf("%q is not in:\n%s", want, output.String())
	}
}
