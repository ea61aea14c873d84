package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// The symptoms that follow from counters.Disruptions. Counts.symptom has the others.
const (
	sessionsMoved   = "sessions moved to other workers"
	requestsRefused = "requests refused by a rule or setting"
)

const (
	maxDisruptions          = 200 // workers, and causes of refusals, in a sum
	maxDescribedDisruptions = 3   // of each of the two, in a sentence
)

func addDisruptions(sum *counters.Disruptions, more counters.Disruptions) {
	for _, m := range more.Moves {
		sum.AddMove(m, maxDisruptions)
	}
	for _, r := range more.Refusals {
		sum.AddRefusal(r, maxDisruptions)
	}
}

// A run is a series of minutes with moved sessions, or with one cause of refusals, that has no pause of lookBack.
type run struct {
	Interval                                  // from the first request to the end of the last minute
	minutes              map[time.Time]uint64 // the sessions or requests, by the start of the minute
	counters.Disruptions                      // within the period
}

// extendRuns adds n sessions or requests of a minute to the last run, or starts another.
func (b *builder) extendRuns(runs []run, m *Minute, firstMillis int64, n uint64, d counters.Disruptions) []run {
	// A minute is written up to a second after its end.
	first := earliest(latest(time.UnixMilli(firstMillis).UTC(), m.Start), m.interval().To.Add(-time.Millisecond))
	if len(runs) == 0 || m.Start.Sub(runs[len(runs)-1].To) >= lookBack {
		runs = append(runs, run{From: first, minutes: map[time.Time]uint64{}})
	}
	r := &runs[len(runs)-1]
	r.From, r.To = earliest(r.From, first), m.interval().To
	r.minutes[m.Start] += n
	if m.interval().overlaps(b.Interval) {
		addDisruptions(&r.Disruptions, d)
	}
	return runs
}

// isIn reports whether the run has requests in the period.
func (r *run) isIn(period Interval) bool { return r.overlaps(period) && !r.IsEmpty() }

// size returns the sum and the maximum of the run's minutes.
func (r *run) size() (total, peak uint64) {
	for _, n := range r.minutes {
		total, peak = total+n, max(peak, n)
	}
	return total, peak
}

func (b *builder) episodeOf(r *run, what string) Episode {
	return Episode{Interval: Interval{r.From, earliest(r.To, b.To)}, Ongoing: !r.To.Before(b.To), What: what, run: r}
}

// moveEpisodes returns the times in which sessions left an application's workers. Other routes are
// those of stale cookies, or of another application's cookies, which browsers send all the time.
func (b *builder) moveEpisodes(minutes []Minute, isRelevant func(*api.Event) bool) (list []Episode) {
	var runs []run
	for _, m := range minutes {
		for _, move := range m.Moves {
			if move.Sessions > 0 && move.Worker != "" && isRelevant(&api.Event{Route: move.Worker}) {
				runs = b.extendRuns(runs, &m, move.First, move.Sessions, counters.Disruptions{Moves: []counters.Move{move}})
			}
		}
	}
	for _, r := range runs {
		if total, _ := r.size(); total >= minErrors && r.isIn(b.Interval) {
			list = append(list, b.episodeOf(&r, sessionsMoved))
		}
	}
	return list
}

// refusalEpisodes returns the times in which a rule or a setting refused requests that it had not
// refused before. A few refusals a minute count only if they follow a change of the settings.
func (b *builder) refusalEpisodes(minutes []Minute) (list []Episode) {
	var causes []counters.RefusalCause
	runs := map[counters.RefusalCause][]run{}
	for _, m := range minutes {
		for _, refusal := range m.Refusals {
			cause := refusal.RefusalCause
			if cause.Setting == "" {
				continue
			}
			cause.Rule = "" // it changes when another rule is inserted
			if runs[cause] == nil {
				causes = append(causes, cause)
			}
			runs[cause] = b.extendRuns(runs[cause], &m, refusal.First, refusal.Requests, counters.Disruptions{Refusals: []counters.Refusal{refusal}})
		}
	}
	baseline := endOfBaseline(minutes)
	for _, cause := range causes {
		for _, r := range runs[cause] {
			total, peak := r.size()
			if total < minErrors || r.From.Before(baseline) || !r.isIn(b.Interval) {
				continue
			}
			if peak >= minErrors || b.lastEvent(Interval{r.From.Add(-lookBack), r.From}, isSettingsChange) != nil {
				list = append(list, b.episodeOf(&r, requestsRefused))
			}
		}
	}
	return list
}

// endOfBaseline returns the end of an application's first minutes, which have enough requests to
// show what is usual for it.
func endOfBaseline(minutes []Minute) (end time.Time) {
	var requests uint64
	for _, m := range minutes {
		end = m.interval().To
		if m.Outcomes[outcome.Refused] > 0 && len(m.Refusals) == 0 { // release 0.6.0 recorded no causes
			continue
		}
		requests += m.Requests
		if requests >= minErrors {
			break
		}
	}
	return end
}

// withoutRefusalsOf returns a minute's counts without the 4xx responses that episodes already show.
func (m Minute) withoutRefusalsOf(episodes []Episode) Counts {
	for _, e := range episodes {
		if e.What == requestsRefused && e.run.Refusals[0].Status/100 == 4 {
			m.ClientErrors -= min(m.ClientErrors, e.run.minutes[m.Start])
		}
	}
	return m.Counts
}

// DescribeDisruptions returns a sentence for the moved sessions and one for the refusals, if there are any.
func (c Counts) DescribeDisruptions() []string {
	var moves, refusals []string
	for _, m := range c.movesBySize() {
		moves = append(moves, fmt.Sprintf("%s from %s (%s with the old route)", textfmt.Plural(int(m.Sessions), "session", "sessions"),
			cmp.Or(m.Worker, "unknown workers"), textfmt.Plural(int(m.Requests), "request", "requests")))
	}
	for _, r := range slices.SortedStableFunc(slices.Values(c.Refusals), func(x, y counters.Refusal) int { return cmp.Compare(y.Requests, x.Requests) }) {
		refusals = append(refusals, textfmt.Plural(int(r.Requests), "request", "requests")+" "+describeCause(r.RefusalCause))
	}
	return textfmt.NonEmpty(joinFirst("Moved ", moves), joinFirst("Refused ", refusals))
}

func (c Counts) movesBySize() []counters.Move {
	return slices.SortedStableFunc(slices.Values(c.Moves), func(x, y counters.Move) int { return cmp.Compare(y.Sessions, x.Sessions) })
}

func describeCause(c counters.RefusalCause) string {
	switch {
	case c.Status == 0:
		return "for other reasons"
	case c.Setting == "":
		return fmt.Sprintf("with %d", c.Status)
	case c.Rule == "":
		return fmt.Sprintf("with %d by %s", c.Status, c.Setting)
	}
	_, key, _ := strings.Cut(c.Setting, "[]")
	return fmt.Sprintf("with %d by %s%s", c.Status, c.Rule, key)
}

func joinFirst(prefix string, parts []string) string {
	if len(parts) == 0 {
		return ""
	}
	if more := len(parts) - maxDescribedDisruptions; more > 0 {
		parts = append(parts[:maxDescribedDisruptions], "and "+textfmt.Plural(more, "smaller group", "smaller groups"))
	}
	return prefix + strings.Join(parts, ", ")
}

// DisruptionTotals returns sentences on all moved sessions and refusals, including those that are no episode.
func (p presenter) DisruptionTotals() (lines []string) {
	for _, t := range p.Traffic {
		for _, text := range t.DescribeDisruptions() {
			lines = append(lines, cmp.Or(t.Name, "(none)")+": "+text)
		}
	}
	return lines
}
