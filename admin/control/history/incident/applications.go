package incident

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// An Application was affected in the period. Its counts are those of all replicas in the period's minutes.
type Application struct {
	Name string `json:"name"` // its selector; empty for the requests that reached no application
	Counts
	Episodes        []Episode `json:"episodes"`
	OmittedEpisodes int       `json:"omitted_episodes,omitempty"`
	Minutes         Minutes   `json:"minutes"` // those with requests

	id appid.ID
}

// Traffic holds the counts of one application in the period, whether or not it was affected.
type Traffic struct {
	Name string `json:"name"` // as in Application
	Counts
	Minutes Minutes `json:"minutes,omitzero"` // only in a report with a Context
}

// An Episode is a time in which an application was unavailable, had many errors or slow responses,
// or had moved sessions or new refusals.
type Episode struct {
	Interval
	Ongoing bool `json:"ongoing,omitempty"` // it had not ended when the period or the observations did
	// IsOutage is set if the application was unavailable. Otherwise, only the request counts show the episode,
	// and its times are those of whole minutes, except for the start of moved sessions and refusals.
	IsOutage bool   `json:"outage"`
	What     string `json:"what"`
	Counts          // of the minutes that it overlaps; an episode of moved sessions or refusals has only its own Disruptions

	// The last changes and observations that can concern the application, oldest first.
	BeforeStart []Precedent `json:"before_start"`
	BeforeEnd   []Precedent `json:"before_end"`

	// LastChange is the last change by an operator or by quorate that can concern the episode.
	LastChange *api.Event `json:"last_change,omitempty"`
	// LastWorkerEvent is what happened last to the worker that most sessions left, before they did.
	LastWorkerEvent *api.Event `json:"last_worker_event,omitempty"`

	run          *run // set for moved sessions and refusals
	isBackground bool // see isRoutineRefusal
}

// A Precedent is an event. Equal observations of several replicas are one.
type Precedent struct {
	api.Event
	SeenBy []string `json:"seen_by,omitempty"`
}

const (
	// errorrate.Judge decides about failed requests. The other symptoms need at least minErrors requests. 4xx
	// responses can be normal, so their share must be minClientErrorRise above the application's lowest,
	// or above maxUsualClientErrors, because an incident can fill the whole period.
	minErrors            = 5
	minClientErrorRise   = 0.3
	maxUsualClientErrors = 0.5
	minSlowShare         = 0.05

	lookBack      = 5 * time.Minute // how long before its start or end an event precedes an episode
	maxPrecedents = 8
	maxEpisodes   = 10
)

// addApplications adds the traffic and the episodes of the applications that a selector matches.
func (b *builder) addApplications(r *Report, selector appid.ID, conditions []Condition) error {
	minutes := b.countMinutes()
	outages := map[appid.ID][]Condition{}
	for _, c := range conditions {
		if id := (appid.ID{Host: c.Alias, Path: fsm.Path(c.Context)}); c.Op == observation.Unavailable {
			outages[id] = append(outages[id], c)
		}
	}
	ids := slices.SortedFunc(slices.Values(slices.Concat(slices.Collect(maps.Keys(minutes)), slices.Collect(maps.Keys(outages)))), appid.ID.Compare)
	if selector.Path != "" {
		if err := b.selectApplications(selector, ids); err != nil {
			return err
		}
		ids = slices.SortedFunc(maps.Keys(b.selected), appid.ID.Compare)
	}
	var all []Application
	for _, id := range slices.Compact(ids) {
		all = append(all, b.describe(id, minutes[id].list(), outages[id]))
		delete(minutes, id)
	}
	slices.SortStableFunc(all, func(x, y Application) int {
		affectedFirst := cmp.Compare(min(len(y.Episodes), 1), min(len(x.Episodes), 1))
		return cmp.Or(affectedFirst, cmp.Compare(y.Failed, x.Failed), cmp.Compare(y.Latency.Slow, x.Latency.Slow))
	})
	r.Applications, r.Traffic = []Application{}, []Traffic{}
	for _, a := range all {
		row := Traffic{Name: a.Name, Counts: a.Counts}
		if selector.Path != "" {
			row.Minutes = a.Minutes
		}
		if a.Requests > 0 {
			r.Traffic = append(r.Traffic, row)
		}
		switch {
		case len(a.Episodes) > 0 && len(r.Applications) < maxApplications:
			b.addPrecedents(&a)
			r.Applications = append(r.Applications, a)
		case len(a.Episodes) > 0:
			r.OmittedApplications++
		case a.Requests > 0 && a.Name != "":
			r.Unaffected++
		}
	}
	return nil
}

// countMinutes returns the counts of each application, from lookBack before the period.
func (b *builder) countMinutes() map[appid.ID]*minuteSums {
	counts := map[appid.ID]*minuteSums{}
	for m := range b.observations.Minutes(b.From.Add(-lookBack), b.To) {
		for i := range m.Traffic {
			t := &m.Traffic[i]
			id := appid.ID{Host: t.Host, Path: fsm.Path(t.Context)}
			if counts[id] == nil {
				counts[id] = new(minuteSums)
			}
			counts[id].add(m.Start, countsOf(t))
		}
	}
	return counts
}

func (m *Minute) interval() Interval { return Interval{m.Start, m.Start.Add(time.Minute)} }

func (i Interval) overlaps(other Interval) bool {
	return i.From.Before(other.To) && other.From.Before(i.To)
}

func (b *builder) describe(id appid.ID, minutes []Minute, outages []Condition) Application {
	a := Application{Name: id.String(), id: id}
	usual := maxUsualClientErrors // the lowest share of 4xx responses
	for _, m := range minutes {
		if m.Requests >= minErrors {
			usual = min(usual, share(m.ClientErrors, m.Requests))
		}
	}
	inPeriod := overlapping(minutes, b.Interval)
	for _, m := range inPeriod {
		a.add(m.Counts)
	}
	if id.Path == "" { // nearly all of these are 4xx, so only their number can rise
		usual = 1
		if isSurge(minutes) {
			usual = 0
		}
	}
	for _, c := range outages {
		what := "unavailable"
		if c.Flapping {
			what = "intermittently unavailable"
		}
		if c.Detail != "" {
			what += ": " + c.Detail
		}
		a.Episodes = append(a.Episodes, Episode{Interval: c.Interval, Ongoing: c.Ongoing, IsOutage: true, What: what + " (" + c.Witnesses() + ")"})
	}
	relevance := sync.OnceValue(func() func(*api.Event) bool { return b.relevanceFor(id) }) // it visits every worker
	a.Episodes = append(a.Episodes, b.moveEpisodes(minutes, func(e *api.Event) bool { return relevance()(e) })...)
	a.Episodes = append(a.Episodes, b.refusalEpisodes(minutes)...)
	a.Episodes = append(a.Episodes, b.errorEpisodes(inPeriod, a.Episodes, usual)...)
	slices.SortStableFunc(a.Episodes, func(x, y Episode) int { return x.From.Compare(y.From) })
	for i := range a.Episodes {
		e := &a.Episodes[i]
		seen := e.Interval
		if e.IsOutage { // requests fail for a moment before a replica records an outage
			seen.From = seen.From.Add(-observation.DetectionDelay)
		}
		for _, m := range overlapping(inPeriod, seen) {
			e.add(m.Counts)
		}
		e.confirmStandouts()
		if e.run != nil {
			e.Disruptions = e.run.Disruptions
		}
		e.isBackground = b.isRoutineRefusal(e)
	}
	a.Episodes, a.OmittedEpisodes = keepFirst(a.Episodes, maxEpisodes, func(x, y Episode) int {
		return cmp.Or(backgroundLast(x, y), cmp.Compare(y.Duration(), x.Duration()))
	})
	a.confirmStandouts()
	for i := range inPeriod {
		inPeriod[i].confirmStandouts()
	}
	a.Minutes.append(inPeriod)
	return a
}

// overlapping returns the part of a sorted list of minutes that overlaps an interval.
func overlapping(minutes []Minute, i Interval) []Minute {
	end := sort.Search(len(minutes), func(n int) bool { return !minutes[n].Start.Before(i.To) })
	first := sort.Search(end, func(n int) bool { return minutes[n].interval().To.After(i.From) })
	return minutes[first:end]
}

// isSurge reports whether requests have only just begun to arrive, or their number has risen tenfold.
func isSurge(minutes []Minute) bool {
	var fewest, most uint64
	for i, m := range minutes {
		if i == 0 || m.Requests < fewest {
			fewest = m.Requests
		}
		most = max(most, m.Requests)
	}
	return len(minutes) < int(lookBack/time.Minute) || most >= 10*fewest
}

// errorEpisodes returns the runs of minutes with a symptom that no known episode explains.
func (b *builder) errorEpisodes(minutes []Minute, known []Episode, usualClientErrors float64) (list []Episode) {
	for _, m := range minutes {
		hasOutage := slices.ContainsFunc(known, func(e Episode) bool {
			return e.IsOutage && m.interval().overlaps(Interval{e.From.Add(-observation.DetectionDelay), e.To})
		})
		what := m.withoutRefusalsOf(known).symptom(usualClientErrors, hasOutage)
		if what == "" {
			continue
		}
		if last := len(list) - 1; last < 0 || list[last].What != what || list[last].To.Before(m.Start) {
			list = append(list, Episode{Interval: b.cut(m.interval()), What: what})
		}
		e := &list[len(list)-1]
		e.To, e.Ongoing = b.cut(m.interval()).To, !m.interval().To.Before(b.To)
	}
	return list
}

func (b *builder) addPrecedents(a *Application) {
	isRelevant := b.relevanceFor(a.id)
	var covered []Interval // by the lists so far
	isNews := func(e *api.Event) bool {
		isCovered := slices.ContainsFunc(covered, func(i Interval) bool { return !e.Time.Before(i.From) && !e.Time.After(i.To) })
		return isRelevant(e) && !(isCovered && isRoutine(e))
	}
	list := func(i Interval) []Precedent {
		found := b.precedents(i, isNews)
		covered = append(covered, i)
		return found
	}
	for i := range a.Episodes {
		e := &a.Episodes[i]
		start, end := e.From, e.To
		if !e.IsOutage { // it has started at some time in its first minute
			start = earliest(e.From.Truncate(time.Minute).Add(time.Minute), e.To)
		}
		e.BeforeStart = list(Interval{e.From.Add(-lookBack), start})
		e.BeforeEnd = []Precedent{}
		if !e.Ongoing {
			e.BeforeEnd = list(Interval{latest(start.Add(time.Millisecond), end.Add(-lookBack)), end})
		}
		b.addLastEvents(e, start, isRelevant)
	}
}

// isRoutine reports whether an event is of a kind that every start of a worker or a replica has.
func isRoutine(e *api.Event) bool {
	switch e.Op {
	case fsm.EventConfig, fsm.EventEnable, fsm.EventStatus:
		return history.IsByWorker(e) && !e.Refused
	case fsm.EventForm, fsm.EventSchema, observation.Start, observation.Leader, observation.Member:
		return true
	}
	return false
}

// relevanceFor returns a filter for the events that can concern an application: its own, those of its
// workers, and those of the whole cluster.
func (b *builder) relevanceFor(id appid.ID) func(*api.Event) bool {
	workers := map[string]bool{}
	for _, s := range b.states {
		for _, n := range s.Nodes() {
			workers[string(n.Route)] = workers[string(n.Route)] || history.HasApplication(n, id)
		}
	}
	for i := range b.events {
		e := &b.events[i]
		if e.Route == "" || !history.IsAbout(e, id) {
			continue
		}
		if id.Host == "" || appid.IsSiteName(e.Alias) {
			workers[e.Route] = true
		}
	}
	return func(e *api.Event) bool {
		if e.Route != "" {
			return workers[e.Route] && (e.Context == "" || e.Context == string(id.Path))
		}
		return e.Context == "" || history.IsAbout(e, id)
	}
}

// precedents returns the last relevant events of an interval. Changes by operators are never displaced by
// other events. An observation belongs to the interval if the first replica made it then.
func (b *builder) precedents(i Interval, isRelevant func(*api.Event) bool) []Precedent {
	wider := Interval{i.From.Add(-observation.DetectionDelay), i.To.Add(observation.DetectionDelay)}
	events := b.events
	if i.From.Before(b.From.Add(-lookBack)) { // the episode has started long before the period
		events = b.eventsIn(wider)
	}
	first, _ := slices.BinarySearchFunc(events, wider.From, func(e api.Event, t time.Time) int { return e.Time.Compare(t) })
	type sighting struct {
		key observation.Key
		op  string
	}
	list, positions := []Precedent{}, map[sighting]int{}
	for _, e := range events[first:] {
		if e.Time.After(wider.To) {
			break
		}
		isEpisode := e.Op == observation.Unavailable || e.Op == observation.Available || e.Code == problem.ApplicationFailing
		if isEpisode || !observation.IsListed(&e) || !isRelevant(&e) {
			continue
		}
		if e.Position >= 0 {
			list = append(list, Precedent{Event: e})
			continue
		}
		s := sighting{observation.KeyOf(&e), e.Op + e.Peer}
		at, isKnown := positions[s]
		isFromNewWitness := isKnown && !observation.IsOfObserver(&e) && !slices.Contains(list[at].SeenBy, e.Replica)
		if !isFromNewWitness || e.Time.Sub(list[at].Time) > observation.DetectionDelay {
			at = len(list)
			list = append(list, Precedent{Event: e})
		}
		positions[s] = at
		witnesses := append(list[at].SeenBy, e.Replica)
		list[at].SeenBy = slices.SortedFunc(slices.Values(witnesses), textfmt.Natural)
	}
	list = slices.DeleteFunc(list, func(p Precedent) bool { return p.Time.Before(i.From) || p.Time.After(i.To) })
	isByOperator := func(p *Precedent) int { return min(rank(&p.Event), 1) }
	list, _ = keepFirst(list, maxPrecedents, func(x, y Precedent) int {
		return cmp.Or(cmp.Compare(isByOperator(&x), isByOperator(&y)), y.Time.Compare(x.Time))
	})
	return list
}
