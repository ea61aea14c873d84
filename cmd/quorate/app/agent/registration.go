package agent

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/mcmp/client"
)

// The methods that set the status of the contexts.
const (
	enableApp  = "ENABLE-APP"
	disableApp = "DISABLE-APP"
	stopApp    = "STOP-APP"
)

// A registration keeps the replicas informed about a worker.
//
// Every replica receives every message, because it applies the message itself if it has no quorum.
// The messages go out in rounds, and a round ends only when all replicas have responded or timed out, so
// the log has the changes in order. A replica that fails leaves the rounds, and receives only PING until it
// responds. Each round repeats the complete state, which repairs a lost or late message.
//
// ENABLE-APP is the exception: a rollout takes it for a new deployment, and ends the drain of a version that
// has lost. It is therefore repeated only to a replica whose INFO does not list the contexts as enabled.
type registration struct {
	cfg *Config
	warnings
	relink   func(base string, delay time.Duration) // dials until the replica responds
	arrivals chan *link
	linked   chan struct{} // signals an arrival

	links      []*link
	host       string
	registered bool // the route belongs to this agent
	enabled    bool // a replica has accepted ENABLE-APP, and no other status has been sent since
}

const relinkInterval = 2 * time.Second

// newRegistration contacts the replicas in the background until ctx is done.
func newRegistration(ctx context.Context, c *Config, tasks *sync.WaitGroup) *registration {
	r := &registration{cfg: c, log: c.Log, logged: map[string]time.Time{}, host: c.Host,
		arrivals: make(chan *link, len(c.Replicas)), linked: make(chan struct{}, 1)}
	r.relink = func(base string, delay time.Duration) {
		tasks.Go(func() {
			for ; syncutil.Sleep(ctx, delay) == nil; delay = relinkInterval {
				l, err := dialLink(ctx, c, base)
				if _, denied := errors.AsType[denial](err); denied { // one message for all replicas
					r.warn(err.Error(), "access denied; "+adviceFor(err), "replica", base, "error", err)
				} else if err != nil && ctx.Err() == nil {
					r.warn(base, "cannot reach a replica; "+adviceFor(err), "replica", base, "error", err)
				} else if err == nil {
					if r.resolve(base) {
						c.Log.Info("the replica responds", "replica", base)
					}
					r.arrivals <- l
					notify(r.linked)
					return
				}
			}
		})
	}
	for _, base := range c.Replicas {
		r.relink(base, 0)
	}
	return r
}

// notify signals a channel of capacity 1 without waiting.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// round calls send concurrently for each replica that is up, and returns the errors.
func (r *registration) round(ctx context.Context, send func(*link) error) []error {
	if len(r.arrivals) > 0 && r.cfg.Host == "" {
		keepsHost := r.registered && isLocal(r.host)
		if !keepsHost {
			r.host = cmp.Or(localAddress(ctx, r.cfg.Replicas), r.host)
		}
	}
	for len(r.arrivals) > 0 {
		r.links = append(r.links, <-r.arrivals)
	}
	errs := make([]error, len(r.links))
	var all sync.WaitGroup
	for i, l := range r.links {
		all.Go(func() { errs[i] = send(l) })
	}
	all.Wait()
	var up []*link
	for i, l := range r.links {
		if errs[i] == nil || isRejection(errs[i]) || ctx.Err() != nil {
			up = append(up, l)
		} else {
			l.transport.CloseIdleConnections()
			r.relink(l.base, relinkInterval/10)
		}
	}
	r.links = up
	return errs
}

func isRejection(err error) bool { return errors.As(err, new(rejection)) }

// isConflict reports whether another worker has this worker's route or address.
func isConflict(err error) bool {
	return isRejection(err) && strings.Contains(err.Error(), "already exist")
}

// isLocal reports whether this host still has an IP address.
func isLocal(address string) bool {
	conn, err := net.ListenPacket("udp", net.JoinHostPort(address, "0"))
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// localAddress returns the address from which this host reaches the replicas, or "".
func localAddress(ctx context.Context, replicas []string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	local := make([]net.IP, len(replicas))
	var all sync.WaitGroup
	for i, base := range replicas {
		all.Go(func() {
			_, hostPort, _ := strings.Cut(base, "://")
			if conn, err := dnscache.System.Dial(ctx, "udp", hostPort); err == nil { // only selects a route
				local[i] = conn.LocalAddr().(*net.UDPAddr).IP
				conn.Close()
			}
		})
	}
	all.Wait()
	return preferredAddress(local)
}

// preferredAddress returns one of the addresses that are not nil, or "". It prefers the first that
// is not a loopback address, because all replicas must be able to use it.
func preferredAddress(local []net.IP) (address string) {
	for _, ip := range slices.Backward(local) {
		if ip != nil && (address == "" || !ip.IsLoopback()) {
			address = ip.String()
		}
	}
	return address
}

// An outcome holds the responses of one or all replicas in a round.
type outcome struct {
	accepted  bool          // a replica has accepted CONFIG
	confirmed bool          // a replica has accepted the status of the contexts
	failed    bool          // a replica has rejected a message, or cannot reach the application
	requests  int           // in flight, after STOP-APP
	idle      time.Duration // after DISABLE-APP
	idleKnown bool
}

// A report is the state of the worker that a round sends.
type report struct {
	method         string // sets the status of the contexts
	load           int
	precedesEnable bool // the report only prepares for ENABLE-APP, so it leaves enabled contexts alone
}

// sync registers the worker where necessary, and reports the status of its contexts and its load factor.
func (r *registration) sync(ctx context.Context, method string, load int) (all outcome) {
	wasRegistered := r.registered
	if method == enableApp && !r.enabled && len(r.cfg.Replicas) > 1 {
		all = r.enableInTwoRounds(ctx, load)
	} else {
		all = r.sendReport(ctx, report{method: method, load: load})
	}
	if all.accepted && !wasRegistered {
		r.cfg.Log.Info("registered", "address", r.address(), "contexts", strings.Join(r.cfg.Contexts, ","))
	}
	return all
}

// enableInTwoRounds puts the contexts into service. A replica starts sessions on the worker as soon as it has
// applied ENABLE-APP and STATUS, and one that lags would move them to another worker. A round with DISABLE-APP
// therefore comes first. After it, every replica routes the worker's sessions, but none has started one.
func (r *registration) enableInTwoRounds(ctx context.Context, load int) outcome {
	prepared := r.sendReport(ctx, report{method: disableApp, load: load, precedesEnable: true})
	if !prepared.confirmed {
		return prepared
	}
	all := r.sendReport(ctx, report{method: enableApp, load: load})
	if prepared.accepted { // as within one round, that outweighs a conflict at another replica
		all.accepted, r.registered = true, true
	}
	return all
}

// sendReport sends one round.
func (r *registration) sendReport(ctx context.Context, rep report) (all outcome) {
	var mu sync.Mutex
	errs := r.round(ctx, func(l *link) (err error) {
		var o outcome
		for range 2 { // a rejection usually prompts the worker to register again
			o, err = r.syncLink(ctx, l, rep)
			if !isRejection(err) || isConflict(err) {
				break
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if o.idleKnown && (!all.idleKnown || o.idle < all.idle) {
			all.idle, all.idleKnown = o.idle, true
		}
		all.accepted = all.accepted || o.accepted
		all.confirmed = all.confirmed || o.confirmed
		all.failed = all.failed || o.failed || isRejection(err)
		all.requests = max(all.requests, o.requests)
		return err
	})
	r.enabled = rep.method == enableApp && (r.enabled || all.confirmed)
	stillRegistered := r.registered && !slices.ContainsFunc(errs, isConflict)
	r.registered = all.accepted || stillRegistered
	if !r.registered {
		for _, l := range r.links {
			l.configured = false
		}
	}
	for _, err := range errs {
		switch {
		case isConflict(err) && strings.Contains(err.Error(), "JVMRoute"):
			r.warn(err.Error(), "another worker has this name; unless it has just stopped, change --name", "error", err)
		case isConflict(err):
			r.warn(err.Error(), "another worker has this address; unless it has just stopped, change --host or --port", "address", r.address(), "error", err)
		case isRejection(err):
			r.warn(err.Error(), "a replica has rejected a message", "error", err)
		}
	}
	return all
}

func (r *registration) address() string {
	return r.cfg.Scheme + "://" + net.JoinHostPort(r.host, strconv.Itoa(r.cfg.Port))
}

func (r *registration) syncLink(ctx context.Context, l *link, rep report) (o outcome, err error) {
	defer func() { l.configured = err == nil }()
	method := rep.method
	enables := method == enableApp || rep.precedesEnable
	statusDue := enables || !l.configured || time.Since(l.lastStatus) >= r.cfg.StatusInterval/2
	var node client.InfoNode
	if l.configured && statusDue { // another worker can take over the route of an unreachable one
		node, err = l.info(ctx)
		if err != nil {
			return o, err
		}
		l.configured = node.Field("Port") == strconv.Itoa(r.cfg.Port) && (r.host == "" || strings.Trim(node.Field("Host"), "[]") == r.host)
	}
	if !l.configured {
		node, err = r.configure(ctx, l)
		o.accepted = err == nil
		// Without a quorum, a replica still withdraws the contexts of a worker that it knows.
		if err != nil {
			canStillWithdraw := r.registered && isRejection(err) && !isConflict(err)
			if !canStillWithdraw {
				return o, err
			}
		}
	}
	if rep.precedesEnable && hasEnabledContext(node) {
		o.confirmed = true
		return o, nil
	}
	isKnown := method == enableApp && r.enabled && r.isEnabledIn(node)
	for i := 0; i < len(r.cfg.Contexts) && !isKnown; i++ { // STOP-APP counts the requests of only its first context
		fields := appFields(r.cfg.Aliases, r.cfg.Contexts[i:])
		if method == disableApp && r.cfg.Idle > 0 && !rep.precedesEnable {
			fields.Set("ReportIdle", "yes")
		}
		body, err := l.send(ctx, method, "/", fields)
		if err != nil {
			return o, err
		}
		if ms, err := strconv.ParseInt(responseField(body, "Idle"), 10, 64); err == nil {
			o.idle, o.idleKnown = time.Duration(ms)*time.Millisecond, true
		}
		if method != stopApp {
			break
		}
		n, _ := strconv.Atoi(responseField(body, "Requests"))
		o.requests += n
	}
	o.confirmed = true
	if err != nil || !statusDue {
		return o, err
	}
	l.lastStatus = time.Now()
	body, err := l.send(ctx, "STATUS", "/", url.Values{"Load": {strconv.Itoa(rep.load)}})
	if o.failed = method == enableApp && responseField(body, "State") == "NOTOK"; !o.failed {
		l.notOK = 0
	} else if l.notOK++; l.notOK >= 3 { // the first requests to a JVM can be slow
		r.warn("NOTOK", "a replica cannot reach the application; check --host, --port and --scheme, and the address on which the application listens",
			"replica", l.base, "address", r.address())
	}
	return o, err
}

// isEnabledIn reports whether a replica's view of the worker has all contexts enabled under all aliases.
func (r *registration) isEnabledIn(node client.InfoNode) bool {
	for _, alias := range r.cfg.Aliases {
		i := slices.IndexFunc(node.VHosts, func(v client.InfoVHost) bool {
			return slices.ContainsFunc(v.Aliases, func(listed string) bool { return strings.EqualFold(listed, alias) })
		})
		for _, path := range r.cfg.Contexts {
			if i < 0 || !slices.Contains(node.VHosts[i].Contexts, client.InfoContext{Path: path, Status: client.Enabled}) {
				return false
			}
		}
	}
	return true
}

func hasEnabledContext(node client.InfoNode) bool {
	isEnabled := func(c client.InfoContext) bool { return c.Status == client.Enabled }
	return slices.ContainsFunc(node.VHosts, func(v client.InfoVHost) bool { return slices.ContainsFunc(v.Contexts, isEnabled) })
}

func appFields(aliases, contexts []string) url.Values {
	return url.Values{"Alias": {strings.Join(aliases, ",")}, "Context": {strings.Join(contexts, ",")}}
}

// configure sends CONFIG, and removes the contexts that remain of an earlier registration with other flags.
// It returns the replica's view of the worker, which is empty after an error or a removal.
func (r *registration) configure(ctx context.Context, l *link) (client.InfoNode, error) {
	c := r.cfg
	fields := url.Values{"Host": {cmp.Or(r.host, "0.0.0.0")}, "Port": {strconv.Itoa(c.Port)}, "Type": {c.Scheme}, "Balancer": {c.Balancer}, "Domain": {c.Domain},
		"Zone": {c.Zone}, "StickySessionForce": {"no"}, "KeepBalancer": {"yes"}}
	maps.DeleteFunc(fields, func(_ string, v []string) bool { return v[0] == "" })
	if _, err := l.send(ctx, "CONFIG", "/", fields); err != nil {
		if isConflict(err) {
			// The replica checks the route's previous address. If that fails, the next CONFIG replaces it.
			_, _ = l.send(ctx, "PING", "/", url.Values{})
		}
		return client.InfoNode{}, err
	}
	node, err := l.info(ctx)
	for _, v := range node.VHosts {
		otherHost := slices.ContainsFunc(v.Aliases, func(alias string) bool { return !slices.Contains(c.Aliases, strings.ToLower(alias)) })
		for _, x := range v.Contexts {
			if err == nil && (otherHost || !slices.Contains(c.Contexts, x.Path)) {
				_, err = l.send(ctx, "REMOVE-APP", "/", appFields(v.Aliases, []string{x.Path}))
				node = client.InfoNode{}
			}
		}
	}
	return node, err
}

const lastTimeout = 2 * time.Second

// sendLast sends the agent's last message if the worker is registered, and reports whether a replica has accepted it.
func (r *registration) sendLast(ctx context.Context, method, target string, fields url.Values) bool {
	ctx, cancel := context.WithTimeout(ctx, lastTimeout)
	defer cancel()
	return r.registered && slices.Contains(r.round(ctx, func(l *link) error {
		_, err := l.send(ctx, method, target, fields)
		return err
	}), nil)
}

// closeLinks closes the connections to the replicas.
func (r *registration) closeLinks() {
	for len(r.arrivals) > 0 {
		r.links = append(r.links, <-r.arrivals)
	}
	for _, l := range r.links {
		l.transport.CloseIdleConnections()
	}
}
