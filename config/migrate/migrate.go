// Package migrate converts the configuration of another load balancer: Apache httpd with
// mod_cluster, mod_proxy_balancer or mod_jk, or WildFly and Undertow. The result is a quorate
// configuration and a report on the outcome of every directive. docs/migration-reference.md lists the
// supported directives.
//
//	internal/source      locates and reads the input files
//	internal/directives  httpd, mod_jk ──► a tree of directives
//	internal/httpd       a tree of directives ──► the new configuration
//	internal/wildfly     XML, jboss-cli scripts ──► a tree of elements ──► the new configuration
//	internal/result      builds the new configuration and the report
//
// Everything that is not converted appears in the report, so nothing is dropped silently.
package migrate

import (
	"errors"
	"io/fs"
	"syscall"

	"github.com/quorate/quorate/config/migrate/internal/directives"
	"github.com/quorate/quorate/config/migrate/internal/httpd"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/config/migrate/internal/wildfly"
	"github.com/quorate/quorate/internal/oserr"
)

// The output of a conversion. Result.Document is the new configuration, and Result.Items has an
// entry for each directive. Callers should always show Result.Warnings to the user.
type (
	Result = result.Result
	Item   = result.Item
	Secret = result.Secret // a secret file that the new configuration refers to by name
)

// Kind classifies the outcome of converting a directive.
type Kind = result.Kind

// The values of Kind.
const (
	Copied    = result.Copied    // the same value under another name
	Converted = result.Converted // replaced by an equivalent or nearly equivalent setting
	Manual    = result.Manual    // no equivalent; it needs manual review
	Needless  = result.Needless  // not needed in quorate
)

// Access is the effect of a directive's conversion on the clients and workers that are allowed. It is empty if there is none.
type Access = result.Access

// The values of Access.
const (
	Opened = result.Opened // quorate allows clients or workers that the old server denied
	Closed = result.Closed // requests are denied until the manual step is done
)

// Files reads and lists configuration files by their file system paths, with the methods ReadFile
// and Glob. If it also has a Readlink method, broken symbolic links are resolved within a copied
// directory.
type Files = source.Files

// Error describes a problem that prevents the whole conversion. Its fields are File, Line (0 for
// the whole file) and Err.
type Error = source.Error

// Options configures a conversion.
type Options struct {
	Defines  []string          // names for <IfDefine>, as with httpd -D
	Secrets  string            // directory in which the new configuration expects its secret files
	Env      map[string]string // environment variables and WildFly system properties
	EnvFiles []string          // files that set environment variables, such as Debian's envvars
	Modules  []string          // httpd modules that are loaded by files outside the input
	Root     string            // directory with a copy of another host's files; absolute paths are resolved inside it
}

// Convert converts the named files and the files that they include. The files must belong either to
// httpd and mod_jk or to WildFly. A directory stands for the httpd configuration in it. If a file
// cannot be read or is not a supported configuration, the error is an *Error.
func Convert(files Files, names []string, o Options) (*Result, error) {
	if len(names) == 0 {
		return nil, errors.New("no file was specified")
	}
	b, t := result.New(o.Secrets), source.NewTree(files, o.Root)
	given := map[format][]source.File{}
	for _, name := range names {
		f, is, err := readInput(t, name)
		if err != nil {
			return nil, err
		}
		given[is] = append(given[is], f)
	}
	ofWildFly := len(given[formatXML]) + len(given[formatScript])
	if ofWildFly > 0 && ofWildFly < len(names) {
		return nil, &Error{File: names[1], Err: errors.New("httpd and WildFly files cannot be converted together: convert them separately")}
	}
	vars, err := source.ReadVariables(t, o.Env, o.EnvFiles, o.Defines)
	if err != nil {
		return nil, err
	}
	b.HideNamed(vars.Values)
	if ofWildFly > 0 {
		err = wildfly.Convert(b, given[formatXML], given[formatScript], vars)
	} else {
		err = convertHTTPD(b, t, given, vars, o.Modules)
	}
	if err != nil {
		return nil, err
	}
	return b.Result()
}

// readInput reads the named file and detects its format. For a directory, it reads httpd's main
// file.
func readInput(t *source.Tree, name string) (f source.File, is format, err error) {
	text, err := t.Open(name)
	if _, unread := errors.AsType[*fs.PathError](err); unread && (errors.Is(err, syscall.EISDIR) || len(t.ListDir(name)) > 0) {
		if name, err = t.FindMainFile(name); err != nil {
			return f, is, err
		}
		text, err = t.Open(name)
	}
	if err == nil {
		is, err = detectFormat(text)
	}
	if err != nil {
		return f, is, &Error{File: name, Err: oserr.WithoutPath(err)}
	}
	return source.File{Name: name, Text: text}, is, nil
}

// convertHTTPD converts httpd and mod_jk files.
func convertHTTPD(b *result.Builder, t *source.Tree, given map[format][]source.File, vars *source.Variables, modules []string) error {
	server, err := readDirectiveTree(b, t, given, vars, modules)
	if err != nil {
		return err
	}
	httpd.Convert(b, t, server)
	return nil
}

// readDirectiveTree reads httpd and mod_jk files into one tree of directives.
func readDirectiveTree(b *result.Builder, t *source.Tree, given map[format][]source.File, vars *source.Variables, modules []string) (*source.Directive, error) {
	if len(given[formatHTTPD]) == 0 && len(given[formatJKMounts]) == 0 {
		return nil, &Error{File: given[formatJKWorkers][0].Name, Err: errors.New("defines only mod_jk's workers: also pass httpd.conf or uriworkermap.properties, which map paths to the workers")}
	}
	server := &source.Directive{Section: true}
	if main := given[formatHTTPD]; len(main) > 0 {
		var err error
		if server, vars, err = directives.Read(b, t, main, vars, modules); err != nil {
			return nil, err
		}
		isEmpty := len(server.Body) == 0 && len(b.Items) == 0
		isOtherFormat := len(server.Body) > 0 && !httpd.HasDirectives(server.Body)
		if isEmpty || isOtherFormat {
			return nil, &Error{File: main[0].Name, Err: errors.New("contains no httpd directives. " + source.SupportedInputs)}
		}
	}
	if maps := given[formatJKMounts]; len(server.Body) == 0 && len(maps) > 0 { // mounts without httpd.conf, as used with IIS
		from := &source.Directive{File: maps[0].Name, Line: 1, Name: "(IIS)"}
		server.Body = append(server.Body, &source.Directive{File: from.File, Line: from.Line, Name: "Listen", Args: []string{"80"}, From: from})
		b.Warn("no file specifies a port for client traffic, so port 80 was assumed")
	}
	return server, directives.AddJK(b, t, server, given[formatJKWorkers], given[formatJKMounts], vars)
}
