package proxy

import (
	"net/http"

	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

// This file decides which responses are compressed. By default, these are only the assets of pages, which are
// compressed once. With `compress: true`, any suitable response is.

// planForWorker returns the plan for the worker's response in x.resp, which was parsed from b. The length is -1 if unknown.
func (x *exchange) planForWorker(b []byte, length int64) (plan compress.Plan) {
	isEnabled, isSet := x.matched.Compression()
	if x.grpc || (isSet && !isEnabled) {
		return plan
	}
	plan.Streams = isEnabled
	h := compress.Headers{Response: &x.resp, Buffer: b}
	isAsset := false
	switch h.Status {
	case http.StatusOK, http.StatusPartialContent:
		isAsset = h.Has("Last-Modified") && h.IsAsset() && length <= compress.MaxStored
	case http.StatusNotModified: // it does not show its type, and its Vary replaces that of the response in a cache
		isAsset = h.Has("Vary")
	}
	if !isAsset && !isEnabled {
		return plan
	}
	isRead := x.req.method == http.MethodGet || x.req.method == http.MethodHead
	if isAsset && isRead && (isEnabled || !h.HasStrongETag()) { // If-Match would fail with the tag of a compressed response
		plan.Key = x.bodyKey()
	}
	if h.Status != http.StatusNotModified && x.mayRevealSecretsBySize() {
		return compress.Plan{}
	}
	return plan
}

// isGeneratedPage reports whether the response in x.resp, which was parsed from b, is a 200 that only a rule can compress.
func (x *exchange) isGeneratedPage(b []byte) bool {
	h := compress.Headers{Response: &x.resp, Buffer: b}
	return h.Status == http.StatusOK && !h.Has("Last-Modified")
}

// bodyKey identifies the bodies of the request's path within its application.
func (x *exchange) bodyKey() memstore.Key {
	key := memstore.Key{Kind: memstore.Bodies, Balancer: x.result.balancer, Path: x.facts.Path.Match}
	if c := x.attempt.decision.Context; c != nil { // a stale response needs no worker
		key.Owner = c.ID().Host
	}
	return key
}

// planForFile returns the plan for a file. x.resp must hold the headers of its complete response, parsed from b.
func (x *exchange) planForFile(f *files.File, b []byte) compress.Plan {
	isEnabled, isSet := x.matched.Compression()
	h := compress.Headers{Response: &x.resp, Buffer: b}
	isDefault := !isSet && h.IsAsset() && f.Info.Size() <= compress.MaxStored
	if !(isEnabled || isDefault) || !x.p.compressor.IsSuitable(&h, f.Info.Size()) {
		return compress.Plan{}
	}
	return compress.Plan{Key: memstore.Key{Kind: memstore.Bodies, Path: f.Name}, Streams: isEnabled}
}

// mayRevealSecretsBySize reports whether another site has made a browser request a worker's page with the user's
// credentials. If the page repeats a part of the URL, its compressed size shows whether that part matches a secret (BREACH).
func (x *exchange) mayRevealSecretsBySize() bool {
	if site, _ := x.req.HeaderValue("Sec-Fetch-Site", 0); site != "cross-site" {
		return false
	}
	authorization, _ := x.req.HeaderValue("Authorization", 0)
	return len(x.facts.Cookies) > 0 || authorization != "" || x.facts.Certificate
}
