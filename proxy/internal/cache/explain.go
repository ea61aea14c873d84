package cache

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/route"
)

// A recent leads from a URL and a class to the last key that a request for them has used. The request of `quorate why`
// lacks a browser's headers, so its own key would find nothing.
type recent struct {
	id  uint64 // the hash of the URL, plus the class
	key memstore.Key
}

func (v *Visit) newRecent(key memstore.Key) *recent {
	return &recent{id: v.url + uint64(v.slot&^newVersionSlot), key: key}
}

// maxRecentKey limits the memory of Cache.recent, which the store does not count.
const maxRecentKey = 1 << 10

func (c *Cache) remember(r *recent) {
	if at := &c.recent[r.id%uint64(len(c.recent))]; at.Load() != r && len(r.key.Path) <= maxRecentKey {
		at.Store(r)
	}
}

// Explain describes what the cache does with a request that has the decision d, and what it has last done for the URL.
// It also reports whether that last response can be sent for such a request. c is nil if there is no running cache.
func Explain(c *Cache, r *Request, t *route.Table, d *route.Decision) (lines []string, hasResponse bool) {
	var v Visit
	objection := v.examine(r)
	if objection.reason == NoReason && d.Node != nil {
		objection.reason = bypassFor(d)
	}
	if objection.reason != NoReason {
		return []string{"bypassed: " + objection.String()}, false
	}
	if d.Node != nil {
		lines = []string{v.describeClass(r, d.Policy)}
	}
	if c == nil {
		return lines, false
	}
	url, isKnown := c.hashURL(r.Facts.Host(), r.Target), false
	for class := range numClasses {
		id := url + uint64(class)
		last := c.recent[id%uint64(len(c.recent))].Load()
		if last == nil || last.id != id {
			continue
		}
		text, e := c.describe(last.key, r, t)
		lines = append(lines, "the last response for a request "+classNames[class]+" "+text)
		isKnown = true
		hasResponse = hasResponse || (e != nil && v.couldSend(e, class, r, t, d))
	}
	if !isKnown {
		lines = append(lines, "this replica remembers no response for "+r.Facts.Host()+r.path()+"; request that URL, and run this command again")
	}
	return lines, hasResponse
}

// couldSend reports whether an entry of the given class would be sent if the request had that entry's key.
func (v *Visit) couldSend(e *Entry, of class, r *Request, t *route.Table, d *route.Decision) bool {
	own, _ := v.classify(r, e.policy)
	switch now := time.Now(); {
	case own != of:
		return false
	case d.Node == nil:
		return e.maySubstitute(t, r.staleFor(), now)
	default:
		return e.isCurrent(d) && now.Before(e.expires.Add(e.whileUpdating))
	}
}

func (v *Visit) describeClass(r *Request, policy *route.Policy) string {
	const needsPublic = ", so its response is stored only with a lifetime and `public`, or with s-maxage"
	switch class, cookie := v.classify(r, policy); {
	case class == anonymous && r.Rules.Cache().TTL > 0:
		ttl := time.Duration(r.Rules.Cache().TTL) * time.Millisecond
		return "the request is anonymous, so its response is stored for its own lifetime, or else for " + textfmt.Duration(ttl) + " (ttl)"
	case class == anonymous:
		return "the request is anonymous, so its response is stored if it has a lifetime"
	case cookie != "":
		return "the request has the cookie " + cookie + needsPublic
	}
	return "the request has credentials" + needsPublic
}

// describe returns a predicate about the item with the given key, and its entry unless that is revoked.
func (c *Cache) describe(key memstore.Key, r *Request, t *route.Table) (string, *Entry) {
	item := c.store.Get(key)
	if item == nil {
		return "has been evicted", nil
	}
	defer item.Release()
	switch value := item.Value.(type) {
	case *Entry:
		if value.isRevoked(t) {
			return "has been purged, or a request has changed the resource", nil
		}
		return value.describe(t, r.staleFor()), value
	case *directory:
		if value.vary == nil {
			return "was not stored: " + value.refusal.String(), nil
		}
	}
	return "has been replaced", nil
}

func (e *Entry) describe(t *route.Table, staleFor time.Duration) string {
	now := time.Now()
	distance := func(at time.Time) string { return textfmt.Duration(now.Sub(at).Abs().Round(time.Second)) }
	text := "was stored from " + e.run.Worker()
	switch {
	case !e.run.IsCurrent():
		text += ", which has restarted or left service since"
	case now.Before(e.expires):
		return fmt.Sprintf("%s, is %s old, and stays fresh for %s", text, distance(e.born), distance(e.expires))
	default:
		text += ", and expired " + distance(e.expires) + " ago"
	}
	if e.maySubstitute(t, staleFor, now) {
		text += "; it still replaces a failure (stale_for)"
	}
	return text
}
