package route

import (
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
)

// A session iterates over the session IDs of a request, using one balancer's cookie and path
// parameter names. A request can have several IDs, because browsers also send the cookies of other
// applications in the same domain.
type session struct {
	id           string // the current session ID, or "" if there is none
	base         string // the ID without its route; unchanged by failover
	route        string // the worker's name: the text after the first dot
	cookie       bool   // found in a cookie, not in the path
	fromAffinity bool   // found in the affinity cookie
	isOnlyRoute  bool   // the ID does not distinguish the clients of a worker

	skippedExpired bool   // an earlier ID was ignored; see isExpiredSession
	skippedRoute   string // the route of the last ID that was ignored because it belongs to another application

	affinitySeen int // number of affinity cookie entries read
	seen         int // number of IDs found so far
	line         int // the cookie search resumes at Request.Cookies[line][from:]
	from         int
	cut          int // number of bytes at the end of the path that have been searched
}

// next advances to the next session ID. It searches the affinity cookie, then the session cookies
// in order, and then the path parameters from last to first, because Tomcat uses the last one. The
// query is never searched. If no ID is left, next returns false and keeps the current one.
func (s *session) next(f *Request, p *Policy) bool {
	if p.OwnCookie != "" && s.affinitySeen < maxAffinityEntries {
		var memory [maxAffinityEntries]string
		entries := f.affinityEntries(f.affinityName(p), &memory)
		if s.affinitySeen < len(entries) {
			s.setID(entries[s.affinitySeen], true)
			s.fromAffinity = true
			s.isOnlyRoute = true
			s.affinitySeen++
			return true
		}
		s.affinitySeen = maxAffinityEntries
	}
	for p.Cookie != "" && s.line < len(f.Cookies) {
		line := f.Cookies[s.line]
		if at := strings.IndexByte(line[s.from:], p.Cookie[0]); at >= 0 {
			if _, start, end := findCookie(line, p.Cookie, s.from+at); end > start {
				s.from = end
				if s.setID(bytesconv.TrimQuotes(line[start:end]), true) {
					return true
				}
				continue
			}
		}
		s.line++
		s.from = 0
	}
	if !f.Path.HasParams() {
		return false
	}
	for path := f.Path.Sent(); ; {
		at, start, end := findParam(path[:len(path)-s.cut], p.PathParam)
		if start == 0 {
			return false
		}
		s.cut = len(path) - at
		if s.setID(path[start:end], false) {
			return true
		}
	}
}

// discard forgets the current session ID, but not the position of the search.
func (s *session) discard() {
	*s = session{skippedExpired: s.skippedExpired, skippedRoute: s.skippedRoute, affinitySeen: s.affinitySeen, line: s.line, from: s.from, cut: s.cut}
}

func (s *session) setID(id string, cookie bool) bool {
	if id == "" {
		return false
	}
	s.id = id
	s.base = id
	s.route = ""
	s.cookie = cookie
	s.fromAffinity = false
	s.isOnlyRoute = false
	s.seen++
	if base, route, ok := strings.Cut(id, "."); ok {
		s.base, s.route = base, route
	}
	return true
}

// findCookie searches line[from:] for a cookie with the given name. The name must be at the start
// of the line or follow ";", "," or whitespace, and the value ends at ";" or ",". It returns the
// offset of the name and the bounds of the value. The bounds are equal if there is no such cookie.
func findCookie(line, name string, from int) (at, start, end int) {
	for at = from; ; at = from {
		if at >= len(line) || line[at] != name[0] {
			i := strings.IndexByte(line[from:], name[0])
			if i < 0 {
				return 0, 0, 0
			}
			at = from + i
		}
		from = at + 1
		if (at > 0 && !isCookieSeparator(line[at-1])) || !strings.HasPrefix(line[at:], name) {
			continue
		}
		from = at + len(name)
		start = skipSpace(line, from)
		if start >= len(line) || line[start] != '=' {
			continue
		}
		start = skipSpace(line, start+1)
		end = len(line)
		if i := strings.IndexByte(line[start:], ';'); i >= 0 {
			end = start + i
		}
		if i := strings.IndexByte(line[start:end], ','); i >= 0 {
			end = start + i
		}
		for end > start && (line[end-1] == ' ' || line[end-1] == '\t') {
			end--
		}
		if end > start {
			return at, start, end
		}
	}
}

// isCookieSeparator reports whether a cookie name can follow c.
func isCookieSeparator(c byte) bool { return c == ' ' || c == ';' || c == ',' || c == '\t' }

func skipSpace(s string, i int) int {
	for i < len(s) && (s[i] == ' ' || s[i] == '\t') {
		i++
	}
	return i
}

// findParam finds the last ";name=value" in path. It returns the offset of the semicolon and the
// bounds of the value, or zeros if there is none.
func findParam(path, name string) (at, start, end int) {
	if name == "" {
		return 0, 0, 0
	}
	for at = len(path); ; {
		at = strings.LastIndexByte(path[:at], ';')
		if at < 0 {
			return 0, 0, 0
		}
		start = at + 1 + len(name) + 1
		if start > len(path) || path[at+1:start-1] != name || path[start-1] != '=' {
			continue
		}
		end = start
		for end < len(path) && path[end] != ';' && path[end] != '/' {
			end++
		}
		return at, start, end
	}
}

// StripSession implements StickySessionRemove: it removes every path parameter and cookie that has
// the balancer's session name. It returns the new target and the Cookie headers that are not empty.
// It does not modify the cookies argument.
func StripSession(p *Path, cookies []string, names *Policy) (target string, lines []string) {
	path := p.Sent()
	for {
		at, start, end := findParam(path, names.PathParam)
		if start == 0 {
			break
		}
		path = path[:at] + path[end:]
	}
	for _, line := range cookies {
		for names.Cookie != "" {
			at, start, end := findCookie(line, names.Cookie, 0)
			if end == start {
				break
			}
			before := strings.TrimRight(line[:at], "; ,\t")
			after := strings.TrimLeft(line[end:], "; ,\t")
			switch {
			case before == "":
				line = after
			case after == "":
				line = before
			default:
				line = before + "; " + after
			}
		}
		if line != "" {
			lines = append(lines, line)
		}
	}
	return path + p.Query(), lines
}
