package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// liveVersionsSchema is the schema version from which a rollout leaves a LiveVersion instead of drains.
const liveVersionsSchema = 10

// A LiveVersion names the workers that can start the sessions of an application, until the next rollout
// replaces it. The others keep their sessions. It is immutable.
//
// An application has several records if its rollouts have named it by different hosts. Each of them then applies.
type LiveVersion struct {
	// The application, as in Rollout.
	Path          Path
	Alias         string
	Balancer      string
	Unnamed       bool
	ByListedNames bool

	Target     WorkerSet // the workers of the last successful rollout; empty for all workers
	RolledBack WorkerSet // the exceptions: the targets of the rollouts that have been rolled back since
	Held       WorkerSet // the part of RolledBack that does not keep its sessions either

	// Outdated lists the workers that have not registered the application again since their version was
	// replaced or rolled back, sorted.
	Outdated []JVMRoute
	Since    int64 // leader time at which an operator or a rollout last changed the record
}

// A WorkerSet selects workers by their domain or their name. Both lists are sorted. The workers without a
// domain have the domain "".
type WorkerSet struct {
	Domains []string
	Names   []JVMRoute
}

// IsEmpty reports whether the set selects no worker.
func (w WorkerSet) IsEmpty() bool { return w.size() == 0 }

func (w WorkerSet) size() int { return len(w.Domains) + len(w.Names) }

// Has reports whether the set selects the worker with a route and a domain.
func (w WorkerSet) Has(route JVMRoute, domain string) bool {
	_, hasDomain := slices.BinarySearch(w.Domains, domain)
	_, hasName := slices.BinarySearch(w.Names, route)
	return hasDomain || hasName
}

func (w WorkerSet) union(other WorkerSet) WorkerSet {
	return WorkerSet{sortedUnion(w.Domains, other.Domains), sortedUnion(w.Names, other.Names)}
}

func (w WorkerSet) without(other WorkerSet) WorkerSet {
	return WorkerSet{
		Domains: filtered(w.Domains, func(domain string) bool { return !slices.Contains(other.Domains, domain) }),
		Names:   filtered(w.Names, func(route JVMRoute) bool { return !slices.Contains(other.Names, route) }),
	}
}

func sortedUnion[T cmp.Ordered](a, b []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (w WorkerSet) equal(other WorkerSet) bool {
	return slices.Equal(w.Domains, other.Domains) && slices.Equal(w.Names, other.Names)
}

// String lists the first domains and names, as in "green" or "app-3, app-4".
func (w WorkerSet) String() string {
	const limit = 5
	names := mapSlice(w.Domains, func(domain string) string { return cmp.Or(domain, "the workers without a domain") })
	for _, route := range w.Names {
		names = append(names, string(route))
	}
	if more := len(names) - limit; more > 0 {
		return strings.Join(names[:limit], ", ") + " and " + strconv.Itoa(more) + " more"
	}
	return strings.Join(names, ", ")
}

func (v *LiveVersion) scope() scope {
	return scope{v.Path, v.Alias, v.Balancer, v.Unnamed, v.ByListedNames}
}

func newLiveVersion(app scope) *LiveVersion {
	return &LiveVersion{Path: app.path, Alias: app.alias, Balancer: app.balancer, Unnamed: app.unnamed, ByListedNames: app.byListedNames}
}

// Covers reports whether v applies to a virtual host with the given aliases in the given balancer.
func (v *LiveVersion) Covers(balancer string, aliases []string) bool {
	return v.scope().covers(balancer, aliases)
}

// ContextOn returns the context of n to which v applies, or nil.
func (v *LiveVersion) ContextOn(n *Node) *Context { return v.scope().contextOn(n) }

// Includes reports whether the worker with a route and a domain has the live version.
func (v *LiveVersion) Includes(route JVMRoute, domain string) bool {
	return v.restrictionOf(route, domain) == HoldNone
}

// restrictionOf returns the value that v gives Context.NotLive.
func (v *LiveVersion) restrictionOf(route JVMRoute, domain string) HoldMode {
	switch isTarget := v.Target.IsEmpty() || v.Target.Has(route, domain); {
	case v.Held.Has(route, domain):
		return HoldAll
	case !isTarget || v.RolledBack.Has(route, domain):
		return HoldDrain
	}
	return HoldNone
}

// IncludesAll reports whether v restricts nothing. Such a record only keeps a restore from undoing that decision.
func (v *LiveVersion) IncludesAll() bool { return v.Target.IsEmpty() && v.RolledBack.IsEmpty() }

func (v *LiveVersion) hasSameWorkers(other *LiveVersion) bool {
	return v.Target.equal(other.Target) && v.RolledBack.equal(other.RolledBack) && v.Held.equal(other.Held)
}

// mergedWith returns a record that has the effect of both. At most one of them can have a Target of its own.
func (v *LiveVersion) mergedWith(other *LiveVersion) *LiveVersion {
	both := *v
	both.Target = v.Target.union(other.Target)
	both.RolledBack = v.RolledBack.union(other.RolledBack)
	both.Held = v.Held.union(other.Held)
	both.Outdated = sortedUnion(v.Outdated, other.Outdated)
	both.Since = max(v.Since, other.Since)
	return &both
}

// String describes the live workers, as in "green" or "all workers except app-3".
func (v *LiveVersion) String() string {
	text := cmp.Or(v.Target.String(), "all workers")
	exceptions := v.RolledBack
	if len(v.Target.Domains) > 0 { // other domains are excluded anyway
		exceptions.Domains = filtered(exceptions.Domains, func(domain string) bool { return slices.Contains(v.Target.Domains, domain) })
	}
	if len(v.Target.Names) > 0 {
		exceptions.Names = filtered(exceptions.Names, func(route JVMRoute) bool { return slices.Contains(v.Target.Names, route) })
	}
	if exceptions.IsEmpty() {
		return text
	}
	return text + " except " + exceptions.String()
}

// describeLiveVersion names the application of a record of s.
func (s *State) describeLiveVersion(v *LiveVersion) string {
	return "live version of " + v.Alias + string(v.Path) + s.balancerNote(v.scope())
}

// HasLiveVersions reports whether rollouts leave a LiveVersion. Until the upgrade is finalized, they drain the
// workers of the other version instead.
func (s *State) HasLiveVersions() bool { return s.Schema() >= liveVersionsSchema }

// HasVersions reports whether a rollout can be keeping new sessions from a worker.
func (s *State) HasVersions() bool {
	return len(s.rollouts)+len(s.liveVersions) > 0 || !s.HasLiveVersions()
}

// LiveVersions returns the records, sorted by path, alias and balancer. The caller must not modify them.
func (s *State) LiveVersions() []*LiveVersion { return s.liveVersions }

// LiveVersionsAt returns the part of LiveVersions that has the path p.
func (s *State) LiveVersionsAt(p Path) []*LiveVersion {
	first, _ := s.findLiveVersion(scope{path: p})
	end := first
	for end < len(s.liveVersions) && s.liveVersions[end].Path == p {
		end++
	}
	return s.liveVersions[first:end:end]
}

// findLiveVersion returns the index of the record with a scope, or its insertion point, and whether it exists.
// ByListedNames is not part of the key, so that a later rollout continues the record from an earlier schema version.
func (s *State) findLiveVersion(app scope) (int, bool) {
	rank := func(a scope) int {
		if a.unnamed {
			return 1
		}
		return 0
	}
	return slices.BinarySearchFunc(s.liveVersions, app, func(v *LiveVersion, app scope) int {
		own := v.scope()
		return cmp.Or(cmp.Compare(own.path, app.path), cmp.Compare(own.alias, app.alias),
			cmp.Compare(own.balancer, app.balancer), cmp.Compare(rank(own), rank(app)))
	})
}

// copyLiveVersion returns a copy of the record with a scope, or a new one. Its lists must not be modified.
func (s *State) copyLiveVersion(app scope) *LiveVersion {
	if at, exists := s.findLiveVersion(app); exists {
		v := *s.liveVersions[at]
		v.ByListedNames = app.byListedNames
		return &v
	}
	return newLiveVersion(app)
}

// LiveVersionBefore returns the record of s for the application of v, which is from a later state. Without one,
// the result includes all workers.
func (s *State) LiveVersionBefore(v *LiveVersion) *LiveVersion { return s.copyLiveVersion(v.scope()) }

// liveVersionsOf returns the records that concern the same application as a scope.
func (s *State) liveVersionsOf(app scope) []*LiveVersion {
	return filtered(s.LiveVersionsAt(app.path), func(v *LiveVersion) bool { return s.isSameApplication(app, v.scope()) })
}

// LiveVersionExcluding returns a record by which the context at p of n is not live, on the virtual host with
// the given aliases, or nil. Of several, it returns the strictest.
func (s *State) LiveVersionExcluding(n *Node, aliases []string, p Path) (found *LiveVersion) {
	if len(s.liveVersions) == 0 || s.isRolloutTarget(n, aliases, p) {
		return nil
	}
	strictest := HoldNone
	for _, v := range s.LiveVersionsAt(p) {
		if mode := v.restrictionOf(n.Route, n.Config.Domain); mode > strictest && v.Covers(n.Config.Balancer, aliases) {
			found, strictest = v, mode
		}
	}
	return found
}

// liveRestriction returns the value of Context.NotLive.
func (s *State) liveRestriction(n *Node, aliases []string, p Path) HoldMode {
	if v := s.LiveVersionExcluding(n, aliases, p); v != nil {
		return v.restrictionOf(n.Route, n.Config.Domain)
	}
	return HoldNone
}

// liveVersionFields lists the fields of a LiveVersion in encoding order.
var liveVersionFields = slices.Concat(fieldTable[LiveVersion]{
	newField("context", func(v *LiveVersion) *Path { return &v.Path }, contextCodec, "", checkRolloutPath),
	newField("alias", func(v *LiveVersion) *string { return &v.Alias }, hostCodec, "", validator("Alias field has bad value", isRolloutName)),
	newField("balancer", func(v *LiveVersion) *string { return &v.Balancer }, balancerCodec, "", validator("Balancer field has bad value", isRolloutName)),
	newField("unnamed", func(v *LiveVersion) *bool { return &v.Unnamed }, boolCodec, false, nil),
	newField("by_listed_names", func(v *LiveVersion) *bool { return &v.ByListedNames }, boolCodec, false, nil),
	newField("outdated", func(v *LiveVersion) *[]JVMRoute { return &v.Outdated }, routesCodec, nil, validator("JVMRoute field has bad value", isRouteSet)),
	newField("since", func(v *LiveVersion) *int64 { return &v.Since }, millisCodec, 0, nil),
},
	workerSetFields("target", func(v *LiveVersion) *WorkerSet { return &v.Target }),
	workerSetFields("rolled_back", func(v *LiveVersion) *WorkerSet { return &v.RolledBack }),
	workerSetFields("held", func(v *LiveVersion) *WorkerSet { return &v.Held }),
)

func workerSetFields(name string, set func(*LiveVersion) *WorkerSet) fieldTable[LiveVersion] {
	return fieldTable[LiveVersion]{
		newField(name+".domains", func(v *LiveVersion) *[]string { return &set(v).Domains }, nameSetCodec(domainCodec.rename), nil,
			validator("LBGroup field has bad value", isDomainSet)),
		newField(name+".names", func(v *LiveVersion) *[]JVMRoute { return &set(v).Names }, routesCodec, nil,
			validator("JVMRoute field has bad value", isRouteSet)),
	}
}

func isDomainSet(list []string) bool {
	return slices.IsSorted(list) && !slices.ContainsFunc(list, func(domain string) bool { return !isRolloutName(domain) })
}

func (v *LiveVersion) write(w *canonical.Writer) { liveVersionFields.write(w, v) }
func (v *LiveVersion) read(r *canonical.Reader)  { liveVersionFields.read(r, v) }
