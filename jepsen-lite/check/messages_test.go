package check

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// last returns a pointer to the last element, which tests corrupt.
func last[T any](list []T) *T { return &list[len(list)-1] }

func TestMessagesMustBeLoggedExactlyOnce(t *testing.T) {
	stop := func(s *runBuilder) { s.addMessage("w2", "STOP /shop", "lb3") }
	for _, x := range []checkerCase{
		{name: "all is there", build: stop},
		{"nobody sent it", "lb2 has w2 STOP /old in entry 12, which was never sent", stop, func(r *Run) {
			c := &r.Copies[1]
			c.Entries = append(c.Entries, Entry{Index: 12, Commands: []Command{{messageKey: messageKey{"w2", "STOP /old"}, Origin: fsm.FromWorker}}})
		}},
		{"one archive lacks it", "lb3 has lost an acknowledged message: w2 STOP /shop through lb3 at 12:00:10.000", stop, func(r *Run) {
			c := &r.Copies[2]
			c.Entries = c.Entries[:len(c.Entries)-1]
		}},
		{"the log lacks it", "all replicas have lost an acknowledged message: w2 STOP /shop", stop, func(r *Run) {
			r.Log = r.Log[:len(r.Log)-1]
			r.Copies = nil
		}},
		{"twice", "lb1 has w2 STOP /shop more than once, in entries 11 and 12", stop, func(r *Run) {
			c := &r.Copies[0]
			again := *last(c.Entries)
			again.Index++
			c.Entries = append(c.Entries, again)
		}},
		{"one command ran twice", "lb1 applied the command w2 STATUS 50 twice, in entries 11 and 13", func(s *runBuilder) {
			for _, load := range []string{"50", "60", "50"} {
				s.addMessage("w2", "STATUS "+load, "lb1").Once = false
			}
		}, func(r *Run) {
			for _, i := range []int{10, 12} {
				r.Copies[0].Entries[i].Commands[0].ID = fsm.CommandID{1}
			}
		}},
		{name: "a replica that was removed has an old archive", build: stop, corrupt: func(r *Run) {
			c := &r.Copies[2]
			c.Entries = c.Entries[:5]
			end := *last(r.Operations)
			r.Operations = append(r.Operations, history.Operation{Kind: history.Down, Who: "lb3", Began: end.Began.Add(-step), Ended: end.Ended})
		}},
		{name: "a replica that began with an empty disk", build: stop, corrupt: func(r *Run) {
			c := &r.Copies[2]
			c.Entries = c.Entries[5:]
		}},
	} {
		x.run(t, checkMessages)
	}
	expectOnEmptyRun(t, checkMessages, Inconclusive)
}

func TestLogOrderMustMatchRealTime(t *testing.T) {
	happened := func(s *runBuilder) {
		s.addMessage("w1", "STOP /shop", "lb1")
		s.addMessage("w2", "STOP /shop", "lb2")
	}
	checkerCase{name: "in order", build: happened}.run(t, checkRealTimeOrder)
	checkerCase{"turned round", "lb2 committed w1 STOP /shop (entry 11) after w2 STOP /shop (entry 12), although the former was acknowledged before the latter was sent",
		happened, func(r *Run) { slices.Reverse(r.Copies[1].Entries[10:]) }}.run(t, checkRealTimeOrder)
	expectOnEmptyRun(t, checkRealTimeOrder, Inconclusive)
}
