package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Lose deletes the folder of a replica that does not run, as if its disk were lost. The archive stays in
// a folder beside it: without it the record may lack a part of the log.
func Lose(dir string) error {
	aside, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+lost)
	if err != nil {
		return err
	}
	if err = os.Rename(filepath.Join(dir, "archive"), filepath.Join(aside, "archive")); errors.Is(err, fs.ErrNotExist) {
		err = os.Remove(aside)
	}
	if err != nil {
		return fmt.Errorf("keep the archive of %s: %w", dir, err)
	}
	return os.RemoveAll(dir)
}

const lost = "-lost-"

// Lost lists the folders that Lose made in dir.
func Lost(dir string) ([]string, error) { return filepath.Glob(filepath.Join(dir, "lb*"+lost+"*")) }
