//go:build check

// Package tomcat tests registration, sticky sessions and failover with real Tomcats. Every pull
// request runs it, so the slower tests with Tomcat are in the package interop. Run it with
// `make suite NAME=check-tomcat`.
package tomcat

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
