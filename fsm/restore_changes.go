package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// describeChanges returns Restore.Changes. It compares the states before and after the restore instead
// of reading the commands, so that it includes their side effects.
func describeChanges(before, after *State) (lines []string) {
	for _, d := range before.Settings().Differences(after.Settings()) {
		lines = append(lines, "~ shared."+d)
	}
	for _, r := range after.rollouts {
		if before.RolloutByID(r.Path, r.ID) == nil {
			lines = append(lines, "+ "+after.describeRollout(r)+"  "+r.String())
		}
	}
	return slices.Concat(lines, describeLiveVersionChanges(before, after), describeWorkerChanges(before, after), describeHoldChanges(before, after),
		describeOutagesOnlyIn(before, after, "-"), describeOutagesOnlyIn(after, before, "+"), describeDeletedACME(before, after))
}

func describeWorkerChanges(before, after *State) (lines []string) {
	for _, n := range after.Nodes() {
		switch old := before.registeredNode(n.Route); {
		case n.Removed != 0:
		case old == nil:
			lines = append(lines, "+ "+string(n.Route)+"  "+n.Config.URL())
		case !sameWorker(old, n):
			lines = append(lines, "~ "+string(n.Route)+"  "+n.Config.URL())
		}
	}
	for _, n := range before.Nodes() {
		if n.Removed == 0 && after.registeredNode(n.Route) == nil {
			lines = append(lines, "- "+string(n.Route))
		}
	}
	for _, b := range after.Balancers() {
		if old := before.Balancer(b.Name); old != nil && !sameSessions(old, b) {
			was, is := NodeConfig{}.withSessions(old), NodeConfig{}.withSessions(b)
			lines = append(lines, "~ balancer "+b.Name+"  "+strings.Join(was.Differences(&is), ", "))
		}
	}
	return lines
}

func describeHoldChanges(before, after *State) (lines []string) {
	describe := func(have, want []Command) {
		for _, c := range slices.Concat(diffHolds(have, want)) {
			lines = append(lines, "~ "+describeHold(c))
		}
	}
	for _, i := range before.Intents() {
		if after.Intent(i.Route) == nil {
			describe(intentCommands(i), nil)
		}
	}
	for _, i := range after.Intents() {
		describe(intentCommands(before.Intent(i.Route)), intentCommands(i))
	}
	describe(before.appHoldCommands(), after.appHoldCommands())
	return lines
}

// describeHold describes a drain, hold, release or weight override, such as "app-1  hold /shop".
func describeHold(c Command) string {
	text := cmp.Or(string(c.Route), "all workers") + "  " + Lower(c.Op.String())
	if c.Op == OpWeight {
		return text + " " + strconv.Itoa(c.WeightPercent()) + "%"
	}
	for _, word := range []string{c.Alias + string(c.Context), c.Reason} {
		if word != "" {
			text += " " + word
		}
	}
	return text
}

func describeOutagesOnlyIn(s, other *State, sign string) (lines []string) {
	for _, o := range s.Outages() {
		if !slices.ContainsFunc(other.OutagesAt(o.Path), func(x *Outage) bool { return sameOutage(o, x) }) {
			lines = append(lines, sign+" outage of "+string(o.Path))
		}
	}
	return lines
}

// describeDeletedACME lists the account and the certificates that the restored settings make obsolete.
func describeDeletedACME(before, after *State) (lines []string) {
	for _, r := range before.ACMERecords() {
		if r.Key != "" && after.ACMERecord(r.Host).Key != r.Key {
			lines = append(lines, "- "+describeACMERecord(r))
		}
	}
	return lines
}

func describeACMERecord(r *ACMERecord) string {
	if r.Host == "" {
		return "ACME account"
	}
	return "certificate of " + r.Host
}
