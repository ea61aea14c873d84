package outcome

import "testing"

func TestMoveKeepsTheClassOfEachRequest(t *testing.T) {
	c := Classified{All: Counts{NoWorker: 7, Vanished: 1}, Background: Counts{NoWorker: 2}, Exempt: Counts{NoWorker: 4}}
	c.Move(NoWorker, Vanished)
	want := Classified{All: Counts{Vanished: 8}, Background: Counts{Vanished: 2}, Exempt: Counts{Vanished: 4}}
	if c != want {
		t.Errorf("got %v, want %v", c, want)
	}
}

func TestRulesExcuseOnlyFailuresOfWorkers(t *testing.T) {
	c := Classified{
		All:        Counts{Served: 10, WorkerError: 5, NoWorker: 3, Hung: 1},
		Background: Counts{Served: 4},
		Exempt:     Counts{Served: 1, WorkerError: 2, NoWorker: 3, Hung: 2},
	}
	if got, want := c.Primary(), (Counts{Served: 5, WorkerError: 3}); got != want {
		t.Errorf("primary: got %v, want %v", got, want)
	}
	if got, want := c.Excused(), (Counts{WorkerError: 2, Hung: 1}); got != want {
		t.Errorf("excused: got %v, want %v", got, want)
	}
	if got, want := c.Judged(), (Counts{Served: 10, WorkerError: 3, NoWorker: 3}); got != want {
		t.Errorf("judged: got %v, want %v", got, want)
	}
}

func TestSinceSubtractsEachClass(t *testing.T) {
	earlier := Classified{All: Counts{Served: 6}, Background: Counts{Served: 2}, Exempt: Counts{Served: 1}}
	now := Classified{All: Counts{Served: 20}, Background: Counts{Served: 7}, Exempt: Counts{Served: 4}}
	want := Classified{All: Counts{Served: 14}, Background: Counts{Served: 5}, Exempt: Counts{Served: 3}}
	if got := now.Since(&earlier); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
