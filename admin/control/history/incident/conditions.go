package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/textfmt"
)

// A Condition is something that replicas observed for a time, such as an unreachable worker. It can start
// before the period.
type Condition struct {
	Interval
	Ongoing bool   `json:"ongoing,omitempty"` // no replica saw it end in the period
	What    string `json:"what"`

	Op       string `json:"op"`
	Route    string `json:"route,omitempty"`
	Context  string `json:"context,omitempty"`
	Alias    string `json:"alias,omitempty"`
	Peer     string `json:"peer,omitempty"`
	Detail   string `json:"detail,omitempty"`
	Flapping bool   `json:"flapping,omitempty"` // it came and went repeatedly

	SeenBy    []string `json:"seen_by"`
	NotSeenBy []string `json:"not_seen_by,omitempty"` // the replicas that were observing throughout, and did not see it
	// BrieflySeenBy has the seconds for which a replica of SeenBy saw it, if that is less than half of the time
	// that the replica was observing.
	BrieflySeenBy map[string]float64 `json:"briefly_seen_by,omitempty"`

	seenFor map[string]time.Duration // within the period, by replica
	key     observation.Key
}

// Witnesses returns a phrase such as "seen by lb1, but not by lb2".
func (c *Condition) Witnesses() string {
	text := (&observation.Finding{SeenBy: c.SeenBy, NotSeenBy: c.NotSeenBy}).Witnesses()
	for _, replica := range c.SeenBy {
		if seconds, isBrief := c.BrieflySeenBy[replica]; isBrief {
			text += "; by " + replica + " only for " + formatDuration(max(time.Second, time.Duration(seconds*float64(time.Second))))
		}
	}
	return text
}

// conditions returns the conditions of the period, by their start. What several replicas saw at the same
// time is one condition.
func (b *builder) conditions() (merged []Condition) {
	all := b.sightings()
	slices.SortStableFunc(all, func(x, y Condition) int {
		return cmp.Or(x.From.Compare(y.From), textfmt.Natural(x.What, y.What), cmp.Compare(x.SeenBy[0], y.SeenBy[0]))
	})
	type subject struct {
		key  observation.Key
		what string
	}
	open := map[subject]int{}
	for _, c := range all {
		at, exists := open[subject{c.key, c.What}]
		if !exists || c.From.After(merged[at].To) {
			c.seenFor = map[string]time.Duration{c.SeenBy[0]: b.cut(c.Interval).Duration()}
			open[subject{c.key, c.What}], merged = len(merged), append(merged, c)
			continue
		}
		m := &merged[at]
		m.seenFor[c.SeenBy[0]] += b.cut(c.Interval).Duration()
		if c.To.After(m.To) || (c.To.Equal(m.To) && c.Ongoing) {
			m.To, m.Ongoing = c.To, c.Ongoing
		}
		if !slices.Contains(m.SeenBy, c.SeenBy[0]) {
			m.SeenBy = append(m.SeenBy, c.SeenBy[0])
		}
	}
	for i := range merged {
		c, cut := &merged[i], b.cut(merged[i].Interval)
		slices.SortFunc(c.SeenBy, textfmt.Natural)
		c.BrieflySeenBy = b.briefWitnesses(cut, c.seenFor)
		for _, s := range b.spans {
			observedThroughout := s.Contains(cut.From) && s.Contains(cut.To)
			if observedThroughout && s.Replica != c.Peer && !slices.Contains(c.SeenBy, s.Replica) {
				c.NotSeenBy = append(c.NotSeenBy, s.Replica)
			}
		}
	}
	return merged
}

// briefWitnesses returns the value of Condition.BrieflySeenBy.
func (b *builder) briefWitnesses(i Interval, seenFor map[string]time.Duration) map[string]float64 {
	const tolerance = 3 * time.Second // the replicas do not look at the same instant
	observed := map[string]time.Duration{}
	for _, s := range b.spans {
		observed[s.Replica] += max(0, earliest(s.To, i.To).Sub(latest(s.From, i.From)))
	}
	brief := map[string]float64{}
	for replica, seen := range seenFor {
		if observed[replica]-seen > max(seen, tolerance) {
			brief[replica] = seen.Seconds()
		}
	}
	return brief
}

// sightings returns the conditions of each replica by itself.
func (b *builder) sightings() (list []Condition) {
	for _, span := range b.spans {
		cut := b.cut(Interval{span.From, span.To})
		open := b.observations.At(cut.From)[span.Replica].After(nil)
		end := func(begin api.Event, to time.Time, isOngoing bool) {
			isOrdinary := begin.Op == observation.Leader && begin.Peer != ""
			if observation.IsListed(&begin) && !isOrdinary {
				list = append(list, Condition{Interval: Interval{begin.Time, to}, Ongoing: isOngoing, What: observation.Describe(&begin), Op: begin.Op, Route: begin.Route,
					Context: begin.Context, Alias: begin.Alias, Peer: begin.Peer, Detail: cmp.Or(begin.Brief, begin.Detail), Flapping: begin.Flapping, SeenBy: []string{span.Replica}, key: observation.KeyOf(&begin)})
			}
		}
		var observed []api.Event
		for _, e := range b.events {
			isOwnObservation := e.Position < 0 && e.Replica == span.Replica
			if isOwnObservation && e.Time.After(cut.From) && !e.Time.After(cut.To) {
				observed = append(observed, e)
			}
		}
		for _, e := range open.Apply(observed) {
			end(e.Begin, e.End.Time, e.End.Op == observation.Start)
		}
		for _, begin := range open.Sorted() {
			end(begin, cut.To, true)
		}
	}
	return list
}

// longest returns the conditions to list, and the number of the others. Those of a whole application or of
// the cluster take precedence over those of a worker, and long ones over short ones.
func longest(all []Condition) ([]Condition, int) {
	isOfWorker := func(c *Condition) int { return min(len(c.Route), 1) }
	return keepFirst(append([]Condition{}, all...), maxConditions, func(a, b Condition) int {
		return cmp.Or(cmp.Compare(isOfWorker(&a), isOfWorker(&b)), cmp.Compare(b.Duration(), a.Duration()))
	})
}
