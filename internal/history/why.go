package history

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode/archive"
)

// NotKnown is what the log says of workers that were lost.
const NotKnown = "the log does not say which workers could be reached then"

// ExplainPast is Explain for a table of the past, at the moment that was asked for. reached says for people which workers could be reached then.
func ExplainPast(t *route.Table, index uint64, at time.Time, q admin.Question, o route.PathOptions, reached string) admin.Why {
	why := Explain(t, index, at, q, o, func(*route.Candidate) {})
	if last := len(why.Steps) - 1; why.Steps[last-1].Step == "worker" {
		why.Steps = slices.Insert(why.Steps, last, admin.Step{Step: "reach", Detail: reached})
	}
	return why
}

// Explain says where a routing table sends a request, step by step, and what the client gets.
// index is that of the table's state, and now the moment it is asked for. correct gives each worker the
// state by what others know of it.
func Explain(t *route.Table, index uint64, now time.Time, q admin.Question, o route.PathOptions, correct func(*route.Candidate)) admin.Why {
	why := admin.Why{Index: index, Steps: []admin.Step{{Step: "at", Detail: fmt.Sprintf("%d, %s", index, TimeOf(t.State()))}}}
	path, reason := route.ParsePath(cmp.Or(q.Path, "/"), o)
	if reason != route.None {
		status := http.StatusBadRequest
		why.Status = &status
		why.Steps = append(why.Steps, admin.Step{Step: "answer", Detail: fmt.Sprintf("%d, %s", status, reason)})
		return why
	}
	facts := route.NewFacts(q.Host, path, q.Cookies)
	facts.Method, facts.HTTPS, facts.Port, facts.Certificate = cmp.Or(q.Method, http.MethodGet), q.Scheme != "http", PortOf(&q), q.Certificate
	if facts.Client = q.Client; !facts.Client.IsValid() {
		facts.Client = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	x := route.Explain(t, &facts)
	for _, s := range x.Steps {
		why.Steps = append(why.Steps, admin.Step{Step: s.Step, Detail: s.Detail})
	}
	for _, c := range x.Candidates(now.UnixMilli()) {
		c.Why = c.Reason
		correct(&c)
		why.Steps = append(why.Steps, admin.Step{Step: "worker", Worker: c.Route, Detail: fmt.Sprintf("%s %s: %s", c.Route, c.Status, c.Why)})
	}
	answer := x.Outcome
	why.Context = x.Decision.Path
	switch n := x.Decision.Node; {
	case n == nil:
		why.Status = &x.Decision.Status
	case n.Suspect():
		answer += ", but it cannot be reached: 503 unless it is back"
	case n.Slow():
		answer += ", but it answers late: 504 if it stays silent"
	}
	if n := x.Decision.Node; n != nil {
		why.Worker = n.Route
	}
	why.Steps = append(why.Steps, admin.Step{Step: "answer", Detail: answer})
	return why
}

// PortOf is the port that a request comes to: as q says, else as its Host says, else the usual one for its scheme.
func PortOf(q *admin.Question) int {
	if q.Port != 0 {
		return q.Port
	}
	if _, port, err := net.SplitHostPort(q.Host); err == nil {
		if n, err := strconv.ParseUint(port, 10, 16); err == nil {
			return int(n)
		}
	}
	if q.Scheme == "http" {
		return 80
	}
	return 443
}

// TableAt builds the routing table of a moment, and returns the index of its state. The
// archive does not say which workers a replica reached then, nor how often it had chosen each
// of them.
func TableAt(r *archive.Reader, m Moment) (*route.Table, uint64, error) {
	state, last, err := StateAt(r, m)
	if err != nil {
		return nil, 0, err
	}
	return proxy.TableOf(state), last.Index, nil
}
