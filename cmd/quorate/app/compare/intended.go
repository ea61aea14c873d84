package compare

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/internal/ruletext"
)

// RemovedPaths returns the path prefixes that a conversion leaves out on purpose: httpd's status
// pages, and the aliases in a distribution's default configuration. The items come from migrate.Convert.
func RemovedPaths(items []migrate.Item) (prefixes []string) {
	items = slices.Clone(items)
	slices.SortStableFunc(items, func(a, b migrate.Item) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) })
	location := ""
	for _, it := range items {
		path, _, _ := strings.Cut(strings.ReplaceAll(it.Value, `"`, ""), " ")
		switch name := strings.ToLower(it.Directive); {
		case name == "location" || name == "locationmatch" || name == "if":
			location = path
		case it.Kind != migrate.Needless:
		case name == "sethandler" && !strings.EqualFold(path, "none"):
			prefixes = append(prefixes, location)
		case (name == "alias" || name == "scriptalias") && strings.Contains(it.Note, "default configuration"):
			prefixes = append(prefixes, path)
		}
	}
	return slices.DeleteFunc(prefixes, func(p string) bool { return !strings.HasPrefix(p, "/") || p == "/" })
}

// isIntended reports whether the new proxy only refuses a path that the conversion has removed. That
// includes the .ht files, which httpd denies and quorate treats as missing, like all dot files.
func (o *Options) isIntended(r Request, got [2]response) bool {
	path, _, _ := strings.Cut(r.Target, "?")
	if strings.HasPrefix(path[strings.LastIndex(path, "/"):], "/.ht") && got[0].status == http.StatusForbidden && got[1].status == http.StatusNotFound {
		return true
	}
	refused := got[1].status == http.StatusNotFound || got[1].status == http.StatusForbidden
	return refused && slices.ContainsFunc(o.Removed, func(prefix string) bool { return ruletext.Within(path, prefix) })
}
