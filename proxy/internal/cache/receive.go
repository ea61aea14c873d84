package cache

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// A Response is a worker's response before any rule has changed it.
type Response struct {
	Headers
	Status   int
	Reason   string
	Length   int64 // of the body, or -1 if it is unknown
	IsFramed bool  // a broken transfer would be noticed
	Upstream any   // the caller's description of the worker, for Entry.Upstream
}

// Receive judges the headers of the worker's response. If HasResponse is true afterwards, an entry replaces that response.
// If IsFilling is true, its body must be passed to Add.
func (v *Visit) Receive(r *Request, t *route.Table, response *Response, now time.Time) {
	f := v.fetch
	switch {
	case v.verdict.reason == method:
		v.noteChange(r, response)
		return
	case f == nil:
		return
	}
	f.upstream = response.Upstream
	switch code := response.Status; {
	case code == http.StatusNotModified && f.revalidates:
		v.confirm(r, response, now)
	case code == http.StatusNotModified: // it says nothing about the full response
		v.giveUp(because(status, "304"))
	case code == http.StatusNotFound && v.entry != nil && !v.entry.isRevoked(t) && v.entry.isOldAsset(t, now):
		v.Abandon()
		v.respond(Stale, oldAsset)
	case outcome.OfStatus(code) == outcome.WorkerError && v.hasEntries: // they are needed now, so the failure must not delete them
		v.giveUp(because(status, strconv.Itoa(code)))
		if isOutage(code) {
			v.Substitute(r, t, f.application, now)
		}
	default:
		v.beginFill(r, response, now)
	}
}

// isOutage reports whether a stale response may replace a status (RFC 5861, section 4).
func isOutage(code int) bool {
	return code == http.StatusInternalServerError || (code >= http.StatusBadGateway && code <= http.StatusGatewayTimeout)
}

// noteChange revokes the entries for the URLs that a request has changed (RFC 9111, section 4.4).
func (v *Visit) noteChange(r *Request, response *Response) {
	if m := r.Facts.Method; response.Status >= http.StatusBadRequest || m == http.MethodOptions || m == http.MethodTrace {
		return
	}
	v.cache.changesOf(v.url).Add(1)
	for _, name := range [...]string{"Location", "Content-Location"} {
		location, found := response.first(name)
		if !found {
			continue
		}
		u, err := (&url.URL{Host: r.Host, Path: r.Facts.OriginalPath()}).Parse(location)
		if err == nil && strings.EqualFold(u.Hostname(), strings.Trim(r.Facts.Host(), "[]")) {
			v.cache.changesOf(v.cache.hashURL(r.Facts.Host(), u.RequestURI())).Add(1)
		}
	}
}

// confirm makes the visit's entry the response, with the headers of the worker's 304 (RFC 9111, section 4.3.4).
func (v *Visit) confirm(r *Request, update *Response, now time.Time) {
	old := v.entry
	merged := old.updatedBy(update)
	// The body is still that of the earlier worker, so the entry ends with its version.
	upstream := v.fetch.upstream
	v.fetch.source = old.source
	v.fetch.upstream = upstream
	v.fetch.knownPurges = old.checkedPurges.Load()
	next, names, objection := v.newEntry(r, merged, now)
	next.body = old.body
	if objection.reason == NoReason {
		v.keep(next, v.keysFor(r, names))
	} else {
		v.refuse(objection)
		v.entry = next // for this client only
	}
	v.fetch = nil
	v.result = Revalidated
	v.isReady = true
}

// updatedBy returns the entry's response with the headers of a 304, except for those that describe the stored bytes.
func (e *Entry) updatedBy(update *Response) *Response {
	replaces := func(name string) bool {
		for _, fixed := range [...]string{"Content-Encoding", "Content-Range", "Content-MD5", "ETag"} {
			if strings.EqualFold(name, fixed) {
				return false
			}
		}
		return update.has(name) || strings.EqualFold(name, "Date")
	}
	var stored http1.Response
	stored.Reset()
	old := Headers{Buffer: append(e.head[:len(e.head):len(e.head)], "\r\n"...)}
	_, _ = stored.Parse(old.Buffer, http1.Limits{}) // appendHead has written it
	old.Fields = stored.Fields

	merged := &Response{Status: e.status, Reason: string(stored.Reason.Of(old.Buffer)), IsFramed: true}
	for i := range old.Fields {
		if f := &old.Fields[i]; !replaces(old.name(f)) {
			merged.add(old, f)
		}
	}
	for i := range update.Fields {
		if f := &update.Fields[i]; replaces(update.name(f)) {
			merged.add(update.Headers, f)
		}
	}
	return merged
}

// add appends a copy of a field of other headers.
func (h *Headers) add(from Headers, f *http1.Field) {
	appendText := func(text string) http1.Span {
		h.Buffer = append(h.Buffer, text...)
		return http1.Span{Start: uint32(len(h.Buffer) - len(text)), End: uint32(len(h.Buffer))}
	}
	h.Fields = append(h.Fields, http1.Field{ID: f.ID, Listed: f.Listed, Name: appendText(from.name(f)), Value: appendText(from.value(f))})
}

// maxHead limits the size of the stored headers.
const maxHead = 8 << 10

// newEntry returns an entry without a body, the headers by which it varies, and any objection to storing it.
func (v *Visit) newEntry(r *Request, response *Response, now time.Time) (e *Entry, names []string, objection verdict) {
	e = &Entry{source: v.fetch.source, status: response.Status}
	e.checkedPurges.Store(e.knownPurges)
	e.freshness, objection = v.judge(r, response.Status, response.Headers, now)
	if objection.reason == NoReason {
		names, objection = varyOf(r, response.Headers)
	}
	if objection.reason != NoReason && !v.fetch.revalidates {
		return e, nil, objection
	}
	e.head = appendHead(nil, response, now)
	if objection.reason != NoReason {
		e.born = now
	} else if len(e.head) > maxHead {
		objection.reason = tooLarge
	}
	etag, _ := response.first("ETag")
	modified, _ := response.first("Last-Modified")
	e.etag = strings.Clone(etag)
	e.modified = strings.Clone(modified)
	return e, names, objection
}

func appendHead(to []byte, response *Response, now time.Time) []byte {
	to = strconv.AppendInt(append(to, "HTTP/1.1 "...), int64(response.Status), 10)
	to = append(append(append(to, ' '), response.Reason...), "\r\n"...)
	for i := range response.Fields {
		if f := &response.Fields[i]; isKept(response.Headers, f) {
			to = http1.AppendField(to, response.name(f), response.value(f))
		}
	}
	if !response.has("Date") {
		to = http1.AppendField(to, "Date", now.UTC().Format(http.TimeFormat))
	}
	return to
}
