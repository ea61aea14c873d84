package archive

import (
	"errors"
	"path/filepath"
)

// CheckFile verifies the checksums of a segment file, and returns the first error. Unlike Reader.Verify,
// it decodes nothing. It ignores files with other names, and an incomplete last block, which the Writer
// may still be writing.
func CheckFile(path string) error {
	if filepath.Ext(path) != ".seg" {
		return nil
	}
	err := (&segment{path: path}).checkBlocks()
	if errors.Is(err, errTorn) {
		return nil
	}
	return err
}

func (s *segment) checkBlocks() error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	_, begin, err := readTitle(in, in.Size())
	if err != nil {
		return err
	}
	for k, err := range scanBlocks(in, in.Size(), begin) {
		if err == nil {
			_, err = k.readPayload(in)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
