package problem

import "github.com/quorate/quorate/internal/worker/outcome"

// Causes of problems, as returned by `GET /api/v1/status`. Those of ApplicationFailing are CauseHostClaimed and the names of outcomes.
const (
	CauseHeld        = "held"
	CauseStopped     = "stopped"
	CauseDown        = "down"
	CauseCutOff      = "cut_off"
	CauseNotLive     = "not_live"
	CauseLost        = "lost"
	CauseMissing     = "missing"
	CauseMisrouted   = "misrouted"
	CauseVacantSite  = "vacant_site"
	CauseExpired     = "expired"
	CauseOnlySite    = "only_site"
	CauseHostClaimed = "host_claimed"
	CauseInDemand    = "in_demand"
)

const (
	listFailed    = "Run `quorate requests --context PATH --outcome failed` to see the failed requests."
	findHang      = "Run `quorate requests --context PATH --in-flight` to see which requests hang, and check what the workers wait for, such as a database."
	holdIfPlanned = "If it is out of service on purpose, run `quorate hold --context PATH`."
)

// causes refines the kinds. A known cause replaces the remedy, and can add an effect on clients. If an operator may
// have intended the situation, the remedy also says how to end the problem without a repair.
var causes = []struct {
	code, cause string
	effect      effect
	do, change  string
}{
	{NoUsableWorker, CauseHeld, noEffect, "A worker of the application is drained or held.", "End that with `quorate release WORKER`. If the application is out of service on purpose, run `quorate hold --context PATH`."},
	{NoUsableWorker, CauseStopped, noEffect, "Start or enable the application on its workers. With `quorate agent`, see why its readiness check fails.", holdIfPlanned},
	{NoUsableWorker, CauseNotLive, noEffect, "Start or enable a worker of the live version, which `quorate rollout status` names.", "To use the workers that are running instead, name them with `quorate rollout set-live`."},
	{NoUsableWorker, CauseDown, noEffect, "Run `quorate why URL` to see what is wrong with the application's workers, and restore one.", holdIfPlanned},
	{NoUsableWorker, CauseCutOff, noEffect, "Other replicas reach the workers. Check the routes and firewalls between that replica and the workers.", ""},
	{NoUsableWorker, CauseLost, noEffect, "Start a worker that has the application.", "If it is permanently gone, run `quorate contexts forget PATH`."},
	{NoUsableWorker, CauseMissing, noEffect, "Start a worker that has the application.", "If it is permanently gone, delete its `min_workers` with `quorate config apply`."},
	{NoUsableWorker, CauseVacantSite, noEffect, "Start a worker in the site's balancer. If one is running, `quorate contexts` shows its balancer and whether a site routes to it. If its context is outside the site's path, change the context (`--context`), or add a rule with `replace_prefix`.", "If the site is permanently gone, delete it from `shared.sites` with `quorate config apply`."},
	{NoUsableWorker, CauseMisrouted, noEffect, "Run `quorate why URL` to see the rule, and deploy the application in its balancer.", "Or correct the rule with `quorate config apply`."},

	{ApplicationFailing, outcome.NoResponse.String(), noEffect, findHang + " If none hangs, run `quorate requests --context PATH --outcome failed`.", ""},
	{ApplicationFailing, outcome.Abandoned.String(), noEffect, findHang, ""},
	{ApplicationFailing, outcome.Hung.String(), noEffect, findHang, ""},
	{ApplicationFailing, outcome.Incomplete.String(), noEffect, listFailed + " Search the application's log for errors that occur after a response has begun.", ""},
	{ApplicationFailing, outcome.NotConnected.String(), noEffect, listFailed + " Check the workers' connectors, and the network between the replicas and the workers.", ""},
	{ApplicationFailing, outcome.Overloaded.String(), noEffect, listFailed + " Find out why the application responds slowly, add workers, or raise the limit that rejects them.", ""},
	{ApplicationFailing, outcome.NoFailover.String(), noEffect, listFailed + " Restore the worker of their sessions, or allow failover with `stickySessionForce=false` on the workers.", ""},
	{ApplicationFailing, outcome.ProxyError.String(), noEffect, listFailed + " The workers are not the cause: check the authentication service and the files that the application's rules use.", ""},
	{ApplicationFailing, outcome.Vanished.String(), noEffect, "Deploy the application again. If a deployment has failed, the worker's log says why.",
		"If the application is retired, add a `reject` or `redirect` rule for its host and path with `quorate config apply`."},
	{ApplicationFailing, CauseHostClaimed, noEffect, "Workers of another application have registered the host name as an alias. Add it to this application's workers too.",
		"Or give them their own balancer, and declare the site in `shared.sites` with `quorate config apply`."},

	{HostUnregistered, CauseOnlySite, onClients, "Start a worker with that alias. If the site is retired, add a `reject` or `redirect` rule for the host.",
		"If the running workers are meant to serve the name, run `quorate hosts forget HOST`."},

	{TCPWorkersMissing, CauseInDemand, onClients, "Clients are trying to connect. Start or add a TCP worker in that balancer, or correct `balancer` of the listener.", holdIfPlanned},

	{CertificateExpires, CauseExpired, onClients, "Replace the file with a chain in which no certificate has expired. The replica reloads it within two seconds. If the file is no longer needed, delete it from the configuration and run `quorate reload`.", ""},
	{ACMENoCertificate, CauseExpired, onClients, "Correct what keeps the certificate from being renewed.", "Then run `quorate certificates renew HOST`. If the host is retired, delete it from `shared.acme.hosts` with `quorate config apply`."},
}

// For is like Of, but takes the problem's cause into account, which can be empty or unknown.
func For(code, cause string) Kind {
	k := Of(code)
	for _, c := range causes {
		if c.code == code && c.cause == cause {
			k.effect |= c.effect
			k.Do, k.Change = c.do, c.change
		}
	}
	return k
}
