package result

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config"
	"go.yaml.in/yaml/v3"
)

// A single invalid value would keep quorate from starting, so anything that `config check` would
// reject is omitted and reported. Builder.Set does this for scalar values, and this file does it
// for rules, workers and applications.

// dropInvalidItems removes the items that quorate would reject from a list in shared, such as rules.
func (b *Builder) dropInvalidItems(list string) {
	at := b.Doc.Get("shared." + list)
	if at == nil {
		return
	}
	for i := range b.InvalidItems(list, at.Content) {
		at.Content[i] = nil
	}
	at.Content = slices.DeleteFunc(at.Content, func(n *yaml.Node) bool { return n == nil })
	if len(at.Content) == 0 {
		b.Doc.Remove("shared." + list)
	}
}

// InvalidItems returns the indexes of the items of shared.rules or shared.workers that `config
// check` would reject. It adds the reason to the report entry of each item's source directive.
func (b *Builder) InvalidItems(list string, items []*yaml.Node) map[int]bool {
	for _, item := range items {
		stripVariableSyntax(item)
	}
	text, err := yaml.Marshal(withPrintableComments(Object("shared", Object(list, &yaml.Node{Kind: yaml.SequenceNode, Content: items}))))
	if err == nil {
		_, err = config.LoadSent(list, text)
	}
	invalid := map[int]bool{}
	all, _ := errors.AsType[config.Errors](err)
	for _, e := range all.List {
		var i int
		var key string
		n, _ := fmt.Sscanf(e.Key, "shared."+list+"[%d].%s", &i, &key)
		if n == 0 || invalid[i] || strings.HasPrefix(key, "error_page_files") { // the files need not exist on this host
			continue
		}
		invalid[i] = true
		b.MarkAccess(items[i].HeadComment, OpenedIf(restrictsAccess(items[i])), "omitted: "+strings.TrimSpace(key+" "+e.Rule))
	}
	return invalid
}

// restrictsAccess reports whether a rule denies any request.
func restrictsAccess(item *yaml.Node) bool {
	needsCredentials := valueOf(item, "client_certificate") == "required" || Child(item, "auth") != nil
	if valueOf(item, "action") == "reject" || needsCredentials {
		return true
	}
	allow := Child(item, "allow_clients")
	return allow != nil && allow.Content[0].Value != "all"
}

// MarkManual turns the report entries at the given FILE:LINE into manual steps with the given
// reason. If there is no such entry, it adds one.
func (b *Builder) MarkManual(from, why string) { b.MarkAccess(from, Unchanged, why) }

// MarkAccess is like MarkManual, and adds an effect on access.
func (b *Builder) MarkAccess(from string, access Access, why string) {
	known := false
	for i := range b.Items {
		item := &b.Items[i]
		if Location(*item) != from || (item.Path != "" && !strings.HasPrefix(item.Path, "shared.")) {
			continue
		}
		known = true
		item.Access = item.Access.With(access)
		if !strings.Contains(item.Note, why) {
			item.Kind = Manual
			item.Path = cmp.Or(item.Path, "shared.rules")
			item.Note = strings.TrimSuffix(why+"; "+item.Note, "; ")
		}
	}
	if !known {
		item := Item{File: cmp.Or(from, "(generated)"), Line: 1, Directive: "(rule)", Kind: Manual, Path: "shared.rules", Note: why, Access: access}
		if m := fileAndLine.FindStringSubmatch(from); m != nil {
			item.File = m[1]
			item.Line, _ = strconv.Atoi(m[2]) // cannot fail: the submatch contains only digits
		}
		b.Items = append(b.Items, item)
	}
}

var fileAndLine = regexp.MustCompile(`^(.+?):(\d+)`)
