package logwriter

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/mounttest"
)

func TestOpenOnReadOnlyFileSystem(t *testing.T) {
	mounttest.Run(t, func(dir string) {
		path := filepath.Join(dir, "test.log")
		if err := os.WriteFile(path, []byte("before\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		mounttest.SetReadOnly(t, dir, true)
		if _, err := Open(Config{Output: path + ".missing"}); !errors.Is(err, syscall.EROFS) {
			t.Errorf("a file that cannot be created: %v", err)
		}
		w := open(t, Config{Name: "test log", Output: path})
		_, _ = w.Write([]byte("after\n"))
		mounttest.SetReadOnly(t, dir, false)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := w.Run(ctx); err != nil {
			t.Error(err)
		}
		if b, err := os.ReadFile(path); string(b) != "before\nafter\n" {
			t.Errorf("the log is %q, error %v", b, err)
		}
	})
}
