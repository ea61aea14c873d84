package route

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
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
}

const versionCookiePrefix = "QUORATE_VERSION_"

func compileRollout(x *fsm.Rollout) *rollout {
	r := &rollout{Rollout: x, testers: ruletext.ParseNetworks(x.Plan.PreviewClients)}
	r.testerCookie, r.testerValue, _ = strings.Cut(x.Plan.PreviewCookie, "=")
	application := x.Balancer + string(x.Path)
	// The cookie's path is "/", because rules can publish the application under any path.
	r.cookie = versionCookiePrefix + strconv.FormatUint(xxhash.Sum64String(application)>>40, 36)
	id := strconv.FormatInt(x.ID, 36)
	r.values[fsm.OldVersion], r.values[fsm.NewVersion] = "old-"+id, "new-"+id
	return r
}

// rolloutAt returns the trial of the rollout in which the request takes part, or nil.
func (e *selection) rolloutAt(path string) *trial {
	for _, t := range e.table.trials.byPath[path] {
		if t.rollout == nil {
			continue
		}
		for i := range e.hostGroups {
			p := &e.hostGroups[i]
			if p.balancer == e.balancer && e.filter.admits(p) && t.rollout.coversSet(p.balancer, p.aliases) {
				return t
			}
		}
	}
	return nil
}

// coversSet is like Covers, but allocates nothing.
func (r *rollout) coversSet(b *Balancer, aliases *aliasSet) bool {
	switch {
	case r.ByListedNames:
		return !aliases.listsNames && b.Name == r.Balancer
	case r.Unnamed:
		return !aliases.namesSite && b.Name == r.Balancer
	}
	return r.Covers(b.Name, aliases.raw)
}

// joinRollout makes the request take part in the rollout of its application, if there is one.
func (d *Decision) joinRollout(e *selection, f *Request) {
	if t := e.rolloutAt(d.Path); t != nil {
		d.assignment.join(t, e, f)
	}
}

// chooseVersion restricts e to one version of the request's rollout.
func (d *Decision) chooseVersion(e *selection, f *Request, tr *trace) {
	a := &d.assignment
	r := a.trial.rollout
	wanted, why := a.want(e, f, tr != nil)
	e.rollout = r.Rollout
	e.version = wanted
	mayUseOldVersion := wanted == fsm.NewVersion && e.table.weighted && !e.known
	e.skipsZeroWeight = mayUseOldVersion && !r.isTester(f) && e.hasAvailableWorker(fsm.OldVersion)
	_, pass := e.scanCandidates(passCount)
	if pass > passStandby && (wanted == fsm.NewVersion || r.Percent() > 0) {
		e.version = fsm.OldVersion + fsm.NewVersion - wanted // the other version
		if _, other := e.scanCandidates(pass); other == passCount {
			e.version = wanted
		}
	}
	a.Drawn = a.Drawn && e.version == wanted
	if tr != nil {
		tr.add("rollout", "%s; %s: %s version", r.Rollout, why, versionNames[wanted])
		if e.version != wanted && e.hasAvailableWorker(wanted) {
			tr.add("rollout", "the available workers of that version have weight 0%%, so the %s one is used", versionNames[e.version])
		} else if e.version != wanted {
			tr.add("rollout", "that version has no available worker, so the %s one is used", versionNames[e.version])
		}
	}
}

// hasAvailableWorker reports whether a version has a reachable worker, of any weight, that accepts new sessions.
func (e *selection) hasAvailableWorker(v fsm.Version) bool {
	x := *e
	x.version, x.skipsZeroWeight = v, false
	best, _ := x.scanCandidates(passStandby + 1)
	return best != nil
}

// suitsRollout reports whether the request's rollout lets it go to n.
func (e *selection) suitsRollout(n *Node) bool {
	isSkippedCanary := e.skipsZeroWeight && e.version == fsm.NewVersion && n.Weight() == 0
	return !isSkippedCanary && e.rollout.VersionOf(n.Record()) == e.version
}

// mayDivert reports whether the old version can take a request that was assigned to the new one. Known
// sessions and testers keep their version, and so does every request of a rollout that is not analyzed.
func (a *assignment) mayDivert(e *selection, f *Request) bool {
	return e.rollout.IsAnalyzed() && !e.known && !a.trial.rollout.isTester(f)
}

// divertFromFullVersion replaces a selected worker of the new version that has no free slot with one of the
// old version that has. A version that is too slow for its limits then delays the rollout, and not its users.
func (d *Decision) divertFromFullVersion(e *selection, selected *candidate, f *Request) *candidate {
	a := &d.assignment
	if !e.skipsFull || !e.capacity.isReached(selected) || !a.mayDivert(e, f) {
		return selected
	}
	e.version = fsm.OldVersion
	other, _ := e.scanCandidates(passEnabled + 1)
	if other == nil {
		e.version = fsm.NewVersion
		return selected
	}
	a.diverted = true
	return e.refine(other)
}

var versionNames = [...]string{fsm.OldVersion: "old", fsm.NewVersion: "new"}

// want returns the version for a request that its session's worker cannot accept, and the reason.
func (a *assignment) want(e *selection, f *Request, explaining bool) (fsm.Version, string) {
	r := a.trial.rollout
	percent := r.Percent()
	switch {
	case r.State == fsm.RolloutRolledBack:
		return fsm.OldVersion, "all new sessions"
	case e.known:
		return r.VersionIn(fsm.JVMRoute(e.route), e.domain), "the session stays on its version"
	case r.isTester(f):
		return fsm.NewVersion, "a tester"
	}
	// A page can be loaded before a step, and its scripts after it. The cookie is therefore also set at 0%,
	// and honored at 100% until it expires.
	a.setsCookie = percent < 100
	for v, value := range r.values {
		if value != "" && percent > 0 && f.hasCookie(r.cookie, value) {
			return fsm.Version(v), "the version cookie"
		}
	}
	switch {
	case !a.trial.isSplit:
		return newVersionIf(percent == 100), "all new sessions"
	case e.byAddress:
		return newVersionIf(int(mix(e.clientHash, uint64(r.ID))%100) < percent), "by the hash of the client address"
	case e.session.id != "" && !e.session.isOnlyRoute: // all replicas must agree on where such a session goes
		return newVersionIf(int(mix(xxhash.Sum64String(e.session.base), uint64(r.ID))%100) < percent), "by the hash of the session ID"
	case explaining:
		return newVersionIf(percent > 50), "drawn at random, most likely"
	}
	a.Drawn = len(f.tried) == 0
	// The draw must be unpredictable, so that a client cannot aim its bad requests. Correcting for earlier
	// draws keeps the number of sessions within about two of the exact share.
	share := float64(percent) / 100
	return newVersionIf(rand.Float64() < share+share*(1-share)*float64(a.trial.owed.Load())/800), ""
}

func newVersionIf(yes bool) fsm.Version {
	if yes {
		return fsm.NewVersion
	}
	return fsm.OldVersion
}

func (r *rollout) isTester(f *Request) bool {
	return (r.testerCookie != "" && f.hasCookie(r.testerCookie, r.testerValue)) ||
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

// recordDraw records the version of a request whose version was drawn.
func (t *trial) recordDraw(v fsm.Version) {
	owed := int64(t.rollout.Percent())
	if v == fsm.NewVersion {
		owed -= 100
	}
	t.owed.Add(owed)
}

// appendVersionCookie appends a Set-Cookie value and a line feed. The cookie keeps a client without a
// session on one version, so that a page and its scripts match.
func (d *Decision) appendVersionCookie(to []byte, f *Request) []byte {
	r := d.assignment.trial.rollout
	version := r.VersionOf(d.Node.Record())
	to = append(to, r.cookie...)
	to = append(to, '=')
	to = append(to, r.values[version]...)
	to = append(to, "; Max-Age=300; Path=/"...)
	return d.Policy.appendCookieAttributes(to, "", &cookieForm{secure: f.HTTPS})
}

// IsDraining reports whether d.Node receives the request only because of the session ID. A worker then
// redirects a client whose session has expired, which would be endless if anything else selected it.
func (d *Decision) IsDraining() bool {
	t := d.assignment.trial
	return d.byRoute && (d.disabled || (t != nil && t.startsNoSessionsOn(d.Node.Record())))
}

// startsNoSessionsOn reports whether t is a rollout that sends all new sessions to the other version.
func (t *trial) startsNoSessionsOn(n *fsm.Node) bool {
	return t.rollout != nil && !t.isSplit && t.rollout.VersionOf(n) != newVersionIf(t.rollout.Percent() == 100)
}

// isWithheld reports whether a rollout keeps new sessions away from x, even if no other worker is available.
func (t *Table) isWithheld(x Deployment) bool {
	return t.trials.byPath != nil && t.state.Withholds(x.Node.Record(), x.aliases.raw, x.Context.Path)
}
