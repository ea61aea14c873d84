package outcome

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/golden"
)

func TestManualListsTheKinds(t *testing.T) {
	table := "| Outcome | Meaning | Failure | Counts against |\n|---|---|---|---|\n"
	for k := Unknown + 1; k < NumKinds; k++ {
		failure, against := "No", ""
		if k.FailsUser() {
			failure = "Yes"
		}
		switch {
		case k.BlamesWorker() && k.BlamesVersion():
			against = "Worker and version"
		case k.BlamesWorker():
			against = "Worker"
		case k.BlamesVersion():
			against = "Version"
		}
		table += fmt.Sprintf("| `%s` | %s | %s | %s |\n", k, strings.ToUpper(k.Meaning()[:1])+k.Meaning()[1:], failure, against)
	}
	golden.Section(t, "../../../docs/monitoring.md", "<!-- outcomes -->", table)
}

func TestCountsOfALaterReleaseAreNotLost(t *testing.T) {
	var c Counts
	if err := json.Unmarshal([]byte(`{"served":9,"incomplete":2,"worker_error":1,"new":3,"newer":4}`), &c); err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(c)
	if want := `{"incomplete":2,"served":9,"unknown":7,"worker_error":1}`; string(text) != want {
		t.Errorf("got %s, %v, want %s", text, err, want)
	}
	if c.Total() != 19 || c.Sum(Kind.FailsUser) != 3 || c.MainFailure() != Incomplete {
		t.Errorf("%d requests, %d failed, mostly %s", c.Total(), c.Sum(Kind.FailsUser), c.MainFailure())
	}
}

func TestKindOfAStatus(t *testing.T) {
	for status, want := range map[int]Kind{399: Served, 400: ClientError, 499: ClientError, 500: WorkerError, 501: ClientError, 502: WorkerError} {
		if got := OfStatus(status); got != want {
			t.Errorf("%d: got %s, want %s", status, got, want)
		}
	}
}
