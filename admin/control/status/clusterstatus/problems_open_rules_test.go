package clusterstatus

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

var (
	openToAll      = fsm.Rule{AllowClients: []string{"all"}}
	adminForOffice = fsm.Rule{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}}
)

func TestOnlyALongSearchForOpenRulesIsReused(t *testing.T) {
	ofHost := fsm.Rule{Hosts: []string{"a.example"}, AllowClients: []string{"10.0.0.0/8"}}
	var many []fsm.Rule
	for i := range openRuleCostPerSecond {
		many = append(many, fsm.Rule{PathPrefix: fmt.Sprint("/old", i), Action: "reject"})
	}
	for name, c := range map[string]struct {
		rules []fsm.Rule
		later time.Duration
		want  int
	}{
		"few rules":             {nil, 0, 0},
		"many rules":            {many, 0, 1},
		"a minute later":        {many, time.Minute, 0},
		"the clock is set back": {many, -time.Hour, 0},
	} {
		before := scenario{}.rules(append(slices.Clone(c.rules), ofHost)...).state(t)
		first := FindOpenRules(proxy.TableOf(before), testTime, nil)
		wantEqual(t, name+", without workers", len(first.list), 1)

		after := before.PreviewAll(scenario{}.worker("w1", "blue", "a.example", "/"))
		wantEqual(t, name, len(FindOpenRules(proxy.TableOf(after), testTime.Add(c.later), first).list), c.want)

		corrected := scenario{}.rules(c.rules...).state(t)
		wantEqual(t, name+", with other settings", len(FindOpenRules(proxy.TableOf(corrected), testTime, first).list), 0)
	}
}
