// Package migrate converts the configuration of another balancer: Apache httpd with mod_cluster,
// mod_proxy_balancer or mod_jk, WildFly or Undertow. The result is a configuration of quorate and a
// report that says what became of every directive. docs/migration.md lists them.
//
//	internal/source      finds the old files and reads their text
//	internal/directives  httpd, mod_jk ──► a tree of directives
//	internal/httpd       ──► the new document, with the help of internal/networks
//	internal/wildfly     XML, scripts of jboss-cli ──► a tree of elements ──► the new document
//	internal/result      the new document and the report
//
// What is not in the document is in the report, so nothing is lost without a word.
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
)

// What a conversion gives. The document is the new configuration, and the report has an Item for each directive.
// Everybody should read the Warnings.
type (
	Result = result.Result
	Item   = result.Item
	Secret = result.Secret // a file for a secret; the document has its name
)

// Kind says what became of a directive.
type Kind = result.Kind

// The kinds.
const (
	Copied    = result.Copied    // the same value under another name
	Converted = result.Converted // something that does the same, or nearly
	Manual    = result.Manual    // there is no equal: do it by hand, or do without it
	Needless  = result.Needless  // quorate needs no such thing
)

// Files opens and lists the files that a configuration includes, by their names in the file system: ReadFile and
// Glob. If it has the method Readlink, links lead into a copied folder, too.
type Files = source.Files

// Error says why a configuration cannot be converted at all: File, Line (0: the whole file) and Err.
type Error = source.Error

// Options of a conversion.
type Options struct {
	Defines  []string          // names for IfDefine, as for httpd -D
	Secrets  string            // folder that the document names for secrets
	Env      map[string]string // variables of the environment, and properties of WildFly
	EnvFiles []string          // files that set them, as Debian's envvars
	Modules  []string          // modules of httpd that are loaded by files which are not given
	Root     string            // a copied folder: absolute names lead into it
}

// Convert reads the named files and those that they include. They are either files of httpd and mod_jk, or
// of WildFly. A folder stands for the configuration of httpd in it. An error is an *Error: a file cannot be
// read, or is no configuration.
func Convert(files Files, names []string, o Options) (*Result, error) {
	if len(names) == 0 {
		return nil, errors.New("no file was specified")
	}
	b, t := result.New(o.Secrets), source.NewTree(files, o.Root)
	given := map[format][]source.File{}
	for _, name := range names {
		f, is, err := read(t, name)
		if err != nil {
			return nil, err
		}
		given[is] = append(given[is], f)
	}
	ofWildFly := len(given[ofXML]) + len(given[ofScript])
	if ofWildFly > 0 && ofWildFly < len(names) {
		return nil, &Error{File: names[1], Err: errors.New("httpd and WildFly files cannot be converted together: convert them separately")}
	}
	vars, err := source.ReadVariables(t, o.Env, o.EnvFiles, o.Defines)
	if err != nil {
		return nil, err
	}
	b.HideNamed(vars.Values)
	if ofWildFly > 0 {
		err = wildfly.Convert(b, given[ofXML], given[ofScript], vars)
	} else {
		err = apache(b, t, given, vars, o.Modules)
	}
	if err != nil {
		return nil, err
	}
	return b.Result()
}

// read reads a file that was named, or the one that httpd begins with in a folder.
func read(t *source.Tree, name string) (f source.File, is format, err error) {
	text, err := t.Open(name)
	if _, unread := errors.AsType[*fs.PathError](err); unread && (errors.Is(err, syscall.EISDIR) || len(t.Inside(name)) > 0) {
		if name, err = t.Main(name); err != nil {
			return f, is, err
		}
		text, err = t.Open(name)
	}
	if err == nil {
		is, err = formatOf(text)
	}
	if err != nil {
		return f, is, &Error{File: name, Err: source.Cause(err)}
	}
	return source.File{Name: name, Text: text}, is, nil
}

// apache converts files of httpd, with those of mod_jk.
func apache(b *result.Builder, t *source.Tree, given map[format][]source.File, vars *source.Variables, modules []string) error {
	server, err := treeOf(b, t, given, vars, modules)
	if err != nil {
		return err
	}
	return httpd.Convert(b, t, server)
}

// treeOf reads files of httpd and mod_jk into one tree.
func treeOf(b *result.Builder, t *source.Tree, given map[format][]source.File, vars *source.Variables, modules []string) (*source.Directive, error) {
	if len(given[ofHTTPD]) == 0 && len(given[ofMounts]) == 0 {
		return nil, &Error{File: given[ofWorkers][0].Name, Err: errors.New("defines only mod_jk's workers: also pass httpd.conf or uriworkermap.properties, which map paths to the workers")}
	}
	server := &source.Directive{Section: true}
	if main := given[ofHTTPD]; len(main) > 0 {
		var err error
		if server, vars, err = directives.Read(b, t, main, vars, modules); err != nil {
			return nil, err
		}
		if len(server.Body) == 0 && len(b.Items) == 0 || len(server.Body) > 0 && !httpd.Familiar(server.Body) {
			return nil, &Error{File: main[0].Name, Err: errors.New("contains no httpd directives. " + source.Readable)}
		}
	}
	if maps := given[ofMounts]; len(server.Body) == 0 && len(maps) > 0 { // of IIS
		from := &source.Directive{File: maps[0].Name, Line: 1, Name: "(IIS)"}
		server.Body = append(server.Body, &source.Directive{File: from.File, Line: from.Line, Name: "Listen", Args: []string{"80"}, From: from})
		b.Warn("no file specifies a port for client traffic, so port 80 was assumed")
	}
	return server, directives.AddJK(b, t, server, given[ofWorkers], given[ofMounts], vars)
}
