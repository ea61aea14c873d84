package history

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// Explain is like the function Explain. It gives each worker the status that it has in p.Workers.
// A table cannot route a state below fsm.MinSchema, so it explains a raised copy of such a state, and says so.
func (p *Past) Explain(q api.WhyRequest, settings *proxy.Config) api.Why {
	if p.Table.State().Schema() >= fsm.MinSchema {
		return p.explain(q, settings)
	}
	raised, _ := fsm.Preview(p.State, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.MinSchema})
	why := NewPast(raised, p.Index, p.Instant, p.Picture).explain(q, settings)
	note := fmt.Sprintf("routed as log schema %[2]d, not %[1]d; the real routing may have differed", p.State.Schema(), fsm.MinSchema)
	why.Steps = slices.Insert(why.Steps, 0, api.Step{Step: "upgrade", Detail: note})
	return why
}

func (p *Past) explain(q api.WhyRequest, settings *proxy.Config) api.Why {
	why := Explain(p.Table, p.Index, p.Instant, q, settings, func(c *route.Candidate) {
		switch f := p.Picture.Reachability(fsm.JVMRoute(c.Route)); {
		case c.Status == route.StatusSuspect:
			c.Status = statusUnreachable
		case isServing(c.Status) && len(f.SeenBy) > 0:
			c.Status, c.Why = route.StatusSuspect, describeLoss(&f)
		}
	})
	for i, s := range why.Steps {
		f := p.Picture.Reachability(fsm.JVMRoute(s.Worker))
		if w := (api.Worker{Status: s.Status, Unobserved: !f.IsKnown()}); s.Step == "worker" && w.ShownStatus() != s.Status {
			why.Steps[i].Detail = fmt.Sprintf("%s %s: if it is reachable, it is %s", s.Worker, w.ShownStatus(), s.Status)
		}
	}
	if last := len(why.Steps) - 1; why.Steps[last-1].Step == "worker" {
		why.Steps = slices.Insert(why.Steps, last, api.Step{Step: "reach", Detail: p.Reached})
	}
	return why
}

// Explain describes step by step how a routing table routes a request, and the resulting response.
// The "index" argument is the log index of the table's state, and "now" is the time at which the
// request is evaluated. The "correct" callback is called for each candidate worker and can update
// its status with what other replicas report.
func Explain(t *route.Table, index uint64, now time.Time, q api.WhyRequest, settings *proxy.Config, correct func(*route.Candidate)) api.Why {
	why := api.Why{Index: index, At: TimeOf(t.State())}
	why.Steps = []api.Step{{Step: "at", Detail: fmt.Sprintf("%d, %s", index, why.At)}}
	if q.IsConnection() {
		explainConnection(&why, t, now, &q, settings, correct)
		return why
	}
	target, headers := requestOf(&q)
	facts := route.Request{Method: cmp.Or(q.Method, http.MethodGet), HTTPS: q.Scheme != "http", Port: PortOf(&q), Certificate: q.Certificate}
	facts.Client = clientOf(&q)
	in := settings.Inspect(t, facts, q.Host, target, headers)
	for _, r := range in.Restrictions {
		why.Steps = append(why.Steps, api.Step{Step: "setting", Setting: r.Setting, Detail: r.String()})
	}
	if in.Status != 0 {
		why.Status = &in.Status
		why.Steps = append(why.Steps, api.Step{Step: "answer", Detail: fmt.Sprintf("%d, %s", in.Status, in.Reason)})
		return why
	}
	facts = in.Headers.(interface{ Facts() route.Request }).Facts() // a trusted proxy can report another client
	facts.Disclosure = q.Disclosure
	facts.Now = now.UnixNano()
	x := route.Explain(t, &facts)
	for _, s := range x.Steps {
		why.Steps = append(why.Steps, api.Step{Step: s.Step, Detail: s.Detail})
	}
	if f := in.Files; f != nil {
		afterRules := len(why.Steps)
		for why.Steps[afterRules-1].Step != "rule" && afterRules > 1 {
			afterRules--
		}
		why.Steps = slices.Insert(why.Steps, afterRules, api.Step{Step: "file", Detail: f.Detail})
		if f.Status != 0 {
			why.Status = &f.Status
			lastStep := api.Step{Step: "answer", Detail: fmt.Sprintf("%d, %s", f.Status, f.Outcome)}
			why.Steps = append(why.Steps[:afterRules+1], lastStep)
			return why
		}
	}
	if c := x.Decision.Context; c != nil && c.Application().Concurrency.IsLimited() {
		why.Steps = append(why.Steps, api.Step{Step: "limit", Why: overload.NameOf(c.Application()), Detail: overload.Describe(&c.Application().Concurrency, x.Decision.HasSession())})
	}
	wait := in.ExplainWait(t, facts, &x.Decision)
	if wait.Refusal != "" {
		x.Decision.RefuseAsAbsent()
		x.Outcome = wait.Refusal
	}
	addDecision(&why, &x, now, correct)
	answer := x.Outcome
	cached := in.ExplainCache(t, &x.Decision)
	switch {
	case cached.HasResponse && x.Decision.Node == nil:
		answer = "a stale response from the cache, instead of " + answer
		wait = proxy.WaitExplanation{}
	case cached.HasResponse:
		answer = "a response from the cache, or else " + answer
	}
	if wait.Detail != "" {
		why.Steps = append(why.Steps, api.Step{Step: "wait", Detail: wait.Detail})
	}
	for _, line := range cached.Lines {
		why.Steps = append(why.Steps, api.Step{Step: "cache", Why: cached.Rule, Detail: line})
	}
	if search := in.ExplainSearch(t, &x.Decision); search != "" {
		why.Steps = append(why.Steps, api.Step{Step: "missing", Detail: search})
	}
	if n := x.Decision.Node; wait.Waits && (n == nil || !n.Suspect()) {
		answer += ", unless a worker returns in time"
	}
	if why.Problem != "" {
		answer += ", but it " + why.Problem + ": " + why.Consequence
	}
	why.Steps = append(why.Steps, api.Step{Step: "answer", Detail: answer + in.AuthClause})
	return why
}

// addDecision adds a step for each candidate, and sets the fields of why that describe the decision.
func addDecision(why *api.Why, x *route.Explanation, now time.Time, correct func(*route.Candidate)) {
	for _, c := range x.Candidates(now.UnixMilli()) {
		c.Why = c.Reason
		correct(&c)
		why.Steps = append(why.Steps, api.Step{Step: "worker", Worker: c.Route, Status: c.Status, Why: c.Why,
			Detail: fmt.Sprintf("%s %s: %s", c.Route, c.Status, c.Why)})
	}
	why.Context = x.Decision.Path
	why.NoContext = x.Decision.Why == route.NoContext
	if h := x.Decision.OnHold; h != nil {
		why.Hold = &api.Intent{Context: string(h.Path), Alias: h.Alias, Hold: *stateview.HoldOf(h.Hold)}
	}
	switch n := x.Decision.Node; {
	case n == nil:
		why.Status = &x.Decision.Status
	case n.Suspect():
		why.Problem, why.Consequence = "is unreachable", "503 unless it responds"
	case x.Decision.Context.Health() != nil && x.Decision.Context.Health().State == route.HealthUnhealthy:
		why.Problem, why.Consequence = "fails the health check", "the request may fail"
	case n.Slow():
		why.Problem, why.Consequence = "responds slowly", "504 if it does not respond"
	}
	if n := x.Decision.Node; n != nil {
		why.Worker, why.Failover = n.Route, x.Decision.Failover()
	}
}

func clientOf(q *api.WhyRequest) netip.Addr {
	return cmp.Or(q.Client, netip.AddrFrom4([4]byte{127, 0, 0, 1}))
}

// requestOf returns the request target of q, and all header lines except Host.
// It adds the Connection header that an Upgrade header requires.
func requestOf(q *api.WhyRequest) (target string, headers []string) {
	headers = slices.Clone(q.Headers)
	for _, value := range q.Cookies {
		headers = append(headers, "Cookie: "+value)
	}
	parsed := http.Header{}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ":")
		parsed.Add(name, strings.TrimSpace(value))
	}
	if parsed.Get("Upgrade") != "" && parsed.Get("Connection") == "" {
		headers = append(headers, "Connection: upgrade")
	}
	return cmp.Or(q.Path, "/"), headers
}

// PortOf returns the port on which a request arrives: q.Port, else the port in q.Host, else the
// default port of the scheme.
func PortOf(q *api.WhyRequest) int {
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
