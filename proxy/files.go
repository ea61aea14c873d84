package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/quorate/quorate/internal/base/allowdir"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/route"
)

// A fileLookup is the outcome of `action: files` for one request.
type fileLookup struct {
	status   int         // 200 for a file; 0 if the request goes to a worker
	file     *files.File // set for 200 and 301
	path     string      // the path below the root that was tried last
	indirect bool        // the file is an index file or the fallback
	err      error       // why there is no file
}

// serveFiles responds to a request whose action is files. It returns false if the request must be
// forwarded to a worker instead. No part of the body must have been read yet.
func (p *Proxy) serveFiles(x *exchange) bool {
	x.body.init()
	if x.body.limit > 0 && x.req.Length > x.body.limit {
		p.writeBodyError(x, errBodyTooLarge)
		return true
	}
	l := x.lookUpFile(p.files.Store)
	if l.status == 0 {
		return false
	}
	x.result.fromFiles = true
	if l.file != nil {
		defer l.file.Close()
	}
	var d route.Decision
	switch {
	case l.indirect && d.DeniesPath(&x.facts, x.matched.PublicPath(l.path)):
		p.writeDecision(x, &d)
	case l.indirect && p.refuseFileByAuth(x, x.matched.PublicPath(l.path)):
	case l.status == 200:
		p.sendFile(x, l.file)
	case l.status == 301:
		x.writeLocalResponse(301, "", false, "Location: "+x.directoryLocation())
	case l.status == 405:
		x.writeLocalResponse(405, "This method is not allowed.", false, "Allow: GET, HEAD")
	default:
		if l.err != fs.ErrNotExist { // requests with a cause bypass access log sampling
			x.result.cause = fmt.Errorf("static files: %w", l.err)
		}
		x.writeLocalResponse(l.status, "", false)
	}
	return true
}

// lookUpFile finds the requested file, the index file of the requested directory, or the fallback.
func (x *exchange) lookUpFile(store *files.Store) (l fileLookup) {
	rule := x.matched.Files()
	open := func(path string, indirect bool) {
		l.file, l.err = store.Open(rule.Root, path)
		l.path, l.indirect, l.status = path, indirect && l.err == nil, statusOfFileError(l.err)
	}
	if x.req.method != "GET" && x.req.method != "HEAD" {
		if !rule.ToWorkers {
			l.status = 405
		}
		return l
	}
	path := cmp.Or(x.facts.Path.Collapsed, x.facts.Path.Match)
	endsInSlash := strings.HasSuffix(path, "/")
	if !endsInSlash {
		open(path, false)
	}
	if endsInSlash || l.err == allowdir.ErrDirectory {
		open(strings.TrimSuffix(path, "/")+"/"+rule.Index, true)
		// Relative links in the index file work only if the client's path ends in a slash. The path
		// here also ends in one if replace_prefix has stripped all of the client's.
		if public, worker := x.matched.Replaced(); l.file != nil && (!endsInSlash || public != worker) && x.directoryLocation() != "" {
			l.status = 301
		}
	}
	switch {
	case l.status != 404:
	case rule.ToWorkers:
		l.status = 0
	case rule.Fallback != "":
		open(rule.Fallback, true)
	}
	return l
}

// statusOfFileError returns 404 for every name that cannot be served, so that a client cannot
// distinguish a protected file from a missing one.
func statusOfFileError(err error) int {
	temporary, ok := errors.AsType[interface {
		error
		Temporary() bool // true for errors such as "too many open files"
	}](err)
	switch {
	case err == nil:
		return 200
	case ok && temporary.Temporary(), errors.Is(err, files.ErrRead):
		return 503
	case errors.Is(err, fs.ErrPermission) && !errors.As(err, new(*allowdir.RootError)):
		return 403
	}
	return 404
}

// directoryLocation returns the client's target with a slash after its path, or "" if the path
// already ends in one. It is built from the decoded path without empty segments, so it cannot start
// with two slashes or a backslash, which would lead to another host.
func (x *exchange) directoryLocation() string {
	requested, _ := route.ParsePath(x.req.target(), x.p.cfg.Path)
	path := cmp.Or(requested.Collapsed, requested.Match)
	if path == "" || strings.HasSuffix(path, "/") {
		return ""
	}
	return route.EncodePath(path) + "/" + requested.Query()
}

// A FileInspection describes how a request with `action: files` would be served.
type FileInspection struct {
	Detail  string // what the lookup found
	Status  int    // 0 if the request goes to a worker
	Outcome string
}

// inspectFiles looks up the file for a request without sending it.
func (x *exchange) inspectFiles(store *files.Store) *FileInspection {
	l, root := x.lookUpFile(store), x.matched.Files().Root
	in := &FileInspection{Status: l.status, Outcome: "no file is served"}
	switch {
	case l.file != nil:
		defer l.file.Close()
		in.Detail, in.Outcome = fmt.Sprintf("%s: %d bytes, %s", l.file.Name, l.file.Info.Size(), l.file.Type), "file "+l.file.Name
	case l.err == nil:
		in.Detail = "files are served only for GET and HEAD"
	case errors.As(l.err, new(*allowdir.RootError)):
		in.Detail = l.err.Error()
	default:
		in.Detail = fmt.Sprintf("%s in %s: %v", l.path, root, l.err)
	}
	if d := new(route.Decision); l.indirect && d.DeniesPath(&x.facts, x.matched.PublicPath(l.path)) {
		in.Status, in.Outcome = d.Status, d.Cause()
		return in
	}
	if l.status == 301 {
		in.Outcome = "redirect to " + x.directoryLocation()
	}
	in.Outcome += x.describeAuth()
	return in
}
