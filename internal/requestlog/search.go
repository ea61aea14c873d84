package requestlog

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

const (
	// maxSearchTime limits a search of the access log, including the wait for another search. A replica
	// has three seconds to answer its peers.
	maxSearchTime = 2500 * time.Millisecond

	// lateLines is how long after a point in time the lines can still concern it: a request that has started
	// before Query.until, or one of the old process after a restart in place.
	lateLines = 2 * time.Minute

	// disorder is how far a line can be out of the order in which the requests have ended.
	disorder = time.Second
)

// searchSlot admits one search of the access log at a time, so that searches leave the other cores to the traffic.
var searchSlot = make(chan struct{}, 1)

// A Source is where one replica keeps its requests.
type Source struct {
	Replica string
	Started time.Time           // when the process has started
	Memory  func(*Query) Result // searches the memory of the process
	State   *fsm.State

	AccessLog string // the file of an access log in the JSON format, or ""
	HasUsers  bool   // access_log.fields includes user
}

// Search returns the requests that match q. It searches the access log for the time that the memory does not
// cover. The result says where and why the search has ended, if that is later than q asks for.
func (s Source) Search(ctx context.Context, q *Query) Result {
	q.ResolveSite(s.State)
	if q.elsewhere || q.InFlight || !q.cursor.IsZero() {
		return s.Memory(q).From(s.Replica, q)
	}
	if q.user != "" && (s.AccessLog == "" || !s.HasUsers) {
		reason := "only the access log has user names. Set access_log.output to a file, use the json format, and add user to access_log.fields"
		return Result{Limits: []Limit{{Replica: s.Replica, Reason: reason}}}
	}
	res := s.Memory(q)
	hasDropped := !res.CompleteSince.IsZero() && q.user == ""
	since := s.Started
	if hasDropped {
		since = res.CompleteSince
	}
	if q.user != "" {
		since = time.Now() // the memory has no user names
	}
	isFull := len(res.Requests) == q.Limit && res.Requests[q.Limit-1].End().After(since)
	isAllThatExists := !hasDropped
	var reason string
	switch {
	case !since.After(q.Since):
		return res.From(s.Replica, q)
	case isFull:
		reason = limitReached
	case q.Top != "", q.onlyJudged:
		reason = "a ranking and --judged use only the requests in memory"
	case s.AccessLog == "":
		reason = "the memory has no earlier requests. To keep them, set access_log.output to a file, and use the json format"
	default:
		since, reason = s.addFromAccessLog(ctx, q, since, hasDropped, &res)
		isAllThatExists = reason == logStarts
	}
	isLogUnread := s.AccessLog != "" && reason != "" && reason != logStarts
	res.Uncounted = isLogUnread && len(res.Requests) == q.Limit
	// Without a period, the start of the process or of its log is only worth a note if nothing else is shown.
	res.CompleteSince = time.Time{}
	if reason != "" && (!isAllThatExists || !q.Since.IsZero() || res.Matched == 0) {
		res.CompleteSince = since.UTC()
		wholeSecond := res.CompleteSince.Add(time.Second - 1).Truncate(time.Second) // so that --until leaves no gap
		if reason == timeUsedUp && (q.until.IsZero() || wholeSecond.Before(q.until)) {
			reason += ". To continue, use --until " + wholeSecond.Format(time.RFC3339)
		} else if reason == timeUsedUp {
			reason += ". Search the file itself"
		}
		res.Limits = []Limit{{Replica: s.Replica, Since: wholeSecond, Reason: reason}}
	}
	return res.From(s.Replica, q)
}

// Reasons for which a search ends early.
const (
	limitReached = "enough requests match. To see earlier ones, use --limit or --until"
	timeUsedUp   = "the access log is too large for one search"
	logStarts    = "the access log and its uncompressed rotated files have no earlier requests"
)

// A requestKey identifies a request in the memory and in the access log. A client can repeat an ID.
type requestKey struct {
	id    string
	start int64
}

func keyOf(r *Request) requestKey { return requestKey{r.ID, r.Time.UnixMicro()} }

// addFromAccessLog adds the matching requests that the memory lacks, which is complete from the given time. It
// returns the time from which res is then complete, and the reason, which is "" if that is early enough for q.
func (s Source) addFromAccessLog(ctx context.Context, q *Query, since time.Time, hasDropped bool, res *Result) (time.Time, string) {
	ctx, cancel := context.WithTimeout(ctx, maxSearchTime)
	defer cancel()
	select {
	case searchSlot <- struct{}{}:
		defer func() { <-searchSlot }()
	case <-ctx.Done():
		return since, "another search of the access log is running. Try again"
	}
	inMemory := map[requestKey]bool{}
	if q.user == "" {
		for _, r := range slices.Concat(res.Requests, s.Memory(&Query{Limit: math.MaxInt}).Requests) { // it can have dropped some since
			inMemory[keyOf(&r)] = true
		}
	}
	latest := since.Add(lateLines)
	if hasDropped {
		latest = since.Add(disorder)
	}
	if !q.until.IsZero() && q.until.Add(lateLines).Before(latest) {
		latest = q.until.Add(lateLines)
		since = latest
	}

	var line accessLine
	contexts := s.contextsFor(q)
	found := 0
	reason := logStarts
	visit := func(text []byte) bool {
		if !line.parse(text) {
			return true
		}
		end := line.End()
		if end.Before(q.Since.Add(-disorder)) {
			reason = ""
			return false
		}
		if end.Before(since) {
			since = end
		}
		if !s.matches(q, &line, contexts) {
			return true
		}
		r := line.record(s.State)
		if inMemory[keyOf(&r)] {
			return true
		}
		res.Requests = append(res.Requests, r)
		res.Matched++
		found++
		if found == q.Limit {
			reason = limitReached
		}
		return found < q.Limit
	}
	err := readBackwards(ctx, s.AccessLog, latest, visit)
	res.trim(q)
	switch {
	case err != nil && ctx.Err() != nil:
		return since, timeUsedUp
	case err != nil:
		return since, "the access log cannot be read: " + err.Error()
	case !since.After(q.Since):
		return since, ""
	}
	return since, reason
}

// contextsFor returns the deployed context paths below the one that q selects, and then that one.
func (s Source) contextsFor(q *Query) (paths []fsm.Path) {
	if q.application.Path == "" {
		return nil
	}
	for _, id := range appid.All(s.State) {
		if appid.Encloses(q.application.Path, id.Path) {
			paths = append(paths, id.Path)
		}
	}
	slices.Sort(paths)
	return append(slices.Compact(paths), q.application.Path)
}

// matches is Query.Matches for a line of the access log. The contexts are those of contextsFor.
func (s Source) matches(q *Query, l *accessLine, contexts []fsm.Path) bool {
	if q.user != "" && !strings.EqualFold(q.user, l.value(`"user":`)) {
		return false
	}
	l.parseFor(q)
	if q.kinds != nil && !slices.ContainsFunc(q.kinds, l.canHaveOutcome) {
		return false
	}
	if contexts != nil && l.Context == "" && l.Status != http.StatusNotFound { // a request without a worker is logged without a context
		l.parsePath()
		path := fsm.Path(l.Path)
		at := slices.IndexFunc(contexts, func(c fsm.Path) bool { return c == path || appid.Encloses(c, path) })
		if at >= 0 {
			l.Context = string(contexts[at])
		}
	}
	if q.application.Host != "" && l.Context == string(q.application.Path) {
		id, _ := appid.Resolve(s.State, appid.ID{Host: fsm.CanonicalHost(l.Host), Path: q.application.Path}, "")
		l.Site = id.Host
	}
	return q.matchesRecorded(&l.Request)
}
