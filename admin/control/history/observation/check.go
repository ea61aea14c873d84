package observation

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
)

var errDamagedLine = errors.New("checksum mismatch")

// CheckFile reads a whole file of observations, and returns an error if it is damaged. It ignores files
// with other names.
func CheckFile(path string) error {
	f, ok := fileNamed(filepath.Dir(path), filepath.Base(path))
	if !ok {
		return nil
	}
	return f.check()
}

func (f file) check() error {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	content, err := f.readInto(*buffer)
	*buffer = content
	if err != nil {
		return err
	}
	if f.isSealed && int64(len(content)) < min(f.size, maxFileBytes) {
		return fmt.Errorf("it has only %d of %d bytes", len(content), f.size)
	}
	for line := range bytes.Lines(content) {
		_, isIntact := textOf(line)
		if !isIntact && !isBeingWritten(line) {
			return errDamagedLine
		}
	}
	return nil
}

// Check reads all files whole, so that Warnings also names those in which only the counts are damaged.
func (r *Reader) Check() {
	for _, f := range r.allFiles() {
		r.noteFailure(f, f.check())
	}
}
