package route

import "strings"

// session is one session id of a request, found by the names that one balancer uses. A request can
// have several: browsers also send the cookies of other applications in the domain.
type session struct {
	id     string // "" if there is none
	base   string // the id without its route; it stays the same when the session moves
	route  string // name of the worker: what follows the first dot
	cookie bool   // found in a cookie, not in the path
	own    bool   // found in quorate's own cookie

	ownSeen int // how many entries of the affinity cookie were read
	seen    int // how many ids were found so far
	line    int // the Cookie line where the next one is looked for, and the place in it
	from    int
	cut     int // how much of the path's end was looked through
}

// next finds the next session id: quorate's own cookie, then cookies in their order, then path parameters, the last one first,
// because Tomcat takes that one. The query never counts. It returns false and changes no id if
// there is none left.
func (s *session) next(f *Facts, p *Policy) bool {
	if p.OwnCookie != "" && s.ownSeen < maxAffinityEntries {
		var memory [maxAffinityEntries]string
		if entries := f.affinityEntries(p.OwnCookie, &memory); s.ownSeen < len(entries) {
			s.found(entries[s.ownSeen], true)
			s.own, s.ownSeen = true, s.ownSeen+1
			return true
		}
		s.ownSeen = maxAffinityEntries
	}
	for p.Cookie != "" && s.line < len(f.Cookies) {
		line := f.Cookies[s.line]
		if at := strings.IndexByte(line[s.from:], p.Cookie[0]); at >= 0 {
			if _, start, end := findCookie(line, p.Cookie, s.from+at); end > start {
				s.from = end
				if s.found(unquoted(line[start:end]), true) {
					return true
				}
				continue
			}
		}
		s.line, s.from = s.line+1, 0
	}
	if !f.Path.params {
		return false
	}
	for path := f.Path.Sent(); ; {
		at, start, end := findParam(path[:len(path)-s.cut], p.PathParam)
		if start == 0 {
			return false
		}
		s.cut = len(path) - at
		if s.found(path[start:end], false) {
			return true
		}
	}
}

func (s *session) found(id string, cookie bool) bool {
	if id == "" {
		return false
	}
	s.id, s.base, s.route, s.cookie, s.own = id, id, "", cookie, false
	s.seen++
	if dot := strings.IndexByte(id, '.'); dot >= 0 {
		s.base, s.route = id[:dot], id[dot+1:]
	}
	return true
}

func unquoted(v string) string {
	if len(v) >= 2 && v[0] == '"' && v[len(v)-1] == '"' {
		return v[1 : len(v)-1]
	}
	return v
}

// findCookie finds a cookie by its name: at the start, or after ";", "," or a blank, followed by
// "=" and a value that ends at ";" or ",". It returns where name and value begin and where the
// value ends; start = end if there is none. It begins to look at from.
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
		if at > 0 && !separates(line[at-1]) || !strings.HasPrefix(line[at:], name) {
			continue
		}
		from = at + len(name)
		start = skipBlanks(line, from)
		if start >= len(line) || line[start] != '=' {
			continue
		}
		start = skipBlanks(line, start+1)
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

// separates says whether the name of a cookie can follow c.
func separates(c byte) bool { return c == ' ' || c == ';' || c == ',' || c == '\t' }

func skipBlanks(s string, i int) int {
	for i < len(s) && (s[i] == ' ' || s[i] == '\t') {
		i++
	}
	return i
}

// findParam returns where the last ";name=value" begins, where its value begins and where it ends;
// zeros if there is none.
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

// StripSession removes the session id from a request, for StickySessionRemove: all path parameters
// and cookies with the balancer's names. It returns the target and the Cookie lines without those
// that are empty now. The caller's slice does not change.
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
