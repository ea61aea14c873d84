package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	starterWidth  = 80
	starterColumn = 38 // column of the descriptions

	starterHead = `# quorate.yaml: all settings with their defaults. Uncomment a line to change it.
# Environment variables and command-line flags override this file:
#   QUORATE_TRAFFIC__TIMEOUTS__IDLE=30s
#   --set traffic.timeouts.idle=30s
# Write durations as 10s, 5m or 7d, and sizes as 512, 8KiB or 1GiB.
`
)

// Starter returns a starter configuration file with every key, its default and its description,
// commented out.
func Starter() string {
	var b strings.Builder
	b.WriteString(starterHead)
	root := newSection(reflect.TypeFor[Config]())
	root.Addr().Interface().(*Config).Replica.DataDir = fsutil.DefaultDataDir()
	for _, f := range fieldsOf(root.Type()) {
		b.WriteByte('\n')
		writeWithDoc(&b, f.name+":", f.tag.Get("doc"), "")
		starterKeys(&b, root.FieldByIndex(f.index), "  ")
	}
	return b.String()
}

func starterKeys(b *strings.Builder, v reflect.Value, indent string) {
	for _, f := range fieldsOf(v.Type()) {
		fv, doc := v.FieldByIndex(f.index), f.tag.Get("doc")
		if words := strings.Split(f.tag.Get("oneof"), "|"); !allIn(words, doc+f.tag.Get("default")) {
			doc += ". Values: " + textfmt.Alternatives(words)
		}
		if isSection(f.typ) {
			writeWithDoc(b, indent+f.name+":", doc, indent)
			starterKeys(b, fv, indent+"  ")
			continue
		}
		if isOptional(f.typ) { // even an empty section would have an effect, so it is only described
			keys := strings.Join(itemKeys(f.typ.Elem(), ""), ", ")
			writeWrapped(b, indent+"# ", doc+" is set in the optional section "+f.name+", with: "+keys)
			continue
		}
		writeWithDoc(b, indent+"#"+f.name+": "+shortFlow(fv), doc, indent)
		if isObjects(f.typ) {
			item := "Settings of each item: "
			if short, found := shortField(f.typ.Elem()); found {
				item = "Each item is a plain " + short.name + " or has these settings: "
			}
			writeWrapped(b, indent+"#   ", item+strings.Join(itemKeys(f.typ.Elem(), ""), ", "))
		}
	}
}

func allIn(words []string, text string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

// writeWithDoc writes a line with its description after it, or above it if that would be too long.
func writeWithDoc(b *strings.Builder, line, doc, indent string) {
	if doc == "" {
		b.WriteString(line + "\n")
		return
	}
	if whole := fmt.Sprintf("%-*s  # %s", starterColumn, line, doc); len(whole) <= starterWidth {
		b.WriteString(whole + "\n")
		return
	}
	writeWrapped(b, indent+"# ", doc)
	b.WriteString(line + "\n")
}

// writeWrapped writes text wrapped at starterWidth, starting each line with prefix.
func writeWrapped(b *strings.Builder, prefix, text string) {
	line := prefix
	for word := range strings.FieldsSeq(text) {
		if len(line)+len(word) > starterWidth && line != prefix {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line = prefix
		}
		line += word + " "
	}
	b.WriteString(strings.TrimRight(line, " ") + "\n")
}

// shortFlow is like formatFlow, but writes list items in their short form.
func shortFlow(v reflect.Value) string {
	if !isObjects(v.Type()) {
		return formatFlow(v)
	}
	items := make([]string, v.Len())
	for i := range items {
		short, _ := shortField(v.Type().Elem())
		items[i] = formatFlow(v.Index(i).FieldByIndex(short.index))
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// itemKeys lists the keys of a list item, with nested keys in the form a.b.
func itemKeys(t reflect.Type, path string) []string {
	var keys []string
	for _, f := range fieldsOf(t) {
		key, inner := joinPath(path, f.name), f.typ
		if isOptional(inner) {
			inner = inner.Elem()
		}
		switch {
		case isSection(inner):
			keys = append(keys, itemKeys(inner, key)...)
		case isObjects(inner):
			keys = append(keys, itemKeys(inner.Elem(), key+"[]")...)
		default:
			keys = append(keys, key)
		}
	}
	return keys
}
