package history

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/raftnode/archive"
)

// After retention or a failing disk, only a checkpoint has the conditions that began earlier.
func TestBisectFindsAConditionThatBeganUnobserved(t *testing.T) {
	for name, next := range map[string]api.Event{
		"an unrelated observation follows": {Op: observation.Leader, Peer: "lb2"},
		"its end follows":                  {Op: observation.Back, Route: "w1"},
	} {
		p := historytest.New(t)
		p.Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"), historytest.Enable("w1", "/shop"), historytest.Load("w1", 90))
		dir := p.Close()
		historytest.Observe(t, dir, "lb1", "20:00:00").See("20:30:00", 1, api.Event{Op: observation.Lost, Route: "w1"}).See("21:10:00", 1, next)
		files, _ := filepath.Glob(filepath.Join(dir, observation.DirName, "*"))
		err := os.Remove(files[0])
		if err != nil {
			t.Fatal(err)
		}
		entries, err := archive.OpenReader(dir)
		if err != nil {
			t.Fatal(err)
		}
		outage, err := ParseCondition(`usable("/shop") == 0`)
		if err != nil {
			t.Fatal(err)
		}
		found, err := Bisect(t.Context(), entries, observation.NewReader(dir), Search{Condition: outage, First: 1, Last: 1, NeedsChange: true})
		if err != nil || found.Event.Op != observation.Unobserved || !found.Time.Equal(historytest.At("21:00:00")) {
			t.Errorf("%s: %v, error %v", name, found, err)
		}
	}
}
