package console

import (
	"iter"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
)

// search is a search for workers or applications. Text with a slash is treated as a request path,
// which can follow a host name, and matches only applications.
type search struct {
	Text    string
	Path    string // empty if Text is not a path
	Context string // the application that Path selects; empty if none or several match

	text      string // the Text field in lower case; empty matches everything
	host      string // the text before Path in lower case, unless Text is a URL
	substring bool   // match every application whose path contains Path
}

// parseSearch parses the search text. The contexts argument yields the existing applications and can
// contain duplicates.
func parseSearch(typed string, contexts iter.Seq[*api.Context]) search {
	s := search{Text: typed, text: strings.ToLower(strings.TrimSpace(typed))}
	target := strings.TrimSpace(typed)
	if !strings.Contains(target, "://") {
		id := appid.Parse(target)
		s.host = id.Host
		target = string(id.Path)
	}
	s.Path = extractPath(target)
	if s.Path == "" {
		return s
	}
	for c := range contexts {
		switch p := c.Path; {
		case !s.admitsHostOf(c):
		case p == s.Path:
			s.Context, s.substring = p, false
			return s
		case strings.Contains(p, s.Path):
			s.substring = true
		case len(p) > len(s.Context) && appid.Encloses(p, s.Path):
			s.Context = p
		}
	}
	if s.substring {
		s.Context = ""
	}
	return s
}

// Lost reports whether the search is a path that no application matches.
func (s *search) Lost() bool { return s.Path != "" && s.Context == "" && !s.substring }

// extractPath returns the path of a URL or request target, or "" if the text is neither.
func extractPath(typed string) string {
	if strings.Contains(typed, "://") {
		u, err := url.Parse(typed)
		if err != nil {
			return ""
		}
		typed = "/" + strings.TrimPrefix(u.Path, "/")
	}
	if !strings.HasPrefix(typed, "/") {
		return ""
	}
	if end := strings.IndexAny(typed, "?;#"); end >= 0 {
		typed = typed[:end]
	}
	return "/" + strings.Trim(typed, "/")
}

// matchesApp reports whether an application matches the search.
func (s *search) matchesApp(c *api.Context) bool {
	switch {
	case s.Path == "":
		return containsLower(c.Path, s.text)
	case !s.admitsHostOf(c):
		return false
	case s.substring:
		return strings.Contains(c.Path, s.Path)
	}
	return c.Path == s.Context
}

// admitsHostOf reports whether the search has no host name, or a part of one of the application's.
func (s *search) admitsHostOf(c *api.Context) bool {
	return containsLower(c.Host, s.host) || slices.ContainsFunc(c.Aliases, func(alias string) bool { return containsLower(alias, s.host) })
}

// containsLower reports whether s contains a substring, ignoring case. The substring must be given
// in lower case.
func containsLower(s, part string) bool { return strings.Contains(strings.ToLower(s), part) }

// matchesWorker reports whether the search matches the worker's own attributes, as opposed to its
// applications.
func (s *search) matchesWorker(w *api.Worker) bool {
	if s.Path != "" && s.host == "" { // otherwise, the text can also be a name with a slash
		return false
	}
	attributes := []string{w.Route, w.Address(), w.Domain, w.Zone, w.Balancer, w.Status, w.Source}
	return slices.ContainsFunc(attributes, func(value string) bool { return containsLower(value, s.text) })
}

// matchesHost reports whether the search matches an alias of c. The "before" argument is the
// worker's previous context, or nil. If both contexts are on the same virtual host, matchesHost
// returns false, because those aliases have already been checked.
func (s *search) matchesHost(c, before *api.Context) bool {
	if s.Path != "" || (before != nil && sameHosts(c, before)) {
		return false
	}
	return slices.ContainsFunc(c.Aliases, func(alias string) bool { return containsLower(alias, s.text) })
}

// sameHosts reports whether two contexts of one worker are on the same virtual host, in which case
// they share their alias slice.
func sameHosts(a, b *api.Context) bool {
	return len(a.Aliases) == len(b.Aliases) && (len(a.Aliases) == 0 || &a.Aliases[0] == &b.Aliases[0])
}

// maxAppsPerRow is the number of matching applications that a row lists.
const maxAppsPerRow = 3

// matchesRow reports whether a row matches the search.
func (s *search) matchesRow(r *workerRow) bool {
	if s.text == "" || s.matchesWorker(r.Worker) || s.collectApps(r) {
		return true
	}
	matchesRefusal := r.Refused != nil && containsLower(r.Refused.Source+" "+r.Refused.Why, s.text)
	return matchesRefusal || slices.ContainsFunc(r.Missing, func(m api.Missing) bool { return containsLower(m.String(), s.text) })
}

// collectApps stores the matching applications in r and reports whether any application or host
// name matches.
func (s *search) collectApps(r *workerRow) bool {
	hosted, takes := false, false
	for i := range r.Contexts {
		c := &r.Contexts[i]
		if !s.matchesApp(c) {
			var previous *api.Context
			if i > 0 {
				previous = &r.Contexts[i-1]
			}
			hosted = hosted || s.matchesHost(c, previous)
			continue
		}
		a := newWorkerApp(r.Worker, c)
		takes = takes || a.Takes
		if len(r.Apps) < maxAppsPerRow {
			r.Apps = append(r.Apps, a)
		} else {
			r.MoreApps++
		}
	}
	if len(r.Apps) > 0 {
		r.Takes = takes
	}
	return hosted || len(r.Apps) > 0
}
