package cache

import (
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route"
)

// A Step is what a request does after a lookup.
type Step uint8

// The steps.
const (
	Forward           Step = iota // send the request with Changes, and pass the response to Receive
	Wait                          // until Wake or WaitsUntil, and then look up again
	Respond                       // send Response
	RespondAndRefresh             // also send a copy of the request, whose response no client gets
)

// LookUp is called with each decision that selects a worker for the request.
func (v *Visit) LookUp(r *Request, t *route.Table, d *route.Decision, now time.Time) Step {
	if v.isBypassing {
		return Forward
	}
	v.DiscardBody()
	v.releaseEntry()
	if !v.leads {
		v.leaveFlight(false)
	}
	if reason := bypassFor(d); reason != NoReason {
		v.leaveFlight(false)
		v.note(Bypass, reason)
		return Forward
	}
	class, _ := v.classify(r, d.Policy)
	v.slot, v.policy = uint8(class), d.Policy
	if d.IsOnNewVersion() {
		v.slot |= newVersionSlot
	}
	application := t.ApplicationOf(r.Facts, d)
	refused := v.find(r, t, application)
	e := v.entry
	isCurrent := e != nil && e.isCurrent(d)
	isHead := r.Facts.Method == http.MethodHead
	switch {
	case isCurrent && now.Before(e.expires):
		return v.respond(Hit, NoReason)
	case isHead:
		v.note(Miss, head)
		return Forward
	case isCurrent && now.Before(e.expires.Add(e.whileUpdating)) && !v.isRefresh && !v.leads:
		if !e.claimUpdate(now) {
			return v.respond(Stale, updating)
		}
		// The response to a request with cookies could replace one of them, so its client must get that response.
		if class == anonymous {
			v.respond(Stale, updating)
			return RespondAndRefresh
		}
	}

	mayWait := refused.IsZero() || now.Sub(refused) >= refusalTime
	if mayWait && v.hasTimedOut && !v.hasEntries { // long polls must not queue behind each other
		v.noteRefusal(verdict{reason: slow})
		refused = now
		mayWait = false
	}

	// Most responses to users who are signed in are personal, so only evidence makes such a request wait or lose its conditions.
	mayBeShared := class != identified || r.IsAsset || e != nil
	wasLeading, mustWait := v.leads, false
	if mayBeShared && mayWait {
		mustWait = v.board(v.storeKey(v.slot), now)
	} else {
		v.leaveFlight(false)
	}
	switch {
	case v.leads && !wasLeading: // the previous leader can have stored its response since find
		return v.LookUp(r, t, d, now)
	case mustWait && v.hasTimedOut && isCurrent && e.maySubstitute(t, r.staleFor(), now):
		return v.respond(Stale, updating)
	case mustWait:
		v.releaseEntry()
		v.note(Miss, incomplete)
		return Wait
	}
	v.beginFetch(r, t, d, application)
	v.fetch.dropsConditions = mayBeShared && refused.IsZero() && !r.rulesChange("If-None-Match") && !r.rulesChange("If-Modified-Since")
	// A new version can have other content under the same tag and date.
	v.fetch.revalidates = v.fetch.dropsConditions && isCurrent && (e.etag != "" || e.modified != "")
	return Forward
}

// bypassFor returns why a request cannot use the cache with the worker of d, or NoReason.
func bypassFor(d *route.Decision) Reason {
	switch {
	case !d.HasPublicWorker():
		return noNewSessions
	case d.Strip:
		return sessionRemoved
	}
	return NoReason
}

func (v *Visit) note(result Result, reason Reason) {
	v.result = result
	v.verdict = verdict{reason: reason}
}

func (v *Visit) respond(result Result, reason Reason) Step {
	v.leaveFlight(result == Hit)
	v.note(result, reason)
	v.isReady = true
	v.cache.remember(v.entry.recent)
	return Respond
}

// find sets v.entry to the entry for v.slot, unless that is revoked or belongs to another application. It returns when
// a response for that slot was refused, if that is the last thing that has happened.
func (v *Visit) find(r *Request, t *route.Table, application appid.ID) (refused time.Time) {
	v.key = v.key[:v.baseLength]
	item := v.cache.store.Get(v.storeKey(v.slot))
	v.hasEntries = item != nil
	if item == nil {
		return time.Time{}
	}
	if dir, isDirectory := item.Value.(*directory); isDirectory {
		item.Release()
		if dir.vary == nil {
			v.hasEntries = false
			return dir.refused
		}
		v.key = appendVariant(v.key, r, dir.vary, v.policy)
		item = v.cache.store.Get(v.storeKey(v.slot))
		if item == nil {
			return time.Time{}
		}
	}
	v.item = item
	v.entry, _ = item.Value.(*Entry)
	if v.entry == nil || v.entry.application != application || v.entry.isRevoked(t) {
		v.releaseEntry()
	}
	return time.Time{}
}

func (r *Request) staleFor() time.Duration {
	return time.Duration(r.Rules.Cache().StaleFor) * time.Millisecond
}

// Substitute reports whether an entry replaces the response that the workers of an application cannot give.
func (v *Visit) Substitute(r *Request, t *route.Table, application appid.ID, now time.Time) bool {
	v.Abandon()
	if v.isBypassing || v.isRefresh {
		return false
	}
	if v.policy != nil && v.findSubstitute(r, t, application, now) {
		return true
	}
	// Without a worker, the names of the application's cookies are unknown. Each entry remembers them.
	slot, policy := v.slot, v.policy
	for c := range numClasses {
		v.slot, v.policy = uint8(c), new(route.Policy)
		if v.findSubstitute(r, t, application, now) {
			return true
		}
	}
	v.slot, v.policy = slot, policy
	return false
}

func (v *Visit) findSubstitute(r *Request, t *route.Table, application appid.ID, now time.Time) bool {
	v.releaseEntry()
	v.find(r, t, application)
	e := v.entry
	if e == nil {
		return false
	}
	if c, _ := v.classify(r, e.policy); uint8(c) != v.slot&^newVersionSlot || !e.maySubstitute(t, r.staleFor(), now) {
		v.releaseEntry()
		return false
	}
	v.respond(Stale, outage)
	return true
}

// A fetch is a request to a worker whose response may be stored.
type fetch struct {
	source
	dropsConditions bool // the client's conditions would prevent a response that can be stored
	revalidates     bool // the worker gets the validators of the visit's entry instead
	fill
}

func (v *Visit) beginFetch(r *Request, t *route.Table, d *route.Decision, application appid.ID) {
	changes := v.cache.changesOf(v.url)
	v.note(Miss, incomplete)
	v.fetch = &fetch{
		run:          d.Run(),
		application:  application,
		balancer:     d.Balancer.Name,
		policy:       d.Policy,
		host:         strings.Clone(r.Facts.Host()),
		publicHost:   strings.Clone(strings.ToLower(forwarded.HostOf(r.Origin.Host))),
		path:         strings.Clone(r.Facts.OriginalPath()),
		changes:      changes,
		knownChanges: changes.Load(),
		knownPurges:  t.State().Purges().Count,
	}
}

// Changes returns how the worker's request must differ after the step Forward.
func (v *Visit) Changes(r *Request) (changes rewrite.Headers) {
	if v.fetch == nil {
		return nil
	}
	set := func(name string, values ...string) {
		changes = append(changes, &rewrite.Header{Name: name, Drop: true, Lines: ruletext.Literals(values)})
	}
	if kept, isChanged := r.keptCookies(); isChanged {
		for i := range kept {
			kept[i] = strings.Clone(kept[i]) // the request's buffer can move
		}
		set("Cookie", kept...)
	}
	switch {
	case v.fetch.revalidates && v.entry.etag != "":
		set("If-None-Match", v.entry.etag)
		set("If-Modified-Since")
	case v.fetch.revalidates:
		set("If-None-Match")
		set("If-Modified-Since", v.entry.modified)
	case v.fetch.dropsConditions && v.isConditional:
		set("If-None-Match")
		set("If-Modified-Since")
	}
	return changes
}
