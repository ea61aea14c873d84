package archive

import (
	"archive/tar"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// A bundle is a tar file that contains the segments of one or more replicas, in one directory per
// replica, such as lb1/000000000007.seg. It can be read without being extracted.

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

// Export writes all archives, unmodified, to a bundle.
func (r *Reader) Export(w io.Writer) error {
	out := tar.NewWriter(w)
	taken := make(map[string]int)
	for _, c := range r.copies {
		dir := sanitizeDirName(c.replicaName())
		if taken[dir]++; taken[dir] > 1 {
			dir = fmt.Sprintf("%s-%d", dir, taken[dir])
		}
		for i, s := range c.segments {
			f, in, err := s.open()
			if errors.Is(err, fs.ErrNotExist) {
				continue // deleted by retention in the meantime
			}
			if err != nil {
				return err
			}
			err = out.WriteHeader(&tar.Header{Name: path.Join(dir, fmt.Sprintf("%012d.seg", i+1)), Mode: 0o600, Size: in.Size()})
			if err == nil {
				_, err = io.Copy(out, in)
			}
			f.Close()
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	return out.Close()
}

// sanitizeDirName converts a replica name to a valid directory name.
func sanitizeDirName(name string) string {
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune("._-", r) || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' {
			return r
		}
		return '_'
	}, name)
	if name = name[:min(len(name), 70)]; name == "" || name[0] == '.' || name[0] == '-' {
		name = "_" + name
	}
	return name
}

// ExportRedacted merges all archives into one history and writes it to a bundle, with every name
// consistently replaced by a pseudonym. The entries are reapplied to recompute hashes and results,
// so the bundle can be verified like any other.
func (r *Reader) ExportRedacted(w io.Writer) error {
	dir, err := os.MkdirTemp("", "quorate-export")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := r.writeRedacted(dir, newNames()); err != nil {
		return err
	}
	renamed, err := OpenReader(dir)
	if err != nil {
		return err
	}
	return renamed.Export(w)
}

func (r *Reader) writeRedacted(dir string, names fsm.Names) (err error) {
	begins := make(map[uint64]*segment)
	for _, c := range r.copies {
		for _, s := range c.segments {
			begins[s.base] = s
		}
	}
	z := newEncoder()
	var out *segmentWriter
	var state *fsm.State // state after the last processed entry; nil until a segment's snapshot is loaded
	last, number := uint64(0), 0
	finish := func() error {
		if out == nil {
			return nil
		}
		o := out
		out = nil
		return errors.Join(o.flush(), o.f.Close())
	}
	for rec, damaged := range r.Records(0, 0) {
		if damaged != nil {
			continue // the skipped entries become a gap in the exported bundle
		}
		if rec.Previous != last || state == nil {
			state = nil
			if s := begins[rec.Previous]; s != nil {
				if old, _, err := s.readState(r.z); err == nil {
					state = old.Renamed(names)
				}
			}
			if state == nil {
				continue
			}
			if err := finish(); err != nil {
				return err
			}
		}
		before := state
		rec.Entry, rec.Hash = rec.Entry.Renamed(names), fsm.Hash{}
		if state, err = rec.applyAndVerify(rec.Previous, before); err != nil {
			return errors.Join(err, finish())
		}
		if out != nil && out.isFull(&rec) {
			if err := finish(); err != nil {
				return err
			}
		}
		if out == nil {
			number++
			if out, err = createSegment(filepath.Join(dir, fmt.Sprintf("%012d.seg", number)), "redacted", z, rec.Previous, 0, before); err != nil {
				return err
			}
		}
		if err := out.addRecord(&rec); err != nil {
			return errors.Join(err, finish())
		}
		last = rec.Index
	}
	return finish()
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

// newNames returns a function that assigns pseudonyms, numbering the names of each kind in order of
// appearance.
func newNames() fsm.Names {
	given, count := make(map[[2]string]string), make(map[string]int)
	return func(kind, old string) string {
		if old == "" {
			return ""
		}
		key := [2]string{kind, old}
		if given[key] == "" {
			count[kind]++
			given[key] = kind + strconv.Itoa(count[kind])
		}
		return given[key]
	}
}
