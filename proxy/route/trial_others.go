package route

import (
	"maps"
	"sync/atomic"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/proxy/route/internal/trialstats"
)

// maxOtherApplications limits the size of a replica's reports. The first ones to get a request are counted,
// which are usually the busiest.
const maxOtherApplications = 20

// otherTrials holds the counters for the other applications of the workers that a roll restarts.
type otherTrials struct {
	byID atomic.Pointer[map[appid.ID]*trial] // copied on write
}

func newOtherTrials() *otherTrials {
	o := new(otherTrials)
	o.byID.Store(&map[appid.ID]*trial{})
	return o
}

// of returns the trial for a context of n, which has only counters, or nil at the limit.
func (o *otherTrials) of(n *Node, c *Context) *trial {
	id := c.ID()
	if len(n.Record().VHosts) == 1 {
		id.Host = "" // the roll may be changing it
	}
	for {
		known := o.byID.Load()
		if t := (*known)[id]; t != nil || len(*known) == maxOtherApplications {
			return t
		}
		next := maps.Clone(*known)
		next[id] = &trial{counters: trialstats.New()}
		o.byID.CompareAndSwap(known, &next)
	}
}

func (o *otherTrials) collect() (list []errorrate.Step) {
	for id, t := range *o.byID.Load() {
		step := t.counters.Collect()
		step.Context = id.String()
		list = append(list, step)
	}
	return list
}

// rollOfWorker returns the trial of a rolling deployment that restarts n as a whole, or nil.
func (all *trials) rollOfWorker(n *Node) *trial {
	for _, t := range all.ofWholeWorkers {
		if t.versionOf(n) != fsm.NoVersion {
			return t
		}
	}
	return nil
}
