package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkCluster verifies that only one cluster was formed and that no replica ID was reused. A
// replica that has lost its disk has also lost its vote. With its old ID it could vote twice in one
// term, which can lose acknowledged messages.
func checkCluster(f *analysis) Verdict {
	var findings []string
	formed := map[string]string{} // maps a cluster ID to the first replica whose archive shows it
	for _, c := range f.Copies {
		for _, e := range c.Entries {
			for _, cmd := range e.Commands {
				if cmd.Cluster != "" && cmd.Changed && formed[cmd.Cluster] == "" {
					formed[cmd.Cluster] = c.Replica
				}
			}
		}
	}
	if len(formed) > 1 {
		findings = append(findings, "there is more than one cluster: "+formatPairs(formed, " of "))
	}
	owner, has := map[string]string{}, map[string]string{} // owner maps an ID to its replica; has maps a replica to its ID
	belongs, starts := map[string]string{}, 0
	for o := range f.operationsOf(history.Identity) {
		starts++
		at := o.Began.Format("15:04:05.000")
		switch old := has[o.Who]; {
		case o.What == history.EmptyDisk && owner[o.ID] != "":
			findings = append(findings, fmt.Sprintf("%s started with an empty disk at %s, but with the previous ID of %s: %s", o.Who, at, owner[o.ID], o.ID))
		case owner[o.ID] != "" && owner[o.ID] != o.Who:
			findings = append(findings, fmt.Sprintf("%s has had the ID of %s since %s: %s", o.Who, owner[o.ID], at, o.ID))
		case o.What == "" && old != "" && old != o.ID:
			findings = append(findings, fmt.Sprintf("%s started with its data at %s, but with a new ID: %s (was %s)", o.Who, at, o.ID, old))
		}
		owner[o.ID], has[o.Who] = o.Who, o.ID
		if o.Saw != "" && belongs[o.Saw] == "" {
			belongs[o.Saw] = o.Who + " at " + at
		}
	}
	if len(belongs) > 1 {
		findings = append(findings, "the replicas belonged to more than one cluster: "+formatPairs(belongs, " of "))
	}
	return newVerdict(max(len(formed), len(belongs)), fmt.Sprintf("cluster, %d replica starts", starts), findings)
}

func formatPairs(m map[string]string, between string) string {
	var all []string
	for k, v := range m {
		all = append(all, k+between+v)
	}
	slices.Sort(all)
	return fmt.Sprint(all)
}
