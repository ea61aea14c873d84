package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/textfmt"
)

// Change is one difference between two states.
type Change struct {
	Change  string `json:"change"` // added, removed or changed
	Route   string `json:"route"`  // empty for a setting or an application on all workers
	Context string `json:"context"`
	Detail  string `json:"detail"`

	ops     []string // operations that can cause the change
	load    bool     // only the load factor changed; see IsLoad
	address string   // the floating IP address whose holder changed
	host    string   // the host name that was forgotten
	setting string   // the key of the setting that changed
	replica string   // the ID of the replica that was removed

	anyWorker bool // the route of its event does not matter
}

// The operations that can cause each kind of change.
var (
	bySettings    = []string{fsm.EventSettings, fsm.EventForm, fsm.EventSchema}
	byIntent      = []string{fsm.EventDrain, fsm.EventHold, fsm.EventRelease}
	byWorker      = []string{fsm.EventConfig}
	byRemoval     = []string{fsm.EventRemove, fsm.EventDrop, fsm.EventExpire, fsm.EventEvict}
	byLoad        = []string{fsm.EventStatus, fsm.EventConfig}
	byApplication = []string{fsm.EventEnable, fsm.EventDisable, fsm.EventStop, fsm.EventRemove, fsm.EventConfig}
)

// IsLoad reports whether the change is only a new load factor of a worker in service.
func (c *Change) IsLoad() bool { return c.load }

// MadeBy reports whether e could have caused the change. If several events match, the latest one is
// the cause.
func (c *Change) MadeBy(e *api.Event) bool {
	matchesWorker := e.Route == c.Route || c.anyWorker
	matchesContext := e.Context == c.Context || e.Context == ""
	matchesAddress := c.address == "" || strings.HasPrefix(e.Detail, c.address+" ")
	matchesHost := c.host == "" || e.Alias == c.host
	matchesSetting := c.setting == "" || e.Op != fsm.EventSettings || strings.Contains(", "+e.Detail, ", "+c.setting+" ")
	matchesReplica := c.replica == "" || e.Detail == c.replica
	matchesSubject := matchesAddress && matchesHost && matchesSetting && matchesReplica
	return matchesWorker && matchesContext && matchesSubject && slices.Contains(c.ops, e.Op)
}

// Changes lists the differences between two states: first the settings, then the holds on all
// workers, then each worker in natural sort order.
func Changes(a, b *fsm.State) []Change {
	list := []Change{}
	for _, d := range a.Settings().Differences(b.Settings()) {
		key, _, _ := strings.Cut(d, " ")
		list = append(list, Change{Change: "changed", Detail: d, ops: bySettings, setting: key})
	}
	for _, id := range slices.DeleteFunc(b.BarredReplicas(), a.Barred) {
		list = append(list, Change{Change: "removed", Detail: "replica " + textfmt.ShortID(id), ops: []string{fsm.EventBar}, replica: id})
	}
	list = append(list, floatingIPChanges(a, b)...)
	list = append(list, applicationChanges(a.AppHolds(), b.AppHolds())...)
	list = append(list, outageChanges(a, b)...)
	list = append(list, forgottenHosts(a, b)...)
	list = append(list, rolloutChanges(a, b)...)
	list = append(list, rollChanges(a, b)...)
	list = append(list, tokensOnlyIn(a, b, "removed")...)
	list = append(list, tokensOnlyIn(b, a, "added")...)
	var routes []string
	for _, n := range append(a.LiveNodes(), b.LiveNodes()...) {
		routes = append(routes, string(n.Route))
	}
	slices.SortFunc(routes, textfmt.Natural)
	for _, r := range slices.Compact(routes) {
		if from, to := a.WeightOf(fsm.JVMRoute(r)), b.WeightOf(fsm.JVMRoute(r)); from != to {
			list = append(list, Change{Change: "changed", Route: r, Detail: fmt.Sprintf("weight %d%% -> %d%%", from, to), ops: []string{fsm.EventWeight}})
		}
		was, is := localstate.Live(a, fsm.JVMRoute(r)), localstate.Live(b, fsm.JVMRoute(r))
		if was == is {
			continue
		}
		if is == nil {
			list = append(list, Change{Change: "removed", Route: r, ops: byRemoval})
			continue
		}
		if was == nil {
			list = append(list, Change{Change: "added", Route: r, Detail: is.Config.URL(), ops: byWorker})
			was = &fsm.Node{Number: is.Number, Config: is.Config, Load: is.Load}
		}
		list = append(list, nodeChanges(was, is)...)
	}
	return list
}

// applicationChanges lists the changes to drains and holds that apply to all workers.
func applicationChanges(a, b []fsm.AppHold) (list []Change) {
	find := func(in []fsm.AppHold, h fsm.AppHold) fsm.Hold {
		for _, x := range in {
			if x.Path == h.Path && x.Alias == h.Alias {
				return x.Hold
			}
		}
		return fsm.Hold{}
	}
	note := func(h fsm.AppHold, now fsm.Hold) {
		detail := describeHold(now)
		if h.Alias != "" {
			detail = "on " + h.Alias + " " + detail
		}
		list = append(list, Change{Change: "changed", Context: string(h.Path), Detail: detail, ops: byIntent})
	}
	for _, h := range a {
		if now := find(b, h); !sameHold(h.Hold, now) {
			note(h, now)
		}
	}
	for _, h := range b {
		if find(a, h).Mode == fsm.HoldNone {
			note(h, h.Hold)
		}
	}
	return list
}

// nodeChanges lists the differences between two versions of a worker.
func nodeChanges(a, b *fsm.Node) (list []Change) {
	note := func(differs bool, ops []string, format string, args ...any) {
		if differs {
			list = append(list, Change{Change: "changed", Route: string(b.Route), Detail: fmt.Sprintf(format, args...), ops: ops})
		}
	}
	note(a.Number != b.Number, byWorker, "re-registered")
	note(a.Config.URL() != b.Config.URL(), byWorker, "%s -> %s", a.Config.URL(), b.Config.URL())
	names := slices.DeleteFunc(a.Config.Differences(&b.Config), func(name string) bool { return name == "Host" }) // a host change is already reported as a change of the URL
	note(len(names) > 0, byWorker, "%s changed", strings.Join(names, ", "))
	note(a.Load != b.Load, byLoad, "load factor %d -> %d", a.Load, b.Load)
	if a.Load != b.Load {
		list[len(list)-1].load = a.Load > 0 && b.Load > 0
	}
	note(!sameHold(a.Hold, b.Hold), byIntent, "%s", describeHold(b.Hold))
	return append(list, contextChanges(a, b)...)
}

func sameHold(a, b fsm.Hold) bool {
	return a.Mode == b.Mode && a.Reason == b.Reason && a.Idle == b.Idle
}

func describeHold(h fsm.Hold) string {
	if h.Mode == fsm.HoldNone {
		return "released"
	}
	text := h.Mode.String()
	if h.Reason != "" {
		text += fmt.Sprintf(" %q", h.Reason)
	}
	if h.Idle != 0 {
		text += fmt.Sprintf(" until idle for %ds", h.Idle/1000)
	}
	return text
}

// contextKey identifies a context of a worker. The first alias identifies the virtual host.
type contextKey struct {
	path  fsm.Path
	alias string
}

func contextChanges(a, b *fsm.Node) (list []Change) {
	was, is := contextsOf(a), contextsOf(b)
	places := slices.Collect(maps.Keys(is))
	for p := range was {
		if _, ok := is[p]; !ok {
			places = append(places, p)
		}
	}
	slices.SortFunc(places, func(a, b contextKey) int { return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.alias, b.alias)) })
	hasSites := a.AsRegistered() != a || b.AsRegistered() != b
	isBySites := hasSites && a.Config.Balancer == b.Config.Balancer
	add := func(kind string, p contextKey, detail string, ops []string) {
		if len(b.VHosts) > 1 || hasSites {
			detail = strings.TrimSpace("on " + p.alias + " " + detail)
		}
		list = append(list, Change{Change: kind, Route: string(b.Route), Context: string(p.path), Detail: detail, ops: ops})
	}
	for _, p := range places {
		x, had := was[p]
		y, has := is[p]
		switch {
		case had != has && isBySites && registrationsAt(a, p.path) == registrationsAt(b, p.path):
			list = append(list, siteChange(b, p, has))
			continue
		case !has:
			add("removed", p, "", byApplication)
			continue
		case !had:
			add("added", p, strings.ToLower(y.Status.String()), byApplication)
		case x.Status != y.Status:
			add("changed", p, strings.ToLower(x.Status.String()+" -> "+y.Status.String()), byApplication)
		}
		if !sameHold(x.Hold, y.Hold) && !x.Hold.All && !y.Hold.All {
			add("changed", p, describeHold(y.Hold), byIntent)
		}
	}
	return list
}

// registrationsAt returns the number of virtual hosts on which a worker has registered a path.
func registrationsAt(n *fsm.Node, path fsm.Path) int {
	return len(appid.DeploymentsOf(n.AsRegistered(), path))
}

// siteChange describes a context that has gained or lost a name through shared.sites.
func siteChange(n *fsm.Node, p contextKey, isGained bool) Change {
	detail := "no longer routed as " + p.alias + string(p.path)
	if isGained {
		detail = "now routed as " + p.alias + string(p.path)
	}
	return Change{Change: "changed", Route: string(n.Route), Context: string(p.path), Detail: detail, ops: []string{fsm.EventSettings}, anyWorker: true}
}

func contextsOf(n *fsm.Node) map[contextKey]fsm.Context {
	all := map[contextKey]fsm.Context{}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			all[contextKey{c.Path, strings.Join(v.Aliases[:min(1, len(v.Aliases))], "")}] = c
		}
	}
	return all
}

// forgottenHosts lists the host names that a remembers and b does not.
func forgottenHosts(a, b *fsm.State) (list []Change) {
	for _, name := range slices.DeleteFunc(a.Hosts(), b.HasHost) {
		list = append(list, Change{Change: "removed", Detail: "remembered host name " + name, ops: []string{fsm.EventForgetHost}, host: name})
	}
	return list
}

// outageChanges lists the outages that started or ended between two states.
func outageChanges(a, b *fsm.State) (list []Change) {
	lacks := func(s *fsm.State, o *fsm.Outage) bool {
		return !slices.ContainsFunc(s.OutagesAt(o.Path), func(x *fsm.Outage) bool {
			return x.Balancer == o.Balancer && x.Worker == o.Worker && slices.Equal(x.Aliases, o.Aliases)
		})
	}
	for _, o := range a.Outages() {
		if lacks(b, o) {
			list = append(list, Change{Change: "changed", Context: string(o.Path), Detail: "outage on " + o.Aliases[0] + " ended", ops: []string{fsm.EventRecover, fsm.EventForgetApp}, anyWorker: true})
		}
	}
	for _, o := range b.Outages() {
		if lacks(a, o) {
			list = append(list, Change{Change: "changed", Context: string(o.Path), Detail: "outage on " + o.Aliases[0] + " started", ops: []string{fsm.EventOutage}, anyWorker: true})
		}
	}
	return list
}

// floatingIPChanges lists the addresses whose holder differs between two states.
func floatingIPChanges(a, b *fsm.State) (list []Change) {
	before := a.FloatingIPs()
	for _, f := range b.FloatingIPs() {
		was := ""
		if i := slices.IndexFunc(before, func(old fsm.FloatingIP) bool { return old.Address == f.Address }); i >= 0 {
			was = before[i].Holder
		}
		if was != f.Holder {
			detail := "floating IP " + f.Address + " " + cmp.Or(was, "(none)") + " -> " + cmp.Or(f.Holder, "(none)")
			list = append(list, Change{Change: "changed", Detail: detail, ops: []string{fsm.EventAssign}, address: f.Address})
		}
	}
	return list
}

// rolloutChanges lists the rollouts that started, changed or were finished between two states, and the
// live versions that changed.
func rolloutChanges(a, b *fsm.State) (list []Change) {
	add := func(r *fsm.Rollout, detail string) {
		detail = appid.InBalancer(detail, appid.RolloutQualifier(b, r))
		list = append(list, Change{Change: "changed", Context: string(r.Path), Detail: strings.Join(textfmt.NonEmpty("rollout", r.Alias, detail), " "), ops: []string{fsm.EventRollout}})
	}
	for _, r := range a.Rollouts() {
		hasSuccessor := slices.ContainsFunc(b.RolloutsAt(r.Path), func(next *fsm.Rollout) bool { return next.Alias == r.Alias && next.Balancer == r.Balancer })
		if !hasSuccessor {
			add(r, "to "+r.Target()+" finished")
		}
	}
	for _, r := range b.Rollouts() {
		if old := a.RolloutByID(r.Path, r.ID); old == nil {
			add(r, r.String())
		} else if old.String() != r.String() {
			add(r, old.String()+" -> "+r.String())
		}
	}
	for _, v := range b.LiveVersions() {
		if was := a.LiveVersionBefore(v).String(); was != v.String() {
			detail := appid.InBalancer(was+" -> "+v.String(), appid.Qualifier(b, appid.ID{Host: v.Alias, Path: v.Path}, v.Balancer))
			list = append(list, Change{Change: "changed", Context: string(v.Path), Detail: strings.Join(textfmt.NonEmpty("live version", v.Alias, detail), " "), ops: []string{fsm.EventLiveVersion}})
		}
	}
	return list
}

// rollChanges lists the rolling deployments that started, made progress or ended between two states.
func rollChanges(a, b *fsm.State) (list []Change) {
	add := func(r *fsm.Roll, detail string) {
		detail = appid.InBalancer(detail, appid.Qualifier(b, appid.ID{Host: r.Alias, Path: r.Path}, r.Balancer))
		list = append(list, Change{Change: "changed", Context: string(r.Path), Detail: strings.Join(textfmt.NonEmpty("rolling deployment", r.Alias, detail), " "), ops: []string{fsm.EventRoll}})
	}
	describe := func(r *fsm.Roll) string { return strings.Join(textfmt.NonEmpty(r.String(), r.Failure), ", stopped: ") }
	for _, r := range a.Rolls() {
		if findRoll(b, r) == nil {
			add(r, "ended")
		}
	}
	for _, r := range b.Rolls() {
		if old := findRoll(a, r); old == nil {
			add(r, describe(r))
		} else if describe(old) != describe(r) {
			add(r, describe(old)+" -> "+describe(r))
		}
	}
	return list
}

// findRoll returns the rolling deployment of s for the application of r, or nil. An upgrade adds the balancer to a run.
func findRoll(s *fsm.State, r *fsm.Roll) *fsm.Roll {
	for _, other := range s.Rolls() {
		isSameApplication := other.Path == r.Path && other.Alias == r.Alias
		if isSameApplication && (other.Balancer == r.Balancer || other.Run == r.Run) {
			return other
		}
	}
	return nil
}

// tokensOnlyIn lists the tokens of a that b lacks.
func tokensOnlyIn(a, b *fsm.State, change string) (list []Change) {
	for _, t := range a.Tokens() {
		if !slices.ContainsFunc(b.Tokens(), func(other *fsm.Token) bool { return other.Hash == t.Hash }) {
			detail := "token " + t.Name + ", with the " + t.Role + " role"
			if t.Balancer != "" {
				detail += " for the balancer " + t.Balancer
			}
			list = append(list, Change{Change: change, Detail: detail, ops: []string{fsm.EventToken}})
		}
	}
	return list
}
