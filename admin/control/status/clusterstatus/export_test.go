package clusterstatus

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

// For the tests that import packages which import this package.
var (
	LoadConfig         = loadConfig
	LocalDriftProblems = localDriftProblems
	ReportsOf          = reportsOf
)

// ServeAPI serves the admin API, and returns its address. Package admin imports this package, so api_test.go sets it.
var ServeAPI func(t *testing.T, look func() View, apply func(...fsm.Command) ([]fsm.Result, error)) string
