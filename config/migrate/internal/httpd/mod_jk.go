package httpd

import "github.com/quorate/quorate/config/migrate/internal/source"

// withinMount narrows the requests of an exclusion to the JkMount to which it is an exception, if there is one.
func withinMount(d *source.Directive, where []match) []match {
	if d.Within == "" {
		return where
	}
	mount, _ := readPattern(d.Within) // an unsupported pattern is widened, and is reported for the JkMount
	return intersectAll(where, mount.matches())
}
