package httpd

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file keeps the rules from publishing source code. httpd routes the path of an error page, an
// index or a fallback like a request, so a worker or a script can generate the page. quorate reads
// the file of that name, which would be the page's source.

// staticExtensions are the extensions of the files that servers usually send unchanged.
const staticExtensions = ".html .htm .txt .json .xml .css .js .svg .png .jpg .jpeg .gif .webp .avif .ico .pdf"

// sourceFile matches the files that an application server executes or hides.
var sourceFile = regexp.MustCompile(`(?i)\.(jsp[xf]?|jsf|xhtml|php\d?|phtml)$|/(WEB|META)-INF/`)

func hasOneOfExtensions(patterns []string) predicate {
	return pathPredicate(`(?i)\.(` + strings.Join(patterns, "|") + `)(\.|$)`)
}

// scriptPaths returns a predicate for the files that httpd's own modules execute.
func (s *server) scriptPaths() predicate {
	return hasOneOfExtensions(appendNew([]string{`php\d?`, "phtml", "phar"}, s.scripts...))
}

func (s *server) isScript(name string) bool {
	return regexp.MustCompile(s.scriptPaths().regex).MatchString(name)
}

// isStaticFile reports whether the name of a file shows that it is no source code.
func (s *server) isStaticFile(name string) bool {
	return source.OneOf(path.Ext(name), staticExtensions) && !s.isScript(name) && !sourceFile.MatchString(name)
}

// actionFor returns the first of a host's action rules that applies to all requests for a path.
func actionFor(actions []rule, page string) *rule {
	requests := match{path: page}
	at := slices.IndexFunc(actions, func(r rule) bool { return r.covers(&requests) })
	if at < 0 {
		return &actions[len(actions)-1]
	}
	return &actions[at]
}

// takesFromFiles reports whether httpd gave the rule's requests to a worker or a handler, or denied them.
func (r *rule) takesFromFiles() bool { return r.act.kind == "route" || r.act.kind == "reject" }

// rejectSources returns the rule that must precede a files rule, if that could serve source code.
func (s *server) rejectSources(files rule) (refusal rule, isNeeded bool) {
	refusal = files
	refusal.act = &action{kind: "reject"}
	if files.path+files.act.path == "" { // the rule serves a directory
		refusal.match, _ = files.intersect(matchWhen(s.scriptPaths()))
		return refusal, true
	}
	return refusal, s.isScript(files.localName())
}

// rejectForwardedIndex returns the rules that reject the directories of a files rule whose index
// one of the earlier rules forwards. rejectRoutedIndexes reports them.
func rejectForwardedIndex(files rule, earlier []rule) (refusals []rule) {
	index := cmp.Or(files.act.index, "index.html")
	if index == "none" || files.act.path != "" {
		return nil
	}
	for _, route := range earlier {
		if route.act.kind != "route" {
			continue
		}
		for _, directories := range directoriesOf(route.match, index) {
			if refusal, ok := files.narrowTo(directories); ok {
				refusal.act = &action{kind: "reject"}
				refusals = append(refusals, refusal)
			}
		}
	}
	return refusals
}
