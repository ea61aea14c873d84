//go:build check

// Package olderservers tests Tomcat 6 to 8.5, JBoss AS 7, and WildFly 8 and 10.
// Run it with `make suite NAME=check-older-servers`.
package olderservers

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
