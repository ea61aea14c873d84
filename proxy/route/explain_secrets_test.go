package route

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestExplainMasksSecretsInQueries(t *testing.T) {
	table := tableWithRules(t,
		fsm.Rule{When: when(fsm.Condition{Field: "query", Equals: "token=hush"}), Action: "reject"},
		fsm.Rule{Action: "redirect", Status: 302, To: "/in?token=hush"})
	f := pathRequest("/")
	x := Explain(table, f)
	if x.Outcome != "302 to /in?token=*" || strings.Contains(fmt.Sprint(x.Steps), "hush") {
		t.Errorf("%v: %s", x.Steps, x.Outcome)
	}
}
