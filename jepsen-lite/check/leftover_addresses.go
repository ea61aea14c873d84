package check

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// addressLifetime is how long a floating IP address stays on a host after its replica has crashed,
// plus the interval at which the holders are sampled.
const addressLifetime = 3*time.Second + 10*time.Millisecond

// isLeftoverOverlap reports whether the Holders operation o has only one holder besides a leftover
// address. A replica that crashes and restarts without its data does not know the address that it
// left behind, so that address remains until it expires, as it does if the replica stays down.
func (f *analysis) isLeftoverOverlap(o *history.Operation) bool {
	holders := strings.Fields(o.Saw)
	return len(holders) == 2 && slices.ContainsFunc(f.Operations, func(start history.Operation) bool {
		return start.Kind == history.Identity && start.What != "" && slices.Contains(holders, start.Who) && start.Who != o.Via &&
			start.Began.Before(o.Ended) && !o.Ended.After(start.Began.Add(addressLifetime))
	})
}
