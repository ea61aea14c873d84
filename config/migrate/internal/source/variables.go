package source

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/textfmt"
)

// Variables are what ${NAME} stands for in httpd's files: values of Define, then of the environment.
type Variables struct {
	Values  map[string]string
	Defines []string // names of -D
	Told    bool     // it is known with which names httpd is started
}

// ReadVariables takes over the environment that was given: variables, files that set them, and names of -D.
func ReadVariables(files *Tree, env map[string]string, envFiles, defines []string) (*Variables, error) {
	v := &Variables{Values: map[string]string{}, Defines: slices.Clone(defines), Told: len(defines) > 0}
	for _, name := range envFiles {
		text, err := files.Open(name)
		if err != nil {
			return nil, &Error{File: name, Err: Cause(err)}
		}
		v.shell(text)
	}
	maps.Copy(v.Values, env)
	return v, nil
}

// Debian reads the environment that Debian's httpd has beside its configuration.
func (v *Variables) Debian(files *Tree) {
	text, err := files.Open(path.Join(files.near, "envvars"))
	if err != nil {
		return
	}
	given := v.Values
	v.Values = map[string]string{}
	v.shell(text)
	v.Told = true
	maps.Copy(v.Values, given)
}

// Clone returns variables that can be changed.
func (v *Variables) Clone() *Variables {
	return &Variables{Values: maps.Clone(v.Values), Defines: v.Defines, Told: v.Told}
}

// Set and Remove are for Define and UnDefine.
func (v *Variables) Set(name, value string) { v.Values[name] = value }
func (v *Variables) Remove(name string)     { delete(v.Values, name) }

// Insert replaces ${NAME} by its value. Names without a value stay, and are returned. Those with a colon
// are httpd's own: maps of mod_rewrite.
func (v *Variables) Insert(s string) (text string, unknown []string) {
	var b strings.Builder
	for {
		before, rest, ok := strings.Cut(s, "${")
		name, after, closed := strings.Cut(rest, "}")
		if !ok || !closed {
			b.WriteString(s)
			return b.String(), unknown
		}
		b.WriteString(before)
		value, known := v.Values[name]
		if !known || b.Len()+len(value) > MaxLine {
			if !strings.Contains(name, ":") && !slices.Contains(unknown, name) {
				unknown = append(unknown, name)
			}
			value = "${" + name + "}"
		}
		b.WriteString(value)
		s = after
	}
}

// startOptions are the variables in which services have the arguments of httpd.
var startOptions = []string{"OPTIONS", "APACHE2_OPTS", "APACHE_ARGUMENTS", "HTTPD_OPTS"}

// shell reads NAME=VALUE lines of a shell script, such as Debian's envvars and /etc/sysconfig/httpd. Values
// that only a shell can find out stay unknown. Of several the last one counts.
func (v *Variables) shell(text []byte) {
	for _, l := range Lines(text) {
		name, value, ok := strings.Cut(strings.TrimPrefix(l.Text, "export "), "=")
		if name = strings.TrimSpace(name); !ok || strings.ContainsAny(name, " \t$[(") {
			continue
		}
		literal := strings.HasPrefix(value, "'")
		all, closed := Words(value)
		if !closed || strings.Contains(value, "`") || strings.Contains(value, "$(") {
			continue
		}
		value = strings.Join(all[:min(1, len(all))], "")
		if !literal {
			if value, ok = v.expand(value); !ok {
				continue
			}
		}
		v.Values[name] = value
		if slices.Contains(startOptions, name) {
			v.options(strings.Fields(value))
		}
	}
}

// expand replaces $NAME and ${NAME} as a shell does. It returns false for other forms.
func (v *Variables) expand(s string) (string, bool) {
	var b strings.Builder
	for {
		before, rest, ok := strings.Cut(s, "$")
		b.WriteString(before)
		if !ok {
			return b.String(), b.Len() <= MaxLine
		}
		name := rest[:len(rest)-len(strings.TrimLeft(rest, letters))]
		s = rest[len(name):]
		if inner, braced := strings.CutPrefix(rest, "{"); braced {
			if name, s, ok = strings.Cut(inner, "}"); !ok || strings.Trim(name, letters) != "" {
				return "", false
			}
		}
		b.WriteString(v.Values[name])
	}
}

const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"

// options keeps the names of -D.
func (v *Variables) options(args []string) {
	v.Told = v.Told || len(args) > 0
	for i, a := range args {
		name, ok := strings.CutPrefix(a, "-D")
		if ok && name == "" && i+1 < len(args) {
			name = args[i+1]
		}
		if ok && name != "" {
			v.Defines = append(v.Defines, name)
		}
	}
}

// Ask says how to give the values of variables.
func Ask(unknown []string) string {
	return fmt.Sprintf("no value is known for %s: pass --env %s", strings.Join(unknown, ", "), textfmt.Word(unknown[0]+"=VALUE"))
}
