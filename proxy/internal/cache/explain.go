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
// c can be nil if there is no running cache.
func Explain(c *Cache, r *Request, t *route.Table, d *route.Decision) (lines []string) {
	var v Visit
	if objection := v.examine(r); objection.reason != NoReason {
		return []string{"bypassed: " + objection.String()}
	}
	switch {
	case d.Node == nil:
		lines = []string{"a stored response can replace this one for " + textfmt.Duration(r.staleFor()) + " (stale_for)"}
	case !d.HasPublicWorker():
		return []string{"bypassed: " + verdict{reason: noNewSessions}.String()}
	default:
		lines = []string{v.describeClass(r, d.Policy)}
	}
	if c == nil {
		return lines
	}
	url := c.hashURL(r.Facts.Host(), r.Target)
	for class := range numClasses {
		id := url + uint64(class)
		if last := c.recent[id%uint64(len(c.recent))].Load(); last != nil && last.id == id {
			lines = append(lines, "the last response for a request "+classNames[class]+" "+c.describe(last.key, t))
		}
	}
	if len(lines) == 1 {
		lines = append(lines, "this replica remembers no response for the URL; request it, and run this command again")
	}
	return lines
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

// describe returns a predicate about the item with the given key.
func (c *Cache) describe(key memstore.Key, t *route.Table) string {
	item := c.store.Get(key)
	if item == nil {
		return "has been evicted"
	}
	defer item.Release()
	e, isEntry := item.Value.(*Entry)
	if dir, _ := item.Value.(*directory); !isEntry && dir.vary == nil {
		return "was not stored: " + dir.refusal.String()
	} else if !isEntry {
		return "has been replaced"
	}
	since := func(t time.Time) string { return textfmt.Duration(time.Since(t).Abs().Round(time.Second)) }
	switch stored := "was stored from " + e.run.Worker(); {
	case e.isRevoked(t):
		return stored + ", but has been purged or changed"
	case !e.run.IsCurrent():
		return stored + ", which has restarted or left service since"
	case time.Now().Before(e.expires):
		return fmt.Sprintf("%s, is %s old, and stays fresh for %s", stored, since(e.born), since(e.expires))
	default:
		return stored + ", and expired " + since(e.expires) + " ago"
	}
}
