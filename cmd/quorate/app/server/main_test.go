package server

import (
	"io"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/logging"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/panictest"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(panictest.Guard(m)) }

func testLogs(t *testing.T, conf *config.Config, w io.Writer) *logging.Log {
	t.Helper()
	l, err := logging.Open(conf, io.Discard, w)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}
