package config

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// How much a key costs that nearest considers. The cheapest one is shown.
const (
	costAlso      = 1  // another name of a key in the same section
	costWords     = 5  // the name has the words of a path: idle_timeout for timeouts.idle
	costLetter    = 10 // one letter, or one word at an end, is wrong in a key of the same section
	costBelow     = 12 // a key of the same name in a section below
	costElsewhere = 30 // a key of the same name in another section
)

// nearest returns the keys that were probably meant by name, which does not exist in the section at
// path: the name of a key in the same section, or the path of another one. There are two if both
// are as likely, and none if nothing is similar, or too much.
func nearest(path string, section reflect.Type, name string) []string {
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
		case near(lower, f.name):
			consider(f.name, unlike(lower, f.name)*costLetter)
		}
	}
	path, name = anyItem(path), words(name)
	depth := 0 // of the section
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
		case below == 1: // is in the section itself
		case same && (path != "" || below == 2), path == "" && below == 2 && k.alsoCalled(lower):
			consider(k.path, costBelow+below)
		case slices.Contains(k.ends[depth:len(k.ends)-1], name):
			consider(k.path, costWords+below)
		}
	}
	if len(found) > 2 || best == costElsewhere && len(found) > 1 {
		return nil
	}
	return found
}

var (
	itemNumber = regexp.MustCompile(`\[\d+\]`)
	camelCase  = regexp.MustCompile(`([a-z])([A-Z])`)
)

// alsoCalled says whether other programs give the key this name.
func (f field) alsoCalled(name string) bool {
	return name != "" && slices.Contains(strings.Split(f.tag.Get("also"), "|"), name)
}

// anyItem replaces the numbers of items in a path: a[0].b is a[].b.
func anyItem(path string) string { return itemNumber.ReplaceAllString(path, "[]") }

// words are the words of a name or path in the order of the alphabet, without a plural's s:
// idleTimeout, idle-timeout and timeouts.idle have the same.
func words(name string) string {
	name = strings.ToLower(camelCase.ReplaceAllString(name, "${1}_$2"))
	all := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for i, w := range all {
		all[i] = strings.TrimSuffix(w, "s")
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// knownKey is a key with its path, in which a[].b is a key of list items.
type knownKey struct {
	field
	path string
	ends []string // the words of the whole path, of the path without its first name, and so on
}

// allKeys are the keys of all sections.
var allKeys = sync.OnceValue(func() []knownKey { return keysOf(reflect.TypeFor[Config](), "") })

func keysOf(section reflect.Type, path string) []knownKey {
	var keys []knownKey
	for _, f := range fieldsOf(section) {
		k := knownKey{field: f, path: join(path, f.name)}
		for rest, more := k.path, true; more; _, rest, more = strings.Cut(rest, ".") {
			k.ends = append(k.ends, words(rest))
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

// dotted finds the key that somebody meant who wrote its path as one name, such as
// traffic.timeouts.idle. The path is that below the section where it was written, if it exists there,
// else a whole one. It is "" if no key is similar.
func dotted(path, name string) string {
	if !strings.Contains(name, ".") {
		return ""
	}
	path, name = anyItem(path), anyItem(name)
	found, best := "", 3
	consider := func(key string, cost int) {
		if cost < best {
			found, best = key, cost
		}
	}
	dots := strings.Count(name, ".")
	for _, k := range allKeys() {
		if rest, below := strings.CutPrefix(k.path, path+"."); below && strings.Count(rest, ".") == dots {
			consider(rest, unlike(name, rest))
		}
		if strings.Count(k.path, ".") == dots {
			consider(k.path, unlike(name, k.path))
		}
		if strings.HasSuffix(k.path, "."+name) {
			consider(k.path, 1)
		}
	}
	return found
}

// nested writes a key as a file has it, each section in its line.
func nested(key, value string) string {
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

// near says whether a may be a misspelt b.
func near(a, b string) bool {
	return unlike(a, b) <= max(1, min(len(a), len(b))/3)
}

// unlike is the number of letters to insert, delete, change or swap to get from a to b. A whole
// word more or less at an end (secret, secret_file, file) counts one.
func unlike(a, b string) int {
	if len(a) > 64 {
		return len(a)
	}
	longer := strings.HasPrefix(b, a) || strings.HasPrefix(a, b) && len(b) >= 4
	if a != b && (longer && len(a) >= 4 || strings.HasSuffix(b, "_"+a) || strings.HasSuffix(a, "_"+b)) {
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
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				next[j+1] = min(next[j+1], before[j-1]+1)
			}
		}
		before, row = row, next
	}
	return row[len(b)]
}

// Nearest returns which of the known names was probably meant, "" if none is similar.
func Nearest(name string, known []string) string {
	name = strings.ToLower(name)
	best, cost := "", 1000
	for _, k := range known {
		if u := unlike(name, k); near(name, k) && u < cost {
			best, cost = k, u
		}
	}
	return best
}
