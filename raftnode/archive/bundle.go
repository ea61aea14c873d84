package archive

import (
	"archive/tar"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A bundle is a tar file that contains the segments of one or more replicas, in one directory per
// replica, such as lb1/000000000007.seg. It can be read without being extracted. This package ignores
// its other files, which have the extension attachmentSuffix.

const attachmentSuffix = ".obs.zst"

// findArchives returns the archives at the given path, which is a replica's archive directory or
// data directory, a directory of archives, or a bundle.
func findArchives(place string) ([]*replicaArchive, error) {
	info, err := os.Stat(place)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return openBundle(place)
	}
	for _, dir := range []string{place, filepath.Join(place, "archive")} {
		f, err := os.Open(dir)
		if errors.Is(err, fs.ErrPermission) { // globbing would hide this error
			return nil, err
		}
		f.Close()
	}
	for _, pattern := range []string{"archive/*.seg", "*.seg", "*/*.seg"} {
		files, err := globIn(place, pattern)
		if err != nil {
			return nil, err
		}
		var list []*replicaArchive
		for _, f := range files {
			dir := filepath.Dir(f)
			if !slices.ContainsFunc(list, func(c *replicaArchive) bool { return c.dir == dir }) {
				list = append(list, &replicaArchive{dir: dir})
			}
		}
		for _, c := range list {
			if err := c.refreshSegments(); err != nil {
				return nil, err
			}
		}
		if list = slices.DeleteFunc(list, func(c *replicaArchive) bool { return len(c.segments) == 0 }); len(list) > 0 {
			return list, nil
		}
	}
	return nil, ErrNone
}

// bundleEntryName matches the name of a segment in a bundle.
var bundleEntryName = regexp.MustCompile(`^([A-Za-z0-9_][A-Za-z0-9._-]{0,80})/([0-9]{12}\.seg)$`)

// openBundle returns the archives in a bundle.
func openBundle(file string) ([]*replicaArchive, error) {
	copies := make(map[string]*replicaArchive)
	err := walkBundle(file, func(dir, name string, size int64, in io.Reader) error {
		at, err := in.(*os.File).Seek(0, io.SeekCurrent)
		if err != nil {
			return err
		}
		s := &segment{path: file, name: name, at: at, size: size}
		if err := s.scanHeaders(); errors.Is(err, errTorn) {
			return nil
		} else if err != nil {
			return err
		}
		if copies[dir] == nil {
			copies[dir] = &replicaArchive{}
		}
		copies[dir].segments = append(copies[dir].segments, s)
		return nil
	})
	if err != nil {
		return nil, err
	}
	var list []*replicaArchive
	for _, c := range copies {
		sortSegments(c.segments)
		list = append(list, c)
	}
	slices.SortFunc(list, func(a, b *replicaArchive) int { return cmp.Compare(a.replicaName(), b.replicaName()) })
	if len(list) == 0 {
		return nil, ErrNone
	}
	return list, nil
}

// walkBundle calls visit for each segment in a bundle. The reader passed to visit is the bundle
// file, positioned at the start of the segment.
func walkBundle(file string, visit func(dir, name string, size int64, in io.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	in := tar.NewReader(f)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNone, err)
		}
		if strings.HasSuffix(h.Name, attachmentSuffix) {
			continue
		}
		m := bundleEntryName.FindStringSubmatch(h.Name)
		if m == nil || h.Typeflag != tar.TypeReg {
			return fmt.Errorf("%w: %q is not a segment", ErrNone, h.Name)
		}
		begin, err := f.Seek(0, io.SeekCurrent)
		if err != nil {
			return err
		}
		if err := visit(m[1], m[2], h.Size, f); err != nil {
			return err
		}
		if _, err := f.Seek(begin, io.SeekStart); err != nil { // restore the position that the tar reader expects
			return err
		}
	}
}

// Import extracts a bundle into the new directory dir.
func Import(file, dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	err := walkBundle(file, func(replica, name string, size int64, in io.Reader) error {
		if err := os.MkdirAll(filepath.Join(dir, replica), 0o700); err != nil {
			return err
		}
		f, err := os.OpenFile(filepath.Join(dir, replica, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		_, err = io.CopyN(f, in, size)
		return errors.Join(err, f.Close())
	})
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir)) // remove the partial directory so that the caller can retry
	}
	return nil
}
