package historyfile

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/raftnode/archive"
)

// maxExtractedBytes limits what is written for one file of a tar archive.
const maxExtractedBytes = 2 << 30

// exportedFile returns the given file, unless it is a support bundle. It then extracts the history into dir.
func exportedFile(file, dir string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return file, nil // it is not compressed
	}
	for in := tar.NewReader(unzipped); ; {
		h, err := in.Next()
		switch {
		case errors.Is(err, io.EOF):
			return "", fmt.Errorf("%w: this compressed file has no %s; support bundles have one since release 0.5.0", archive.ErrNone, BundleName)
		case err != nil:
			return "", fmt.Errorf("%w: %w", archive.ErrNone, err)
		case path.Base(h.Name) == BundleName:
			extracted := filepath.Join(dir, BundleName)
			return extracted, extract(in, h, extracted)
		}
	}
}

// extractObservations copies the observations in an exported file into their directory below dir.
func extractObservations(file, dir string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	for in := tar.NewReader(f); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("%w: %w", archive.ErrNone, err)
		}
		name := path.Base(h.Name)
		if !observation.IsFileName(name) {
			continue
		}
		if err := os.MkdirAll(filepath.Join(dir, observation.DirName), 0o700); err != nil {
			return err
		}
		if err := extract(in, h, filepath.Join(dir, observation.DirName, name)); err != nil {
			return err
		}
	}
}

func extract(in *tar.Reader, h *tar.Header, file string) error {
	if h.Size > maxExtractedBytes {
		return fmt.Errorf("%q has %d bytes, but the limit is %d", h.Name, h.Size, int64(maxExtractedBytes))
	}
	out, err := os.OpenFile(file, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
