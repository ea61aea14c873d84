package files

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/route"
)

// A Request is a request whose action is files.
type Request struct {
	Facts   *route.Request
	Matched *route.Matched
	Target  string // the request target as the client sent it
	Options route.PathOptions
}

// A Lookup is the outcome of Find.
type Lookup struct {
	Status   int    // 200 for a file; 0 if the request goes to a worker
	File     *File  // set for 200 and 301; the caller must close it
	Location string // set for 301
	Path     string // the path below the root that was tried last
	Indirect bool   // the file is an index file or the fallback
	Err      error  // why there is no file
	Original string // if the request names a precompressed sibling, the path of its file below the root
	Outdated string // the name of a precompressed sibling that is not used because its content is not that of the file
}

// Find finds the requested file, the index file of the requested directory, or the fallback.
func (s *Store) Find(r Request) (l Lookup) {
	rule := r.Matched.Files()
	open := func(path string, indirect bool) {
		l.File, l.Err = nil, fs.ErrNotExist
		if !strings.Contains(path, `\`) { // a rule can let %5C through, which is a separator on Windows
			l.File, l.Err = s.Open(rule.Root, path, rule.ToWorkers)
		}
		l.Path = path
		l.Indirect = indirect && l.Err == nil
		l.Status = statusOfFileError(l.Err)
	}
	if r.Facts.Method != "GET" && r.Facts.Method != "HEAD" {
		if !rule.ToWorkers {
			l.Status = 405
		}
		return l
	}
	path := cmp.Or(r.Facts.Path.Collapsed, r.Facts.Path.Match)
	endsInSlash := strings.HasSuffix(path, "/")
	if !endsInSlash {
		open(path, false)
	}
	if endsInSlash || l.Err == allowdir.ErrDirectory {
		open(strings.TrimSuffix(path, "/")+"/"+rule.Index, true)
		// Relative links in the index file work only if the client's path ends in a slash. The path
		// here also ends in one if replace_prefix has stripped all of the client's.
		if public, worker := r.Matched.Replaced(); l.File != nil && (!endsInSlash || public != worker) {
			if l.Location = r.directoryLocation(); l.Location != "" {
				l.Status = 301
			}
		}
	}
	switch {
	case l.Status != 404:
	case rule.ToWorkers:
		l.Status = 0
	case rule.Fallback != "":
		open(rule.Fallback, true)
	}
	if rule.Precompressed && l.Status == 200 {
		l.Original = originalOf(l.Path)
		s.preferSibling(&l, rule.Root, compress.AcceptedBy(r.Facts.Headers))
	}
	return l
}

// GuardedPath returns a path below the root whose access rules apply besides those of the request, or "".
func (l *Lookup) GuardedPath() string {
	if l.Indirect {
		return l.Path
	}
	return l.Original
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
	case ok && temporary.Temporary(), errors.Is(err, ErrRead):
		return 503
	case errors.Is(err, fs.ErrPermission) && !errors.As(err, new(*allowdir.RootError)):
		return 403
	}
	return 404
}

// directoryLocation returns the client's target with a slash after its path, or "" if the path
// already ends in one. It is built from the decoded path without empty segments, so it cannot start
// with two slashes or a backslash, which would lead to another host.
func (r *Request) directoryLocation() string {
	requested, _ := route.ParsePath(r.Target, r.Options)
	path := cmp.Or(requested.Collapsed, requested.Match)
	if path == "" || strings.HasSuffix(path, "/") {
		return ""
	}
	return route.EncodePath(path) + "/" + requested.Query()
}

// Describe returns what the lookup found below root, and the result for the client.
func (l *Lookup) Describe(root string) (detail, outcome string) {
	switch outcome = "no file is served"; {
	case l.File != nil:
		detail = fmt.Sprintf("%s: %d bytes, %s", l.File.Name, l.File.Info.Size(), l.File.Type)
		if l.File.Coding != "" {
			detail += ", Content-Encoding " + l.File.Coding
		}
		if l.Outdated != "" {
			detail += "; " + l.Outdated + " is not used, because it does not have the content of its file"
		}
		outcome = "file " + l.File.Name
	case l.Err == nil:
		detail = "files are served only for GET and HEAD"
	case errors.As(l.Err, new(*allowdir.RootError)):
		detail = l.Err.Error()
	default:
		detail = fmt.Sprintf("%s in %s: %v", l.Path, root, l.Err)
	}
	if l.Status == 301 {
		outcome = "redirect to " + l.Location
	}
	return detail, outcome
}
