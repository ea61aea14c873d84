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
	"github.com/quorate/quorate/internal/textfmt"
)

// evaluateCondition evaluates a conditional section such as <IfModule> and reports whether its
// contents apply. The second result is false if d is not a conditional section.
func (r *reader) evaluateCondition(d *source.Directive) (holds, known bool) {
	what, not := strings.CutPrefix(d.Arg(0), "!")
	note := ""
	switch strings.ToLower(d.Name) {
	case "ifmodule":
		holds = r.isLoaded(what)
	case "ifdefine":
		holds = r.flags[what]
		mayBeDefined := !holds && !r.vars.DefinesKnown
		if mayBeDefined && !not && !r.skippedDefines[what] {
			r.b.Note(d, result.Manual, "", fmt.Sprintf("skipped, because httpd applies this section only if it is started with -D %s: pass each -D option that httpd is started with", textfmt.Word(what)))
			return false, true
		}
	case "ifversion":
		if holds, known = evaluateIfVersion(d.Args); !known {
			return r.assumeTrue(d)
		}
		not = false // evaluateIfVersion has already applied the negation
	case "iffile":
		holds = len(r.files.Matches(what)) > 0
		if !holds && !r.files.CanSearch(what) {
			return r.assumeTrue(d)
		}
	case "ifdirective", "ifsection":
		return r.assumeTrue(d)
	default:
		return false, false
	}
	holds = holds != not
	if holds {
		note = "the condition is true, so the enclosed directives apply"
	} else {
		note = "the condition is false"
	}
	r.b.Note(d, result.Needless, "", note)
	return holds, true
}

// assumeTrue treats a condition that can be evaluated only on the original server as true, and
// reports it as a manual step.
func (r *reader) assumeTrue(d *source.Directive) (holds, known bool) {
	r.b.Note(d, result.Manual, "", "the condition cannot be evaluated and was assumed to be true")
	return true, true
}

// moduleSet holds the canonical names of the modules that httpd loads.
type moduleSet map[string]bool

func (m moduleSet) load(name string) {
	if name != "" {
		m[canonicalModuleName(name)] = true
	}
}

// isComplete reports whether the set appears to cover all LoadModule directives, that is, whether
// it contains a module without which httpd cannot start.
func (m moduleSet) isComplete() bool {
	for name := range m {
		if strings.HasPrefix(name, "mpm_") || slices.Contains([]string{"unixd", "authz_core", "authz_host"}, name) {
			return true
		}
	}
	return false
}

// isLoaded reports whether httpd loads a module. If that is unknown, the module is assumed to be
// loaded, because skipping its <IfModule> section could drop an access restriction.
func (r *reader) isLoaded(name string) bool {
	name = canonicalModuleName(name)
	if slices.Contains(builtInModules, name) {
		return true
	}
	is := r.modules[name] || !r.modules.isComplete()
	r.assumed[name] = is
	return is
}

// hasStaleAssumptions reports whether a later LoadModule has invalidated an earlier result of
// isLoaded.
func (r *reader) hasStaleAssumptions() bool {
	whole := r.modules.isComplete()
	for name, was := range r.assumed {
		if was != (r.modules[name] || !whole) {
			return true
		}
	}
	return false
}

// warnAssumedModules adds a warning that lists the modules that were only assumed to be loaded.
func (r *reader) warnAssumedModules() {
	var names []string
	for name, is := range r.assumed {
		if is && !r.modules[name] {
			names = append(names, name)
		}
	}
	if slices.Sort(names); len(names) > 0 {
		r.b.Warn("no LoadModule was found for %s, so the <IfModule> sections for these modules were assumed to apply. To be sure, also pass the file that loads the modules, or the whole directory", strings.Join(names, ", "))
	}
}

// builtInModules are the modules that distributions link statically, so they have no LoadModule.
var builtInModules = []string{"core", "so", "http", "http_core", "unixd", "log_config", "logio", "version", "watchdog"}

// canonicalModuleName maps both mod_ssl.c and ssl_module to "ssl".
func canonicalModuleName(s string) string {
	s = strings.ToLower(path.Base(strings.ReplaceAll(s, `\`, "/")))
	s = strings.TrimSuffix(strings.TrimSuffix(s, ".c"), ".so")
	s = strings.TrimSuffix(strings.TrimPrefix(s, "mod_"), "_module")
	if slices.Contains([]string{"prefork", "worker", "event"}, s) { // before httpd 2.4, MPM source files had no "mpm_" prefix
		s = "mpm_" + s
	}
	return s
}

// httpdVersion is the version that <IfVersion> is evaluated against.
var httpdVersion = [3]int{2, 4, 99}

// evaluateIfVersion evaluates the arguments of <IfVersion>. The second result is false if the
// arguments are invalid or use a regular expression.
func evaluateIfVersion(args []string) (holds, known bool) {
	operator, want := "=", ""
	switch len(args) {
	case 1:
		want = args[0]
	case 2:
		operator, want = args[0], args[1]
	}
	operator, not := strings.CutPrefix(operator, "!")
	parts := strings.Split(want, ".")
	if len(parts) > len(httpdVersion) {
		return false, false
	}
	order := 0
	for i, part := range parts {
		n, err := strconv.Atoi(part)
		if err != nil {
			return false, false
		}
		order = cmp.Or(order, cmp.Compare(httpdVersion[i], n))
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
