package directives

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// condition says whether a section that is a condition counts.
func (r *reader) condition(d *source.Directive) (holds, known bool) {
	what, not := strings.CutPrefix(d.Arg(0), "!")
	note := ""
	switch strings.ToLower(d.Name) {
	case "ifmodule":
		holds = r.loaded(what)
	case "ifdefine":
		holds = r.flags[what]
		if !holds && !not && !r.offered[what] && !r.vars.Told {
			r.b.Note(d, result.Manual, "", fmt.Sprintf("skipped, because httpd applies this section only if it is started with -D %s: pass each -D option that httpd is started with", textfmt.Word(what)))
			return false, true
		}
	case "ifversion":
		if holds, known = compared(d.Args); !known {
			return r.taken(d)
		}
		not = false // compared has seen it
	case "iffile":
		if holds = len(r.files.Found(what)) > 0; !holds && !r.files.Complete(what) {
			return r.taken(d)
		}
	case "ifdirective", "ifsection":
		return r.taken(d)
	default:
		return false, false
	}
	if holds = holds != not; holds {
		note = "the condition is true, so the enclosed directives apply"
	} else {
		note = "the condition is false"
	}
	r.b.Note(d, result.Needless, "", note)
	return holds, true
}

// taken takes a condition as true that only the old machine can judge.
func (r *reader) taken(d *source.Directive) (holds, known bool) {
	r.b.Note(d, result.Manual, "", "the condition cannot be evaluated and was assumed to be true")
	return true, true
}

// modules are the modules that httpd loads.
type modules map[string]bool

func (m modules) load(name string) {
	if name != "" {
		m[module(name)] = true
	}
}

// whole says whether all LoadModule were read: httpd does not start without these.
func (m modules) whole() bool {
	for name := range m {
		if strings.HasPrefix(name, "mpm_") || slices.Contains([]string{"unixd", "authz_core", "authz_host"}, name) {
			return true
		}
	}
	return false
}

// loaded says whether httpd has a module. If it cannot be known, it has: its section may close something.
func (r *reader) loaded(name string) bool {
	name = module(name)
	if slices.Contains(linked, name) {
		return true
	}
	is := r.modules[name] || !r.modules.whole()
	r.judged[name] = is
	return is
}

// misjudged says whether a module that was missing was loaded later, or the reverse.
func (r *reader) misjudged() bool {
	whole := r.modules.whole()
	for name, was := range r.judged {
		if was != (r.modules[name] || !whole) {
			return true
		}
	}
	return false
}

// doubts names the modules that were taken as loaded.
func (r *reader) doubts() {
	var names []string
	for name, is := range r.judged {
		if is && !r.modules[name] {
			names = append(names, name)
		}
	}
	if slices.Sort(names); len(names) > 0 {
		r.b.Warn("no LoadModule was found for %s, so the <IfModule> sections for these modules were assumed to apply. To be sure, also pass the file that loads the modules, or the whole directory", strings.Join(names, ", "))
	}
}

// linked are the modules that distributions build into httpd: they have no LoadModule.
var linked = []string{"core", "so", "http", "http_core", "unixd", "log_config", "logio", "version", "watchdog"}

// module gives mod_ssl.c and ssl_module the same name.
func module(s string) string {
	s = strings.ToLower(path.Base(strings.ReplaceAll(s, `\`, "/")))
	s = strings.TrimSuffix(strings.TrimSuffix(s, ".c"), ".so")
	s = strings.TrimSuffix(strings.TrimPrefix(s, "mod_"), "_module")
	if slices.Contains([]string{"prefork", "worker", "event"}, s) { // their files before 2.4
		s = "mpm_" + s
	}
	return s
}

// reads is the version of httpd whose directives are converted.
var reads = [3]int{2, 4, 99}

// compared compares reads as <IfVersion OPERATOR VERSION> does. A pattern is not known.
func compared(args []string) (holds, known bool) {
	operator, want := "=", ""
	switch len(args) {
	case 1:
		want = args[0]
	case 2:
		operator, want = args[0], args[1]
	}
	operator, not := strings.CutPrefix(operator, "!")
	parts := strings.Split(want, ".")
	if len(parts) > len(reads) {
		return false, false
	}
	order := 0
	for i, part := range parts {
		n, err := strconv.Atoi(part)
		if err != nil {
			return false, false
		}
		order = cmp.Or(order, cmp.Compare(reads[i], n))
	}
	switch operator {
	case "=", "==", "":
		holds = order == 0
	case ">":
		holds = order > 0
	case ">=":
		holds = order >= 0
	case "<":
		holds = order < 0
	case "<=":
		holds = order <= 0
	default:
		return false, false
	}
	return holds != not, true
}
