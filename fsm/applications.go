package fsm

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// An Application is an element of shared.applications: the settings of the contexts with one path,
// optionally restricted to some hosts or to one balancer. It requires schema version 4. The zero
// value of each setting is its default, and durations are in milliseconds.
type Application struct {
	Context  string
	Hosts    []string // in lower case; "*.example.org" matches subdomains; empty matches all
	Balancer string   // "" matches all

	MinWorkers       int
	HealthCheck      HealthCheck
	OutlierDetection bool
	SlowStart        int64
	LeastRequests    bool // true if balancing is "least_requests"
	SessionTimeout   int64
	Rollout          RolloutPlan // the defaults for its rollouts; requires schema version 5
	SessionCookie    string      // name of the affinity cookie, or ""; requires schema version 5
	Concurrency      Concurrency // requires schema version 5
	Protocol         string      // ProtocolHTTP1, ProtocolHTTP2, or "" for HTTP/2 only with gRPC; requires schema version 5
	RouteCookie      string      // name of the application's cookie that carries the route, or ""; requires schema version 6
	Failover         *bool       // whether a session can leave its domain; nil if the balancer decides; requires schema version 6
	VerifyWorkers    string      // "full", "ca", "none", or "" for upstream.tls.verify; requires schema version 6
	IgnoresZones     bool        // true if locality is "off"; requires schema version 6
	CookieDomain     string      // Domain attribute of the affinity cookie, in lower case, or ""; requires schema version 9
	WaitWorker       *int        // seconds; nil if the shared setting or the balancer decides; requires schema version 10
	IgnoresLag       bool        // true if balancing is "round_robin"; requires schema version 10
	HashesClient     bool        // true if balancing is "client_hash"; requires schema version 11
	ConnectCheck     bool        // healthy TCP workers are checked by connecting; requires schema version 11
}

// The values of Application.Protocol.
const (
	ProtocolHTTP1 = "http/1.1"
	ProtocolHTTP2 = "h2"
)

// http2Check is a health check without a request. It finds the workers that do not accept HTTP/2.
var http2Check = HealthCheck{Interval: 5000, Timeout: 2000, Rise: 1, Fall: 2}

// Check returns the health check that applies, which may not be enabled.
func (a *Application) Check() *HealthCheck {
	if a.Protocol == ProtocolHTTP2 && !a.HealthCheck.IsEnabled() {
		return &http2Check
	}
	return &a.HealthCheck
}

// IsEnabled reports whether there is a health check.
func (h *HealthCheck) IsEnabled() bool { return h.Path != "" || h.GRPC != "" || h == &http2Check }

// Concurrency limits the requests in flight to an application, from all replicas together.
type Concurrency struct {
	PerWorker, Total  int // 0 means no limit
	Queue             int // the number of requests that can wait on each replica
	QueueTimeout      int64
	NewSessionTimeout int64
}

// IsLimited reports whether c has a limit.
func (c *Concurrency) IsLimited() bool { return c.PerWorker > 0 || c.Total > 0 }

// A HealthCheck is the active health check of an application.
type HealthCheck struct {
	Path     string // request target; "" without an HTTP health check
	Port     int    // 0 means the worker's port
	Host     string // "" means auto
	Interval int64
	Timeout  int64
	Rise     int   // number of consecutive successes after which a failing check passes
	Fall     int   // number of consecutive failures after which a passing check fails
	Expect   []int // status codes that count as success; empty means 200 to 399

	Headers []Header // further request headers, whose values are literal; requires schema version 5
	GRPC    string   // the service to check with gRPC instead of Path, or "*" for the whole server; requires schema version 5
}

// MaxApplications is the maximum length of shared.applications.
const MaxApplications = 10_000

const badApplication = "an application has an invalid value"

// applicationFields lists the fields of an application in encoding order.
var applicationFields = fieldTable[Application]{
	newField("context", func(a *Application) *string { return &a.Context }, pathCodec, "",
		validator("an application's context must start with /", func(v string) bool { return strings.HasPrefix(v, "/") })),
	newField("hosts", func(a *Application) *[]string { return &a.Hosts }, hostsCodec, nil, nil),
	newField("balancer", func(a *Application) *string { return &a.Balancer }, balancerCodec, "", nil),
	newField("min_workers", func(a *Application) *int { return &a.MinWorkers }, intCodec, 0, validator(badApplication, notNegative[int])),
	newField("health_check.path", func(a *Application) *string { return &a.HealthCheck.Path }, pathCodec, "", validator(badApplication, isHeaderValue)),
	newField("health_check.port", func(a *Application) *int { return &a.HealthCheck.Port }, intCodec, 0,
		validator(badApplication, func(v int) bool { return v == 0 || isPort(v) })),
	newField("health_check.host", func(a *Application) *string { return &a.HealthCheck.Host }, stringCodec.withRename(Names.renameHost), "",
		validator(badApplication, isHeaderValue)),
	newField("health_check.interval", func(a *Application) *int64 { return &a.HealthCheck.Interval }, millisCodec, 0, validator(badApplication, notNegative[int64])),
	newField("health_check.timeout", func(a *Application) *int64 { return &a.HealthCheck.Timeout }, millisCodec, 0, validator(badApplication, notNegative[int64])),
	newField("health_check.rise", func(a *Application) *int { return &a.HealthCheck.Rise }, intCodec, 0, validator(badApplication, notNegative[int])),
	newField("health_check.fall", func(a *Application) *int { return &a.HealthCheck.Fall }, intCodec, 0, validator(badApplication, notNegative[int])),
	newField("health_check.expect", func(a *Application) *[]int { return &a.HealthCheck.Expect }, portsCodec, nil, validator(badApplication, allSatisfy(isHTTPStatus))),
	newField("outlier_detection", func(a *Application) *bool { return &a.OutlierDetection }, boolCodec, false, nil),
	newField("slow_start", func(a *Application) *int64 { return &a.SlowStart }, millisCodec, 0, validator(badApplication, notNegative[int64])),
	newField("balancing", func(a *Application) *bool { return &a.LeastRequests }, boolCodec, false, nil),
	newField("session_timeout", func(a *Application) *int64 { return &a.SessionTimeout }, millisCodec, 0, validator(badApplication, notNegative[int64])),
	sinceSchema(5, slices.Concat(fieldTable[Application]{
		newField("health_check.headers", func(a *Application) *[]Header { return &a.HealthCheck.Headers }, headersCodec, nil, headerFields.checkAll),
		newField("session_cookie", func(a *Application) *string { return &a.SessionCookie }, stringCodec, "", validator(badApplication, isCookieName)),
		newField("concurrency.per_worker", func(a *Application) *int { return &a.Concurrency.PerWorker }, intCodec, 0, validator(badApplication, notNegative[int])),
		newField("concurrency.total", func(a *Application) *int { return &a.Concurrency.Total }, intCodec, 0, validator(badApplication, notNegative[int])),
		newField("concurrency.queue", func(a *Application) *int { return &a.Concurrency.Queue }, intCodec, 0, validator(badApplication, notNegative[int])),
		newField("concurrency.queue_timeout", func(a *Application) *int64 { return &a.Concurrency.QueueTimeout }, millisCodec, 0, validator(badApplication, notNegative[int64])),
		newField("concurrency.new_session_timeout", func(a *Application) *int64 { return &a.Concurrency.NewSessionTimeout }, millisCodec, 0, validator(badApplication, notNegative[int64])),
		newField("protocol", func(a *Application) *string { return &a.Protocol }, stringCodec, "",
			validator(badApplication, func(v string) bool { return v == "" || v == ProtocolHTTP1 || v == ProtocolHTTP2 })),
		newField("health_check.grpc", func(a *Application) *string { return &a.HealthCheck.GRPC },
			stringCodec.withRename(func(n Names, service string) string { return n("p", service) }), "", validator(badApplication, isHeaderValue)),
	}, planFields(func(a *Application) *RolloutPlan { return &a.Rollout }), fieldTable[Application]{
		sinceSchema(6, fieldTable[Application]{
			newField("route_cookie", func(a *Application) *string { return &a.RouteCookie }, stringCodec, "",
				validator("an application's route_cookie must be a cookie name", isCookieName)),
			newField("failover", func(a *Application) **bool { return &a.Failover }, autoBoolCodec, nil, nil),
			newField("worker_tls.verify", func(a *Application) *string { return &a.VerifyWorkers }, stringCodec, "",
				validator("an application's worker_tls.verify must be full, ca or none", oneOf("", "full", "ca", "none"))),
			newField("locality", func(a *Application) *bool { return &a.IgnoresZones }, localityCodec, false, nil),
			sinceSchema(9, fieldTable[Application]{
				newField("affinity_cookie_domain", func(a *Application) *string { return &a.CookieDomain }, stringCodec.withRename(Names.renameHost), "",
					validator("an application's affinity_cookie_domain must be a domain name", isCookieName)),
				sinceSchema(10, fieldTable[Application]{
					newField("wait_worker", func(a *Application) **int { return &a.WaitWorker }, autoIntCodec, nil,
						validator(badApplication, func(v *int) bool { return v == nil || *v >= 0 })),
					newField("ignores_lag", func(a *Application) *bool { return &a.IgnoresLag }, boolCodec, false, nil),
					sinceSchema(11, fieldTable[Application]{
						newField("client_hash", func(a *Application) *bool { return &a.HashesClient }, boolCodec, false, nil),
						newField("connect_check", func(a *Application) *bool { return &a.ConnectCheck }, boolCodec, false, nil),
					}),
				}),
			}),
		}),
	})),
}

var localityCodec = boolCodec.withText(func(ignoresZones bool) string {
	if ignoresZones {
		return "off"
	}
	return "auto"
})

// isCookieName reports whether v is empty or can be written as the name of a cookie.
func isCookieName(v string) bool { return isHeaderValue(v) && !strings.ContainsAny(v, " \t;,=") }

var applicationsCodec = listCodec(applicationFields)

// checkApplications returns the reason why the list is invalid, or "".
func checkApplications(list []Application) string {
	if len(list) > MaxApplications {
		return "too many applications: the limit is " + strconv.Itoa(MaxApplications)
	}
	for i := range list {
		h := &list[i].HealthCheck
		hasTimes := h.Interval != 0 && h.Timeout != 0
		hasThresholds := h.Rise != 0 && h.Fall != 0
		if h.IsEnabled() && (!hasTimes || !hasThresholds) {
			return badApplication
		}
	}
	return applicationFields.checkAll(list)
}

// unsupportedApplicationField describes the first field in the list that the given schema version
// cannot represent. It returns "" if there is none.
func unsupportedApplicationField(list []Application, version uint16) string {
	for i := range list {
		if key := applicationFields.unsupportedField(&list[i], version); key != "" {
			return needsUpgrade("applications[" + strconv.Itoa(i) + "]." + key)
		}
	}
	return ""
}

// Application returns the settings of the context at path on a virtual host with the given aliases
// in the given balancer. If shared.applications has no matching element, it returns the defaults,
// whose Context is "". The result is never nil and must not be modified.
//
// An element matches if it has the path, its balancer is the given one or empty, and its hosts are
// empty or match one of the aliases. The most specific element wins, and elements are not merged:
// an exact host takes precedence over a wildcard, a wildcard over no hosts, and then a balancer
// over no balancer. Among equally specific elements, the first wins. An alias under which the path
// belongs to another declared site matches only the elements that have the balancer.
//
// The cost does not depend on the number of elements. The request path should nevertheless use
// route.Context.Application, which stores the result.
func (s *State) Application(path Path, aliases []string, balancer string) *Application {
	hosts, ok := s.applications.Get(string(path))
	if !ok {
		return &defaultApplication
	}
	list := s.Settings().Applications
	best, bestRank := 0, 0
	consider := func(host string, rank int, needsBalancer bool) {
		candidates, _ := hosts.Get(host)
		for _, i := range candidates {
			rank := rank
			if list[i].Balancer == balancer {
				rank++
			} else if list[i].Balancer != "" || needsBalancer {
				continue
			}
			if rank > bestRank || (rank == bestRank && i < best) {
				best, bestRank = i, rank
			}
		}
	}
	consider("", 2, false)
	if _, general := hosts.Get(""); !general || hosts.Size > 1 {
		for _, alias := range aliases {
			alias = Lower(alias)
			needsBalancer := s.itemNeedsBalancer(alias, path, aliases, balancer)
			consider(alias, 6, needsBalancer)
			for dot := range len(alias) {
				if alias[dot] == '.' {
					consider("*"+alias[dot:], 4, needsBalancer)
				}
			}
		}
	}
	if bestRank == 0 {
		return &defaultApplication
	}
	return &list[best]
}

var defaultApplication Application

// itemNeedsBalancer reports whether an alias of a context is the name of a site in another balancer, or of
// another site in its own. That site's element can have a secret for its health check.
func (s *State) itemNeedsBalancer(alias string, path Path, aliases []string, balancer string) bool {
	if s.Schema() >= explicitSchema && !s.hasSites(balancer) {
		return s.SiteAt(alias, path) != nil
	}
	return s.IsNameOfAnotherSite(alias, path, aliases, balancer)
}

// MatchingApplications yields the position of each element of shared.applications that has the path
// and whose hosts a virtual host with the aliases in the balancer can serve, in no particular order
// and possibly more than once. The alias "*" matches every host. It does not visit the elements of other
// hosts. Unlike State.Application, it ignores more specific elements, but also omits those of another declared site.
func (s *State) MatchingApplications(path Path, aliases []string, balancer string) iter.Seq[int] {
	return func(yield func(int) bool) {
		hosts, ok := s.applications.Get(string(path))
		if !ok {
			return
		}
		list := s.Settings().Applications
		more := true
		needsBalancer := false
		visit := func(positions []int, _ bool) {
			for _, i := range positions {
				isForAnyBalancer := list[i].Balancer == "" && !needsBalancer
				if more && (isForAnyBalancer || list[i].Balancer == balancer) {
					more = yield(i)
				}
			}
		}
		if slices.Contains(aliases, "*") {
			for positions := range hosts.All() {
				visit(positions, true)
			}
			return
		}
		visit(hosts.Get(""))
		for _, alias := range aliases {
			alias = Lower(alias)
			needsBalancer = s.itemNeedsBalancer(alias, path, aliases, balancer)
			visit(hosts.Get(alias))
			for dot := range len(alias) {
				if alias[dot] == '.' {
					visit(hosts.Get("*" + alias[dot:]))
				}
			}
		}
	}
}

// An applicationIndex maps a context path and then a host, or "" for all hosts, to positions in
// Settings.Applications.
type applicationIndex = cow.Tree[*cow.Tree[[]int]]

func indexApplications(list []Application) applicationIndex {
	index := cow.NewTree[*cow.Tree[[]int]]()
	for i := range list {
		a := &list[i]
		hosts, ok := index.Get(a.Context)
		if !ok {
			hosts = new(cow.NewTree[[]int]())
			index.Put(a.Context, hosts)
		}
		names := a.Hosts
		if len(names) == 0 {
			names = []string{""}
		}
		for _, name := range names {
			positions, _ := hosts.Get(name)
			hosts.Put(name, append(slices.Clip(positions), i))
		}
		hosts.Freeze()
	}
	index.Freeze()
	return index
}
