package proxy

import (
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/route"
)

// A stage is one step of the admission of a request, before a worker is selected. Real requests and
// `quorate why` run the same stages.
type stage struct {
	name string
	// check returns the response that ends the request, or nil to let it continue. It neither writes
	// to the client nor reads the request body, and allocates nothing for an ordinary request. It
	// can block, as authentication does.
	check func(*exchange) *local.Response
	// explain replaces check in `quorate why`, if check has side effects.
	explain func(*exchange, *Inspection) *local.Response
	// outcome describes a response without a cause, for `quorate why`.
	outcome string
	// byRules means that the stage applies only to requests that match a rule.
	byRules bool
}

// admission lists the stages in the order in which they apply.
var admission = [...]stage{
	{name: "own health check", check: checkOwnHealthCheck, outcome: "the request is a health check from this cluster"},
	{name: "ACME challenge", check: checkACMEChallenge, outcome: "the response to a pending ACME challenge"},
	{name: "rule matching", check: matchRules},
	{name: "method", check: checkMethod, outcome: "method not allowed"},
	{name: "final recipient", check: checkFinalRecipient, outcome: "quorate is the final recipient"},
	{name: "ready path", check: checkReadyPath, outcome: "the readiness check of traffic.ready_path"},
	{name: "listener redirect", check: checkListenerRedirect, outcome: "the listener has redirect_to_https"},
	{name: "path", check: checkPath},
	{name: stageRules, byRules: true, check: checkRules},
	{name: "rate limit", byRules: true, check: checkRateLimit, explain: explainRateLimit},
	{name: "forwarding headers", byRules: true, check: overrideOrigin},
	{name: "authentication", byRules: true, check: authenticate, explain: explainAuth},
	{name: "upgrade", check: checkUpgrade, outcome: "the protocol is not supported"},
	{name: "body size", check: checkBodySize},
	{name: "fixed response", byRules: true, check: checkFixedResponse, explain: explainFixedResponse},
	{name: "files", byRules: true, check: checkFiles, explain: explainFiles},
	{name: "header files", byRules: true, check: checkHeaderFiles, explain: explainHeaderFiles},
}

// stageRules identifies the stage whose responses route.Explain describes.
const stageRules = "rules"

// The checks of the stages in three lists, so that a request spends no time on the stages that do not apply to it.
var commonChecks, checksWithRules, checksWithoutRules = splitChecks()

func splitChecks() (common, withRules, withoutRules []func(*exchange) *local.Response) {
	for _, s := range admission {
		switch {
		case s.byRules:
			withRules = append(withRules, s.check)
		case withRules == nil:
			common = append(common, s.check)
		default:
			withRules = append(withRules, s.check)
			withoutRules = append(withoutRules, s.check)
		}
	}
	return common, withRules, withoutRules
}

// admit runs the stages, and returns the response of the first one that ends the request.
func (x *exchange) admit() *local.Response {
	if r := x.runChecks(commonChecks); r != nil {
		return r
	}
	if x.hasRules {
		return x.runChecks(checksWithRules)
	}
	return x.runChecks(checksWithoutRules)
}

func (x *exchange) runChecks(checks []func(*exchange) *local.Response) *local.Response {
	for _, check := range checks {
		if r := check(x); r != nil {
			return r
		}
	}
	return nil
}

func (s *stage) appliesTo(x *exchange) bool { return !s.byRules || x.hasRules }

// matchRules parses the request target and finds the matching rules. It precedes the stages whose
// responses rules can change, so a refused path is left to checkPath.
func matchRules(x *exchange) *local.Response {
	index, t := x.p.index.Load(), x.p.table.Load()
	if x.login.IdentityHeaders = t.IdentityHeaders(); x.login.IdentityHeaders != nil {
		x.req.Fields = x.dropIdentityHeaders(x.req.Fields, x.req.buf)
	}
	if x.scratch, x.badPath = t.ParseTarget(&x.facts, &x.matched, x.req.target(), x.p.cfg.Path, x.scratch); x.badPath != route.None {
		return nil
	}
	if x.login.IdentityHeaders != nil {
		x.login.PublicPath = x.facts.Path
	}
	t.Match(&x.facts, &x.matched)
	x.hasRules = x.matched.Any()
	x.isAsset = isAssetPath(x.facts.Path.Match)
	if x.hasRules {
		x.result.index, x.body.limit = index, x.matched.BodyBytes(x.body.limit)
		x.body.hasRuleLimit = x.matched.BodyBytes(-1) >= 0
	}
	return nil
}

func checkMethod(x *exchange) *local.Response {
	c := &x.p.cfg
	if !c.isDisallowedMethod(x.req.method) {
		return nil
	}
	if slices.Contains(c.DisallowedMethods, x.req.method) { // no setting allows an MCMP method
		x.reportRestriction(restrictMethod, x.req.method)
	}
	return &local.Response{Status: 405, Message: msgMethod, Headers: []string{c.allowHeader()}, Reason: local.BadRequest}
}

// isDisallowedMethod reports whether method is refused with 405. That applies to the configured
// methods and to all MCMP methods, so that messages that a worker mistakenly sends to a traffic
// port are not forwarded to another worker.
func (c *Config) isDisallowedMethod(method string) bool {
	switch method {
	case "GET", "POST", "HEAD", "PUT":
		return slices.Contains(c.DisallowedMethods, method)
	}
	switch strings.ToUpper(method) {
	case "CONFIG", "ENABLE-APP", "DISABLE-APP", "STOP-APP", "REMOVE-APP", "STATUS", "PING", "INFO", "DUMP", "VERSION":
		return true
	}
	return slices.Contains(c.DisallowedMethods, method)
}

// allowHeader returns the Allow header line for a refused method or an OPTIONS request.
func (c *Config) allowHeader() string {
	var list []string
	for _, m := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"} {
		if !c.isDisallowedMethod(m) {
			list = append(list, m)
		}
	}
	return "Allow: " + strings.Join(list, ", ")
}

func checkReadyPath(x *exchange) *local.Response {
	c := &x.p.cfg
	if c.ReadyPath == "" || x.req.path() != c.ReadyPath {
		return nil
	}
	x.result.probe = true
	if c.ReadyPolled != nil {
		c.ReadyPolled(x.peer.Addr)
	}
	var reasons []string
	if c.NotReady != nil {
		reasons = c.NotReady()
	}
	if x.p.shutdown.stopping.Load() && len(reasons) == 0 {
		reasons = []string{"stopping"}
	}
	if len(reasons) > 0 {
		return local.Text(503, "not ready: "+strings.Join(reasons, ", ")+"\n")
	}
	return local.Text(200, "ready\n")
}

func checkListenerRedirect(x *exchange) *local.Response {
	if !x.l.redirect || x.origin.HTTPS || x.matched.SaysHTTPS() {
		return nil
	}
	return redirectToHTTPS(x)
}

func checkPath(x *exchange) *local.Response {
	if x.badPath == route.None {
		return nil
	}
	x.reportRefusedPath(x.badPath)
	return badRequest(errors.New(x.badPath.String()))
}

// checkRules responds to a request that a rule rejects or redirects.
func checkRules(x *exchange) *local.Response {
	var d route.Decision
	if !d.ByRules(&x.facts) {
		return nil
	}
	return refuseByDecision(x, &d)
}

// overrideOrigin makes the X-Forwarded-Proto, -Host and -Port that rules set apply to the other
// forwarding headers too.
func overrideOrigin(x *exchange) *local.Response {
	if to := x.matched.Request; len(to) > 0 {
		v := x.templateValues()
		x.origin.Tell(to.Value("X-Forwarded-Proto", &v), to.Value("X-Forwarded-Host", &v), to.Value("X-Forwarded-Port", &v))
	}
	return nil
}

// checkUpgrade determines the protocol to upgrade to. If none is allowed, the request continues as
// an ordinary one, which an extended CONNECT cannot do (RFC 8441).
func checkUpgrade(x *exchange) *local.Response {
	if x.req.Upgrade.Len() == 0 {
		return nil
	}
	if x.upgrade = allowedUpgrade(x); x.upgrade != "" || !x.downstream.multiplexed() {
		return nil
	}
	return &local.Response{Status: 501, Message: "This protocol is not supported."}
}

func checkBodySize(x *exchange) *local.Response {
	if x.body.limit <= 0 || x.req.Length <= x.body.limit {
		return nil
	}
	return refuseBody(errBodyTooLarge)
}
