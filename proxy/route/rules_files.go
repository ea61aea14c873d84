package route

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
)

// Files holds the settings of a rule with `action: files`.
type Files struct {
	Root      string
	Index     string // the name of the file that is served for a directory
	Fallback  string // the path below Root of the file that is served instead of a missing one, or ""
	ToWorkers bool   // a request without a file is forwarded
}

func (r *rule) files() Files {
	f := Files{Root: r.Root, Index: cmp.Or(r.Index, "index.html"), ToWorkers: r.Fallback == "workers"}
	if strings.HasPrefix(r.Fallback, "/") {
		f.Fallback = r.Fallback
	}
	return f
}

func (r *rule) describeFiles() string {
	f := r.files()
	text := "files from " + f.Root + " with index " + f.Index
	if r.Fallback != "" {
		text += " and fallback " + r.Fallback
	}
	if r.balancer != "" {
		text += " of balancer " + r.balancer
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

// Compresses reports whether a rule enables compression of the response.
func (m *Matched) Compresses() bool {
	r := m.ruleForKey[keyCompress]
	return r != nil && *r.Compress
}

// PublicPath returns the path with which a client would request the file at a decoded path below
// the root. It reverses replace_prefix, because rules match the path before that replacement.
func (m *Matched) PublicPath(path string) Path {
	if r := m.ruleForKey[keyReplacePrefix]; r != nil && r.ReplacePrefix != "" && r.Path == "" && strings.HasPrefix(path, r.replacement+"/") {
		path = r.prefix + path[len(r.replacement):]
	}
	return Path{Match: path, Target: path, sent: int32(len(path))}
}

// byFiles reports whether the request is served from files and never forwarded, and if so fills in d.
func (d *Decision) byFiles(m *Matched) bool {
	if !m.ServesFiles() || m.Files().ToWorkers {
		return false
	}
	d.byRule(m.ruleForKey[keyAction], FromFiles, http.StatusOK)
	return true
}

// Roots lists the roots of all rules, sorted and without duplicates.
func (t *Table) Roots() (list []string) {
	for i := range t.rules {
		if r := &t.rules[i]; r.Action == "files" {
			list = append(list, r.Root)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
