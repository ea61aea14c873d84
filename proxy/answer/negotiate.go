package answer

import "strings"

// Wants says which type of answer a client wants. The zero value is that of a client without Accept.
type Wants struct {
	json, html, plain offer
	items             int
}

// offer is how much a client wants one type.
type offer struct {
	quality int // in thousandths; 0: not at all
	exact   int // 3: named, 2: with all of its kind, 1: with everything, 0: not at all
	place   int // in the list
}

// Add reads one value of Accept: text/html, */*;q=0.8 (RFC 9110, section 12.5.1).
func (w *Wants) Add(accept string) {
	for more := true; more; {
		var item string
		item, accept, more = strings.Cut(accept, ",")
		name, parameters, _ := strings.Cut(item, ";")
		name = strings.Trim(name, " \t")
		w.items++
		quality := qualityOf(parameters)
		for _, x := range [...]struct {
			of   *offer
			name string
		}{{&w.json, "application/json"}, {&w.html, "text/html"}, {&w.plain, "text/plain"}} {
			if exact := exactness(name, x.name); exact > x.of.exact {
				*x.of = offer{quality, exact, w.items}
			}
		}
	}
}

// exactness says how exactly an item of Accept names a type.
func exactness(item, kind string) int {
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

// qualityOf reads q=0.8 among the parameters of an item. Without it the quality is 1000.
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

// JSON says whether the client wants JSON rather than a text or a page. If it wants both as much, the one
// counts that it names, and then the first: programs send "application/json, text/plain, */*".
func (w *Wants) JSON() bool {
	return w.json.quality > 0 && w.json.over(w.html) && w.json.over(w.plain)
}

func (a offer) over(b offer) bool {
	switch {
	case a.quality != b.quality:
		return a.quality > b.quality
	case a.exact != b.exact:
		return a.exact > b.exact
	}
	return a.place < b.place
}
