// Package source reads the files of another balancer: it finds them, also in a copied folder, and gives their text,
// their lines and the values of their variables.
package source

import (
	"errors"
	"fmt"
	"io/fs"
)

// Readable is what migrate reads, for those who gave it something else.
const Readable = "migrate reads httpd configurations (httpd.conf, apache2.conf or their directory), mod_jk configurations (workers.properties) and WildFly configurations (XML or a jboss-cli script)"

// Files opens and lists the files that a configuration includes, by their names in the file
// system. If it has the method Readlink, links lead into a copied folder, too.
type Files interface {
	ReadFile(name string) ([]byte, error)
	Glob(pattern string) ([]string, error)
}

// File is a file that was read.
type File struct {
	Name string
	Text []byte
}

// Error says why a configuration cannot be converted at all.
type Error struct {
	File string
	Line int // 0: the whole file
	Err  error
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %v", e.File, e.Err)
	}
	return fmt.Sprintf("%s:%d: %v", e.File, e.Line, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

// Cause removes the operation and the name from an error of package os.
func Cause(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
