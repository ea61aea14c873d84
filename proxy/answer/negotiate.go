package answer

import "strings"

// Wants holds a client's content type preferences. The zero value represents a request without an
// Accept header.
type Wants struct {
	json, html, plain preference
	items             int
}

// A preference is the item of the Accept header that applies to one media type.
type preference struct {
	quality  int // the q value in thousandths; 0 means that the client rejects the type
	exact    int // how closely the item matches the type, from 0 to 3; see specificity
	position int // the item's position in the header
}

// Add parses one Accept header value, such as "text/html, */*;q=0.8" (RFC 9110, section 12.5.1).
func (w *Wants) Add(accept string) {
	for more := true; more; {
		var item string
		item, accept, more = strings.Cut(accept, ",")
		name, parameters, _ := strings.Cut(item, ";")
		name = strings.Trim(name, " \t")
		w.items++
		quality := qualityOf(parameters)
		for _, x := range [...]struct {
			of   *preference
			name string
		}{{&w.json, "application/json"}, {&w.html, "text/html"}, {&w.plain, "text/plain"}} {
			if exact := specificity(name, x.name); exact > x.of.exact {
				*x.of = preference{quality, exact, w.items}
			}
		}
	}
}

// specificity returns how closely a media range from an Accept header (item) matches a media type
// (kind): 3 for an exact match, 2 for type/*, 1 for */*, and 0 for no match.
func specificity(item, kind string) int {
	family, _, _ := strings.Cut(kind, "/")
	switch {
	case strings.EqualFold(item, kind):
		return 3
	case len(item) == len(family)+2 && strings.HasSuffix(item, "/*") && strings.EqualFold(item[:len(family)], family):
		return 2
	case item == "*/*":
		return 1
	}
	return 0
}

// qualityOf returns the q parameter in thousandths, or 1000 if there is none.
func qualityOf(parameters string) int {
	for parameters != "" {
		var p string
		p, parameters, _ = strings.Cut(parameters, ";")
		name, value, _ := strings.Cut(strings.Trim(p, " \t"), "=")
		if !strings.EqualFold(strings.Trim(name, " \t"), "q") {
			continue
		}
		whole, part, _ := strings.Cut(strings.Trim(value, " \t"), ".")
		if whole != "0" && whole != "" {
			return 1000
		}
		quality := 0
		for i := range 3 {
			quality *= 10
			if i < len(part) && '0' <= part[i] && part[i] <= '9' {
				quality += int(part[i] - '0')
			}
		}
		return quality
	}
	return 1000
}

// JSON reports whether the client prefers JSON to plain text and HTML. At equal quality the more
// specific item wins, and then the earlier one, because API clients typically send
// "application/json, text/plain, */*".
func (w *Wants) JSON() bool {
	return w.json.quality > 0 && w.json.outranks(w.html) && w.json.outranks(w.plain)
}

func (a preference) outranks(b preference) bool {
	switch {
	case a.quality != b.quality:
		return a.quality > b.quality
	case a.exact != b.exact:
		return a.exact > b.exact
	}
	return a.position < b.position
}
