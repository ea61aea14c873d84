package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Requests implements GET /api/v1/requests.
func (s *Service) Requests(ctx context.Context, v url.Values) (requestlog.Result, error) {
	q, err := requestlog.ParseQuery(v, s.Startup.Replica.Name, time.Now())
	if wrong, ok := errors.AsType[*requestlog.ParameterError](err); ok {
		return requestlog.Result{}, api.InvalidRequestError{Field: wrong.Name, Err: fmt.Errorf("%.80q: %s", wrong.Value, wrong.Rule)}
	}
	if name := v.Get("replica"); name != "" && name != s.Startup.Replica.Name && !slices.ContainsFunc(s.Replica.Members(), func(m raftnode.Member) bool { return m.Name == name }) {
		return requestlog.Result{}, api.InvalidRequestError{Field: "replica", Err: fmt.Errorf("no replica is named %.80q", name)}
	}
	topic := TopicRequests
	if v.Get("user") != "" {
		topic = TopicUserRequests
	}
	parts, missing := AskAll[requestlog.Result](ctx, s.Replica, topic, v)
	res := requestlog.Merge(q, v.Get("after"), parts)
	res.Missing = append(missing, res.Missing...)
	return res, nil
}

// SearchOwnRequests parses the query again, so that relative times refer to this replica's clock.
func (s *Service) SearchOwnRequests(ctx context.Context, v url.Values) (requestlog.Result, error) {
	q, err := requestlog.ParseQuery(v, s.Startup.Replica.Name, time.Now())
	if err != nil {
		return requestlog.Result{}, err
	}
	if len(s.Startup.Traffic.Listeners) == 0 { // a witness has no requests to miss
		return requestlog.Result{}, nil
	}
	return s.requestSource().Search(ctx, q), nil
}

func (s *Service) requestSource() requestlog.Source {
	c := s.Startup.AccessLog
	source := requestlog.Source{Replica: s.Startup.Replica.Name, Started: s.Started, Memory: s.Proxy.Requests, State: s.Proxy.Table().State(),
		HasUsers: slices.Contains(c.Fields, "user")}
	if s.AccessLog != nil && s.AccessLog.Format() == "json" && c.Output != "stdout" && c.Output != "stderr" {
		source.AccessLog = c.Output
	}
	return source
}

type RequestQuery struct {
	ID        string `json:"id"`
	AccessLog bool   `json:"access_log"` // search the access log instead of memory
}

// Request implements GET /api/v1/requests/{id}. It searches the access logs only if no replica has the
// request in memory.
func (s *Service) Request(ctx context.Context, id string) (api.RequestReport, error) {
	if !requestlog.IsID(id) {
		return api.RequestReport{}, api.InvalidRequestError{Field: "id", Err: fmt.Errorf("%.80q: must be up to 64 letters, digits, dots, hyphens and underscores", id)}
	}
	var notes []string
	if at, ok := requestlog.TimeOf(id); ok {
		notes = []string{"The ID is from " + textfmt.Time(at, time.UTC)}
	} else {
		notes = []string{"quorate's own IDs have 26 characters, so this one is incomplete or from a front-end proxy"}
	}
	for _, inLog := range []bool{false, true} {
		reports, missing := AskAll[api.RequestReport](ctx, s.Replica, TopicRequest, RequestQuery{id, inLog})
		found := slices.DeleteFunc(slices.Clone(reports), func(r api.RequestReport) bool { return r.Request == nil })
		if len(found) > 0 {
			latest := slices.MaxFunc(found, func(a, b api.RequestReport) int { return a.Request.Time.Compare(b.Request.Time) })
			if len(found) > 1 && !slices.Contains(latest.Notes, repeatedID(id)) {
				latest.Notes = append(latest.Notes, repeatedID(id))
			}
			return latest, nil
		}
		if inLog {
			for _, r := range reports {
				notes = append(notes, r.Notes...)
			}
			notes = append(notes, (&requestlog.Result{Missing: missing}).Notes(time.UTC)...)
		}
	}
	return api.RequestReport{Notes: notes}, nil
}

func repeatedID(id string) string {
	return "Several requests have this ID, and this is the latest. To list them: " + textfmt.Command("quorate", "requests").Flag("--id", id).String()
}

// FindOwnRequest looks for a request on this replica, and explains it. Only the replica that routed a
// request knows which workers it could reach.
func (s *Service) FindOwnRequest(ctx context.Context, q RequestQuery) (report api.RequestReport) {
	if q.AccessLog {
		report.Source = "access log"
		report.Request, report.Notes = s.findInAccessLog(ctx, q.ID)
	} else {
		// Running requests come first, so that one that ends in between is not missed.
		running := s.Proxy.Requests(&requestlog.Query{ID: q.ID, InFlight: true, Limit: 2})
		all := append(s.Proxy.Requests(&requestlog.Query{ID: q.ID, Limit: 2}).Requests, running.Requests...)
		slices.SortStableFunc(all, func(a, b requestlog.Request) int { return b.Time.Compare(a.Time) })
		all = slices.CompactFunc(all, func(a, b requestlog.Request) bool { return a.Time.Equal(b.Time) })
		if report.Source = "memory"; len(all) > 0 {
			report.Request = &all[0]
		}
		if len(all) > 1 {
			report.Notes = []string{repeatedID(q.ID)}
		}
	}
	if r := report.Request; r != nil {
		r.Replica = s.Startup.Replica.Name
		s.ExplainRouting(&report)
		s.addNearbyEvents(&report)
	}
	return report
}

// findInAccessLog returns a request from this replica's access log, or a note on why there is none.
func (s *Service) findInAccessLog(ctx context.Context, id string) (*requestlog.Request, []string) {
	c, why := s.Startup.AccessLog, ""
	switch {
	case len(s.Startup.Traffic.Listeners) == 0:
		return nil, nil
	case s.AccessLog == nil:
		why = "its access log is disabled (access_log.enabled)"
	case c.Output == "stdout" || c.Output == "stderr":
		why = "its access log is not a file (access_log.output). Under systemd, try: journalctl -u quorate | grep -F -e " + id
	case s.AccessLog.Format() != "json":
		why = "its access log is not JSON (access_log.format), so search " + c.Output + " for the ID"
		if at, ok := requestlog.TimeOf(id); ok { // httpd's named formats omit the ID
			why += ", or for " + at.Local().Format("02/Jan/2006:15:04:05")
		}
	default:
		r, err := s.requestSource().FindInAccessLog(ctx, id)
		if r != nil {
			listener := slices.Index(s.Addresses.Traffic, r.Listener)
			r.HTTPS = listener >= 0 && s.Startup.Traffic.Listeners[listener].TLS != nil
			if r.Worker != "" && len(r.Attempts) == 0 {
				return r, []string{"The request was retried, but the access log has only its last worker"}
			}
			return r, nil
		}
		if why = "not in " + c.Output; err != nil {
			why = "its access log could not be searched: " + err.Error()
		} else if c.Sample < 1 {
			why += ", which has only a sample of the successful requests (access_log.sample)"
		}
	}
	return nil, []string{s.Startup.Replica.Name + ": not in memory, and " + why}
}

// ExplainRouting repeats the routing of a request with the state that it used. The record has no cookie, so
// the session is represented by its route.
func (s *Service) ExplainRouting(report *api.RequestReport) {
	r := report.Request
	if r.Index == 0 {
		return
	}
	p, err := s.ownRoutingAt(strconv.FormatUint(r.Index, 10), r.Time)
	if err != nil {
		report.Notes = append(report.Notes, "The routing cannot be explained: "+err.Error())
		return
	}
	q := api.WhyRequest{Host: r.Host, Path: r.Path, Method: r.Method, Scheme: "http", Certificate: r.Worker != ""}
	q.Client, _ = netip.ParseAddr(r.Client)
	if r.HTTPS {
		q.Scheme = "https"
	}
	if a, err := netip.ParseAddrPort(r.Listener); err == nil {
		q.Port = int(a.Port())
	}
	if r.IsConnection() {
		q = s.questionForConnection(r, q.Client)
	}
	if b := p.Table.State().Balancer(r.Balancer); b != nil && (r.SessionRoute != "" || r.Failover) {
		app := p.Table.State().Application(fsm.Path(r.Context), []string{cmp.Or(hostport.Host(r.Host), r.Host)}, b.Name)
		registered := "JSESSIONID"
		if n := p.Table.Record(fsm.JVMRoute(cmp.Or(firstWorker(r), r.SessionRoute))); n == nil {
			registered = b.Cookie
		} else if !n.Config.Fixed {
			registered = n.Config.Cookie
		}
		q.Cookies = []string{cmp.Or(app.SessionCookie, app.RouteCookie, p.Table.State().Settings().Affinity.Cookie, registered) + "=HIDDEN." + cmp.Or(r.SessionRoute, "HIDDEN")}
	}
	settings := s.Proxy.Settings()
	settings.Files = nil
	if note := explainTimeout(r, q, p.Table, settings); note != "" {
		report.Notes = append(report.Notes, note)
	}
	why := p.Explain(q, settings)
	for _, step := range why.Steps {
		// The simulated choice among equal workers depends on counters that are not in the state.
		isOtherChoice := step.Step == "choose" && why.Worker != firstWorker(r)
		// The record lacks the headers on which the cache depends, but has the cache's result.
		if step.Step != "at" && step.Step != "answer" && step.Step != "cache" && !isOtherChoice {
			report.Routing = append(report.Routing, step)
		}
	}
	if first := firstWorker(r); first != "" && why.Worker != "" && why.Worker != first {
		report.Routing = append(report.Routing, api.Step{Step: "choose", Detail: first + " was selected"})
	}
	// The record has the path of a declared site if the context is outside it.
	site := p.Table.State().SiteAt(r.Host, fsm.Path(r.Path))
	isNamedBySite := site != nil && site.Path == r.Context && why.Context != ""
	hasOtherContext := why.Context != r.Context && r.Context != "" && !isNamedBySite
	hasConditions := !r.IsConnection() && slices.ContainsFunc(p.Table.State().Settings().Rules, func(r fsm.Rule) bool { return len(r.When) > 0 })
	if hasOtherContext || (why.Worker == "") != (r.Worker == "") || hasConditions {
		report.Notes = append(report.Notes, "The routing steps can differ from what happened: records have no headers, cookies or query, and the history has reachability only to the second")
	}
}

// questionForConnection names the listener of a connection, or its application if the listener has changed since.
func (s *Service) questionForConnection(r *requestlog.Request, client netip.Addr) api.WhyRequest {
	if s.Addresses.TCP[r.Listener] == r.Balancer {
		return api.WhyRequest{Scheme: fsm.TypeTCP, Host: r.Listener, Client: client}
	}
	return api.WhyRequest{Path: string(fsm.TCPPath(r.Balancer)), Client: client}
}

// explainTimeout names the setting that made a request time out, or returns "" if none did. The table is
// the one that the request used, but the local settings are the current ones.
func explainTimeout(r *requestlog.Request, q api.WhyRequest, t *route.Table, settings *proxy.Config) string {
	worker := t.Record(fsm.JVMRoute(r.Worker))
	path, refusal := route.ParsePath(r.Path, settings.Path)
	if r.Error == "" || r.IsConnection() || worker == nil || refusal != route.None {
		return ""
	}
	facts := route.NewFacts(r.Host, path, nil)
	facts.Method = q.Method
	facts.Port = q.Port
	facts.Client = q.Client
	facts.HTTPS = r.HTTPS
	var matched route.Matched
	t.Match(&facts, &matched)
	timeout, setting := settings.Upstream.ExceededTimeout(r.Error, &matched, &worker.Config)
	if setting == "" {
		return ""
	}
	return fmt.Sprintf("The timeout is set by %s, which is %s", setting, timeout)
}

func firstWorker(r *requestlog.Request) string {
	for _, a := range r.Attempts {
		if a.Worker != "" {
			return a.Worker
		}
	}
	return r.Worker
}

func (s *Service) addNearbyEvents(report *api.RequestReport) {
	const margin, limit = time.Minute, 10
	r := report.Request
	q := api.HistoryQuery{Limit: 200}
	if until := r.End().Add(margin); until.Before(time.Now()) {
		q.Until = until.Format(time.RFC3339)
	}
	past, err := s.History(q)
	if err != nil {
		report.Notes = append(report.Notes, "The events cannot be read: "+err.Error())
	}
	distance := func(h api.Happening) time.Duration { return max(r.Time.Sub(h.Time), h.Began.Sub(r.End()), 0) }
	events := slices.DeleteFunc(past.Events, func(h api.Happening) bool { return distance(h) > margin })
	slices.SortStableFunc(events, func(a, b api.Happening) int { return cmp.Compare(distance(a), distance(b)) })
	report.Events = events[:min(len(events), limit)]
	slices.SortStableFunc(report.Events, func(a, b api.Happening) int { return b.Time.Compare(a.Time) })
}
