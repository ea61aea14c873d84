package cache

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/route"
)

// An Entry is a stored response.
type Entry struct {
	source
	freshness
	status   int
	head     []byte // the status line and the header lines, without Age and the framing
	body     *compress.Shared
	etag     string
	modified string // Last-Modified
	recent   *recent

	checkedPurges atomic.Uint64 // the number of the last purge that is known not to concern it
	updateBegan   atomic.Int64  // in ns after born; see claimUpdate
}

// entryOverhead is the approximate size of an Entry without its texts.
const entryOverhead = 512

// A source says who has made a response, and what the replica knew before it sent the request.
type source struct {
	run         route.Run
	application appid.ID
	balancer    string
	policy      *route.Policy
	upstream    any // see Response

	host, publicHost string // normalized
	path             string // decoded, before any rule has rewritten it
	changes          *atomic.Uint32
	knownChanges     uint32
	knownPurges      uint64
}

// A directory is stored under a request's key in place of an entry, if its responses vary or cannot be stored.
type directory struct {
	vary    []string // the entries are stored under the key and the values of these headers
	refusal verdict  // why the last response was not stored
	refused time.Time
}

// SharedBody implements compress.Holder.
func (e *Entry) SharedBody() *compress.Shared { return e.body }

// Upstream returns the value that Receive has got with the response.
func (e *Entry) Upstream() any { return e.upstream }

func (e *Entry) size() int {
	return entryOverhead + cap(e.head) + e.body.Size() + len(e.host) + len(e.publicHost) + len(e.path) + len(e.recent.key.Path)
}

// isRevoked reports whether a purge, or a request that has changed the resource, has followed the entry's request.
func (e *Entry) isRevoked(t *route.Table) bool {
	if e.changes.Load() != e.knownChanges {
		return true
	}
	log, checked := t.State().Purges(), e.checkedPurges.Load()
	if log.Count <= checked || planted.IgnoredPurge.On() { // another request can have had a newer table
		return false
	}
	unchecked := log.Count - checked
	if unchecked > uint64(len(log.Recent)) {
		return true
	}
	for _, p := range log.Recent[len(log.Recent)-int(unchecked):] {
		if e.isPurgedBy(t, p) {
			return true
		}
	}
	e.checkedPurges.Store(log.Count)
	return false
}

// isPurgedBy also covers the other host names of the purged application, and the other spellings of a path.
func (e *Entry) isPurgedBy(t *route.Table, p fsm.Purge) bool {
	if !strings.HasPrefix(mergeSlashes(e.path), mergeSlashes(p.Prefix)) {
		return false
	}
	return p.Host == "" || p.Host == e.host || p.Host == e.publicHost || t.ApplicationAt(p.Host, fsm.Path(e.path)) == e.application
}

func mergeSlashes(path string) string {
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// isCurrent reports whether the worker of d could have made the entry just as well as the worker that has.
func (e *Entry) isCurrent(d *route.Decision) bool {
	return e.balancer == d.Balancer.Name && e.run.IsCurrent() && d.SharesVersionWith(&e.run)
}

// maySubstitute reports whether the entry may replace a response that no worker can give.
func (e *Entry) maySubstitute(t *route.Table, staleFor time.Duration, now time.Time) bool {
	until := e.expires
	if e.mayBeStale {
		until = until.Add(staleFor)
	}
	isRecent := e.run.IsCurrent() || now.Before(e.run.End(e.born).Add(staleFor))
	return now.Before(until) && isRecent && !t.IsHeld(&e.run)
}

// oldAssetTime is how long the files of a version that has gone stay available to open tabs.
const oldAssetTime = 24 * time.Hour

// isOldAsset reports whether the entry may replace the 404 of a later version.
func (e *Entry) isOldAsset(t *route.Table, now time.Time) bool {
	kind := route.FileKindOf(e.path)
	isCode := kind != route.NoFile && kind != route.Image // an image can be data that someone has deleted
	if !isCode || !e.isLongLived || e.status != http.StatusOK || e.run.IsCurrent() {
		return false
	}
	return now.Before(e.expires) && now.Before(e.run.End(e.born).Add(oldAssetTime)) && !t.IsHeld(&e.run)
}

// claimUpdate reports whether the caller is to fetch the next response, while other requests get this one.
func (e *Entry) claimUpdate(now time.Time) bool {
	began, at := e.updateBegan.Load(), int64(now.Sub(e.born))
	isDue := began == 0 || at-began >= int64(flightTime)
	return isDue && e.updateBegan.CompareAndSwap(began, max(at, 1))
}

// isKnownTo reports whether the conditions of a request show that its client has the response (RFC 9110, section 13.2.2).
func (e *Entry) isKnownTo(r *Request) bool {
	if e.status != http.StatusOK {
		return false
	}
	if r.has("If-None-Match") {
		for tag := range r.Items("If-None-Match") {
			if tag == "*" || strings.TrimPrefix(tag, "W/") == strings.TrimPrefix(e.etag, "W/") {
				return tag == "*" || e.etag != ""
			}
		}
		return false
	}
	// Only the same date counts, because a rollback brings an earlier one.
	since, _ := r.first("If-Modified-Since")
	return since != "" && since == e.modified
}
