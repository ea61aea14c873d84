package requestlog

import (
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// An accessLine is a line of the access log in the JSON format. A search reads millions of lines, for which
// encoding/json is too slow, so the fields of Request are parsed only as far as they are needed.
type accessLine struct {
	Request
	text string
}

// parse reads the time, the duration and the status, and reports whether text is a complete line. The strings
// of l then share its memory.
func (l *accessLine) parse(text []byte) bool {
	*l = accessLine{text: strings.TrimRight(bytesconv.UnsafeString(text), "\r\n")}
	if !strings.HasPrefix(l.text, "{") || !strings.HasSuffix(l.text, "}") {
		return false
	}
	l.Time, _ = time.Parse(time.RFC3339Nano, l.value(`"time":`))
	l.Duration = parseSeconds(l.value(`"duration":`))
	l.Status, _ = strconv.Atoi(l.value(`"status":`))
	l.Stream = l.Status == http.StatusSwitchingProtocols
	return !l.Time.IsZero()
}

// value returns the unquoted value that follows a key with its quotes and its colon, or "". No string can contain
// such a key, because the quotes in it are escaped.
func (l *accessLine) value(key string) string {
	_, rest, found := strings.Cut(l.text, key)
	if !found {
		return ""
	}
	if rest[0] != '"' {
		return rest[:strings.IndexAny(rest, ",}")]
	}
	plain, _, _ := strings.Cut(rest[1:], `"`)
	if !strings.Contains(plain, `\`) {
		return plain
	}
	var unescaped string
	_ = json.NewDecoder(strings.NewReader(rest)).Decode(&unescaped) // a damaged value counts as absent
	return unescaped
}

// parseFor reads the further fields that q tests.
func (l *accessLine) parseFor(q *Query) {
	if q.ID != "" {
		l.ID = l.value(`"request_id":`)
	}
	if q.client.IsValid() {
		l.Client = l.value(`"client":`)
	}
	if q.path != "" {
		l.parsePath()
	}
	if q.application.Path != "" {
		l.parseApplication()
	}
	if q.worker != "" || q.kinds != nil {
		l.parseResponder()
	}
}

func (l *accessLine) parsePath() {
	l.Path = string(AppendSafePath(nil, l.value(`"path":`), maxText)) // or a filter could probe a session ID
	l.Protocol = l.value(`"protocol":`)
	l.Balancer = l.value(`"balancer":`)
}

func (l *accessLine) parseApplication() {
	l.Host = l.value(`"host":`)
	l.Context = l.value(`"context":`)
}

func (l *accessLine) parseResponder() {
	l.Worker = l.value(`"worker":`)
	l.ClosedBy = l.value(`"closed_by":`)
}

func parseSeconds(text string) Seconds {
	v, _ := strconv.ParseFloat(text, 64)
	return Seconds(math.Round(v * float64(time.Second)))
}

// record returns the whole request without secrets. It shares no memory with the line.
func (l *accessLine) record(s *fsm.State) Request {
	l.parsePath()
	l.parseApplication()
	l.parseResponder()
	r := l.Request
	r.ID = l.value(`"request_id":`)
	r.TraceID = l.value(`"trace_id":`)
	r.Listener = l.value(`"listener":`)
	r.Client = l.value(`"client":`)
	r.Method = l.value(`"method":`)
	r.Error = l.value(`"error":`)
	r.Cache = l.value(`"cache":`)
	r.CacheReason = l.value(`"cache_reason":`)
	r.Queued = parseSeconds(l.value(`"queue_duration":`))
	r.BytesIn, _ = strconv.ParseInt(l.value(`"bytes_in":`), 10, 64)
	r.BytesOut, _ = strconv.ParseInt(l.value(`"bytes_out":`), 10, 64)
	r.Index, _ = strconv.ParseUint(l.value(`"index":`), 10, 64)
	r.Failover = l.value(`"route_changed":`) == "true"
	if route := l.value(`"route_wanted":`); route == r.Worker || s.Knows(fsm.JVMRoute(route)) { // any other can be part of a secret
		r.SessionRoute = route
	}
	for _, name := range []*string{&r.Listener, &r.Protocol, &r.Balancer, &r.Context, &r.Site, &r.Worker, &r.ClosedBy, &r.Cache, &r.CacheReason} {
		*name = shortCopy(*name, maxText) // Safe takes these for immutable
	}
	if l.value(`"attempts":`) == "1" { // the log does not describe the attempts of a retried request
		a := Attempt{Worker: r.Worker, Duration: r.Duration, Error: r.Error,
			Connect: parseSeconds(l.value(`"connect_duration":`)), Response: parseSeconds(l.value(`"response_duration":`))}
		if r.ClosedBy != "quorate" && r.Status != statusClientLeft {
			a.Status = r.Status
		}
		r.Attempts = []Attempt{a}
	}
	return r.Safe()
}

// statusClientLeft is the status of a request whose client has disconnected before the response.
const statusClientLeft = 499

// canHaveOutcome reports whether the line fits a kind of outcome. The access log does not record the outcome, and
// several look alike there.
func (l *accessLine) canHaveOutcome(k outcome.Kind) bool {
	isOwnResponse := l.Worker == "" || l.ClosedBy == "quorate"
	switch {
	case l.Status == statusClientLeft && l.Duration >= slowDuration:
		return k == outcome.Abandoned || k == outcome.Hung
	case l.Status == statusClientLeft, l.ClosedBy == "client":
		return k == outcome.ClientLeft
	case !isOwnResponse && l.ClosedBy == "":
		return k == outcome.OfStatus(l.Status)
	case l.Status >= 500:
		return k == outcome.Maintenance || (k.FailsUser() && k != outcome.WorkerError)
	case l.Worker != "" && l.value(`"error":`) != "":
		return k == outcome.Incomplete
	case l.Status >= 400:
		return k == outcome.Refused
	}
	return k == outcome.Local
}
