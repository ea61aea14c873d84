package httpd

import "slices"

// httpd merges all sections that match a request, whereas quorate takes a setting from the first
// matching rule. Requests are therefore divided into areas in which the same sections apply.

// layer is a set of requests for which a section or directive changes a setting.
type layer struct {
	match
	from  string // FILE:LINE of the section or directive
	sets  int    // bit mask of the parts of the setting that the layer changes
	fixes int    // the parts that no layer of lower precedence can influence
}

// maxIntersections limits the areas that overlapping layers add, whose number can be exponential.
const maxIntersections = 500

const noteTooManyAreas = "too many patterns and conditions overlap: simplify them and convert again"

// areasOf divides the requests of the layers, which are in descending order of precedence. For each
// request, the first area that matches it has the request's setting. It returns false if there are
// too many areas.
func areasOf(layers []layer) (areas []layer, ok bool) {
	add := func(l layer) {
		at := slices.IndexFunc(areas, func(a layer) bool { return a.covers(&l.match) })
		if at < 0 {
			areas = append(areas, l)
		} else if !l.covers(&areas[at].match) {
			areas = slices.Insert(areas, at, l)
		}
	}
	for i, l := range layers {
		for _, a := range slices.Clone(areas) {
			both, ok := a.intersect(l.match)
			if !ok || a.covers(&l.match) || l.covers(&a.match) {
				continue
			}
			open := l.sets
			for _, above := range layers[:i] {
				if above.covers(&a.match) {
					open &^= above.fixes
				}
			}
			if open != 0 {
				add(layer{match: both, from: l.from})
			}
		}
		if add(l); len(areas) > len(layers)+maxIntersections {
			return nil, false
		}
	}
	return areas, true
}
