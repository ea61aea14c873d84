package clusterstatus

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/problem"
)

func TestFullHostListIsAProblem(t *testing.T) {
	var names []string
	for i := range fsm.MaxHostBytes / fsm.MaxAlias {
		names = append(names, fmt.Sprintf("%0*d", fsm.MaxAlias, i))
	}
	problemsWith := func(names []string) []admin.Problem {
		table := scenario{fsm.RememberHosts(names...)}.availability(t, nil).table
		return hostLimitProblems(&analysis{Input: &Input{View: View{Table: table}}})
	}
	if got := problemsWith(names[1:]); len(got) > 0 {
		t.Errorf("below the limit: %+v", got)
	}
	if got := problemsWith(names); len(got) != 1 || got[0].Code != problem.HostsFull {
		t.Errorf("at the limit: %+v", got)
	}
}
