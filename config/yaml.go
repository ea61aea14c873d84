package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/textfmt"
	"go.yaml.in/yaml/v3"
)

// MaxFile is the maximum size of a configuration file in bytes, which suffices for the maximum
// number of rules.
const MaxFile = 4 << 20

// decodeFile decodes a YAML file into root. It returns an error only if the file cannot be read.
func (l *loader) decodeFile(root reflect.Value, name string) error {
	text, err := textfile.Read(name, MaxFile)
	if err != nil {
		return fmt.Errorf("configuration %s: %w", name, unwrapPathError(err))
	}
	l.decodeText(root, text)
	return nil
}

// decodeText decodes YAML or JSON into root.
func (l *loader) decodeText(root reflect.Value, text []byte) {
	l.parseText(text, func(top *yaml.Node) { l.decodeDocument(root, top) })
}

// parseText parses YAML or JSON, and passes its top node to decode, unless the text is empty, invalid or too large.
func (l *loader) parseText(text []byte, decode func(top *yaml.Node)) {
	text = textfile.Decode(text)
	if !l.admitText(text) {
		return
	}
	if top := parseJSON(text); top != nil {
		if l.withinLimits(top) {
			decode(top)
		}
		return
	}
	if line := firstNonTextLine(text); line > 0 {
		l.failWhole(l.linePosition(line, 0), "invalid YAML: must be UTF-8, or UTF-16 with a byte order mark, without control characters")
		return
	}
	dec := yaml.NewDecoder(bytes.NewReader(text))
	var doc, more yaml.Node
	if err := dec.Decode(&doc); errors.Is(err, io.EOF) {
		return
	} else if err != nil {
		l.addSyntaxError(text, err)
		return
	}
	if l.withinLimits(doc.Content[0]) {
		decode(doc.Content[0])
	}
	if err := dec.Decode(&more); err == nil {
		l.failWhole(l.lineOf(&more), "multiple YAML documents are not supported: merge them into one")
	} else if !errors.Is(err, io.EOF) {
		l.addSyntaxError(text, err)
	}
}

// decodeDocument decodes a document's top node into root.
func (l *loader) decodeDocument(root reflect.Value, top *yaml.Node) {
	if l.omitsShared && top.Kind == yaml.MappingNode {
		_, top = splitShared(top)
	}
	if l.onlyShared && top.Kind == yaml.MappingNode {
		shared, others := splitShared(top)
		l.checkOtherSections(others)
		top = shared
	}
	l.decodeNode(root, "", "", top)
}

// failWhole adds an error that is not about one key.
func (l *loader) failWhole(at position, rule string) {
	l.errs.List = append(l.errs.List, Error{Place: at.place, Rule: rule, order: at.order})
}

var (
	yamlError = regexp.MustCompile(`(?s)^yaml: (?:line (\d+): )?(.*)$`)
	// yamlFromZero matches the messages of the YAML package's parser, whose line numbers start at
	// 0. The line numbers in messages of its scanner start at 1.
	yamlFromZero = regexp.MustCompile(`^did not find expected (<|node content|',')`)
	yamlBlock    = regexp.MustCompile(`^did not find expected (key|'-' indicator)$`)
	yamlAnchor   = regexp.MustCompile(`^unknown anchor '(.*)' referenced$`)
)

// maxDiagnosedBytes is the size up to which a syntax error is examined further, which parses the text dozens of times.
const maxDiagnosedBytes = 128 << 10

// addSyntaxError adds an error from the YAML package. Its messages start with "yaml: line N: ",
// except for errors in the first line and errors about anchors.
func (l *loader) addSyntaxError(text []byte, err error) {
	line, what := 1, err.Error()
	if m := yamlError.FindStringSubmatch(what); m != nil {
		what = m[2]
		if n, err := strconv.Atoi(m[1]); err == nil {
			line = n
		}
	}
	if m := yamlAnchor.FindStringSubmatch(what); m != nil {
		before, _, _ := bytes.Cut(text, []byte("*"+m[1]))
		line = 1 + bytes.Count(before, []byte("\n"))
	} else if yamlBlock.MatchString(what) && len(text) <= maxDiagnosedBytes {
		line = firstLineWith(text, what)
	} else if yamlFromZero.MatchString(what) {
		line++
	}
	if yamlAnchor.MatchString(what) {
		what += "; a value that starts with * must be quoted"
	} else if n, say := diagnoseSyntax(text, line); n > 0 {
		line, what = n, say
	}
	l.failWhole(l.linePosition(line, 0), "invalid YAML: "+what)
}

// firstLineWith returns the line that causes the YAML error given by the what argument. The parser
// reports only where the enclosing block starts, so this function searches for the shortest prefix
// of text that has the same error, and returns its last line.
func firstLineWith(text []byte, what string) int {
	lines := slices.Collect(bytes.Lines(text))
	return 1 + sort.Search(len(lines)-1, func(i int) bool {
		err := yaml.Unmarshal(bytes.Join(lines[:i+1], nil), &yaml.Node{})
		return err != nil && strings.HasSuffix(err.Error(), what)
	})
}

// firstNonTextLine returns the first line with invalid UTF-8 or control characters, or 0.
func firstNonTextLine(text []byte) int {
	n := 0
	for line := range bytes.Lines(text) {
		n++
		if !utf8.Valid(line) || bytes.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n\u0085", r) }) {
			return n
		}
	}
	return 0
}

// linePosition returns the position of a line and column in the current file.
func (l *loader) linePosition(n, column int) position {
	withinFile := int64(n)<<16 + int64(min(column, 1<<16-1))
	return position{place: l.file + ":" + strconv.Itoa(n), order: l.fileNumber*orderOfFile + withinFile}
}

// lineOf returns the position of a node, including its value as text.
func (l *loader) lineOf(n *yaml.Node) position {
	at := l.linePosition(n.Line, n.Column)
	at.text = nodeText(n)
	return at
}

// nodeText formats a node on one line. A section is shown as "{...}", and a long list is cut off
// after about maxShown bytes.
func nodeText(n *yaml.Node) string {
	n = resolveAlias(n)
	switch n.Kind {
	case yaml.SequenceNode:
		var items []string
		for size := 0; len(items) < len(n.Content) && size <= maxShown; {
			text := "..."
			if item := resolveAlias(n.Content[len(items)]); item.Kind == yaml.ScalarNode {
				text = item.Value
			}
			items, size = append(items, text), size+len(text)+len(", ")
		}
		return "[" + strings.Join(items, ", ") + "]"
	case yaml.MappingNode:
		if len(n.Content) == 0 {
			return "{}"
		}
		return "{...}"
	}
	return n.Value
}

// resolveAlias returns the node that an alias refers to.
func resolveAlias(n *yaml.Node) *yaml.Node {
	for n.Kind == yaml.AliasNode && n.Alias != nil {
		n = n.Alias
	}
	return n
}

// isNull reports whether a key has no value.
func isNull(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}

// decodeNode decodes n into v, the section, list or scalar at path. The position of an alias is
// where it is used, not where it is defined. The tag is that of the key.
func (l *loader) decodeNode(v reflect.Value, path string, tag reflect.StructTag, n *yaml.Node) {
	at := l.lineOf(n)
	n = resolveAlias(n)
	fail := func(rule string) { l.fail(at, path, at.text, rule, "") }
	t := v.Type()
	if isOptional(t) {
		v.Set(reflect.New(t.Elem()))
		v, t = v.Elem(), t.Elem()
		setDefaults(v)
		l.cfg.positions.set(path, at)
	}
	if isSection(t) {
		short, found := shortField(t)
		switch {
		case n.Kind == yaml.MappingNode:
			l.decodeSection(v, path, n)
		case isNull(n) && found && short.typ.Kind() == reflect.Bool:
			fail("requires a value: true, false or a section") // an empty value must not turn a feature on
		case isNull(n):
			// A section without a value is valid: all of its keys may be commented out.
		case n.Kind == yaml.ScalarNode && found:
			l.decodeNode(v.FieldByIndex(short.index), path, short.tag, n)
		case missingSpaceError(t, n.Value) != "":
			fail(missingSpaceError(t, n.Value))
		default:
			fail("must be a section (a YAML mapping)")
		}
		return
	}
	l.cfg.positions.set(path, at)
	if isAuto(t) && n.Kind == yaml.ScalarNode && n.Value == "auto" {
		v.SetZero()
		return
	}
	or := func(rule error) string { return rule.Error() }
	if isAuto(t) {
		v.FieldByName("Given").SetBool(true)
		v = v.FieldByName("Value")
		t = v.Type()
		or = func(rule error) string { return orAuto(rule).Error() }
	}
	switch {
	case isNull(n):
		fail("requires a value; omit the setting to use its default")
	case isList(t):
		if n.Kind != yaml.SequenceNode {
			fail(or(errList))
			return
		}
		l.decodeList(v, path, tag, n)
	case t.Kind() == reflect.Map:
		if n.Kind != yaml.MappingNode {
			fail("must be a map of names to values")
			return
		}
		v.SetZero()
		for i := 0; i+1 < len(n.Content); i += 2 {
			name, value := resolveAlias(n.Content[i]), resolveAlias(n.Content[i+1])
			one := l.lineOf(n.Content[i+1])
			if v.MapIndex(reflect.ValueOf(name.Value)).IsValid() {
				l.fail(one, joinPath(path, name.Value), one.text, "duplicate key", "")
				continue
			}
			if name.ShortTag() == "!!merge" {
				l.fail(one, joinPath(path, name.Value), one.text, noMergeKeys, "")
				continue
			}
			if value.Kind != yaml.ScalarNode || isNull(value) {
				l.fail(one, joinPath(path, name.Value), one.text, "must be a single value", "")
				continue
			}
			setEntry(v, name.Value, value.Value)
			l.cfg.positions.set(joinPath(path, name.Value), one)
		}
	case n.Kind != yaml.ScalarNode:
		fail("must be a single value")
	case tag.Get("rule") == "body": // it can be long and have several lines; see checkRespondAction
		v.SetString(n.Value)
	default:
		if err := parseText(v, n.Value); err == errInt {
			fail(or(mustBe("an integer from " + cmp.Or(tag.Get("min"), "0") + " to " + cmp.Or(tag.Get("max"), "2147483647"))))
		} else if err != nil {
			fail(or(err))
		}
	}
}

// decodeSection decodes the keys of a mapping.
func (l *loader) decodeSection(v reflect.Value, path string, n *yaml.Node) {
	first := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, value := n.Content[i], n.Content[i+1]
		at := l.linePosition(name.Line, name.Column)
		at.text = nodeText(value)
		key := joinPath(path, nodeText(name))
		reported := len(l.errs.List)
		if line, again := first[key]; again {
			l.report(at, key, at.text, fmt.Sprintf("duplicate key, first defined on line %d", line), "")
			l.noteSkippedKey(reported, skippedKey{duplicate: true})
			continue
		}
		first[key] = name.Line
		f, found := fieldNamed(v.Type(), name.Value)
		if !found || name.Kind != yaml.ScalarNode {
			if meant := resolveDottedKey(path, nodeText(name)); meant != "" {
				l.misspelled = append(l.misspelled, key)
				l.report(at, key, at.text, "unknown setting; nest it instead of using dots:", formatNested(meant, sourceText(value)))
			} else {
				l.addUnknownKey(at, path, v.Type(), nodeText(name))
			}
			l.noteSkippedKey(reported, skippedKey{section: path, name: nodeText(name), value: resolveAlias(value)})
			continue
		}
		l.decodeNode(v.FieldByIndex(f.index), key, f.tag, value)
		if o := l.cfg.positions.get(key); o != nil && value.Line != name.Line {
			o.place, o.order = at.place, at.order // use the key's position, even if the value starts on a later line
		}
	}
}

// decodeList decodes a sequence, replacing any existing items.
func (l *loader) decodeList(v reflect.Value, path string, tag reflect.StructTag, n *yaml.Node) {
	v.SetZero()
	l.appendItems(v, path, tag, n)
}

// appendItems decodes a sequence, and appends its items to the list v.
func (l *loader) appendItems(v reflect.Value, path string, tag reflect.StructTag, n *yaml.Node) {
	if isObjects(v.Type()) && !l.admitSections(path, n) {
		return
	}
	v.Grow(len(n.Content))
	for _, item := range n.Content {
		i := v.Len()
		v.SetLen(i + 1)
		e := v.Index(i)
		if isSection(e.Type()) {
			setDefaults(e)
			l.cfg.positions.set(indexPath(path, i), l.lineOf(item))
		}
		l.decodeNode(e, indexPath(path, i), tag, item)
	}
}

const noMergeKeys = "YAML merge keys are not supported: write the keys out, or use an alias for the whole value"

// addUnknownKey adds an error for an unknown key and suggests a similar one.
func (l *loader) addUnknownKey(at position, path string, section reflect.Type, name string) {
	if len(l.errs.List) > maxErrors {
		return // the error would not be listed
	}
	rule := "unknown setting"
	var near []string
	if len(l.errs.List) < maxSuggestions {
		near = suggestKeys(path, section, name)
	}
	closed := missingSpaceError(section, name)
	switch {
	case describeLookalike(name) != "": // no suggestion: loader.report adds advice about the look-alike character
	case name == "<<":
		rule = noMergeKeys
	case path == "shared" && name == "recalculation_interval":
		rule += "; delete it, because it had no effect"
	case closed != "":
		rule = closed
	case len(near) == 0:
		rule += "; `quorate config print` lists all settings"
	default:
		rule += "; did you mean " + textfmt.Alternatives(near) + "?"
		for _, key := range near {
			l.misspelled = append(l.misspelled, joinPath(path, key))
		}
	}
	l.fail(at, joinPath(path, name), at.text, rule, "")
}

// missingSpaceError returns the error for text such as port:80, which YAML reads as one word. It
// returns "" if the text does not start with a key of the section.
func missingSpaceError(section reflect.Type, text string) string {
	first, _, _ := strings.Cut(text, " ")
	name, value, _ := strings.Cut(first, ":")
	if _, found := fieldNamed(section, name); !found || value == "" || describeLookalike(first) != "" {
		return ""
	}
	return spaceAfter(name, value)
}

// sourceText is like nodeText, but keeps quoted scalars quoted.
func sourceText(n *yaml.Node) string {
	n = resolveAlias(n)
	if n.Kind == yaml.ScalarNode && n.Style != 0 {
		return strconv.Quote(n.Value)
	}
	if n.Kind != yaml.SequenceNode {
		return nodeText(n)
	}
	if len(n.Content) > maxShown {
		return "[...]"
	}
	items := make([]string, len(n.Content))
	for i, item := range n.Content {
		items[i] = "..."
		if item.Kind == yaml.ScalarNode {
			items[i] = sourceText(item)
		}
	}
	return "[" + strings.Join(items, ", ") + "]"
}
