package eligibility

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/golden"
)

func TestManualHasTheTableOfObstacles(t *testing.T) {
	word := map[bool]string{true: "yes", false: "no"}
	table := "| Obstacle | Meaning | Can serve | Available | Can replace | Works | Failed |\n|---|---|---|---|---|---|---|\n"
	summary := "| Obstacle | Meaning | Available |\n|---|---|---|\n"
	for i, d := range definitions {
		o := d.obstacle
		if o != 1<<i || d.name == "" || d.reason == "" {
			t.Fatalf("row %d is incomplete or out of order: %+v", i, d)
		}
		meaning, _, _ := strings.Cut(d.reason, ":")
		meaning = strings.ToUpper(meaning[:1]) + meaning[1:]
		summary += fmt.Sprintf("| `%s` | %s | %s |\n", d.name, meaning, word[o.IsAvailable()])
		table += fmt.Sprintf("| `%s` | %s | %s | %s | %s | %s | %s |\n", d.name, meaning,
			word[o.CanServe()], word[o.IsAvailable()], word[o.CanReplace()], word[o.Works()], word[o.HasFailed()])
	}
	golden.Section(t, "../../../docs/health-checks.md", "<!-- obstacles -->", summary)
	golden.Section(t, "../../../docs/internals/behavior.md", "<!-- obstacles -->", table)
}

func TestWhyNotSkipsObstaclesThatTheQuestionIgnores(t *testing.T) {
	for o, want := range map[Obstacles]string{Drained: "", Drained | Unreachable | FailsCheck: "the worker is unreachable"} {
		if got := o.WhyNot(Obstacles.Works); got != want {
			t.Errorf("%b: got %q, want %q", o, got, want)
		}
	}
}

func TestJSONIgnoresUnknownNames(t *testing.T) {
	o := Down
	if err := json.Unmarshal([]byte(`["slow", "later", "held"]`), &o); err != nil {
		t.Fatal(err)
	}
	if got, _ := json.Marshal(o); string(got) != `["held","slow"]` {
		t.Errorf("got %s", got)
	}
}

func TestInRecordCombinesTheWorkerAndTheContext(t *testing.T) {
	drain, hold := fsm.Hold{Mode: fsm.HoldDrain}, fsm.Hold{Mode: fsm.HoldAll}
	for _, c := range []struct {
		node    fsm.Node
		context fsm.Context
		want    Obstacles
	}{
		{fsm.Node{Load: 1}, fsm.Context{Status: fsm.Enabled}, 0},
		{fsm.Node{Load: 1, Removed: 1}, fsm.Context{Status: fsm.Enabled}, Down},
		{fsm.Node{Load: -1, Hold: drain}, fsm.Context{Status: fsm.Stopped, Hold: hold}, Down | Stopped | Drained | Held},
		{fsm.Node{Load: 0, Hold: hold}, fsm.Context{Status: fsm.Disabled, Hold: drain}, Standby | Disabled | Drained | Held},
	} {
		if got := InRecord(&c.node, &c.context); got != c.want {
			t.Errorf("got %b, want %b", got, c.want)
		}
	}
}
