package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Lose simulates the loss of a stopped replica's disk by deleting its data directory. It first
// moves the archive to a sibling directory for the checkers, because the archive may hold the only
// copy of some log entries.
func Lose(dir string) error {
	aside, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+lostInfix)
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

const lostInfix = "-lost-"

// Lost returns the directories that Lose created in dir.
func Lost(dir string) ([]string, error) {
	return filepath.Glob(filepath.Join(dir, "lb*"+lostInfix+"*"))
}
