package route

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"unsafe"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
)

// During a rollout, a request that cannot go to its session's worker is first assigned to a version.
// The usual selection then runs among the workers of that version.

// A rollout is the compiled form of an fsm.Rollout.
type rollout struct {
	*fsm.Rollout
	testers                   []netip.Prefix
	testerCookie, testerValue string

	cookie string                     // name of the version cookie
	values [fsm.NewVersion + 1]string // its value for each version

	step *rolloutStep
}

// A rolloutStep holds this replica's counters for one step of a rollout.
type rolloutStep struct {
	owed     atomic.Int64 // the new sessions that the new version lacks, in hundredths
	outcomes [fsm.NewVersion + 1]versionCounters
}

// rollouts holds the compiled rollouts of a table.
type rollouts struct {
	source []*fsm.Rollout        // from fsm.State.Rollouts, kept to detect changes
	byPath map[string][]*rollout // nil if there are none
}

// update compiles the rollouts of s. A rollout keeps its counters until it starts another step.
func (all *rollouts) update(s *fsm.State) {
	now, old := s.Rollouts(), all.byPath
	if len(now) == len(all.source) && unsafe.SliceData(now) == unsafe.SliceData(all.source) {
		return
	}
	if *all = (rollouts{source: now}); len(now) > 0 {
		all.byPath = map[string][]*rollout{}
	}
	for _, x := range now {
		r := &rollout{Rollout: x, testers: parseNetworks(x.Plan.PreviewClients), step: new(rolloutStep)}
		r.testerCookie, r.testerValue, _ = strings.Cut(x.Plan.PreviewCookie, "=")
		// The cookie's path is "/", because rules can publish the application under any path.
		r.cookie = "QUORATE_VERSION_" + strconv.FormatUint(xxhash.Sum64String(string(x.Path))>>40, 36)
		id := strconv.FormatInt(x.ID, 36)
		r.values[fsm.OldVersion], r.values[fsm.NewVersion] = "old-"+id, "new-"+id
		for _, was := range old[string(x.Path)] {
			if was.ID == x.ID && was.Step == x.Step {
				r.step = was.step
			}
		}
		all.byPath[string(x.Path)] = append(all.byPath[string(x.Path)], r)
	}
}

// rolloutAt returns the rollout in which the request takes part, or nil.
func (e *selection) rolloutAt(path string) *rollout {
	for _, r := range e.table.rollouts.byPath[path] {
		for i := range e.hostGroups {
			p := &e.hostGroups[i]
			if p.balancer == e.balancer && e.filter.admits(p) && r.coversSet(p.balancer, p.aliases) {
				return r
			}
		}
	}
	return nil
}

// coversSet is like Covers, but allocates nothing.
func (r *rollout) coversSet(b *Balancer, aliases *aliasSet) bool {
	if r.Unnamed {
		return !aliases.namesSite && b.Name == r.Balancer
	}
	return r.Covers(b.Name, aliases.raw)
}

// isSplit reports whether both versions receive new sessions.
func (r *rollout) isSplit() bool { return r.Percent() > 0 && r.Percent() < 100 }

// An assignment is what a rollout has decided about a request.
type assignment struct {
	rollout    *rollout // nil if the request takes part in none
	version    fsm.Version
	drawn      bool  // the version was drawn at random
	setsCookie bool  // the response sets the version cookie
	address    uint8 // the buckets in which the outcome is counted
	session    uint8
}

// assignVersion restricts e to a version, if the application at path has a rollout.
func (d *Decision) assignVersion(e *selection, f *Request, path string, tr *trace) {
	r := e.rolloutAt(path)
	if r == nil {
		return
	}
	a := &d.assignment
	if e.session.isOnlyRoute {
		e.clientHash = f.clientHash()
	}
	a.rollout, a.address, a.session = r, r.bucketOfAddress(f.Client), r.bucket(e.rendezvousKey())
	if e.own != nil {
		return
	}
	wanted, why := a.want(e, f, tr != nil)
	e.rollout, e.version = r.Rollout, wanted
	if _, pass := e.scanCandidates(passCount); pass > passStandby && (wanted == fsm.NewVersion || r.Percent() > 0) {
		e.version = fsm.OldVersion + fsm.NewVersion - wanted
		if _, other := e.scanCandidates(pass); other == passCount {
			e.version = wanted
		}
	}
	a.drawn = a.drawn && e.version == wanted
	if tr != nil {
		tr.add("rollout", "%s; %s: %s version", r.Rollout, why, versionNames[wanted])
		if e.version != wanted {
			tr.add("rollout", "that version has no available worker, so the %s one is used", versionNames[e.version])
		}
	}
}

var versionNames = [...]string{fsm.OldVersion: "old", fsm.NewVersion: "new"}

// want returns the version for a request that its session's worker cannot accept, and the reason.
func (a *assignment) want(e *selection, f *Request, explaining bool) (fsm.Version, string) {
	r := a.rollout
	percent := r.Percent()
	switch {
	case r.State == fsm.RolloutRolledBack:
		return fsm.OldVersion, "all new sessions"
	case e.known && !e.isForeignSession():
		return r.VersionIn(fsm.JVMRoute(e.route), e.domain), "the session stays on its version"
	case r.isTester(f):
		return fsm.NewVersion, "a tester"
	case !r.isSplit():
		return newVersionIf(percent == 100), "all new sessions"
	}
	a.setsCookie = true
	for v, value := range r.values {
		if value != "" && f.hasCookie(r.cookie, value) {
			return fsm.Version(v), "the version cookie"
		}
	}
	switch {
	case e.session.id != "" && !e.session.isOnlyRoute: // all replicas must agree on where such a session goes
		return newVersionIf(int(mix(xxhash.Sum64String(e.session.base), uint64(r.ID))%100) < percent), "by the hash of the session ID"
	case explaining:
		return newVersionIf(percent > 50), "drawn at random, most likely"
	}
	a.drawn = len(f.tried) == 0
	// The draw must be unpredictable, so that a client cannot aim its bad requests. Correcting for earlier
	// draws keeps the number of sessions within about two of the exact share.
	share := float64(percent) / 100
	return newVersionIf(rand.Float64() < share+share*(1-share)*float64(r.step.owed.Load())/800), ""
}

func newVersionIf(yes bool) fsm.Version {
	if yes {
		return fsm.NewVersion
	}
	return fsm.OldVersion
}

func (r *rollout) isTester(f *Request) bool {
	return r.testerCookie != "" && f.hasCookie(r.testerCookie, r.testerValue) ||
		slices.ContainsFunc(r.testers, func(p netip.Prefix) bool { return p.Contains(f.Client.Unmap()) })
}

func (f *Request) hasCookie(name, value string) bool {
	for _, line := range f.Cookies {
		for _, start, end := findCookie(line, name, 0); end > start; _, start, end = findCookie(line, name, end) {
			if bytesconv.TrimQuotes(line[start:end]) == value {
				return true
			}
		}
	}
	return false
}

// begin records that the request goes to the worker n.
func (a *assignment) begin(n *Node) {
	if a.version = a.rollout.VersionOf(n.Record()); !a.drawn {
		return
	}
	owed := int64(a.rollout.Percent())
	if a.version == fsm.NewVersion {
		owed -= 100
	}
	a.rollout.step.owed.Add(owed)
}

// appendCookie appends a Set-Cookie value and a line feed. The cookie keeps a client without a session
// on one version, so that a page and its scripts match.
func (a *assignment) appendCookie(to []byte, n *Node, https bool) []byte {
	r := a.rollout
	to = append(append(append(to, r.cookie...), '='), r.values[r.VersionOf(n.Record())]...)
	if to = append(to, "; Max-Age=300; Path=/; HttpOnly"...); https {
		to = append(to, "; Secure"...)
	}
	return append(to, '\n')
}

// IsDraining reports whether d.Node receives the request only because of the session ID. A worker then
// redirects a client whose session has expired, which would be endless if anything else selected it.
func (d *Decision) IsDraining() bool {
	r := d.assignment.rollout
	return d.byRoute && (d.disabled || r != nil && !r.isSplit() && r.VersionOf(d.Node.Record()) != newVersionIf(r.Percent() == 100))
}

// isWithheld reports whether a rollout keeps new sessions away from x, even if no other worker is available.
func (t *Table) isWithheld(x Deployment) bool {
	return t.rollouts.byPath != nil && t.state.Withholds(x.Node.Record(), x.aliases.raw, x.Context.Path)
}
