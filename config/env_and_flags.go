package config

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Errors for a string that cannot be assigned to a key.
var (
	errObjects = errors.New("is a list of sections: set its items by index, as in key[0].name")
	errSection = errors.New("is a section: specify a setting in it")
	errQuotes  = errors.New("contains literal quotation marks: remove them")
	errMap     = errors.New("is a map: set one of its entries, as in key.name")
)

const envPrefix = "QUORATE_"

// applyEnv applies variables of the form QUORATE_SECTION__KEY__KEY=VALUE. Variables without a
// double underscore are ignored, because other software sets them; Kubernetes, for example, sets
// QUORATE_PORT.
func (l *loader) applyEnv(root reflect.Value, env []string) {
	type variable struct {
		name, value string
		steps       []pathSegment
	}
	byName := map[string]variable{}
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		// An environment file saved on Windows can have a byte order mark and trailing whitespace.
		name, value = strings.TrimPrefix(name, "\ufeff"), strings.TrimSpace(value)
		rest, ours := strings.CutPrefix(name, envPrefix)
		words := strings.Split(rest, "__")
		if !ours || len(words) < 2 || words[0] == "" {
			continue
		}
		byName[name] = variable{name, value, envKeyPath(words)}
	}
	// Apply the variables in key order: lists before their items, and items by index.
	vars := slices.SortedFunc(maps.Values(byName), func(a, b variable) int {
		if c := slices.CompareFunc(a.steps, b.steps, pathSegment.compare); c != 0 {
			return c
		}
		return strings.Compare(a.name, b.name)
	})
	for i, v := range vars {
		l.assign(root, v.steps, position{"env " + v.name, orderEnv + int64(i), v.value})
	}
}

// applyFlags applies --set KEY=VALUE flags in order, so the last one takes precedence.
func (l *loader) applyFlags(root reflect.Value, flags []string) {
	for i, f := range flags {
		at := position{place: "--set", order: orderSet + int64(i)}
		key, value, found := strings.Cut(f, "=")
		steps, ok := parseKeyPath(key)
		if !found || !ok {
			l.failWhole(at, oneLine(f)+": must be KEY=VALUE, as in traffic.timeouts.idle=30s")
			continue
		}
		at.text = value
		l.assign(root, steps, at)
	}
}

// A pathSegment is one element of a key path: a name or a list index.
type pathSegment struct {
	name  string
	index int // list index, or -1 if the segment is a name
}

func (s pathSegment) compare(t pathSegment) int {
	if s.index != t.index {
		return s.index - t.index
	}
	return strings.Compare(s.name, t.name)
}

func envKeyPath(words []string) []pathSegment {
	steps := make([]pathSegment, 0, len(words))
	for _, w := range words {
		if n, ok := parseIndex(w); ok {
			steps = append(steps, pathSegment{w, n})
			continue
		}
		if w == strings.ToUpper(w) {
			w = strings.ToLower(w)
		}
		steps = append(steps, pathSegment{w, -1})
	}
	return steps
}

// parseKeyPath splits a key such as a.b[0].c.
func parseKeyPath(key string) ([]pathSegment, bool) {
	var steps []pathSegment
	for part := range strings.SplitSeq(key, ".") {
		name, rest, more := strings.Cut(part, "[")
		if name == "" {
			return nil, false
		}
		steps = append(steps, pathSegment{name, -1})
		for more {
			var index string
			index, rest, more = strings.Cut(rest, "]")
			n, ok := parseIndex(index)
			if !more || !ok {
				return nil, false
			}
			steps = append(steps, pathSegment{index, n})
			if rest == "" {
				break
			}
			if rest, more = strings.CutPrefix(rest, "["); !more {
				return nil, false
			}
		}
	}
	return steps, true
}

// parseIndex parses a list index, which must have no sign or leading zero.
func parseIndex(s string) (int, bool) {
	n, err := strconv.ParseUint(s, 10, 16)
	return int(n), err == nil && strconv.FormatUint(n, 10) == s
}

// assign stores the value at.text in one key of the root section v. The steps argument is the path
// of that key.
func (l *loader) assign(v reflect.Value, steps []pathSegment, at position) {
	path := ""
	fail := func(rule string) { l.fail(at, path, at.text, rule, "") }
	for i, s := range steps {
		if isAuto(v.Type()) {
			v.FieldByName("Given").SetBool(true)
			v = v.FieldByName("Value")
		}
		if isOptional(v.Type()) {
			if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
				setDefaults(v.Elem())
				l.cfg.positions.set(path, at)
			}
			v = v.Elem()
		}
		switch {
		case isSection(v.Type()):
			f, found := fieldNamed(v.Type(), s.name)
			if !found {
				l.addUnknownKey(at, path, v.Type(), s.name)
				return
			}
			v, path = v.FieldByIndex(f.index), joinPath(path, f.name)
		case isList(v.Type()) && s.index >= 0:
			if s.index > v.Len() {
				path = indexPath(path, s.index)
				fail(fmt.Sprintf("index out of range: the next item is [%d]", v.Len()))
				return
			}
			path = indexPath(path, s.index)
			if s.index == v.Len() {
				e := reflect.New(v.Type().Elem()).Elem()
				if isSection(e.Type()) {
					setDefaults(e)
				}
				v.Set(reflect.Append(v, e))
				l.cfg.positions.set(path, at)
			}
			v = v.Index(s.index)
		case v.Kind() == reflect.Map && s.name != "" && i == len(steps)-1:
			path = joinPath(path, s.name)
			if inQuotes(at.text) {
				fail(errQuotes.Error())
				return
			}
			setEntry(v, s.name, at.text)
			l.cfg.positions.replace(path, at)
			return
		default:
			path = joinPath(path, s.name)
			fail("unknown setting")
			return
		}
	}
	err := assignText(v, at.text)
	if err != nil {
		fail(err.Error())
		return
	}
	l.cfg.positions.replace(path, at)
}

// assignText parses text into v. A section accepts a string only if it has a short form.
func assignText(v reflect.Value, text string) error {
	switch {
	case inQuotes(text):
		return errQuotes
	case isOptional(v.Type()):
		_, found := shortField(v.Type().Elem())
		if !found {
			return errSection
		}
		v.Set(newSection(v.Type().Elem()).Addr())
		return assignText(v.Elem(), text)
	case isSection(v.Type()):
		short, found := shortField(v.Type())
		if !found {
			return errSection
		}
		return parseText(v.FieldByIndex(short.index), text)
	}
	return setText(v, text)
}

// inQuotes reports whether s is enclosed in quotation marks. A shell or systemd removes them, but
// Docker's --env-file does not, and nothing removes typographic quotes.
func inQuotes(s string) bool {
	first, size := utf8.DecodeRuneInString(s)
	last, _ := utf8.DecodeLastRuneInString(s[size:])
	switch first {
	case '"', '\'':
		return last == first
	case '“', '”', '„', '‘', '’':
		return strings.ContainsRune("“”‘’", last)
	}
	return false
}
