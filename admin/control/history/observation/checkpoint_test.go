package observation

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

// If 1,000 workers fail the health checks of 20 applications, a checkpoint alone has maxFileItems.
func TestLargeCheckpointDoesNotEndItsFile(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	var failing []api.Event
	for n := range maxFileItems {
		failing = append(failing, api.Event{Op: Failing, Route: fmt.Sprint("w", n/20), Context: fmt.Sprint("/a", n%20)})
	}
	play(t, s, 0, 0, script{0: failing})
	for n := 5; n <= 25; n += 5 {
		play(t, s, n, n, nil)
	}
	files, err := listFiles(filepath.Join(dir, DirName))
	if err != nil || len(files) > 2 {
		t.Errorf("%d files after 25 seconds; error %v", len(files), err)
	}
}
