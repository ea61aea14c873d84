package requestlog

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A Result is the response to a query, of one replica or of all.
type Result struct {
	Requests []Request   `json:"requests"`        // completed requests, newest first, or running ones, oldest first
	Paths    []PathTotal `json:"paths,omitempty"` // the ranking; only with the parameter `top`
	Matched  int         `json:"matched"`         // the number of matching requests, including those beyond the limit

	// CompleteSince is set if matching requests that ended earlier may be missing.
	CompleteSince time.Time `json:"complete_since,omitzero"`
	Limits        []Limit   `json:"limits,omitempty"`    // the replicas that have searched less than the whole period
	Estimated     bool      `json:"estimated,omitempty"` // the ranking and the number of matches come partly from a sample
	Uncounted     bool      `json:"uncounted,omitempty"` // the limit has ended the search of an access log, so more than `matched` requests can match

	ByUser bool `json:"by_user,omitempty"` // the parameter `user` has been applied; a replica of 0.9.0 ignores it

	Missing []Missing `json:"missing,omitempty"` // the replicas that did not respond
	Next    string    `json:"next,omitempty"`    // the value of the parameter `after` that continues the search
}

// A Limit says how far back a replica has searched.
type Limit struct {
	Replica string    `json:"replica"`        // the name of the replica
	Since   time.Time `json:"since,omitzero"` // the start of the searched period; absent if the replica could not search at all
	Reason  string    `json:"reason"`         // why the search has ended there, for people
}

// Missing names a replica that did not respond.
type Missing struct {
	Replica string `json:"replica"` // the name of the replica
	Error   string `json:"error"`   // why it did not respond
}

// A PathTotal sums the requests for one path.
type PathTotal struct {
	Path    string  `json:"path"`           // the requested path
	Site    string  `json:"site,omitempty"` // the host name in the [identity](sites.md#naming-an-application) of the application
	Count   int     `json:"count"`          // the number of requests
	Errors  int     `json:"errors"`         // the number of [failed](monitoring.md#outcomes) requests
	Total   Seconds `json:"total"`          // the sum of the durations, without streams
	Longest Seconds `json:"longest"`        // the longest duration
}

// Average returns the mean duration.
func (t PathTotal) Average() Seconds { return t.Total / Seconds(max(t.Count, 1)) }

var rankings = map[string]func(*PathTotal) int64{
	"time":   func(t *PathTotal) int64 { return int64(t.Total) },
	"count":  func(t *PathTotal) int64 { return int64(t.Count) },
	"errors": func(t *PathTotal) int64 { return int64(t.Errors) },
}

type pathTotals map[sitePath]PathTotal

type sitePath struct{ site, path string }

func (all pathTotals) add(t PathTotal) {
	key := sitePath{t.Site, t.Path}
	sum := all[key]
	all[key] = PathTotal{t.Path, t.Site, sum.Count + t.Count, sum.Errors + t.Errors, sum.Total + t.Total, max(sum.Longest, t.Longest)}
}

func (all pathTotals) addRequest(r *Request, weight int) {
	t := PathTotal{Path: strings.Clone(r.rankedPath()), Site: r.Site, Count: weight}
	if r.Kind.FailsUser() {
		t.Errors = weight
	}
	if !r.Stream {
		t.Total, t.Longest = r.Duration*Seconds(weight), r.Duration
	}
	all.add(t)
}

func (all pathTotals) ranked(by string, limit int) []PathTotal {
	rank := rankings[by]
	list := slices.SortedFunc(maps.Values(all), func(a, b PathTotal) int {
		return cmp.Or(cmp.Compare(rank(&b), rank(&a)), strings.Compare(a.Path, b.Path), strings.Compare(a.Site, b.Site))
	})
	return list[:min(len(list), limit)]
}

// trim sorts the requests and applies the limit. Streams follow the other running requests, which they
// would otherwise hide.
func (res *Result) trim(q *Query) {
	slices.SortStableFunc(res.Requests, func(a, b Request) int {
		switch {
		case !q.InFlight:
			return b.End().Compare(a.End())
		case a.Stream == b.Stream:
			return cmp.Compare(b.Duration, a.Duration)
		case a.Stream:
			return 1
		}
		return -1
	})
	res.Requests = res.Requests[:min(len(res.Requests), q.Limit)]
}

// From labels a result with the replica that produced it for q.
func (res Result) From(replica string, q *Query) Result {
	for i := range res.Requests {
		res.Requests[i].Replica = replica
	}
	if !q.cursor.IsZero() {
		res.Next = url.Values{replica: {q.cursor.UTC().Format(time.RFC3339Nano)}}.Encode()
	}
	return res
}

// Merge combines the results of several replicas. The after argument is the parameter of the query. It
// supplies the position of a replica that did not respond.
func Merge(q *Query, after string, parts []Result) Result {
	all, totals := Result{Requests: []Request{}, ByUser: q.user != ""}, pathTotals{}
	next, _ := url.ParseQuery(after)
	for _, p := range parts {
		all.Requests = append(all.Requests, p.Requests...)
		all.Limits = append(all.Limits, p.Limits...)
		all.Matched += p.Matched
		all.Estimated = all.Estimated || p.Estimated
		all.Uncounted = all.Uncounted || p.Uncounted
		if p.CompleteSince.After(all.CompleteSince) {
			all.CompleteSince = p.CompleteSince
		}
		for _, t := range p.Paths {
			totals.add(t)
		}
		position, _ := url.ParseQuery(p.Next)
		maps.Copy(next, position)
	}
	if all.trim(q); q.Top != "" {
		all.Paths = slices.DeleteFunc(totals.ranked(q.Top, q.Limit), func(t PathTotal) bool { return q.Top == "errors" && t.Errors == 0 })
	}
	if n := len(all.Requests); n == q.Limit && all.Requests[n-1].End().After(all.CompleteSince) && q.Since.IsZero() {
		all.CompleteSince = time.Time{} // the limit hides the dropped requests anyway
		all.Limits = slices.DeleteFunc(all.Limits, func(l Limit) bool { return !l.Since.IsZero() })
	}
	all.Next = next.Encode()
	return all
}
