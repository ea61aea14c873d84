package result

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config"
	"go.yaml.in/yaml/v3"
)

// A new file with one wrong value would not start. So what `config check` would refuse is left out, and the report
// says so. For single values set sees to it, and here it is done for rules and workers.

// drop takes the items out of a list of the document that quorate would refuse.
func (b *Builder) drop(list string) {
	at := b.Doc.Get("shared." + list)
	if at == nil {
		return
	}
	var kept []*yaml.Node
	wrong := b.RefusedItems(list, at.Content)
	for i, item := range at.Content {
		if !wrong[i] {
			kept = append(kept, item)
		}
	}
	if at.Content = kept; kept == nil {
		b.Doc.Remove("shared." + list)
	}
}

// RefusedItems finds the items of shared.rules or shared.workers that `config check` would refuse. The lines of the
// report that they come from say why.
func (b *Builder) RefusedItems(list string, items []*yaml.Node) map[int]bool {
	for _, item := range items {
		name(item)
	}
	text, err := yaml.Marshal(Object("shared", Object(list, &yaml.Node{Kind: yaml.SequenceNode, Content: items})))
	if err == nil {
		_, err = config.LoadSent(list, text)
	}
	wrong := map[int]bool{}
	all, _ := errors.AsType[config.Errors](err)
	for _, e := range all.List {
		var i int
		var key string
		n, _ := fmt.Sscanf(e.Key, "shared."+list+"[%d].%s", &i, &key)
		if n == 0 || wrong[i] || strings.HasPrefix(key, "error_page_files") { // files need not be here
			continue
		}
		wrong[i] = true
		why := "omitted: " + strings.TrimSpace(key+" "+e.Rule)
		if closes(items[i]) {
			why = NowOpen + why
		}
		b.Doubt(items[i].HeadComment, why)
	}
	return wrong
}

// closes says whether a rule keeps somebody out.
func closes(item *yaml.Node) bool {
	says := func(key, value string) bool { n := Child(item, key); return n != nil && n.Value == value }
	allow := Child(item, "allow_clients")
	return says("action", "reject") || says("client_certificate", "required") || allow != nil && allow.Content[0].Value != "all"
}

// Doubt turns the report line at from (FILE:LINE) into a manual step, because quorate cannot do all that it asks for.
func (b *Builder) Doubt(from, why string) {
	known := false
	for i := range b.Items {
		item := &b.Items[i]
		if Place(*item) != from || item.Path != "" && !strings.HasPrefix(item.Path, "shared.") {
			continue
		}
		if known = true; !strings.Contains(item.Note, why) {
			item.Kind, item.Path, item.Note = Manual, cmp.Or(item.Path, "shared.rules"), strings.TrimSuffix(why+"; "+item.Note, "; ")
		}
	}
	if !known {
		item := Item{File: cmp.Or(from, "(generated)"), Line: 1, Directive: "(rule)", Kind: Manual, Path: "shared.rules", Note: why}
		if m := fileAndLine.FindStringSubmatch(from); m != nil {
			item.File = m[1]
			item.Line, _ = strconv.Atoi(m[2]) // digits only
		}
		b.Items = append(b.Items, item)
	}
}

var fileAndLine = regexp.MustCompile(`^(.+?):(\d+)`)
