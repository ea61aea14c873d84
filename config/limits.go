package config

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"go.yaml.in/yaml/v3"
)

// Limits of a configuration after its YAML aliases are expanded. MaxFile alone bounds nothing, because an
// alias of a few bytes repeats a value of any size. The limits exceed what a cluster can store.
const (
	maxItems = 1 << 20  // total number of items in all lists
	maxKeys  = 1 << 19  // total number of keys in all sections and maps
	maxBytes = 16 << 20 // total size of all keys, values and error page files

	maxSections = 50_000 // total number of list items that are sections, which cost far more than other items
)

// maxSeparators limits the characters that can start a value, in all files together. The parser needs up
// to 400 bytes for each, before any other limit can be checked. The largest settings that a cluster can
// store have fewer.
const maxSeparators = 1 << 19

// maxErrors is the maximum number of errors reported: two per rule of the longest valid list.
const maxErrors = 20_000

// maxSuggestions is the number of errors after which no similar key is suggested, because the search is slow.
const maxSuggestions = 1000

// expansion is the size of a configuration with its aliases expanded.
type expansion struct {
	items, keys, bytes, sections int
	textBytes, separators        int // of the files as they are written

	instructions int                 // the total size of the rules' patterns
	patterns     []*ruletext.Pattern // keeps these patterns compiled until all checks have run
}

// exceeded describes the limit that is exceeded, or returns "".
func (e *expansion) exceeded() string {
	switch {
	case e.items > maxItems:
		return fmt.Sprintf("%d list items", maxItems)
	case e.keys > maxKeys:
		return fmt.Sprintf("%d keys", maxKeys)
	case e.bytes > maxBytes:
		return fmt.Sprintf("%d MiB of text", maxBytes>>20)
	}
	return ""
}

// add adds the size of n and its descendants to e. It descends at most maxDepth levels, which also
// ends the recursion for a YAML anchor that contains itself.
//
// As soon as a limit is exceeded, add returns the node that caused it and that node's path relative
// to n. If the node was reached through YAML aliases, the outermost alias is returned.
func (e *expansion) add(n *yaml.Node, depth int) (culprit *yaml.Node, path string) {
	value := resolveAlias(n)
	e.bytes += len(value.Value)
	if value.Kind == yaml.MappingNode {
		e.keys += len(value.Content) / 2
	} else {
		e.items += len(value.Content)
	}
	if e.exceeded() != "" {
		return n, ""
	}
	if depth == maxDepth {
		return nil, ""
	}
	for i, child := range value.Content {
		switch culprit, path = e.add(child, depth+1); {
		case culprit == nil:
		case n.Kind == yaml.AliasNode:
			return n, ""
		case n.Kind == yaml.MappingNode:
			return culprit, "." + nodeText(n.Content[i&^1]) + path
		default:
			return culprit, indexPath("", i) + path
		}
	}
	return nil, ""
}

// countSeparators returns the number of characters in text that can start a YAML or JSON value. It
// includes those in strings and comments, because only a parser can tell them apart.
func countSeparators(text []byte) (n int) {
	for i, c := range text {
		switch c {
		case ',', '[', '{', '?', ':':
			n++
		case '-': // a hyphen within a word starts no list item
			if i+1 == len(text) || text[i+1] <= ' ' || text[i+1] >= utf8.RuneSelf {
				n++
			}
		}
	}
	return n
}

// admitText measures a text before it is parsed, and reports an error if the configuration is too large with it.
func (l *loader) admitText(text []byte) bool {
	l.size.textBytes += len(text)
	l.size.separators += countSeparators(text)
	switch {
	case l.size.textBytes > maxBytes:
		l.failWhole(l.linePosition(1, 0), fmt.Sprintf("with this file, the directory exceeds the limit of %d MiB: shorten its files", maxBytes>>20))
	case l.size.separators > maxSeparators:
		l.failWhole(l.linePosition(1, 0), fmt.Sprintf("the configuration has too many values: it exceeds the limit of %d commas, colons, "+
			"dashes, question marks and opening brackets. Check that this is the right file, or merge rules that differ only in their hosts", maxSeparators))
	}
	return !l.size.hasTooMuchText()
}

func (e *expansion) hasTooMuchText() bool {
	return e.textBytes > maxBytes || e.separators > maxSeparators
}

// withinLimits measures a document before any of it is copied, and reports an error if it is too large.
func (l *loader) withinLimits(top *yaml.Node) bool {
	culprit, path := l.size.add(top, 0)
	if culprit != nil {
		at := l.lineOf(culprit)
		l.fail(at, strings.TrimPrefix(path, "."), at.text, "with its YAML anchors expanded, the configuration exceeds the limit of "+l.size.exceeded(), adviceOnRepetition)
	}
	return culprit == nil
}

// admitSections counts the items of a list of sections, and reports an error if there are too many.
func (l *loader) admitSections(path string, list *yaml.Node) bool {
	if l.size.sections+len(list.Content) > maxSections {
		at := l.lineOf(list)
		l.fail(at, path, fmt.Sprintf("%d items", len(list.Content)),
			fmt.Sprintf("the configuration exceeds the limit of %d rules, workers, listeners and certificates in total", maxSections),
			"shared.rules alone is limited to 10000 rules")
		return false
	}
	if l.sent && path == "shared.rules" && len(list.Content) > fsm.MaxRules { // otherwise the cluster finds that, much later
		l.fail(l.lineOf(list), path, fmt.Sprintf("%d items", len(list.Content)), fmt.Sprintf("exceeds the limit of %d rules", fsm.MaxRules),
			"merge rules that differ only in their hosts")
		return false
	}
	l.size.sections += len(list.Content)
	return true
}

const adviceOnRepetition = "repeated content counts toward the limit every time it is used; put shared headers and error pages into one rule that matches all of their hosts"
