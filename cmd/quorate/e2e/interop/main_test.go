//go:build check || soak

// Package interop tests quorate with real Tomcat and WildFly servers, and compares migrated
// configurations with httpd and mod_jk, and the examples of docs/nginx.md with nginx. It also runs
// npm's http-cache-tests. Run it with `make suite NAME=check-interop`.
package interop

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
