package sharedsettings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/zones"
)

// A static worker does not use MCMP. An operator registers it with `quorate workers add` or in
// shared.workers. In the Raft log it is one entry with CONFIG, ENABLE-APP and STATUS commands.

// EveryHost is the alias of a worker that serves all hosts.
const EveryHost = "*"

// RegistrationCommands returns the commands that register or update the static worker w. The "was"
// argument is the worker's current record, or nil if the worker is new.
func RegistrationCommands(w config.Worker, was *fsm.Node) []fsm.Command {
	w = w.Canonical("")
	scheme, host, port := w.Address()
	route, hosts := fsm.JVMRoute(w.Name), w.Hosts
	if len(hosts) == 0 {
		hosts = []string{EveryHost}
	}
	var paths []fsm.Path
	for _, c := range w.ContextPaths() {
		paths = append(paths, fsm.Path(c))
	}
	cmds := []fsm.Command{{Op: fsm.OpConfig, Route: route, Gone: []fsm.JVMRoute{route}, Config: &fsm.NodeConfig{
		Fixed: true, Type: scheme, Host: host, Port: port, Balancer: w.Balancer, Domain: w.Domain, Zone: w.Zone,
		Cookie: w.AffinityCookie, Timeout: w.ResponseTimeout.Milliseconds(),
		Ping: 10_000, TTL: 60_000, Smax: -1, FlushWait: 10, Sticky: true, PathParam: "jsessionid", MaxAttempts: 1,
	}}}
	if was != nil {
		for _, v := range was.AsRegistered().VHosts {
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

// StaticWorkers returns the static workers of a state in their configuration form, by name.
func StaticWorkers(s *fsm.State, defaultBalancer string) map[string]config.Worker {
	return StaticWorkersOf(s.Nodes(), defaultBalancer)
}

// StaticWorkersOf is like StaticWorkers for a subset of the nodes.
func StaticWorkersOf(nodes []*fsm.Node, defaultBalancer string) map[string]config.Worker {
	all := map[string]config.Worker{}
	for _, n := range nodes {
		c := &n.Config
		if n.Removed != 0 || !c.Fixed {
			continue
		}
		w := config.Worker{Name: string(n.Route), URL: c.URL(), Balancer: c.Balancer, Domain: c.Domain, Zone: c.Zone, Load: n.Load,
			AffinityCookie: c.Cookie, ResponseTimeout: time.Duration(c.Timeout) * time.Millisecond}
		for _, v := range n.AsRegistered().VHosts {
			for _, k := range v.Contexts {
				w.Contexts = append(w.Contexts, string(k.Path))
			}
			if !slices.Contains(v.Aliases, EveryHost) {
				w.Hosts = append(w.Hosts, v.Aliases...)
			}
		}
		if c.IsTCP() {
			w.Contexts = []string{"/"} // the default, because its path is never written
		}
		all[w.Name] = w.Canonical(defaultBalancer)
	}
	return all
}

// SortedWorkers returns the workers sorted by name, so that two lists can be compared.
func SortedWorkers(all map[string]config.Worker) (list []config.Worker) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[name])
	}
	return list
}

// configuredWorkers returns configured workers in the same form as StaticWorkers. defaultBalancer
// must be the cluster's default balancer.
func configuredWorkers(list []config.Worker, defaultBalancer string) map[string]config.Worker {
	all := map[string]config.Worker{}
	for _, w := range list {
		all[w.Name] = w.Canonical(defaultBalancer)
	}
	return all
}

// SameWorker reports whether two workers in canonical form are equal.
func SameWorker(a, b config.Worker) bool { return a.String() == b.String() }

// PlanStaticWorkers returns the commands that make the static workers in the state match
// shared.workers in the configuration text, and the resulting changes. It returns nothing if
// shared.workers is absent. The "next" argument holds the settings that are applied in the same
// change.
func (b *Bodies) PlanStaticWorkers(text []byte, now *fsm.State, next *fsm.Settings) (cmds []fsm.Command, changes []api.SettingChange, err error) {
	conf, err := b.load(text)
	if err != nil || !conf.Given("shared.workers") {
		return nil, nil, err
	}
	are := StaticWorkers(now, next.DefaultBalancer)
	wanted := configuredWorkers(conf.Shared.Workers, next.DefaultBalancer)
	change := func(name, from, to string) {
		changes = append(changes, api.SettingChange{Key: "shared.workers[" + name + "]", From: cmp.Or(from, "none"), To: cmp.Or(to, "none")})
	}
	for _, w := range SortedWorkers(are) {
		if _, stays := wanted[w.Name]; !stays {
			change(w.Name, w.String(), "")
			cmds = append(cmds, fsm.Command{Op: fsm.OpDrop, Route: fsm.JVMRoute(w.Name), Reason: "not in shared.workers"})
		}
	}
	for i, w := range conf.Shared.Workers {
		is, known := are[w.Name]
		w = wanted[w.Name]
		switch {
		case !known:
			change(w.Name, "", w.String())
		case !SameWorker(is, w):
			change(w.Name, is.String(), w.String())
		default:
			cmds = append(cmds, listingCommands(now.Node(fsm.JVMRoute(w.Name)))...)
			continue
		}
		if err := CheckZone(w, next, "shared.workers["+strconv.Itoa(i)+"].zone"); err != nil {
			return nil, nil, err
		}
		cmds = append(cmds, RegistrationCommands(w, now.Node(fsm.JVMRoute(w.Name)))...)
	}
	if len(cmds) > 0 { // check limits only if workers change, so that lowering a limit keeps the registered ones
		if err := checkWorkerLimits(conf.Config, config.SharedLimits{Workers: next.MaxWorkers, AliasesPerWorker: next.MaxAliases, ContextsPerWorker: next.MaxContexts}); err != nil {
			return nil, nil, InvalidKeyError(err)
		}
	}
	return cmds, changes, nil
}

// listingCommands records that shared.workers lists an unchanged worker, unless the state says so already.
func listingCommands(n *fsm.Node) []fsm.Command {
	if !n.Config.Unlisted {
		return nil
	}
	listed := n.Config
	listed.Unlisted = false
	return []fsm.Command{{Op: fsm.OpConfig, Route: n.Route, Config: &listed}}
}

// CheckZone returns an error for the given key if the settings have zones, but not the one that w names.
func CheckZone(w config.Worker, s *fsm.Settings, key string) error {
	known := zones.NewMap(s.Zones)
	if w.Zone == "" || len(s.Zones) == 0 || known.Has(w.Zone) {
		return nil
	}
	return api.InvalidRequestError{Field: key, Err: fmt.Errorf("%s: %s: must be one of the names in shared.zones: %s", key, w.Zone, strings.Join(known.Names(), ", "))}
}

// RelatedNodes returns the nodes that can conflict with w: those with its name, its address or another affinity cookie.
func RelatedNodes(s *fsm.State, w config.Worker) []*fsm.Node {
	_, host, port := w.Address()
	return slices.DeleteFunc(s.Nodes(), func(n *fsm.Node) bool {
		c := &n.Config
		sameAddress := c.Port == port && strings.EqualFold(c.Host, host)
		otherCookie := w.AffinityCookie != "" && c.Cookie != "" && c.Cookie != w.AffinityCookie
		return string(n.Route) != w.Name && !sameAddress && !otherCookie
	})
}

// FileDiffers reports whether a configuration sets shared.workers but omits w or defines it
// differently.
func FileDiffers(c *config.Config, w config.Worker, defaultBalancer string) bool {
	i := slices.IndexFunc(c.Shared.Workers, func(in config.Worker) bool { return in.Name == w.Name })
	isListed := i >= 0 && SameWorker(c.Shared.Workers[i].Canonical(defaultBalancer), w)
	return c.Given("shared.workers") && !isListed
}

// BootstrapWorkerCommands returns the commands that register the configured static workers when the
// cluster is formed.
func BootstrapWorkerCommands(c *config.Config) (cmds []fsm.Command) {
	for _, w := range c.Shared.Workers {
		for _, cmd := range RegistrationCommands(w, nil) {
			cmd.Origin = fsm.FromSystem
			cmd.Replica = c.Replica.Name
			cmd.Source = "shared.workers"
			cmds = append(cmds, cmd)
		}
	}
	return cmds
}

// Workers returns shared.workers of a configuration text that PlanStaticWorkers has accepted.
func (b *Bodies) Workers(text []byte) []config.Worker {
	conf, err := b.load(text)
	if err != nil {
		return nil
	}
	return conf.Shared.Workers
}
