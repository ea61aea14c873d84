package console

import (
	"os"
	"testing"

	"github.com/quorate/quorate/test/panictest"
)

func TestMain(m *testing.M) { os.Exit(panictest.Guard(m).Run()) }
