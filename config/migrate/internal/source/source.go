// Package source locates and reads the configuration files of another load balancer, including
// those in a directory copied from another host. It also splits lines and substitutes variables.
package source

import "fmt"

// SupportedInputs is appended to errors about unsupported input files.
const SupportedInputs = "migrate reads httpd configurations (httpd.conf, apache2.conf or their directory), mod_jk configurations (workers.properties) and WildFly configurations (XML or a jboss-cli script)"

// Files reads and lists configuration files by their file system paths. If it also has a Readlink
// method, broken symbolic links are resolved within a copied directory.
type Files interface {
	ReadFile(name string) ([]byte, error)
	Glob(pattern string) ([]string, error)
}

// File is the name and content of an input file.
type File struct {
	Name string
	Text []byte
}

// Error describes a problem that prevents the whole conversion.
type Error struct {
	File string
	Line int // 0 if the error applies to the whole file
	Err  error
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %v", e.File, e.Err)
	}
	return fmt.Sprintf("%s:%d: %v", e.File, e.Line, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }
