package filewatch

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// After chown or chmod, a file has the same size and modification time as before.
func TestUnreadableFileIsRetried(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key.pem")
	if err := os.WriteFile(name, []byte("key"), 0o600); err != nil {
		t.Fatal(err)
	}
	w := Files{Names: []string{name}}
	denied := &fs.PathError{Op: "open", Path: w.Names[0], Err: fs.ErrPermission}
	for i, step := range []struct{ result, reported error }{{denied, denied}, {denied, nil}, {nil, nil}} {
		changed, err := w.Reload(false, func() (bool, error) { return step.result == nil, step.result })
		if changed != (step.result == nil) || err != step.reported || w.Failure != step.result {
			t.Errorf("step %d: changed %t, error %v, failure %v", i, changed, err, w.Failure)
		}
	}
	w.Reload(false, func() (bool, error) { t.Error("an unchanged file was loaded again"); return false, nil })
}
