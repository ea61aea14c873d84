package historyfile

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/admin/control/history/observation"
)

func TestExtractionReportsTheFailedFileOperation(t *testing.T) {
	file := writeFile(t, func(w io.Writer) error {
		out := tar.NewWriter(w)
		return errors.Join(out.WriteHeader(&tar.Header{Name: observationsName}), out.Close())
	})
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, observation.DirName, observationsName), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ file, dir, op string }{
		"missing source":       {filepath.Join(dir, "missing"), dir, "open"},
		"file in the way":      {file, file, "mkdir"},
		"directory in the way": {file, dir, "open"},
	} {
		err := extractObservations(c.file, c.dir)
		if failed, ok := errors.AsType[*fs.PathError](err); !ok || failed.Op != c.op {
			t.Errorf("%s: %v, want a failed %s", name, err, c.op)
		}
	}
}
