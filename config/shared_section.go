package config

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"
)

// A change of the shared settings uses only one section of a file. The other sections still pass
// through the decoder, because a mistake can put shared settings there.

// CheckChange returns an error if a result of LoadShared or LoadSent must not be applied to a
// cluster. prune means that omitted settings are reset. Then no key may be unknown, because it could
// be a setting that the author wants to keep.
func (c *Config) CheckChange(prune bool) error {
	errs := Errors{File: c.file, List: slices.Clone(c.refusals)}
	if prune {
		errs.List = append(errs.List, c.unknownKeys...)
	}
	if len(errs.List) == 0 {
		return nil
	}
	errs.sort()
	return errs
}

// splitShared divides the entries of a mapping into those named `shared` and all others.
func splitShared(top *yaml.Node) (shared, others *yaml.Node) {
	shared = &yaml.Node{Kind: yaml.MappingNode}
	others = &yaml.Node{Kind: yaml.MappingNode}
	for entry := range slices.Chunk(top.Content, 2) {
		if nodeText(entry[0]) == "shared" {
			shared.Content = append(shared.Content, entry...)
		} else {
			others.Content = append(others.Content, entry...)
		}
	}
	return shared, others
}

// checkOtherSections decodes the sections other than `shared` into a scratch configuration, and
// reports the errors that can hide shared settings.
func (l *loader) checkOtherSections(sections *yaml.Node) {
	scratch := newLoader(l.file)
	scratch.sent = true
	root := reflect.ValueOf(scratch.cfg).Elem()
	setDefaults(root)
	scratch.decodeNode(root, "", "", sections)
	if len(scratch.errs.List) > maxErrors { // the unlisted errors cannot be judged
		l.errs.List = scratch.errs.List
		return
	}
	for _, key := range scratch.skipped {
		if key.mayHideShared() {
			l.errs.List = append(l.errs.List, key.err)
		} else {
			l.cfg.unknownKeys = append(l.cfg.unknownKeys, key.err)
		}
	}
	scratch.applyDerivedDefaults()
	scratch.checkValues(root)
	scratch.errs.sort()
	l.cfg.wrongBeside = slices.DeleteFunc(scratch.errs.List, func(e Error) bool { return e.Key == "" || isAtOrBelow(e.Key, "shared") })
}

// A skippedKey is a duplicate or unknown key, whose value the decoder has not read.
type skippedKey struct {
	err       Error
	duplicate bool

	// For an unknown key:
	section, name string
	value         *yaml.Node
}

// noteSkippedKey records a key, whose error has the given index unless it was suppressed.
func (l *loader) noteSkippedKey(errorIndex int, key skippedKey) {
	if errorIndex < len(l.errs.List) {
		key.err = l.errs.List[errorIndex]
		l.skipped = append(l.skipped, key)
	}
}

// mayHideShared reports whether a key outside `shared` is, or may contain, a shared setting.
func (k skippedKey) mayHideShared() bool {
	// Concatenating files can leave a byte order mark before a key.
	name, _, _ := strings.Cut(strings.ToLower(strings.Trim(k.name, "\ufeff\u200b\u00a0 ")), ".")
	switch {
	case k.duplicate, startsSharedPath(name):
		return true
	case isSharedKey(k.section): // acme is a section in both places
		return nestedSharedKeys()[name]
	case k.section != "":
		return false
	case name == "<<", nestedSharedKeys()[name]:
		return true
	case k.value.Kind == yaml.MappingNode: // the name can be a misspelling of `shared`
		for entry := range slices.Chunk(k.value.Content, 2) {
			if startsSharedPath(nodeText(entry[0])) {
				return true
			}
		}
	}
	return false
}

func startsSharedPath(name string) bool { return name == "shared" || isSharedKey(name) }

// isSharedKey reports whether `shared` has a key with this name directly below it.
func isSharedKey(name string) bool {
	_, found := fieldNamed(reflect.TypeFor[Shared](), name)
	return found
}

// nestedSharedKeys returns the names of the keys at any depth below `shared`.
var nestedSharedKeys = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	addKeyNames(names, reflect.TypeFor[Shared]())
	return names
})

func addKeyNames(names map[string]bool, t reflect.Type) {
	switch {
	case isOptional(t), isList(t):
		addKeyNames(names, t.Elem())
	case isSection(t):
		for _, f := range fieldsOf(t) {
			names[f.name] = true
			addKeyNames(names, f.typ)
		}
	}
}
