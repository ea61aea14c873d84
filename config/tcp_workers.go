package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// The keys that apply to connections. A new key is refused for TCP until it is listed here.
var (
	tcpWorkerKeys      = []string{"name", "url", "balancer", "domain", "zone", "load"}
	tcpApplicationKeys = []string{"context", "balancer", "min_workers", "health_check", "connect_check", "slow_start", "balancing", "locality", "rollout"}
)

// IsTCP reports whether the worker receives connections instead of requests.
func (w *Worker) IsTCP() bool {
	scheme, _, _ := w.Address()
	return scheme == fsm.TypeTCP
}

// ContextPaths returns the paths of the worker's applications. That of a TCP worker follows from its balancer.
func (w *Worker) ContextPaths() []string {
	if w.IsTCP() {
		return []string{string(fsm.TCPPath(w.Balancer))}
	}
	return w.Contexts
}

// checkTCPWorker checks what depends on whether a static worker is a TCP worker.
func (l *loader) checkTCPWorker(item string, w *Worker) {
	if !w.IsTCP() {
		if at := slices.IndexFunc(w.Contexts, func(path string) bool { return fsm.Path(path).IsTCP() }); at >= 0 {
			l.addError(indexPath(item+".contexts", at), "is the name of TCP workers", "omit it, and give the worker a tcp:// URL and a balancer")
		}
		return
	}
	if w.Balancer == "" {
		l.addError(item+".balancer", "is required for a TCP worker", "use the balancer that its listener names")
	}
	l.refuseHTTPKeys(item, *w, tcpWorkerKeys, "remove it: a TCP worker receives the connections of the listeners that name its balancer")
}

// checkTCPApplication checks an item of shared.applications, if it is for TCP workers.
func (l *loader) checkTCPApplication(item string, a *Application) {
	balancer, isTCP := fsm.Path(strings.TrimSuffix(a.Context, "/")).TCPBalancer()
	if !isTCP {
		if a.ConnectCheck {
			l.addError(item+".connect_check", "applies only to TCP workers", "remove it: upstream.health checks all other workers")
		}
		return
	}
	if !isBalancer(balancer) {
		l.addError(item+".context", "must end with the name of a balancer, in lower case", "for example, /tcp:mqtt")
	} else if a.Balancer != "" && a.Balancer != balancer {
		l.addError(item+".balancer", "contradicts the context "+a.Context, "remove it")
	}
	l.refuseHTTPKeys(item, *a, tcpApplicationKeys, "remove it: "+a.Context+" receives connections, not requests")
	if a.HealthCheck != nil && !a.HealthCheck.Port.Given {
		l.addError(item+".health_check.port", "is required for TCP workers, because the check sends HTTP",
			"set the port of their HTTP status page, or replace health_check with connect_check: true")
	}
	if a.Rollout != nil && a.Rollout.PreviewCookie != "" {
		l.addError(item+".rollout.preview_cookie", onlyForHTTP, "use preview_clients")
	}
}

// warnOfUnmatchedTCPListeners warns of a TCP listener without static workers beside static TCP workers without a
// listener. Either alone is normal, because workers can register, and other replicas can have other listeners.
func (l *loader) warnOfUnmatchedTCPListeners() {
	listeners, workers := l.cfg.Traffic.Listeners, l.cfg.Shared.Workers
	unreached := slices.IndexFunc(workers, func(w Worker) bool {
		return w.IsTCP() && !slices.ContainsFunc(listeners, func(x TrafficListener) bool { return x.Balancer == w.Balancer })
	})
	if unreached < 0 {
		return
	}
	for i, x := range listeners {
		if x.IsTCP() && !slices.ContainsFunc(workers, func(w Worker) bool { return w.IsTCP() && w.Balancer == x.Balancer }) {
			l.warn(indexPath("traffic.listeners", i)+".balancer",
				"no TCP worker in shared.workers has this balancer, and no listener has "+workers[unreached].Balancer+"; check the spelling of both")
		}
	}
}

const onlyForHTTP = "applies only to HTTP"

// refuseHTTPKeys refuses the other keys of a list item unless they have their defaults, which a printed
// configuration contains.
func (l *loader) refuseHTTPKeys(item string, section any, allowed []string, advice string) {
	values := reflect.ValueOf(section)
	defaults := newSection(values.Type())
	for _, f := range fieldsOf(values.Type()) {
		value := values.FieldByIndex(f.index)
		isEmptyList := isList(f.typ) && value.Len() == 0
		isDefault := isEmptyList || reflect.DeepEqual(value.Interface(), defaults.FieldByIndex(f.index).Interface())
		if !isDefault && !slices.Contains(allowed, f.name) {
			l.addError(joinPath(item, f.name), onlyForHTTP, advice)
		}
	}
}
