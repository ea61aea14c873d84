package history

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestChangesFollowARollingDeployment(t *testing.T) {
	r := fsm.Roll{Path: "/shop", Run: 1, Workers: []fsm.RollWorker{{Route: "w1", Port: 1}}}
	stopped := r
	stopped.Failure = "it fails"
	s, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	for _, c := range []struct {
		command fsm.Command
		want    string
	}{
		{r.StartCommand(0), "rolling deployment 0 of 1 worker updated"},
		{stopped.UpdateCommand(), "rolling deployment 0 of 1 worker updated -> 0 of 1 worker updated, stopped: it fails"},
		{r.EndCommand(), "rolling deployment ended"},
	} {
		next, _ := fsm.Preview(s, c.command)
		if got := Changes(s, next); len(got) != 1 || got[0].Detail != c.want {
			t.Errorf("got %+v, want %q", got, c.want)
		}
		s = next
	}
}
