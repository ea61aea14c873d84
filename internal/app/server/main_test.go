package server

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/internal/testutil/panictest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(panictest.Guard(m)) }
