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
