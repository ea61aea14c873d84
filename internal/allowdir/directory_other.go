//go:build !linux

package allowdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A directory is an open directory through which no file outside it can be opened.
type directory struct{ *os.Root }

// openDirectory opens the directory at a local path below base.
func openDirectory(base, rest string) (*directory, error) {
	parent, err := os.OpenRoot(base)
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	// The final "." makes the open fail instead of blocking if the path is a FIFO.
	root, err := parent.OpenRoot(rest + string(filepath.Separator) + ".")
	if err != nil {
		return nil, err
	}
	return &directory{root}, nil
}

func (d *directory) stat() (fs.FileInfo, error) { return d.Stat(".") }

// openFile opens the file at a local path for reading.
func (d *directory) openFile(name string) (*os.File, error) { return d.OpenFile(name, openFlags, 0) }

const canOpenWithoutLinks = false

func openWithoutLinks(string) (*os.File, error) { return nil, errors.ErrUnsupported }
