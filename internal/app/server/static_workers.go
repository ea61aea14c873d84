package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/raftnode"
)

// A static worker does not use MCMP. An operator registers it with `quorate workers add` or in
// shared.workers. In the Raft log it is one entry with CONFIG, ENABLE-APP and STATUS commands.

// everyHost is the alias of a worker that serves all hosts.
const everyHost = "*"

// registrationCommands returns the commands that register or update the static worker w. The "was"
// argument is the worker's current record, or nil if the worker is new.
func registrationCommands(w config.Worker, was *fsm.Node) []fsm.Command {
	w = w.Canonical("")
	scheme, host, port := w.Address()
	route, hosts := fsm.JVMRoute(w.Name), w.Hosts
	if len(hosts) == 0 {
		hosts = []string{everyHost}
	}
	var paths []fsm.Path
	for _, c := range w.Contexts {
		paths = append(paths, fsm.Path(c))
	}
	cmds := []fsm.Command{{Op: fsm.OpConfig, Route: route, Gone: []fsm.JVMRoute{route}, Config: &fsm.NodeConfig{
		Fixed: true, Type: scheme, Host: host, Port: port, Balancer: w.Balancer, Domain: w.Domain,
		Cookie: w.SessionCookie, Timeout: w.ResponseTimeout.Milliseconds(),
		Ping: 10_000, TTL: 60_000, Smax: -1, FlushWait: 10, Sticky: true, PathParam: "jsessionid", MaxAttempts: 1,
	}}}
	if was != nil {
		for _, v := range was.VHosts {
			var gone []fsm.Path
			for _, c := range v.Contexts {
				if !slices.Equal(v.Aliases, hosts) || !slices.Contains(paths, c.Path) {
					gone = append(gone, c.Path)
				}
			}
			if len(gone) > 0 {
				cmds = append(cmds, fsm.Command{Op: fsm.OpRemove, Route: route, Aliases: v.Aliases, Contexts: gone})
			}
		}
	}
	return append(cmds,
		fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: hosts, Contexts: paths},
		fsm.Command{Op: fsm.OpStatus, Route: route, Load: w.Load})
}

// staticWorkers returns the static workers of a state in their configuration form, by name.
func staticWorkers(s *fsm.State, defaultBalancer string) map[string]config.Worker {
	return staticWorkersOf(s.Nodes(), defaultBalancer)
}

// staticWorkersOf is like staticWorkers for a subset of the nodes.
func staticWorkersOf(nodes []*fsm.Node, defaultBalancer string) map[string]config.Worker {
	all := map[string]config.Worker{}
	for _, n := range nodes {
		c := &n.Config
		if n.Removed != 0 || !c.Fixed {
			continue
		}
		w := config.Worker{Name: string(n.Route), URL: c.URL(), Balancer: c.Balancer, Domain: c.Domain, Load: n.Load,
			SessionCookie: c.Cookie, ResponseTimeout: time.Duration(c.Timeout) * time.Millisecond}
		for _, v := range n.VHosts {
			for _, k := range v.Contexts {
				w.Contexts = append(w.Contexts, string(k.Path))
			}
			if !slices.Contains(v.Aliases, everyHost) {
				w.Hosts = append(w.Hosts, v.Aliases...)
			}
		}
		all[w.Name] = w.Canonical(defaultBalancer)
	}
	return all
}

// sortedWorkers returns the workers sorted by name, so that two lists can be compared.
func sortedWorkers(all map[string]config.Worker) (list []config.Worker) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[name])
	}
	return list
}

// configuredWorkers returns configured workers in the same form as staticWorkers. defaultBalancer
// must be the cluster's default balancer.
func configuredWorkers(list []config.Worker, defaultBalancer string) map[string]config.Worker {
	all := map[string]config.Worker{}
	for _, w := range list {
		all[w.Name] = w.Canonical(defaultBalancer)
	}
	return all
}

// sameWorker reports whether two workers in canonical form are equal.
func sameWorker(a, b config.Worker) bool { return a.String() == b.String() }

// planStaticWorkers returns the commands that make the static workers in the state match
// shared.workers in the configuration text, and the resulting changes. It returns nothing if
// shared.workers is absent. The "next" argument holds the settings that are applied in the same
// change.
func (o operator) planStaticWorkers(text []byte, now *fsm.State, next *fsm.Settings) (cmds []fsm.Command, changes []admin.SettingChange, err error) {
	conf, err := config.LoadSent("body", text)
	if err != nil || !conf.Given("shared.workers") {
		return nil, nil, err
	}
	are, wanted := staticWorkers(now, next.DefaultBalancer), configuredWorkers(conf.Shared.Workers, next.DefaultBalancer)
	change := func(name, from, to string) {
		changes = append(changes, admin.SettingChange{Key: "shared.workers[" + name + "]", From: cmp.Or(from, "none"), To: cmp.Or(to, "none")})
	}
	for _, w := range sortedWorkers(are) {
		if _, stays := wanted[w.Name]; !stays {
			change(w.Name, w.String(), "")
			cmds = append(cmds, fsm.Command{Op: fsm.OpDrop, Route: fsm.JVMRoute(w.Name), Reason: "not in shared.workers"})
		}
	}
	for _, w := range conf.Shared.Workers {
		is, known := are[w.Name]
		w = wanted[w.Name]
		switch {
		case !known:
			change(w.Name, "", w.String())
		case !sameWorker(is, w):
			change(w.Name, is.String(), w.String())
		default:
			continue
		}
		cmds = append(cmds, registrationCommands(w, now.Node(fsm.JVMRoute(w.Name)))...)
	}
	if len(cmds) > 0 { // check limits only if workers change, so that lowering a limit keeps the registered ones
		if err := checkWorkerLimits(conf, config.SharedLimits{Workers: next.MaxWorkers, AliasesPerWorker: next.MaxAliases, ContextsPerWorker: next.MaxContexts}); err != nil {
			return nil, nil, invalidKeyError(err)
		}
	}
	return cmds, changes, nil
}

// addStaticWorker registers or updates the static worker described by item, an element of
// shared.workers.
func (o operator) addStaticWorker(ctx context.Context, item []byte, replace bool, by, source string) (admin.Added, error) {
	w, err := config.LoadWorker(item)
	if err != nil {
		return admin.Added{}, invalidKeyError(err)
	}
	now, _, err := o.read(ctx)
	if err != nil {
		return admin.Added{}, err
	}
	balancer := now.Settings().DefaultBalancer
	w = w.Canonical(balancer)
	out := admin.Added{Route: w.Name, URL: w.URL, Contexts: w.Contexts, FileDiffers: fileDiffers(o.latestCfg(), w, balancer), Also: []string{}}
	all := staticWorkersOf(relatedNodes(now, w), balancer)
	is, known := all[w.Name]
	var cookie *config.Worker // a worker in the same balancer that uses a different cookie
	for _, other := range sortedWorkers(all) {
		if other.Name == w.Name {
			continue
		}
		if w.Shares(&other) {
			out.Also = append(out.Also, other.Name)
		}
		if other.Balancer == w.Balancer && w.SessionCookie != "" && other.SessionCookie != "" && other.SessionCookie != w.SessionCookie {
			cookie = &other
		}
	}
	switch {
	case known && sameWorker(is, w):
	case known && !replace:
		return out, &admin.Refused{Detail: fmt.Sprintf("%s already exists with the URL %s. To change it, use --replace (API: ?replace=true)", w.Name, is.URL)}
	case cookie != nil:
		return out, &admin.Refused{Detail: fmt.Sprintf("this balancer uses the session cookie %s, set by worker %s: use the same cookie or a different balancer", cookie.SessionCookie, cookie.Name)}
	default:
		if err := o.checkConflicts(ctx, now, w); err != nil {
			return out, err
		}
		if out.Index, err = o.proposeAtomically(ctx, now, registrationCommands(w, now.Node(fsm.JVMRoute(w.Name))), by, source, false); err != nil {
			return out, err
		}
		out.Replaced = known
	}
	if out.Trouble = o.probeWorker(ctx, fsm.JVMRoute(w.Name)); o.needsTLS(ctx, w) {
		out.Trouble = w.URL + " expects TLS: its URL must start with https://"
	}
	return out, nil
}

// relatedNodes returns the nodes that can conflict with w: those with its name, its address or another affinity cookie.
func relatedNodes(s *fsm.State, w config.Worker) []*fsm.Node {
	_, host, port := w.Address()
	return slices.DeleteFunc(s.Nodes(), func(n *fsm.Node) bool {
		c := &n.Config
		sameAddress := c.Port == port && strings.EqualFold(c.Host, host)
		otherCookie := w.SessionCookie != "" && c.Cookie != "" && c.Cookie != w.SessionCookie
		return string(n.Route) != w.Name && !sameAddress && !otherCookie
	})
}

// fileDiffers reports whether a configuration sets shared.workers but omits w or defines it
// differently.
func fileDiffers(c *config.Config, w config.Worker, defaultBalancer string) bool {
	i := slices.IndexFunc(c.Shared.Workers, func(in config.Worker) bool { return in.Name == w.Name })
	return c.Given("shared.workers") && (i < 0 || !sameWorker(c.Shared.Workers[i].Canonical(defaultBalancer), w))
}

// invalidKeyError converts a configuration error to an InvalidRequestError for its first invalid
// key.
func invalidKeyError(err error) error {
	bad := admin.InvalidRequestError{Err: err}
	if all, ok := errors.AsType[config.Errors](err); ok {
		first := all.List[0]
		bad.Field = first.Key
		bad.Err = errors.New(first.Message())
	}
	return bad
}

// checkConflicts returns an error if the name or address of w belongs to an MCMP worker, or if the
// address belongs to a replica.
func (o operator) checkConflicts(ctx context.Context, now *fsm.State, w config.Worker) error {
	scheme, host, port := w.Address()
	for _, n := range now.Nodes() {
		if n.Removed != 0 || n.Config.Fixed {
			continue
		}
		at := n.Config.URL()
		switch {
		case string(n.Route) == w.Name:
			return &admin.Refused{Detail: fmt.Sprintf("%s is already registered through MCMP, from %s. Choose another name, or stop and remove that worker", w.Name, at)}
		case n.Config.Port == port && strings.EqualFold(n.Config.Host, host):
			return &admin.Refused{Detail: fmt.Sprintf("%s has registered %s through MCMP, so that address already receives requests", n.Route, at)}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := o.proxy.CheckAddress(ctx, scheme, host, port); health.IsReplica(err) {
		return &admin.Refused{Detail: err.Error()}
	}
	return nil
}

// probeWorker returns why this replica cannot reach a worker, or "" if it can.
func (o operator) probeWorker(ctx context.Context, r fsm.JVMRoute) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_ = o.proxy.Check(ctx, r) // ignore the error; Reachable reports the result below
	if ok, err := o.proxy.Reachable(r); !ok && err != nil {
		return o.name + " cannot reach it: " + health.Cause(err)
	}
	return ""
}

// needsTLS reports whether a worker expects TLS although its URL has the scheme http.
func (o operator) needsTLS(ctx context.Context, w config.Worker) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	scheme, host, port := w.Address()
	return scheme == "http" && o.proxy.NeedsTLS(ctx, host, port)
}

// dependsOnSchema reports whether the newest schema version would accept the commands or refuse
// them for a different reason. If not, there is no point in waiting for a schema upgrade before
// returning the refusal.
func dependsOnSchema(refusal error, now *fsm.State, cmds []fsm.Command) bool {
	upgraded, _ := fsm.Preview(now, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	later := firstRefusal(upgraded, cmds)
	return later == nil || later.Error() != refusal.Error()
}

// firstRefusal returns an error for the first command that the state would reject, or nil if it
// would accept all.
func firstRefusal(s *fsm.State, cmds []fsm.Command) error {
	for _, c := range cmds {
		next, res := fsm.Preview(s, c)
		if why := cmp.Or(s.NotYet(&c), res.Mess); why != "" {
			return &admin.Refused{Detail: strings.Join(textfmt.NonEmpty(string(c.Route), why), ": ")}
		}
		s = next
	}
	return nil
}

// proposeAtomically proposes an operator's commands as one entry. If any of them would be rejected,
// none is proposed.
func (o operator) proposeAtomically(ctx context.Context, now *fsm.State, cmds []fsm.Command, by, source string, dry bool) (uint64, error) {
	for i := range cmds {
		c := &cmds[i]
		c.Origin, c.Replica, c.Source, c.By = fsm.FromOperator, o.name, source, by
	}
	if err := checkEntrySize(cmds); err != nil {
		return 0, &admin.Refused{Detail: err.Error()}
	}
	no := firstRefusal(now, cmds)
	if no != nil && dependsOnSchema(no, now, cmds) {
		no = firstRefusal(o.awaitAutomaticSchema(ctx, now), cmds)
	}
	if no != nil || dry {
		return 0, no
	}
	if slices.ContainsFunc(o.replica.Members(), func(m raftnode.Member) bool { return m.Reachable && m.Report.Schema > 0 && m.Report.Schema < 5 }) {
		cmds[0].Unguard() // as the leader, that replica would store the guard instead of checking it
	}
	index, err := o.replica.ProposeAll(ctx, cmds)
	if errors.Is(err, raftnode.ErrGuardFailed) {
		return 0, &admin.Refused{Detail: fsm.GuardFailed}
	} else if err != nil {
		return 0, explainProposeError(err)
	}
	for _, c := range cmds { // verify the result, because a concurrent change may have been committed first
		if n := o.replica.State().State.Node(c.Route); c.Op == fsm.OpConfig && (n == nil || n.Config.URL() != c.Config.URL() || !n.Config.Fixed) {
			return 0, &admin.Refused{Detail: string(c.Route) + " was modified concurrently by another operation"}
		}
	}
	return index, nil
}

// bootstrapWorkerCommands returns the commands that register the configured static workers when the
// cluster is formed.
func bootstrapWorkerCommands(c *config.Config) (cmds []fsm.Command) {
	for _, w := range c.Shared.Workers {
		for _, cmd := range registrationCommands(w, nil) {
			cmd.Origin, cmd.Replica, cmd.Source = fsm.FromSystem, c.Replica.Name, "shared.workers"
			cmds = append(cmds, cmd)
		}
	}
	return cmds
}
