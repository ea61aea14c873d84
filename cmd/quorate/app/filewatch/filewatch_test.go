package filewatch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// After chown or chmod, a file has the same size and modification time as before.
func TestUnreadableFileIsRetried(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key.pem")
	if err := os.WriteFile(name, []byte("key"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, failure := range []error{
		&fs.PathError{Op: "open", Path: name, Err: fs.ErrPermission},
		fmt.Errorf("key_file: %w", &fs.PathError{Op: "read", Path: name, Err: syscall.EIO}),
		TemporaryError{errors.New("not valid yet")},
	} {
		w := Files{Names: []string{name}}
		for i, step := range []struct{ result, reported error }{{failure, failure}, {failure, nil}, {nil, nil}} {
			changed, err := w.Reload(false, func() (bool, error) { return step.result == nil, step.result })
			if changed != (step.result == nil) || err != step.reported || w.Failure != step.result {
				t.Errorf("%v, step %d: changed %t, error %v, failure %v", failure, i, changed, err, w.Failure)
			}
		}
		w.Reload(false, func() (bool, error) { t.Error("an unchanged file was loaded again"); return false, nil })
	}
}

func TestInvalidFileIsNotLoadedAgain(t *testing.T) {
	w := Files{Names: []string{t.TempDir()}}
	loads := 0
	for range 3 {
		w.Reload(false, func() (bool, error) { loads++; return false, errors.New("invalid") })
	}
	if loads != 1 {
		t.Errorf("%d loads", loads)
	}
}
