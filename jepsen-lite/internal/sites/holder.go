package sites

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/mcmp/client"
)

// DuplicatePath is an application that only the second instance of a route has.
const DuplicatePath = "/zone-duplicate"

// holderPeriods is the number of status periods in which the holder of a route must have repaired what
// another instance has changed.
const holderPeriods = 3

// RecordHolder records one comparison after holderPeriods. Unlike RecordBeliefs, it does not accept an
// earlier match, which a delayed message could still undo.
func RecordHolder(ctx context.Context, record *history.Writer, statusPeriod time.Duration, compare func() []Belief) {
	began := time.Now()
	err := syncutil.Sleep(ctx, holderPeriods*statusPeriod)
	if err == nil {
		recordComparison(record, began, compare())
	}
}

// ChangeSettings changes a setting of the worker and one of its balancer, to values that fail no request.
func ChangeSettings(n *client.Node) { n.TTL, n.MaxAttempts = new(90), new(2) }
