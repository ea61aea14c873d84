package config

import "strings"

// origin says where a value was written, and how.
type origin struct {
	place string
	order int64 // order of places: lines of the file, then environment, then --set
	text  string
}

// Orders of the places that are not lines of the file.
const (
	orderEnv int64 = 1 << 40
	orderSet int64 = 1 << 41
)

// places has an entry for every key that was written, by its path. A list has one for itself and one
// for each item. A key without an entry has its default.
//
// It is a tree, so that an answer costs the same however many keys there are. nil has no entries.
type places struct {
	at    *origin // nil: only keys below it were written
	below map[string]*places
}

// node returns what is known of a path; nil if neither it nor anything below it was written.
func (p *places) node(path string) *places {
	if p == nil || path == "" {
		return p
	}
	up := parent(path)
	if around := p.node(up); around != nil {
		return around.below[path[len(up):]]
	}
	return nil
}

// get returns the entry of a path; nil if there is none.
func (p *places) get(path string) *origin {
	if n := p.node(path); n != nil {
		return n.at
	}
	return nil
}

// around returns the entry of a path, else that of the section around it; nil if there is none.
func (p *places) around(path string) *origin {
	for ; path != ""; path = parent(path) {
		if at := p.get(path); at != nil {
			return at
		}
	}
	return nil
}

// find returns where a key was written, else where the section around it was.
func (p *places) find(path string) origin {
	if at := p.around(path); at != nil {
		return *at
	}
	return origin{place: "default"}
}

// under says whether path or something below it was written.
func (p *places) under(path string) bool { return p.node(path) != nil }

// set notes that path was written at a place.
func (p *places) set(path string, at origin) { p.made(path).at = &at }

// replace is set for a value that replaces all that was written below path before.
func (p *places) replace(path string, at origin) { *p.made(path) = places{at: &at} }

// made is node, and makes what is missing.
func (p *places) made(path string) *places {
	if path == "" {
		return p
	}
	up := parent(path)
	around, name := p.made(up), path[len(up):]
	n := around.below[name]
	if n == nil {
		n = &places{}
		if around.below == nil {
			around.below = map[string]*places{}
		}
		around.below[name] = n
	}
	return n
}

// each visits all entries of p.
func (p *places) each(visit func(origin)) {
	if p == nil {
		return
	}
	if p.at != nil {
		visit(*p.at)
	}
	for _, n := range p.below {
		n.each(visit)
	}
}

// inside says whether path is key or below it.
func inside(path, key string) bool {
	rest, found := strings.CutPrefix(path, key)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// maxDepth exceeds the number of names and indexes in the path of any key.
const maxDepth = 8

// parent cuts the last name or index off a path: a.b[0] → a.b → a → "". Everything beyond maxDepth counts
// as one name, so that a map key with thousands of dots costs no more than any other key.
func parent(path string) string {
	end := 0
	for i, depth := 0, 1; i < len(path) && depth < maxDepth; i++ {
		if path[i] == '.' || path[i] == '[' {
			end, depth = i, depth+1
		}
	}
	return path[:end]
}

// join appends a name to a path.
func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
