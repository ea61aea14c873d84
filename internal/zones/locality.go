package zones

import (
	"sync"
	"sync/atomic"
	"time"
)

// Interval is the usual time between two calls of Locality.Plan.
const Interval = time.Second

// minDemand is the smoothed number of sessions below which an application is forgotten. A single
// session falls below it after about 90 s.
const minDemand = 0.05

// A Locality holds what one replica needs to keep new sessions in its zone. Requests read the flows
// without a lock, and Plan computes their splits outside the request path.
type Locality struct {
	home   atomic.Pointer[string]
	flows  sync.Map // *Flow by a uint64 key, which is the same on all replicas
	surges chan struct{}
}

// NewLocality returns a Locality that belongs to no replica until SetHome is called.
func NewLocality() *Locality { return &Locality{surges: make(chan struct{}, 1)} }

// SetHome sets the zone of this replica, or "" if it has none.
func (l *Locality) SetHome(zone string) { l.home.Store(&zone) }

// Home returns the zone of this replica, or "" if it has none.
func (l *Locality) Home() string {
	if zone := l.home.Load(); zone != nil {
		return *zone
	}
	return ""
}

// HasReplica reports whether l belongs to a running replica, and not to a state from the history.
func (l *Locality) HasReplica() bool { return l.home.Load() != nil }

// Flow returns the flow with the given key, or nil if its application has had no recent session.
func (l *Locality) Flow(key uint64) *Flow {
	if f, ok := l.flows.Load(key); ok {
		return f.(*Flow)
	}
	return nil
}

// AddFlow returns the flow with the given key, and creates it if necessary.
func (l *Locality) AddFlow(key uint64, a Application, now time.Time) *Flow {
	f := &Flow{application: a, surges: l.surges, measured: now}
	f.expect(Demand{})
	stored, _ := l.flows.LoadOrStore(key, f)
	return stored.(*Flow)
}

// Surges returns a channel that receives a value when an application has far more new sessions than
// its split assumes. Plan should then be called before the Interval is over.
func (l *Locality) Surges() <-chan struct{} { return l.surges }

func (l *Locality) allFlows(yield func(uint64, *Flow) bool) {
	l.flows.Range(func(key, f any) bool { return yield(key.(uint64), f.(*Flow)) })
}

// A Report is what a replica tells the others about its new sessions.
type Report struct {
	Zone   string            `json:"zone,omitempty"`
	Demand map[uint64]Demand `json:"demand,omitempty"` // by the key of the flow
}

// Report returns this replica's report at the given time.
func (l *Locality) Report(now time.Time) Report {
	r := Report{Zone: l.Home(), Demand: map[uint64]Demand{}}
	for key, f := range l.allFlows {
		r.Demand[key] = f.measure(now)
	}
	return r
}

// A Round holds the inputs of Plan.
type Round struct {
	Own   Report
	Peers []Report // of the replicas that have responded
	Lost  []string // the zones that this replica cannot reach

	// Weigh returns the supply of an application, or false if the key no longer belongs to it.
	Weigh func(key uint64, a Application) (Supply, bool)
}

// Plan computes the split of each flow, and forgets the flows that are no longer in use.
func (l *Locality) Plan(r Round) {
	for key, own := range r.Own.Demand {
		f := l.Flow(key)
		if f == nil {
			continue
		}
		supply, exists := r.Weigh(key, f.application)
		if !exists || r.Own.Zone == "" || (own.Smoothed < minDemand && f.Split() != nil) {
			l.flows.Delete(key)
			continue
		}
		f.split.Store(r.splitFor(key, supply))
		f.expect(own)
	}
}

// splitFor returns the split by the smoothed or the recent demand, whichever keeps fewer sessions.
// Replicas without a zone do not count, because they give every worker its fair share.
func (r *Round) splitFor(key uint64, supply Supply) *Split {
	for _, zone := range r.Lost {
		delete(supply.Weights, zone)
	}
	own := r.Own.Demand[key]
	smoothed, recent := map[string]float64{r.Own.Zone: own.Smoothed}, map[string]float64{r.Own.Zone: own.Recent}
	for _, peer := range r.Peers {
		if peer.Zone != "" {
			smoothed[peer.Zone] += peer.Demand[key].Smoothed
			recent[peer.Zone] += peer.Demand[key].Recent
		}
	}
	steady, quick := newSplit(r.Own.Zone, supply, smoothed, smoothingPrior), newSplit(r.Own.Zone, supply, recent, recentPrior)
	if quick.Kept < steady.Kept {
		return &quick
	}
	return &steady
}
