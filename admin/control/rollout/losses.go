package rollout

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

// A crash fails few requests, because they go to another worker, but it loses all sessions. One can be
// unrelated to the version, so it only delays the deployment. Repeated ones are harm.
const (
	lossDoubt  = 2 * time.Minute  // how long one loss delays the next step
	lossMemory = 10 * time.Minute // how long a loss counts
	maxLosses  = 2                // within lossMemory
	// Losses within sameLoss have one cause, such as the failure of a host. If the old version has one too,
	// that cause is not the new version.
	sameLoss = 3 * time.Second
)

// A condition is the state of an application on a worker.
type condition int

const (
	withdrawn condition = iota // drained or held, or disabled by its worker, so that stopping is no loss
	unproven                   // neither known to work nor known to have failed
	working
	down
)

// A member is a worker of one of the two versions.
type member struct {
	route   fsm.JVMRoute
	version fsm.Version
	condition
}

// A lossLog records the workers of the new version that stopped working.
type lossLog struct {
	working     map[fsm.JVMRoute]fsm.Version
	losses      []errorrate.Loss
	lastOldLoss time.Time
	began       time.Time // when this replica began to judge the deployment
}

// inherit takes the losses from before l.began from the log of another replica, if that has
// more of them. A replica that has restarted thus does not let a crashing version pass.
func (l *lossLog) inherit(other []errorrate.Loss) {
	// The margin keeps a loss that both replicas have seen from counting twice.
	isInherited := func(x errorrate.Loss) bool { return x.At.Before(l.began.Add(-sameLoss)) }
	own := slices.DeleteFunc(slices.Clone(l.losses), isInherited)
	earlier := slices.DeleteFunc(slices.Clone(other), func(x errorrate.Loss) bool { return !isInherited(x) })
	isSame := func(a, b errorrate.Loss) bool { return a.At.Sub(b.At).Abs() <= sameLoss }
	if all := slices.CompactFunc(append(earlier, own...), isSame); len(all) > len(l.losses) {
		l.losses = all
	}
}

// observe compares the workers with the last call. One that is no longer listed counts as down.
func (l *lossLog) observe(members []member, now time.Time) {
	was := l.working
	l.working = map[fsm.JVMRoute]fsm.Version{}
	for _, m := range members {
		if m.condition == working || (m.condition == unproven && was[m.route] != fsm.NoVersion) {
			l.working[m.route] = m.version
		}
		if m.condition != down {
			delete(was, m.route)
		}
	}
	var lost fsm.JVMRoute
	for route, version := range was {
		if version == fsm.OldVersion {
			l.lastOldLoss = now
		} else if lost == "" || route < lost {
			lost = route
		}
	}
	if lost != "" && (len(l.losses) == 0 || now.Sub(l.last().At) > sameLoss) {
		l.losses = append(l.losses, errorrate.Loss{Worker: string(lost), At: now})
	}
	l.losses = slices.DeleteFunc(l.losses, func(x errorrate.Loss) bool {
		return now.Sub(x.At) >= lossMemory || x.At.Sub(l.lastOldLoss).Abs() <= sameLoss
	})
}

func (l *lossLog) last() errorrate.Loss { return l.losses[len(l.losses)-1] }

func (l *lossLog) describe(now time.Time) string {
	ago := textfmt.Duration(now.Sub(l.last().At).Truncate(time.Second))
	if len(l.losses) == 1 {
		return fmt.Sprintf("the new version lost %s %s ago", l.last().Worker, ago)
	}
	return fmt.Sprintf("the new version has lost a worker %d times in %s, last %s %s ago", len(l.losses), textfmt.Duration(lossMemory), l.last().Worker, ago)
}

func (l *lossLog) harm(now time.Time) string {
	if len(l.losses) <= maxLosses {
		return ""
	}
	return l.describe(now)
}

func (l *lossLog) doubt(now time.Time) string {
	if len(l.losses) == 0 || (len(l.losses) == 1 && now.Sub(l.last().At) >= lossDoubt) {
		return ""
	}
	return l.describe(now) + ", which may happen again"
}
