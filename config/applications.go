package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/idna"

	"github.com/quorate/quorate/fsm"
)

// An Application is an item of shared.applications: the settings of one context. If several items
// match a context, only the most specific one applies.
type Application struct {
	Context          string              `key:"context" also:"path|contexts|path_prefix" rule:"context" doc:"Context path of the application, as its workers register it. /tcp:BALANCER names the TCP workers of a balancer"`
	Hosts            []string            `key:"hosts" also:"host|aliases" rule:"rule_host" doc:"Apply only to virtual hosts with one of these aliases. *.example.org matches subdomains. Omit to match all"`
	Balancer         string              `key:"balancer" rule:"balancer_or_none" doc:"Apply only to the workers of this balancer. Omit to match all"`
	MinWorkers       int                 `key:"min_workers" default:"0" doc:"Fewer available workers are reported as a problem. If set, the application returns 503 instead of 404 when it has no worker"`
	HealthCheck      *HealthCheck        `key:"health_check" also:"health|healthcheck|check" doc:"Active health check of the application on each worker"`
	ConnectCheck     bool                `key:"connect_check" also:"tcp_check" default:"false" doc:"Connect to each TCP worker at upstream.health.interval, even while it is healthy. MySQL and MariaDB block a replica that does that"`
	OutlierDetection bool                `key:"outlier_detection" default:"false" doc:"Temporarily send no new sessions to a worker whose error rate is much higher than that of its peers"`
	SlowStart        time.Duration       `key:"slow_start" also:"slowstart" default:"0s" doc:"Time over which a new or recovered worker's share of new sessions ramps up. 0: no ramp"`
	Balancing        string              `key:"balancing" also:"balance|lb_policy|algorithm" default:"auto" oneof:"auto|round_robin|least_requests|client_hash" doc:"Load-balancing algorithm for new sessions. auto: round-robin that avoids workers that lag; client_hash: a client's address always reaches the same worker"`
	Locality         string              `key:"locality" default:"auto" oneof:"auto|off" doc:"Whether new sessions stay in the zone of their replica. auto: if there are shared.zones; off: use all zones alike"`
	SessionTimeout   time.Duration       `key:"session_timeout" default:"0s" doc:"The application's session timeout, for which quorate drain waits. 0: 30m if the application has shown sessions"`
	AffinityCookie   string              `key:"affinity_cookie" also:"cookie|session_cookie" rule:"own_cookie" doc:"Name of a cookie that quorate sets, for applications whose session IDs contain no route"`
	CookieDomain     string              `key:"affinity_cookie_domain" also:"cookie_domain" rule:"cookie_domain" doc:"Domain attribute of the affinity cookie, for sessions that span subdomains. Omit to limit the cookie to the request's host"`
	RouteCookie      string              `key:"route_cookie" also:"stickysession|sticky_cookie" rule:"own_cookie" doc:"Name of the application's own cookie whose value has the route after a dot, such as AUTH_SESSION_ID. Omit to use the cookie that the application's workers register"`
	Failover         Auto[bool]          `key:"failover" also:"nofailover" doc:"Whether a session can leave its worker's domain. false: return 503 instead; auto: follow shared.affinity.force"`
	WaitWorker       Auto[time.Duration] `key:"wait_worker" doc:"How long requests wait after the application has lost its last worker, in whole seconds. 0s: they fail at once; auto: follow shared.wait_worker"`
	WorkerTLS        WorkerTLS           `key:"worker_tls" also:"tls|upstream_tls" doc:"TLS to the application's HTTPS workers"`
	Protocol         string              `key:"protocol" also:"proto|http2|http_version" default:"auto" oneof:"auto|h2|http/1.1" doc:"Protocol to HTTP and HTTPS workers. auto: HTTP/2 for gRPC calls, and otherwise HTTP/1.1"`
	Concurrency      *Concurrency        `key:"concurrency" also:"maxconn|max_requests|limits" doc:"Limits on the requests in flight, from all replicas together. Further requests are queued, and those with a session go first"`
	Rollout          *Rollout            `key:"rollout" also:"canary" doc:"Defaults for quorate rollout start"`
}

// WorkerTLS overrides upstream.tls for one application.
type WorkerTLS struct {
	Verify string `key:"verify" default:"auto" oneof:"auto|full|ca|none" doc:"Verification of the workers' certificates, for requests and health checks. auto: follow upstream.tls.verify"`
}

// Concurrency limits the requests in flight to one application.
type Concurrency struct {
	PerWorker         int           `key:"per_worker" also:"maxconn|busy_limit" default:"0" max:"1000000" doc:"Maximum number of requests in flight on each worker. 0: no limit"`
	Total             int           `key:"total" default:"0" max:"1000000" doc:"Maximum number of requests in flight on all workers together. 0: no limit"`
	Queue             int           `key:"queue" also:"queue_size|maxqueue" default:"1000" max:"1000000" doc:"Maximum number of waiting requests on each replica. 0: reject immediately"`
	QueueTimeout      time.Duration `key:"queue_timeout" also:"timeout" default:"30s" min:"1ms" doc:"Maximum wait of a request with a session"`
	NewSessionTimeout time.Duration `key:"new_session_timeout" default:"3s" doc:"Maximum wait of a request without a session. 0: reject immediately"`
}

// Rollout holds the defaults for the rollouts of one application.
type Rollout struct {
	Steps            []int          `key:"steps" min:"1" max:"100" doc:"Percentages of new sessions, ending with 100. [100] is blue/green. Omit for [5, 25, 50, 100]"`
	Interval         time.Duration  `key:"interval" default:"5m" doc:"Minimum duration of a step"`
	MinRequests      int            `key:"min_requests" default:"200" doc:"Minimum number of requests to the new version in a step"`
	MaxErrorIncrease Share          `key:"max_error_increase" default:"0.02" doc:"How far the new version's error rate can exceed that of the old one before a rollback"`
	OnFailure        string         `key:"on_failure" default:"drain" oneof:"drain|hold" doc:"What a rollback does to the new version. hold also moves its existing sessions"`
	PreviewClients   []netip.Prefix `key:"preview_clients" doc:"Networks of testers, whose sessions start on the new version even at 0%"`
	PreviewCookie    string         `key:"preview_cookie" rule:"verbatim" doc:"A cookie, as NAME=VALUE, that marks a tester"`
}

// HealthCheck configures the active health check of one application.
type HealthCheck struct {
	Path     string            `key:"path" also:"uri|url" rule:"check_path" doc:"Path to request, including the context path. Can have a query"`
	GRPC     string            `key:"grpc" also:"service" rule:"grpc_service" doc:"Service to check with the gRPC health protocol instead of a path. * checks the whole server"`
	Port     Auto[int]         `key:"port" min:"1" max:"65535" doc:"Port to check, such as a management port. auto: the worker's port"`
	Host     Auto[string]      `key:"host" rule:"server_name" doc:"Host header and TLS server name. auto: one of the worker's aliases, or else its address"`
	Headers  map[string]string `key:"headers" also:"request_headers" rule:"verbatim" doc:"Further request headers, such as X-Forwarded-Proto. Values cannot contain variables"`
	Interval time.Duration     `key:"interval" also:"inter" default:"5s" min:"100ms" doc:"Time between checks"`
	Timeout  time.Duration     `key:"timeout" default:"2s" min:"1ms" doc:"Timeout of one check"`
	Rise     int               `key:"rise" also:"passes" default:"2" min:"1" doc:"Number of consecutive successful checks that return the application on a worker to service"`
	Fall     int               `key:"fall" also:"fails" default:"3" min:"1" doc:"Number of consecutive failed checks that take the application on a worker out of service"`
	Expect   []int             `key:"expect" also:"status" min:"200" max:"599" doc:"Status codes that count as success. Omit to accept 200 to 399"`
}

// checkApplications validates shared.applications, and normalizes its paths and hosts so that they
// can be compared with those of workers.
func (l *loader) checkApplications() {
	list := l.cfg.Shared.Applications
	if len(list) > fsm.MaxApplications {
		l.addError(indexPath("shared.applications", fsm.MaxApplications), "exceeds the limit of "+strconv.Itoa(fsm.MaxApplications)+" applications", "")
		return
	}
	type scope struct{ context, host, balancer string }
	first := map[scope]string{}
	for i := range list {
		a, path := &list[i], indexPath("shared.applications", i)
		l.rejectEmptyList(path+".hosts", len(a.Hosts))
		if expect := path + ".health_check.expect"; l.cfg.positions.contains(expect) && a.HealthCheck != nil && len(a.HealthCheck.Expect) == 0 {
			l.addError(expect, "must not be empty", "omit the setting to accept 200 to 399")
		}
		if h := a.HealthCheck; h != nil {
			if h.GRPC == "" && h.Path == "" && !l.hasError(path+".health_check") {
				l.addError(path+".health_check.path", "must be a path that starts with /", "or set grpc")
			} else if h.GRPC != "" && (h.Path != "" || h.Expect != nil) {
				l.addError(path+".health_check.grpc", "cannot be combined with path or expect", "")
			}
			l.checkHealthHeaders(path+".health_check.headers", path+".health_check.host", h.Headers)
			l.checkMaskedURL(path+".health_check.path", h.Path)
			l.checkMaskedValues(path+".health_check.headers", h.Headers)
		}
		l.checkWaitWorker(path+".wait_worker", a.WaitWorker)
		l.checkTCPApplication(path, a)
		l.checkApplicationCookies(path, a)
		l.checkCookieDomain(path, a)
		if c := a.Concurrency; c != nil && c.PerWorker+c.Total == 0 {
			l.warn(path+".concurrency", "has no effect without per_worker or total")
		}
		if a.Rollout != nil {
			l.checkRollout(path+".rollout", a.Rollout)
		}
		if len(a.Context) > fsm.MaxContext {
			l.addError(path+".context", "must be at most "+strconv.Itoa(fsm.MaxContext)+" bytes", "")
		}
		if l.hasError(path) {
			continue
		}
		if a.Context != "/" {
			a.Context = strings.TrimSuffix(a.Context, "/")
		}
		for k, host := range a.Hosts {
			a.Hosts[k] = canonicalHost(host)
		}
		hosts := a.Hosts
		if len(hosts) == 0 {
			hosts = []string{""}
		}
		for _, host := range hosts {
			s := scope{a.Context, host, a.Balancer}
			if other, ok := first[s]; ok && other != path {
				l.addError(path+".context", "is already configured by "+other, "merge the two items, or give them different hosts or balancers")
				break
			}
			first[s] = path
		}
	}
}

func (l *loader) checkRollout(path string, r *Rollout) {
	if why := fsm.CheckRolloutSteps(r.Steps); why != "" && l.cfg.positions.contains(path+".steps") && !l.hasError(path+".steps") {
		l.addError(path+".steps", why, "")
	}
	if why := fsm.CheckPreviewCookie(r.PreviewCookie); why != "" && r.PreviewCookie != "" {
		l.addError(path+".preview_cookie", why, "")
	}
	if len(r.PreviewClients) > fsm.MaxPreviewClients {
		l.addError(indexPath(path+".preview_clients", fsm.MaxPreviewClients), "exceeds the limit of "+strconv.Itoa(fsm.MaxPreviewClients)+" networks", "")
	}
	if len(r.Steps) == 0 {
		r.Steps = fsm.DefaultRolloutPlan().Steps
	}
}

// canonicalHost returns a valid host in lower case and in Punycode, without a trailing dot.
func canonicalHost(host string) string {
	name, wildcard := strings.CutPrefix(strings.TrimSuffix(strings.ToLower(host), "."), "*.")
	if ascii, err := idna.Lookup.ToASCII(name); err == nil {
		name = ascii
	}
	if wildcard {
		return "*." + name
	}
	return name
}

// checkWaitWorker reports a fraction of a second, which the cluster cannot store.
func (l *loader) checkWaitWorker(path string, wait Auto[time.Duration]) {
	if seconds := int64(wait.Value / time.Second); wait.Value%time.Second != 0 {
		l.refuseChange(path, "must be whole seconds", fmt.Sprintf("write %ds or %ds", seconds, seconds+1))
	}
}
