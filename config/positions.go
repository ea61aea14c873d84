package config

import "strings"

// A position records where a value was set, and its source text.
type position struct {
	place string
	order int64 // sort key: lines of the file, then the environment, then --set
	text  string
}

// Base sort keys of the sources other than the file.
const (
	orderEnv int64 = 1 << 40
	orderSet int64 = 1 << 41
)

// orderOfFile separates the sort keys of a directory's files, which are never combined with other sources.
const orderOfFile int64 = 1 << 42

// A positionTree maps the path of every key that was set to its position. A list has an entry for
// itself and one per item. A key without an entry has its default value.
//
// The tree structure makes the cost of a lookup independent of the number of keys. A nil tree is
// empty.
type positionTree struct {
	at    *position // where this key was set; nil if only keys below it were set
	below map[string]*positionTree
}

// subtree returns the node for path, or nil if neither path nor any key below it was set.
func (p *positionTree) subtree(path string) *positionTree {
	if p == nil || path == "" {
		return p
	}
	up := parentPath(path)
	if around := p.subtree(up); around != nil {
		return around.below[path[len(up):]]
	}
	return nil
}

// get returns the position of path, or nil.
func (p *positionTree) get(path string) *position {
	if n := p.subtree(path); n != nil {
		return n.at
	}
	return nil
}

// nearest returns the position of path or of its closest enclosing section, or nil.
func (p *positionTree) nearest(path string) *position {
	for ; path != ""; path = parentPath(path) {
		if at := p.get(path); at != nil {
			return at
		}
	}
	return nil
}

// find is like nearest, but returns the position "default" instead of nil.
func (p *positionTree) find(path string) position {
	if at := p.nearest(path); at != nil {
		return *at
	}
	return position{place: "default"}
}

// contains reports whether path or a key below it was set.
func (p *positionTree) contains(path string) bool { return p.subtree(path) != nil }

// set records the position of path.
func (p *positionTree) set(path string, at position) { p.ensureSubtree(path).at = &at }

// replace is like set, but also discards the entries below path.
func (p *positionTree) replace(path string, at position) {
	*p.ensureSubtree(path) = positionTree{at: &at}
}

// ensureSubtree returns the node for path, creating it if necessary.
func (p *positionTree) ensureSubtree(path string) *positionTree {
	if path == "" {
		return p
	}
	up := parentPath(path)
	around, name := p.ensureSubtree(up), path[len(up):]
	n := around.below[name]
	if n == nil {
		n = &positionTree{}
		if around.below == nil {
			around.below = map[string]*positionTree{}
		}
		around.below[name] = n
	}
	return n
}

// each visits all entries of p.
func (p *positionTree) each(visit func(position)) {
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

// isAtOrBelow reports whether path is key or a key below it.
func isAtOrBelow(path, key string) bool {
	rest, found := strings.CutPrefix(path, key)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// maxDepth exceeds the number of names and indexes in the path of any key.
const maxDepth = 8

// parentPath cuts the last name or index off a path: a.b[0] → a.b → a → "". Everything beyond maxDepth counts
// as one name, so that a map key with thousands of dots costs no more than any other key.
func parentPath(path string) string {
	end := 0
	for i, depth := 0, 1; i < len(path) && depth < maxDepth; i++ {
		if path[i] == '.' || path[i] == '[' {
			end, depth = i, depth+1
		}
	}
	return path[:end]
}

// joinPath appends a name to a path.
func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
