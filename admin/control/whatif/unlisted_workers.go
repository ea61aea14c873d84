package whatif

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// removedUnlistedWorkers reports the workers from `workers add` that a file would remove. Its author may not know of them.
func removedUnlistedWorkers(c *Change) []finding {
	var names []string
	for _, command := range c.Commands {
		if command.Op == fsm.OpDrop && c.Before.Node(command.Route).Config.Unlisted && !c.IsRevert {
			names = append(names, string(command.Route))
		}
	}
	if len(names) == 0 {
		return nil
	}
	effect := textfmt.Some(names, maxHazards) + " would be removed: `quorate workers add` has added that worker, and shared.workers does not list it"
	return []finding{hazard("shared.workers", effect, "Add it to the list, as `quorate config print --cluster` shows it, or first run `quorate workers remove`")}
}
