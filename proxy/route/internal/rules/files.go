package rules

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// Files holds the settings of a rule with `action: files`.
type Files struct {
	Root      string
	Index     string // the name of the file that is served for a directory
	Fallback  string // the path below Root of the file that is served instead of a missing one, or ""
	ToWorkers bool   // a request without a file is forwarded

	Precompressed bool // compressed siblings are served
}

func (r *Rule) files() Files {
	f := Files{Root: r.Root, Index: cmp.Or(r.Index, "index.html"), ToWorkers: r.Fallback == "workers", Precompressed: r.Precompressed}
	if strings.HasPrefix(r.Fallback, "/") {
		f.Fallback = r.Fallback
	}
	return f
}

func (r *Rule) describeFiles() string {
	f := r.files()
	text := "files from " + f.Root + " with index " + f.Index
	if r.Fallback != "" {
		text += " and fallback " + r.Fallback
	}
	if r.BalancerName != "" {
		text += " of balancer " + r.BalancerName
	}
	if r.Precompressed {
		text += ", precompressed"
	}
	return text
}

// ServesFiles reports whether the request's action is files.
func (m *Matched) ServesFiles() bool {
	r := m.ruleForKey[keyAction]
	return r != nil && r.Action == "files"
}

// Files returns the settings of the action. ServesFiles must be true.
func (m *Matched) Files() Files { return m.ruleForKey[keyAction].files() }

// Compression returns the value of the key compress, and whether a rule has set it.
func (m *Matched) Compression() (isEnabled, isSet bool) {
	r := m.ruleForKey[keyCompress]
	return r != nil && *r.Compress, r != nil
}

// PublicPath returns the path with which a client would request the file at a decoded path below
// the root. It reverses replace_prefix, because rules match the path before that replacement.
func (m *Matched) PublicPath(path string) urlpath.Path {
	r := m.ruleForKey[keyReplacePrefix]
	replacesPrefix := r != nil && r.ReplacePrefix != "" && r.Path == ""
	if replacesPrefix && strings.HasPrefix(path, r.replacement+"/") {
		path = r.prefix + path[len(r.replacement):]
	}
	return urlpath.FromDecoded(path)
}

// Roots lists the roots of all rules, sorted and without duplicates.
func (s *Set) Roots() (list []string) {
	for i := range s.List {
		if r := &s.List[i]; r.Action == "files" {
			list = append(list, r.Root)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
