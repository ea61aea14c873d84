package archive

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// ExportOptions selects what Reader.ExportWith writes. With Redact or Mask, it merges all archives into one history,
// and applies the entries again to compute their hashes and results, so the bundle can be verified like any other.
type ExportOptions struct {
	Redact bool   // consistently replace every name with a pseudonym
	Mask   bool   // also mask the values that archives keep, as fsm.NoValues does
	After  uint64 // with Redact or Mask, omit the entries up to this index

	// Attach, if set, can add files with observations. The names are nil unless Redact is set.
	Attach func(*tar.Writer, fsm.Names) error
}

// ExportWith writes the history to a bundle. Without options, it writes all archives unmodified.
func (r *Reader) ExportWith(w io.Writer, o ExportOptions) error {
	x := rewriting{after: o.After, mask: o.Mask, replica: r.copies[0].replicaName()}
	if o.Redact {
		x.names, x.replica = newNames(), "redacted"
	}
	if o.Redact || o.Mask {
		dir, err := os.MkdirTemp("", "quorate-export")
		if own := r.copies[0].dir; err != nil && own != "" { // in a container, only the data directory may be writable
			dir, err = os.MkdirTemp(own, "export")
		}
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		if err := r.rewrite(dir, x); err != nil {
			return err
		}
		if r, err = OpenReader(dir); err != nil {
			return err
		}
	}
	out := tar.NewWriter(w)
	if err := r.writeSegments(out); err != nil {
		return err
	}
	if o.Attach != nil {
		if err := o.Attach(out, x.names); err != nil {
			return err
		}
	}
	return out.Close()
}

func (r *Reader) writeSegments(out *tar.Writer) error {
	taken := make(map[string]bool)
	for _, c := range r.copies {
		name := sanitizeDirName(c.replicaName())
		dir := name
		for n := 2; taken[dir]; n++ {
			dir = fmt.Sprintf("%s-%d", name, n)
		}
		taken[dir] = true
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
	return nil
}

// sanitizeDirName converts a replica name to a valid directory name.
func sanitizeDirName(name string) string {
	name = strings.Map(func(r rune) rune {
		isLetter := ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
		isDigit := '0' <= r && r <= '9'
		if isLetter || isDigit || strings.ContainsRune("._-", r) {
			return r
		}
		return '_'
	}, name)
	name = name[:min(len(name), 70)]
	if name == "" || name[0] == '.' || name[0] == '-' {
		name = "_" + name
	}
	return name
}

// A rewriting describes how a copy of the history differs from the original.
type rewriting struct {
	replica string
	after   uint64
	mask    bool
	names   fsm.Names // nil to keep the names
}

func (x *rewriting) state(s *fsm.State) *fsm.State {
	if x.mask {
		s = fsm.NoValues.State(s)
	}
	if x.names != nil {
		s = s.Renamed(x.names)
	}
	return s
}

func (x *rewriting) entry(e fsm.Entry) fsm.Entry {
	if x.mask {
		e = fsm.NoValues.Entry(e)
	}
	if x.names != nil {
		e = e.Renamed(x.names)
	}
	return e
}

// rewrite writes a copy of the history to dir.
func (r *Reader) rewrite(dir string, x rewriting) (err error) {
	begins := make(map[uint64]*segment)
	for _, c := range r.copies {
		for _, s := range c.segments {
			begins[s.base] = s
		}
	}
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
	if x.after > 0 {
		if old, rec, err := r.StateAt(x.after); err == nil { // otherwise, the copy starts with the next segment
			state, last = x.state(old), rec.Index
		}
	}
	for rec, damaged := range r.Records(x.after+1, 0) {
		if damaged != nil {
			continue // the skipped entries become a gap in the exported bundle
		}
		if rec.Previous != last || state == nil {
			state = nil
			if s := begins[rec.Previous]; s != nil {
				if old, _, err := s.readState(r.z); err == nil {
					state = x.state(old)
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
		rec.Entry, rec.Hash = x.entry(rec.Entry), fsm.Hash{}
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
			if out, err = createSegment(filepath.Join(dir, fmt.Sprintf("%012d.seg", number)), x.replica, rec.Previous, 0, before); err != nil {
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
