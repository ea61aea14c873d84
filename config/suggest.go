package config

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Costs of the candidates in suggestKeys. The cheapest candidate is suggested.
const (
	costAlso      = 1  // the unknown name is in the "also" tag of a key in the same section
	costWords     = 5  // the unknown name has the words of a key path: idle_timeout for timeouts.idle
	costLetter    = 10 // cost per edit that turns the unknown name into a key of the same section
	costBelow     = 12 // a nested section has a key with the unknown name
	costElsewhere = 30 // an unrelated section has a key with the unknown name
)

// suggestKeys returns the keys that the user probably meant by an unknown name in the section at
// path. A key in the same section is returned by name, and any other key by its full path. Two keys
// are returned if they are equally likely, and none if there is no match or too many.
func suggestKeys(path string, section reflect.Type, name string) []string {
	var found []string
	best := 1000
	consider := func(key string, cost int) {
		if cost < best {
			found, best = nil, cost
		}
		if cost == best {
			found = append(found, key)
		}
	}
	lower := strings.ToLower(name)
	for _, f := range fieldsOf(section) {
		switch {
		case f.alsoCalled(lower):
			consider(f.name, costAlso)
		case isSimilar(lower, f.name):
			consider(f.name, editDistance(lower, f.name)*costLetter)
		}
	}
	path, name = stripIndexes(path), canonicalWords(name)
	depth := 0 // nesting depth of the section; 0 for the top level
	if path != "" {
		depth = strings.Count(path, ".") + 1
	}
	for _, k := range allKeys() {
		below := len(k.ends) - depth // how many levels the key is below the section
		switch same := k.ends[len(k.ends)-1] == name; {
		case path != "" && !strings.HasPrefix(k.path, path+"."):
			if k.name == lower && len(k.ends) == 2 {
				consider(k.path, costElsewhere)
			}
		case below == 1: // keys of the section itself were considered above
		case same && (path != "" || below == 2), path == "" && below == 2 && k.alsoCalled(lower):
			consider(k.path, costBelow+below)
		case slices.Contains(k.ends[depth:len(k.ends)-1], name):
			consider(k.path, costWords+below)
		}
	}
	if len(found) > 2 || (best == costElsewhere && len(found) > 1) {
		return nil
	}
	return found
}

var (
	itemNumber = regexp.MustCompile(`\[\d+\]`)
	camelCase  = regexp.MustCompile(`([a-z])([A-Z])`)
)

// alsoCalled reports whether other software uses name for this key.
func (f field) alsoCalled(name string) bool {
	return name != "" && slices.Contains(strings.Split(f.tag.Get("also"), "|"), name)
}

// stripIndexes removes the list indexes from a path: a[0].b becomes a[].b.
func stripIndexes(path string) string { return itemNumber.ReplaceAllString(path, "[]") }

// canonicalWords returns the words of a name or path, sorted and without plural endings, so that
// idleTimeout, idle-timeout and timeouts.idle compare equal.
func canonicalWords(name string) string {
	name = strings.ToLower(camelCase.ReplaceAllString(name, "${1}_$2"))
	all := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for i, w := range all {
		all[i] = strings.TrimSuffix(w, "s")
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// A knownKey is a valid key with its full path. In the path, a[].b stands for key b of any item of
// list a.
type knownKey struct {
	field
	path string
	ends []string // canonicalWords of each suffix of the path, longest first
}

// allKeys returns the keys of all sections. The list is computed on first use.
var allKeys = sync.OnceValue(func() []knownKey { return keysOf(reflect.TypeFor[Config](), "") })

func keysOf(section reflect.Type, path string) []knownKey {
	var keys []knownKey
	for _, f := range fieldsOf(section) {
		k := knownKey{field: f, path: joinPath(path, f.name)}
		for rest, more := k.path, true; more; _, rest, more = strings.Cut(rest, ".") {
			k.ends = append(k.ends, canonicalWords(rest))
		}
		keys = append(keys, k)
		inner, at := f.typ, k.path
		if isObjects(inner) {
			at += "[]"
		}
		if isOptional(inner) || isObjects(inner) {
			inner = inner.Elem()
		}
		if isSection(inner) {
			keys = append(keys, keysOf(inner, at)...)
		}
	}
	return keys
}

// resolveDottedKey returns the key that was probably meant by a dotted name such as
// traffic.timeouts.idle, or "". The result is relative to the section at path if the key is in that
// section, and absolute otherwise.
func resolveDottedKey(path, name string) string {
	if !strings.Contains(name, ".") {
		return ""
	}
	path, name = stripIndexes(path), stripIndexes(name)
	found, best := "", 3
	consider := func(key string, cost int) {
		if cost < best {
			found, best = key, cost
		}
	}
	dots := strings.Count(name, ".")
	for _, k := range allKeys() {
		if rest, below := strings.CutPrefix(k.path, path+"."); below && strings.Count(rest, ".") == dots {
			consider(rest, editDistance(name, rest))
		}
		if strings.Count(k.path, ".") == dots {
			consider(k.path, editDistance(name, k.path))
		}
		if strings.HasSuffix(k.path, "."+name) {
			consider(k.path, 1)
		}
	}
	return found
}

// formatNested formats a key and its value as nested YAML, one level per line.
func formatNested(key, value string) string {
	var b strings.Builder
	indent := ""
	parts := strings.Split(key, ".")
	for i, part := range parts {
		name, list := strings.CutSuffix(part, "[]")
		b.WriteString(indent + name + ":")
		if i == len(parts)-1 {
			break
		}
		indent = strings.Replace(indent, "-", " ", 1) + "  "
		if list {
			indent += "- "
		}
		b.WriteString("\n")
	}
	return b.String() + " " + value
}

// isSimilar reports whether a could be a misspelling of b.
func isSimilar(a, b string) bool {
	return editDistance(a, b) <= max(1, min(len(a), len(b))/3)
}

// editDistance returns the number of insertions, deletions, substitutions and transpositions that
// turn a into b. Adding or removing a word at either end (secret, secret_file, file) counts as one
// edit.
func editDistance(a, b string) int {
	if len(a) > 64 {
		return len(a)
	}
	longer := strings.HasPrefix(b, a) || (strings.HasPrefix(a, b) && len(b) >= 4)
	differsAtEnd := longer && len(a) >= 4
	differsAtStart := strings.HasSuffix(b, "_"+a) || strings.HasSuffix(a, "_"+b)
	if a != b && (differsAtEnd || differsAtStart) {
		return 1
	}
	var before []int
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		next := make([]int, len(b)+1)
		next[0] = i + 1
		for j := range len(b) {
			change := row[j]
			if a[i] != b[j] {
				change++
			}
			next[j+1] = min(change, row[j+1]+1, next[j]+1)
			hasPrevious := i > 0 && j > 0
			isTransposed := hasPrevious && a[i] == b[j-1] && a[i-1] == b[j]
			if isTransposed {
				next[j+1] = min(next[j+1], before[j-1]+1)
			}
		}
		before, row = row, next
	}
	return row[len(b)]
}

// Nearest returns the known name that was probably meant by name, or "" if none is similar.
func Nearest(name string, known []string) string {
	name = strings.ToLower(name)
	best, cost := "", 1000
	for _, k := range known {
		if u := editDistance(name, k); isSimilar(name, k) && u < cost {
			best, cost = k, u
		}
	}
	return best
}
