package requestlog

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// Limits on the number of results.
const (
	DefaultLimit = 50
	MaxLimit     = 1000
)

// A Query selects requests. Its text form is the query string of GET /api/v1/requests.
type Query struct {
	ID       string
	InFlight bool   // select running instead of completed requests
	Top      string // rank paths by time, count or errors
	Limit    int
	Since    time.Time

	statuses     [][2]int // inclusive ranges
	kinds        []outcome.Kind
	application  appid.ID
	worker, path string
	user         string // only the access log has it
	encodedPath  string // the path as browsers send it
	client       netip.Prefix
	slower       time.Duration
	until        time.Time
	onlyJudged   bool
	elsewhere    bool // the query is for another replica

	// While following, a replica returns the requests that ended in the period from after to cursor.
	after, cursor time.Time
}

// A ParameterError describes an invalid parameter of a query.
type ParameterError struct{ Name, Value, Rule string }

func (e *ParameterError) Error() string { return fmt.Sprintf("%s %.80q: %s", e.Name, e.Value, e.Rule) }

// settleTime is how long a request may take from its end to Log.Add without being missed by a follower.
const settleTime = 250 * time.Millisecond

// ParseQuery parses a query for the named replica, whose clock shows now. Errors are of type *ParameterError.
func ParseQuery(v url.Values, replica string, now time.Time) (*Query, error) {
	q := &Query{Limit: DefaultLimit}
	for name, values := range v {
		for _, value := range values {
			if value = strings.TrimSpace(value); value == "" {
				continue
			}
			if err := q.set(name, value, replica, now); err != nil {
				return nil, &ParameterError{name, value, err.Error()}
			}
		}
	}
	switch following := !q.cursor.IsZero(); {
	case q.InFlight && (q.Top != "" || following || q.statuses != nil || q.kinds != nil):
		return nil, &ParameterError{"in_flight", "true", "cannot be combined with a status, an outcome, ranking or following"}
	case q.user != "" && (q.InFlight || q.Top != "" || following || q.onlyJudged):
		return nil, &ParameterError{"user", q.user, "searches the access log, so omit --in-flight, --top, --follow and --judged"}
	case !q.until.IsZero() && q.until.Before(q.Since):
		return nil, &ParameterError{"until", v.Get("until"), "must not be before the start of the period"}
	case q.Top != "" && following:
		return nil, &ParameterError{"top", q.Top, "cannot be combined with following"}
	}
	return q, nil
}

func (q *Query) set(name, value, replica string, now time.Time) (err error) {
	require := func(ok bool, rule string) error {
		if ok {
			return nil
		}
		return errors.New(rule)
	}
	switch name {
	case "id":
		q.ID = value
	case "replica":
		q.elsewhere = value != replica
	case "worker":
		q.worker = value
	case "user":
		q.user = value
	case "context":
		q.application = appid.Parse(value)
		path := string(q.application.Path)
		if path != "/" {
			q.application.Path = fsm.Path(strings.TrimSuffix(path, "/"))
		}
		return require(path[0] == '/', "must be a context path such as /shop, or have a host name, as in shop.example/")
	case "path":
		value, _, _ = strings.Cut(value, "?") // records have no query
		if q.path = strings.TrimSuffix(value, ellipsis); !strings.Contains(value, "%") {
			q.encodedPath = (&url.URL{Path: q.path}).EscapedPath()
		}
		return require(strings.HasPrefix(value, "/"), "must start with a slash")
	case "status":
		return require(q.addStatuses(value), "must be status codes or classes, such as 504 or 4xx,5xx")
	case "outcome":
		return q.addKinds(value)
	case "client":
		if a, bad := netip.ParseAddr(value); bad == nil {
			q.client, err = a.Unmap().Prefix(a.Unmap().BitLen())
		} else {
			q.client, err = netip.ParsePrefix(value)
		}
		return require(err == nil, "must be an IP address or a network, such as 10.0.0.0/8")
	case "slower":
		q.slower, err = time.ParseDuration(value)
		return require(err == nil && q.slower >= 0, "must be a duration, such as 500ms")
	case "since":
		q.Since, err = parseTime(value, now)
	case "until":
		q.until, err = parseTime(value, now)
	case "top":
		q.Top = value
		return require(rankings[value] != nil, "must be time, count or errors")
	case "in_flight":
		q.InFlight, err = strconv.ParseBool(value)
		return require(err == nil, "must be true or false")
	case "judged":
		q.onlyJudged, err = strconv.ParseBool(value)
		return require(err == nil, "must be true or false")
	case "limit":
		q.Limit, err = strconv.Atoi(value)
		return require(err == nil && q.Limit >= 1 && q.Limit <= MaxLimit, "must be from 1 to "+strconv.Itoa(MaxLimit))
	case "after":
		q.cursor = now.Add(-settleTime)
		cursors, err := url.ParseQuery(value)
		if own := cursors.Get(replica); err == nil && own != "" {
			q.after, err = time.Parse(time.RFC3339Nano, own)
		}
		return require(err == nil, "must be start, or the value of next in the previous response")
	}
	return err
}

// OutcomeFilters returns the values of the parameter outcome.
func OutcomeFilters() []string {
	names := []string{"failed"}
	for k := outcome.Unknown + 1; k < outcome.NumKinds; k++ {
		names = append(names, k.String())
	}
	return names
}

// addKinds adds a list of outcomes, in which "failed" stands for all that fail the user.
func (q *Query) addKinds(list string) error {
	for name := range strings.SplitSeq(strings.ToLower(list), ",") {
		name, before := strings.TrimSpace(name), len(q.kinds)
		for k := outcome.Unknown + 1; k < outcome.NumKinds; k++ {
			if name == k.String() || (name == "failed" && k.FailsUser()) {
				q.kinds = append(q.kinds, k)
			}
		}
		if len(q.kinds) == before {
			return errors.New("must be one or more of " + strings.Join(OutcomeFilters(), ", "))
		}
	}
	return nil
}

func (q *Query) addStatuses(list string) bool {
	for s := range strings.SplitSeq(strings.ToLower(list), ",") {
		class, isClass := strings.CutSuffix(strings.TrimSpace(s), "xx")
		n, err := strconv.Atoi(class)
		codes := [2]int{n, n}
		if isClass && len(class) == 1 {
			codes = [2]int{100 * n, 100*n + 99}
		} else if isClass {
			return false
		}
		if err != nil || codes[0] < 100 || codes[1] > 999 {
			return false
		}
		q.statuses = append(q.statuses, codes)
	}
	return true
}

func parseTime(value string, now time.Time) (time.Time, error) {
	if ago, err := time.ParseDuration(value); err == nil {
		return now.Add(-ago.Abs()), nil
	}
	t, err := time.Parse(time.RFC3339Nano, value)
	if err != nil {
		err = errors.New("must be a duration before now, such as 10m, or an RFC 3339 time")
	}
	return t, err
}

// Matches reports whether q selects r. A request is in a period if it was running at any time in it.
func (q *Query) Matches(r *Request) bool {
	hasKind := q.kinds == nil || slices.Contains(q.kinds, r.Kind)
	return hasKind && q.user == "" && q.matchesRecorded(r)
}

// matchesRecorded applies the filters for what both the memory and the access log record.
func (q *Query) matchesRecorded(r *Request) bool {
	end := r.End()
	switch {
	case q.elsewhere, q.ID != "" && !strings.EqualFold(r.ID, q.ID),
		q.statuses != nil && !slices.ContainsFunc(q.statuses, func(s [2]int) bool { return s[0] <= r.Status && r.Status <= s[1] }),
		q.onlyJudged && r.IsExcused(),
		q.application.Path != "" && !q.selectsApplicationOf(r),
		q.worker != "" && r.Worker != q.worker && !slices.ContainsFunc(r.Attempts, func(a Attempt) bool { return a.Worker == q.worker }),
		q.path != "" && !strings.HasPrefix(r.rankedPath(), q.path) && (q.encodedPath == "" || !strings.HasPrefix(r.Path, q.encodedPath)),
		q.slower > 0 && (time.Duration(r.Duration) < q.slower || r.Stream),
		end.Before(q.Since), !q.until.IsZero() && r.Time.After(q.until),
		!q.cursor.IsZero() && (end.After(q.cursor) || !end.After(q.after)):
		return false
	case q.client.IsValid():
		a, err := netip.ParseAddr(r.Client)
		return err == nil && q.client.Contains(a.WithZone(""))
	}
	return true
}

// ResolveSite lets any host of a declared site select the requests for all of its hosts.
func (q *Query) ResolveSite(s *fsm.State) { q.application, _ = appid.Resolve(s, q.application, "") }

// selectsApplicationOf reports whether r is for the selected application. The host can be that of the
// application's identity, or the requested one.
func (q *Query) selectsApplicationOf(r *Request) bool {
	host := q.application.Host
	return r.Context == string(q.application.Path) && (host == "" || host == r.Site || host == fsm.CanonicalHost(r.Host))
}

// canMatch reports whether q can select a request of a class.
func (q *Query) canMatch(c class) bool {
	if c == excused {
		return !q.onlyJudged
	}
	if q.kinds != nil && !slices.ContainsFunc(q.kinds, func(k outcome.Kind) bool { return !k.FailsUser() }) {
		return c == failed || (c == slow && slices.Contains(q.kinds, outcome.Abandoned))
	}
	lowest := 100
	if q.statuses != nil {
		lowest = slices.MinFunc(q.statuses, func(a, b [2]int) int { return a[0] - b[0] })[0]
	}
	switch onlySlow := Seconds(q.slower) >= slowDuration; c {
	case succeeded:
		return lowest < 400 && !onlySlow
	case refused: // includes the 503 of maintenance mode
		return !onlySlow
	}
	return c == failed || lowest < 500
}
