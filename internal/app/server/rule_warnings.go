package server

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy"
)

// maxWarnings is the number of warnings of each kind that are reported.
const maxWarnings = 3

// ruleWarnings returns warnings about probably unintended effects of the rules after the commands
// have been applied. They depend on the registered workers, so the configuration check cannot find
// them.
func ruleWarnings(s *fsm.State, commands []fsm.Command) (list []string) {
	for _, c := range commands {
		c.Origin = fsm.FromOperator
		s, _ = fsm.Preview(s, c)
	}
	rules := s.Settings().Rules
	if len(rules) == 0 {
		return nil
	}
	found := proxy.TableOf(s).Openings()
	for _, x := range found[:min(maxWarnings, len(found))] {
		by := x.Host
		if by == "" {
			by = `any host name that no rule lists. Add a rule with hosts: ["*"] to cover those names`
		}
		list = append(list, fmt.Sprintf("shared.rules[%d].%s restricts %s for %s, but the path is still reachable through %s", x.Rule, x.Key, x.Path, textfmt.Some(rules[x.Rule].Hosts, 2), by))
	}
	if more := len(found) - maxWarnings; more > 0 {
		list = append(list, fmt.Sprintf("shared.rules: the same applies to %s not shown here", textfmt.Plural(more, "rule", "rules")))
	}
	missing := map[string]bool{}
	for i, r := range rules {
		if name := fsm.Lower(r.Balancer); name != "" && s.Balancer(name) == nil && !missing[name] && len(missing) < maxWarnings {
			missing[name] = true
			list = append(list, fmt.Sprintf("shared.rules[%d].balancer: %s: no worker belongs to this balancer, so clients receive %d", i, strings.ToValidUTF8(r.Balancer, "?"), s.Settings().NoContextStatus))
		}
	}
	return list
}
