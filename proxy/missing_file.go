package proxy

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/route"
)

// This file decides which responses begin a fileSearch, and which end it.

var (
	errNoFile     = errors.New("the worker does not have the file")
	errLateLender = errors.New("no response within the 2s of the search for the file")
)

// checkForMissingFile begins a search if the response in x.resp calls for one. It reports whether to discard that
// response, because a search has begun or continues.
func (a *attempt) checkForMissingFile() (mustDiscard bool) {
	x, d := a.x, &a.decision
	switch {
	case d.ToLender:
		return !x.isLoanAcceptable()
	case x.resp.Status == http.StatusNotFound:
		kind := x.dispatch.borrowableKind(d)
		if kind == route.NoFile || x.dispatch.search != nil || x.replacesClientCookie() {
			return false
		}
		return x.dispatch.beginSearch(d, kind)
	case d.Context.HasBorrowed() && x.p.searches.wasLentSince(x.fileKey(), d.Context.RunKnownSince()) && x.hasFile():
		// An earlier loan can be from the previous deployment, and shows nothing about what this version has renamed.
		d.Context.NoteRenamedFile(route.FileKindOf(x.facts.Path.Match))
	}
	return false
}

// borrowableKind returns the kind of the requested file, or NoFile if the request must not go to a lender. Unlike a
// retry, it may have a query, such as ?v=3, because a 404 shows that it has had no effect.
func (s *dispatch) borrowableKind(d *route.Decision) route.FileKind {
	x := s.x
	kind := route.FileKindOf(x.facts.Path.Match)
	isPlainGet := x.facts.Method == http.MethodGet && !x.body.present && x.upgrade == "" && !x.grpc
	hasConnectionLogin := x.req.Login || x.resp.Login || x.facts.Prefer != nil // see conn_auth.go
	if kind == route.NoFile || !isPlainGet || hasConnectionLogin || x.req.isNavigation() || s.maxRetries(d) == 0 {
		return route.NoFile
	}
	return kind
}

// replacesClientCookie reports whether the response sets a cookie that the request has. The client must get such a
// response, because the old value can have become invalid, as a remember-me token does.
func (x *exchange) replacesClientCookie() bool {
	for setCookie := range x.workerCookies {
		name, _, _ := strings.Cut(setCookie, "=")
		for _, line := range x.facts.Cookies {
			for pair := range strings.SplitSeq(line, ";") {
				if sent, _, _ := strings.Cut(pair, "="); strings.TrimSpace(sent) == strings.TrimSpace(name) {
					return true
				}
			}
		}
	}
	return false
}

// hasFile reports whether the response in x.resp is the requested file. HTML and JSON are not: they are a login form,
// an error message or the start page of a single-page application, which servers send with 200.
func (x *exchange) hasFile() bool {
	switch x.resp.Status {
	case http.StatusOK, http.StatusPartialContent, http.StatusNotModified:
		return !x.responseMentions("Content-Type", "html", "json")
	}
	return false
}

// isLoanAcceptable reports whether a lender's response is the file, and does not depend on what its request lacked.
// Security filters mark even static files as private or no-store, but those have a date. A 304 need not repeat the
// date, and only confirms what the client has.
func (x *exchange) isLoanAcceptable() bool {
	isStatic := x.resp.Status == http.StatusNotModified || x.responseMentions("Last-Modified", "gmt")
	isPersonal := !isStatic && x.responseMentions("Cache-Control", "private", "no-store")
	return x.hasFile() && !isPersonal && !x.responseMentions("Vary", "cookie", "authorization", "*") && x.isLoanReleased()
}

func (x *exchange) isLoanReleased() bool {
	h := compress.Headers{Response: &x.resp, Buffer: x.upstreamBuf}
	modified, err := http.ParseTime(h.Value("Last-Modified"))
	return err != nil || x.attempt.decision.MayLendFileOf(modified, time.Now())
}

// responseMentions reports whether a header of x.resp contains one of the texts, which are in lower case.
func (x *exchange) responseMentions(header string, texts ...string) bool {
	for i := range x.resp.Fields {
		f := &x.resp.Fields[i]
		if !bytesconv.EqualFold(bytesconv.UnsafeString(f.Name.Of(x.upstreamBuf)), header) {
			continue
		}
		value := strings.ToLower(bytesconv.UnsafeString(f.Value.Of(x.upstreamBuf)))
		if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(value, text) }) {
			return true
		}
	}
	return false
}

// dropWorkerCookies removes Set-Cookie from x.resp. A lender's session would replace that of the client.
func (x *exchange) dropWorkerCookies() {
	x.resp.Fields = slices.DeleteFunc(x.resp.Fields, func(f http1.Field) bool { return f.ID == http1.SetCookie })
}

// discardResponse ends the attempt without relaying its response, and keeps the connection if it can.
func (a *attempt) discardResponse() *attemptError {
	x, w := a.x, &a.x.trip
	if a.decision.Sticky {
		a.recordSession(&a.decision)
	}
	a.logged().Response = requestlog.Seconds(x.timing.firstByte)
	// The client never sees a lender's login challenge, so that connection must not be pinned to it.
	isPrivate := w.c != nil && w.c.Private
	w.release(w.transport.finish(!isPrivate && w.transport.skipBody()))
	x.forgetResponse()
	return a.fail(attemptError{kind: failedNoFile, bodyIntact: true, err: errNoFile})
}

// forgetResponse lets another attempt follow one whose worker has sent something.
func (x *exchange) forgetResponse() {
	x.upstreamBufLen = 0
	x.timing.firstByte = -1
}
