package archive

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/fsm"
)

// The first line of a segment is "quorate archive 1 NAME", with the name of the replica that wrote it.
const (
	titleMagic    = "quorate archive "
	formatVersion = 1
	maxTitle      = 512
)

// ErrVersion: a newer program wrote it.
var ErrVersion = errors.New("unsupported archive version")

func newTitle(replica string) []byte {
	return fmt.Appendf(nil, "%s%d %s\n", titleMagic, formatVersion, replica)
}

// readTitle returns the replica's name and the place of the first block.
func readTitle(f io.ReaderAt, size int64) (replica string, p place, err error) {
	b := make([]byte, min(size, maxTitle))
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return "", p, err
	}
	line, _, whole := bytes.Cut(b, []byte("\n"))
	rest, magic := strings.CutPrefix(string(line), titleMagic)
	version, replica, _ := strings.Cut(rest, " ")
	v, err := strconv.Atoi(version)
	switch {
	case !whole && len(b) < maxTitle:
		return "", p, &damage{err: errTorn}
	case !whole || !magic || err != nil || bytes.ContainsFunc(line, unicode.IsControl):
		return "", p, &damage{err: errDamaged}
	case v != formatVersion:
		return "", p, fmt.Errorf("version %d, but this binary supports %d: %w", v, formatVersion, ErrVersion)
	}
	end := len(line) + 1
	return replica, place{at: int64(end), check: castagnoli(b[:end])}, nil
}

// segment is one file of an archive, or a part of a bundle.
type segment struct {
	path string // of the file
	name string // for people: 000000000007.seg
	at   int64  // where it begins in the file
	size int64  // of a part of a bundle; 0: as long as the file is

	replica  string
	base     uint64 // index of the state it begins with
	first    uint64 // entry; 0: none
	from, to int64  // leader time of the first and the last entry, Unix ms; of the state if there is no entry
	entries  int
	commands int
	holes    []Gap // inside it
	end      place // behind the last whole block; end.last is base while there is no entry
	blocks   []place

	file os.FileInfo // what was surveyed
}

// Gap is a range of indexes whose entries are missing. There may have been none: raft's own entries are
// never in an archive.
type Gap struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// open returns a reader of the segment's bytes, and the file to close.
func (s *segment) open() (*os.File, *io.SectionReader, error) {
	f, err := os.Open(s.path)
	if err != nil {
		return nil, nil, err
	}
	size := s.size
	if size == 0 {
		info, err := f.Stat()
		if err != nil {
			f.Close()
			return nil, nil, err
		}
		size = info.Size()
	}
	return f, io.NewSectionReader(f, s.at, size), nil
}

// survey reads the headers. If the file is still the same, it reads only those after s.end. Damage counts
// as a hole here; Verify says where it is.
func (s *segment) survey() error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if s.file == nil || !os.SameFile(s.file, info) || info.Size() < s.file.Size() {
		*s = segment{path: s.path, name: s.name, at: s.at, size: s.size}
		s.replica, s.end, err = readTitle(in, in.Size())
		if err != nil && !errors.Is(err, errDamaged) {
			return s.named(err)
		}
	}
	s.file = info
	for k, err := range blocks(in, in.Size(), s.end) {
		if d := (*damage)(nil); errors.As(err, &d) {
			continue
		}
		if err != nil {
			return s.named(err)
		}
		s.add(&k)
	}
	if len(s.blocks) == 0 {
		return s.named(&damage{err: errTorn})
	}
	return nil
}

// add notes a block that follows.
func (s *segment) add(k *block) {
	if len(s.blocks) == 0 {
		s.base, s.from, s.to = k.previous, k.from, k.to
		s.end.last = k.previous
	}
	if k.kind == kindEntries {
		if k.previous > s.end.last {
			s.holes = append(s.holes, Gap{s.end.last + 1, k.previous})
		}
		if s.entries == 0 {
			s.first, s.from = k.first, k.from
		}
		s.to = k.to
		s.entries += k.entries
		s.commands += k.commands
	}
	s.blocks = append(s.blocks, s.end)
	s.end = k.after()
}

func (s *segment) last() uint64 { return s.end.last }

// named adds the segment's name to an error.
func (s *segment) named(err error) error { return fmt.Errorf("%s: %w", s.name, err) }

// seek returns a place at or before the block with the first entry after an index.
func (s *segment) seek(f *os.File, in *io.SectionReader, after uint64) (place, error) {
	if info, err := f.Stat(); err == nil && os.SameFile(s.file, info) && len(s.blocks) > 0 {
		i, _ := slices.BinarySearchFunc(s.blocks, after, func(p place, after uint64) int { return cmp.Compare(p.last, after) })
		return s.blocks[max(0, i-1)], nil
	}
	_, p, err := readTitle(in, in.Size()) // its blocks were joined meanwhile
	return p, err
}

// records visits the entries after one index and up to another. Damage comes as an error, and then the
// entries after it.
func (s *segment) records(z *zstd.Decoder, after, to uint64, visit func(Record, error) bool) error {
	return s.search(z, after, to, nil, visit)
}

// search is records for those entries that wanted admits; nil admits all.
func (s *segment) search(z *zstd.Decoder, after, to uint64, wanted func(fsm.Event) bool, visit func(Record, error) bool) error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	begin, err := s.seek(f, in, after)
	if err != nil {
		return s.named(err)
	}
	for k, err := range blocks(in, in.Size(), begin) {
		switch {
		case errors.Is(err, errTorn):
			return nil
		case err != nil:
			if !visit(Record{}, s.named(err)) {
				return nil
			}
			continue
		case k.kind != kindEntries || k.last <= after:
			continue
		case k.first > to:
			return nil
		}
		list, err := k.search(in, z, wanted)
		for _, r := range list {
			if r.Index > after && r.Index <= to && !visit(r, nil) {
				return nil
			}
		}
		if err != nil && !visit(Record{}, s.named(err)) {
			return nil
		}
	}
	return nil
}

// unpack reads a block's payload.
func (k *block) unpack(in io.ReaderAt, z *zstd.Decoder) (scanner, error) {
	packed, err := k.payload(in)
	if err != nil {
		return scanner{}, err
	}
	b, err := z.DecodeAll(packed, nil)
	if err != nil {
		return scanner{}, &damage{k.previous, k.at, err}
	}
	return scanner{b: b}, nil
}

// records reads the entries of a block.
func (k *block) records(in io.ReaderAt, z *zstd.Decoder) ([]Record, error) {
	return k.search(in, z, nil)
}

// search is records for those entries that wanted admits; nil admits all.
func (k *block) search(in io.ReaderAt, z *zstd.Decoder, wanted func(fsm.Event) bool) ([]Record, error) {
	s, err := k.unpack(in, z)
	if err != nil {
		return nil, err
	}
	var list []Record
	text := ""
	if wanted == nil {
		list = make([]Record, 0, min(k.entries, 4096))
	} else {
		text = string(s.b)
	}
	for len(s.b) > 0 {
		if wanted != nil {
			begin := s
			if !s.glance(text, wanted) && s.err == nil {
				continue
			}
			s = begin
		}
		r, err := s.record()
		if err != nil {
			return list, &damage{k.previous, k.at, err}
		}
		list = append(list, r)
	}
	return list, nil
}

// state reads the state that the segment begins with, and the term of its index.
func (s *segment) state(z *zstd.Decoder) (*fsm.State, uint64, error) {
	f, in, err := s.open()
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	_, begin, err := readTitle(in, in.Size())
	if err != nil {
		return nil, 0, s.named(err)
	}
	for k, err := range blocks(in, in.Size(), begin) {
		if err != nil {
			return nil, 0, s.named(err)
		}
		if k.kind != kindState {
			break
		}
		state, term, err := k.state(in, z)
		if err != nil {
			return nil, 0, s.named(err)
		}
		return state, term, nil
	}
	return nil, 0, s.named(&damage{err: errors.New("does not start with a state snapshot")})
}

func (k *block) state(in io.ReaderAt, z *zstd.Decoder) (*fsm.State, uint64, error) {
	s, err := k.unpack(in, z)
	if err != nil {
		return nil, 0, err
	}
	term := s.uvarint()
	state, err := fsm.ReadSnapshot(bytes.NewReader(s.b))
	if err != nil {
		return nil, 0, &damage{k.previous, k.at, err}
	}
	return state, term, nil
}

// matching lists the files below dir that match a pattern. dir itself may have any name.
func matching(dir, pattern string) ([]string, error) {
	names, err := fs.Glob(os.DirFS(dir), pattern)
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names, err
}

// segments surveys the files of an archive, in the order of the history. known are the segments of the last
// time. It leaves out a new file that has no block yet. A file that cannot be read is an error, unless
// unread is given: then that is called, and the file left out.
func segments(dir string, known []*segment, unread func(*segment, error)) ([]*segment, error) {
	names, err := matching(dir, "*.seg")
	if err != nil {
		return nil, err
	}
	last := make(map[string]*segment, len(known))
	for _, s := range known {
		last[s.path] = s
	}
	var list []*segment
	for _, path := range names {
		s := &segment{path: path, name: filepath.Base(path)}
		if k := last[path]; k != nil {
			if info, err := os.Stat(path); err == nil && os.SameFile(k.file, info) && info.Size() == k.file.Size() {
				list = append(list, k) // nearly all segments, each time that Follow looks
				continue
			}
			again := *k // the old value may still be in use
			again.blocks, again.holes = slices.Clip(again.blocks), slices.Clip(again.holes)
			s = &again
		}
		switch err := s.survey(); {
		case errors.Is(err, errTorn), errors.Is(err, fs.ErrNotExist): // just begun, or removed as too old
			continue
		case err != nil && unread != nil:
			unread(s, err)
			continue
		case err != nil:
			return nil, err
		}
		list = append(list, s)
	}
	inOrder(list)
	return list, nil
}

// inOrder sorts by history, not by name: the entries that filled a gap are in a later file.
func inOrder(list []*segment) {
	slices.SortFunc(list, func(a, b *segment) int {
		return cmp.Or(cmp.Compare(a.base, b.base), cmp.Compare(a.last(), b.last()), cmp.Compare(a.name, b.name))
	})
}
