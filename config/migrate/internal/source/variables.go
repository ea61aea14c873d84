package source

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

// Variables holds the values for ${NAME} in httpd's files. Define takes precedence over the
// environment.
type Variables struct {
	Values       map[string]string
	Defines      []string // names passed with -D
	DefinesKnown bool     // Defines is known to list all -D options that httpd is started with
}

// ReadVariables combines environment variables, environment files and -D names. Values in env take
// precedence over those in envFiles.
func ReadVariables(files *Tree, env map[string]string, envFiles, defines []string) (*Variables, error) {
	v := &Variables{Values: map[string]string{}, Defines: slices.Clone(defines), DefinesKnown: len(defines) > 0}
	for _, name := range envFiles {
		text, err := files.Open(name)
		if err != nil {
			return nil, &Error{File: name, Err: oserr.WithoutPath(err)}
		}
		v.readShellScript(text)
	}
	maps.Copy(v.Values, env)
	return v, nil
}

// ReadDebianEnvvars reads the envvars file in Debian's configuration directory, if there is one.
// Existing values take precedence.
func (v *Variables) ReadDebianEnvvars(files *Tree) error {
	name := path.Join(files.configDir, "envvars")
	text, err := files.read(name)
	if err != nil {
		return nil
	}
	if err := CheckEncoding(text); err != nil {
		return &Error{File: name, Err: err}
	}
	given := v.Values
	v.Values = map[string]string{}
	v.readShellScript(text)
	v.DefinesKnown = true
	maps.Copy(v.Values, given)
	return nil
}

// Clone returns a copy whose Values can be modified independently.
func (v *Variables) Clone() *Variables {
	return &Variables{Values: maps.Clone(v.Values), Defines: v.Defines, DefinesKnown: v.DefinesKnown}
}

// Substitute replaces each ${NAME} with its value. Names without a value are left in place and also
// returned as a list. That list omits names with a colon, which are RewriteMap lookups.
func (v *Variables) Substitute(s string) (text string, unknown []string) {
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

// startOptions are the variables in which service scripts store httpd's command-line arguments.
var startOptions = []string{"OPTIONS", "APACHE2_OPTS", "APACHE_ARGUMENTS", "HTTPD_OPTS"}

// readShellScript reads the NAME=VALUE lines of a script such as Debian's envvars or
// /etc/sysconfig/httpd. It skips values that only a shell can compute. The last assignment wins.
func (v *Variables) readShellScript(text []byte) {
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
			if value, ok = v.expandShell(value); !ok {
				continue
			}
		}
		v.Values[name] = value
		if slices.Contains(startOptions, name) {
			v.readStartOptions(strings.Fields(value))
		}
	}
}

// expandShell substitutes $NAME and ${NAME} as a shell does. It returns false for other forms of
// expansion.
func (v *Variables) expandShell(s string) (string, bool) {
	plain := true
	s = os.Expand(s, func(name string) string {
		plain = plain && strings.Trim(name, identifierChars) == ""
		return v.Values[name]
	})
	return s, plain && len(s) <= MaxLine
}

const identifierChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"

// readStartOptions records the -D names in httpd's command-line arguments.
func (v *Variables) readStartOptions(args []string) {
	v.DefinesKnown = v.DefinesKnown || len(args) > 0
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

// MissingValueAdvice returns a note that explains how to supply values for the unknown variables.
func MissingValueAdvice(unknown []string) string {
	return fmt.Sprintf("no value is known for %s: pass --env %s", strings.Join(unknown, ", "), textfmt.Word(unknown[0]+"=VALUE"))
}
