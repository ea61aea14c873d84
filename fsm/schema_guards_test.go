package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// These tests cover the differences between schema versions that TestRandomCommandsMatchRelease does
// not reach.

func TestFormerAddressBecomesASiteNameFromSchema7(t *testing.T) {
	const name = "alpha.example"
	registerAt := func(host string) Command {
		return Command{Op: OpConfig, Route: "w1", Gone: []JVMRoute{"w1"}, Config: &NodeConfig{Type: "http", Host: host, Port: 8080}}
	}
	aliases, settings := []string{"localhost", name}, DefaultSettings()
	settings.UseAlias = "true"
	for schema, want := range map[uint16]bool{6: false, 7: true} {
		s := mustAccept(t, raisedState(t, schema), registerAt(name),
			Command{Op: OpEnable, Route: "w1", Aliases: aliases, Contexts: []Path{"/"}}, registerAt("10.0.0.1"))
		if got := s.UnclaimedHosts(s.Node("w1"), aliases); slices.Contains(got, name) != want {
			t.Errorf("schema %d: the unclaimed names are %q", schema, got)
		}
		for _, c := range []Command{{Op: OpStatus, Route: "w1", Load: 50}, {Op: OpSettings, Settings: &settings}} {
			if got := mustAccept(t, s, c).Hosts(); slices.Contains(got, name) != want {
				t.Errorf("schema %d: after %s, the remembered names are %q", schema, c.Op, got)
			}
		}
	}
}

// Of two drains on a context, the one with the first alias applies. Pseudonyms can reverse that order,
// so the replay of a pseudonymized log depends on which commands recompute the holds.
func TestConfigAndRolloutRecomputeHoldsFromSchema7(t *testing.T) {
	reverse := func(_, name string) string { return strings.ReplaceAll(name, "alpha", "omega") }
	aliases := []string{"alpha", "localhost"}
	for schema, want := range map[uint16]bool{6: false, 7: true} {
		s := mustAccept(t, deployment(t, schema, "blue1", "blue2"), Command{Op: OpEnable, Route: "blue1", Aliases: aliases, Contexts: []Path{"/shop"}})
		for _, alias := range aliases {
			drain := onShop(OpDrain, "blue1")
			drain.Alias = alias
			s = mustAccept(t, s, drain)
		}
		s = s.Renamed(reverse)
		n := s.Node("blue1")
		for _, c := range []Command{{Op: OpConfig, Route: n.Route, Config: &n.Config}, startCommand("green")} {
			before, after := n.Context("", "/shop").Hold, mustAccept(t, s, c).Node(n.Route).Context("", "/shop").Hold
			if (before != after) != want {
				t.Errorf("schema %d: the hold is %+v before %s, and %+v after it", schema, before, c.Op, after)
			}
		}
	}
}

func TestKeepIgnoresTheRolloutOfAnotherSiteFromSchema6(t *testing.T) {
	for schema, want := range map[uint16]Code{5: Mem, 6: OK} {
		s := deployment(t, schema, "blue1", "green1")
		for _, n := range s.Nodes() {
			s = mustAccept(t, s, Command{Op: OpEnable, Route: n.Route, Aliases: []string{"b.example"}, Contexts: []Path{"/shop"}})
		}
		start, drain := startCommand("green"), onShop(OpDrain, "green1")
		start.Rollout.Alias, drain.Alias = "localhost", "b.example"
		drain.SetKeep(1, nil)
		if _, got := Preview(mustAccept(t, s, start), drain); got.Code != want {
			t.Errorf("schema %d: %+v, want %s", schema, got, want)
		}
	}
}

func TestTotalLengthOfNamesIsLimitedFromSchema2(t *testing.T) {
	const messages, perMessage, length = 5, 1000, 250
	settings := DefaultSettings()
	settings.MaxAliases = messages * perMessage
	for schema, wantAll := range map[uint16]bool{1: true, 2: false} {
		s := mustAccept(t, raisedState(t, schema), Command{Op: OpSettings, Settings: &settings}, configInZone("w1", ""))
		for m := range messages {
			c := Command{Op: OpEnable, Route: "w1", Contexts: []Path{"/"}}
			for i := range perMessage {
				c.Aliases = append(c.Aliases, fmt.Sprintf("%d-%03d-%s", m, i, strings.Repeat("x", length))[:length])
			}
			s, _ = Preview(s, c)
		}
		if got := s.Node("w1").aliasCount(); (got == settings.MaxAliases) != wantAll {
			t.Errorf("schema %d: %d of %d aliases are stored", schema, got, settings.MaxAliases)
		}
	}
}

func TestMoreRulesFitFromSchema3(t *testing.T) {
	c := setRulesCommand(manyRules(schema1MaxRules + 1)...)
	for schema, want := range map[uint16]bool{2: false, 3: true} {
		if _, got := Preview(raisedState(t, schema), c); (got.Code == OK) != want {
			t.Errorf("schema %d: %s %q", schema, got.Code, got.Mess)
		}
	}
}

// groupVersions returns the schema versions of the nested optional groups of a table.
func groupVersions[R any](table fieldTable[R]) []uint16 {
	last := table[len(table)-1]
	if last.since == 0 {
		return nil
	}
	return append([]uint16{last.since}, groupVersions(last.group)...)
}

// For some groups, another check refuses the fields first, so no command reveals the group's version.
func TestReleasedFieldGroupsKeepTheirSchemaVersions(t *testing.T) {
	for record, c := range map[string]struct{ got, released []uint16 }{
		"rule":    {groupVersions(ruleFields), []uint16{3, 3, 4, 5, 6, 8}},
		"rollout": {groupVersions(rolloutFields), []uint16{6, 7}},
		"roll":    {groupVersions(rollFields), []uint16{7, 8}},
	} {
		if len(c.got) < len(c.released) || !slices.Equal(c.got[:len(c.released)], c.released) {
			t.Errorf("%s: the groups have the versions %d, which must start with %d", record, c.got, c.released)
		}
	}
}

func TestLostDomainCanBeDeletedFromSchema8(t *testing.T) {
	for schema, want := range map[uint16]int{7: 1, 8: 0} {
		s := release(t, deployment(t, schema, "blue1"), "green1")
		s, _ = Preview(s, Command{Op: opLostDomain, payload: &lostDomain{scope: s.lostDomains[0].scope, domain: "blue"}})
		if got := len(s.lostDomains); got != want {
			t.Errorf("schema %d: %d lost domains, want %d", schema, got, want)
		}
	}
}

func TestStopOfOneVersionWaitsForSchema8(t *testing.T) {
	c := Command{Op: OpStop, Route: "w1", Aliases: []string{"localhost"}, Contexts: []Path{"/shop"}}
	c.SetForOneVersion()
	for schema, want := range map[uint16]string{7: notRaisedYet, 8: ""} {
		if got := raisedState(t, schema).NotYet(&c); got != want {
			t.Errorf("schema %d: the reason is %q", schema, got)
		}
	}
}
