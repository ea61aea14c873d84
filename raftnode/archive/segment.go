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
	"github.com/quorate/quorate/internal/fsutil"
)

// The first line of a segment is "quorate archive 1 NAME", with the name of the replica that wrote it.
const (
	titleMagic    = "quorate archive "
	formatVersion = 1
	maxTitle      = 512
)

// ErrVersion means that the archive was written in an unsupported format by a newer binary.
var ErrVersion = errors.New("unsupported archive version")

func newTitle(replica string) []byte {
	return fmt.Appendf(nil, "%s%d %s\n", titleMagic, formatVersion, replica)
}

// readTitle parses the first line of a segment. It returns the replica name and the position of the
// first block.
func readTitle(f io.ReaderAt, size int64) (replica string, p blockEnd, err error) {
	b := make([]byte, min(size, maxTitle))
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return "", p, err
	}
	line, _, whole := bytes.Cut(b, []byte("\n"))
	rest, magic := strings.CutPrefix(string(line), titleMagic)
	version, replica, _ := strings.Cut(rest, " ")
	v, err := strconv.Atoi(version)
	isWellFormed := whole && magic && err == nil
	switch {
	case !whole && len(b) < maxTitle:
		return "", p, &corruptionError{err: errTorn}
	case !isWellFormed || bytes.ContainsFunc(line, unicode.IsControl):
		return "", p, &corruptionError{err: errDamaged}
	case v != formatVersion:
		return "", p, fmt.Errorf("version %d, but this binary supports %d: %w", v, formatVersion, ErrVersion)
	}
	end := len(line) + 1
	return replica, blockEnd{at: int64(end), check: crc32c(b[:end])}, nil
}

// A segment is one file of an archive, either on its own or within a bundle.
type segment struct {
	path string // the segment file, or the bundle that contains it
	name string // display name, such as 000000000007.seg
	at   int64  // offset of the segment in the file
	size int64  // size of the segment within a bundle; 0 if the segment is a file of its own

	replica  string
	base     uint64 // index of the initial snapshot
	first    uint64 // index of the first entry; 0 if there is none
	from, to int64  // first and last entry's timestamp in Unix ms; the snapshot's if there are no entries
	entries  int
	commands int
	holes    []Gap    // gaps within the segment
	end      blockEnd // end of the last complete block; without entries, end.last is the snapshot's index
	blocks   []blockEnd

	file os.FileInfo // file metadata at the last scan, used to detect changes
}

// A Gap is a range of indexes whose entries are missing. The range may have contained no commands,
// because Raft's internal entries are never archived.
type Gap struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// open returns a reader of the segment's bytes, and the file to close.
func (s *segment) open() (*os.File, *io.SectionReader, error) {
	f, err := fsutil.Open(s.path)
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

// scanHeaders reads the block headers. If the file has only grown since the last scan, it resumes
// at s.end. Corrupt blocks are recorded as gaps; Verify reports the details.
func (s *segment) scanHeaders() error {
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
			return s.wrapErr(err)
		}
	}
	s.file = info
	for k, err := range scanBlocks(in, in.Size(), s.end) {
		if d := (*corruptionError)(nil); errors.As(err, &d) {
			continue
		}
		if err != nil {
			return s.wrapErr(err)
		}
		s.addBlock(&k)
	}
	if len(s.blocks) == 0 {
		return s.wrapErr(&corruptionError{err: errTorn})
	}
	return nil
}

// addBlock updates the segment's metadata with its next block.
func (s *segment) addBlock(k *block) {
	if len(s.blocks) == 0 {
		s.base = k.previous
		s.from, s.to = k.from, k.to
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
	s.end = k.endPosition()
}

func (s *segment) lastIndex() uint64 { return s.end.last }

// wrapErr prefixes err with the segment's name.
func (s *segment) wrapErr(err error) error { return fmt.Errorf("%s: %w", s.name, err) }

// seekAfter returns a position at or before the block that contains the first entry after the given
// index.
func (s *segment) seekAfter(f *os.File, in *io.SectionReader, after uint64) (blockEnd, error) {
	if info, err := f.Stat(); err == nil && os.SameFile(s.file, info) && len(s.blocks) > 0 {
		i, _ := slices.BinarySearchFunc(s.blocks, after, func(p blockEnd, after uint64) int { return cmp.Compare(p.last, after) })
		return s.blocks[max(0, i-1)], nil
	}
	_, p, err := readTitle(in, in.Size()) // the file was rewritten since the scan, so start over
	return p, err
}

// readRecords calls visit for the entries in the range (after, to]. Corruption is passed as an
// error, followed by the remaining entries.
func (s *segment) readRecords(z *zstd.Decoder, after, to uint64, visit func(Record, error) bool) error {
	return s.searchRecords(z, after, to, nil, visit)
}

// searchRecords is like readRecords, but visits only the entries that match the wanted predicate. A
// nil predicate matches all entries.
func (s *segment) searchRecords(z *zstd.Decoder, after, to uint64, wanted func(fsm.Event) bool, visit func(Record, error) bool) error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	begin, err := s.seekAfter(f, in, after)
	if err != nil {
		return s.wrapErr(err)
	}
	for k, err := range scanBlocks(in, in.Size(), begin) {
		switch {
		case errors.Is(err, errTorn):
			return nil
		case err != nil:
			if !visit(Record{}, s.wrapErr(err)) {
				return nil
			}
			continue
		case k.kind != kindEntries || k.last <= after:
			continue
		case k.first > to:
			return nil
		}
		list, err := k.searchRecords(in, z, wanted)
		for _, r := range list {
			if r.Index > after && r.Index <= to && !visit(r, nil) {
				return nil
			}
		}
		if err != nil && !visit(Record{}, s.wrapErr(err)) {
			return nil
		}
	}
	return nil
}

// decompress returns a scanner for the decompressed payload of k.
func (k *block) decompress(in io.ReaderAt, z *zstd.Decoder) (scanner, error) {
	packed, err := k.readPayload(in)
	if err != nil {
		return scanner{}, err
	}
	b, err := z.DecodeAll(packed, nil)
	if err != nil {
		return scanner{}, &corruptionError{k.previous, k.at, err}
	}
	return scanner{b: b}, nil
}

// readRecords decodes all entries of k.
func (k *block) readRecords(in io.ReaderAt, z *zstd.Decoder) ([]Record, error) {
	return k.searchRecords(in, z, nil)
}

// searchRecords decodes the entries of k that match the wanted predicate. A nil predicate matches
// all entries.
func (k *block) searchRecords(in io.ReaderAt, z *zstd.Decoder, wanted func(fsm.Event) bool) ([]Record, error) {
	s, err := k.decompress(in, z)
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
			if !s.skipAndMatch(text, wanted) && s.err == nil {
				continue
			}
			s = begin
		}
		r, err := s.readRecord()
		if err != nil {
			return list, &corruptionError{k.previous, k.at, err}
		}
		list = append(list, r)
	}
	return list, nil
}

// readState returns the snapshot at the start of the segment, and its term.
func (s *segment) readState(z *zstd.Decoder) (state *fsm.State, term uint64, err error) {
	err = s.withStateBlock(func(k *block, in io.ReaderAt) (err error) {
		state, term, err = k.readState(in, z)
		return err
	})
	return state, term, err
}

// withStateBlock calls read for the block that contains the segment's snapshot.
func (s *segment) withStateBlock(read func(k *block, in io.ReaderAt) error) error {
	f, in, err := s.open()
	if err != nil {
		return err
	}
	defer f.Close()
	_, begin, err := readTitle(in, in.Size())
	if err != nil {
		return s.wrapErr(err)
	}
	for k, err := range scanBlocks(in, in.Size(), begin) {
		if err == nil && k.kind != kindState {
			break
		}
		if err == nil {
			err = read(&k, in)
		}
		if err != nil {
			return s.wrapErr(err)
		}
		return nil
	}
	return s.wrapErr(&corruptionError{err: errors.New("does not start with a state snapshot")})
}

func (k *block) readState(in io.ReaderAt, z *zstd.Decoder) (*fsm.State, uint64, error) {
	s, err := k.decompress(in, z)
	if err != nil {
		return nil, 0, err
	}
	term := s.readUvarint()
	state, err := fsm.ReadSnapshot(bytes.NewReader(s.b))
	if err != nil {
		return nil, 0, &corruptionError{k.previous, k.at, err}
	}
	return state, term, nil
}

// globIn returns the files below dir that match pattern. Unlike with filepath.Glob, dir may contain
// metacharacters.
func globIn(dir, pattern string) ([]string, error) {
	names, err := fs.Glob(os.DirFS(dir), pattern)
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names, err
}

// scanSegments scans the segment files in dir and returns them in log order, omitting new files
// that have no block yet. The known argument is the result of an earlier call, which is reused
// where possible. An unreadable file is passed to the unread callback and omitted; if that callback
// is nil, an error is returned.
func scanSegments(dir string, known []*segment, unread func(*segment, error)) ([]*segment, error) {
	names, err := globIn(dir, "*.seg")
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
				list = append(list, k) // the file is unchanged, which is the common case when Follow polls
				continue
			}
			again := *k // update a copy, because an iterator may still be using the original
			again.blocks = slices.Clip(again.blocks)
			again.holes = slices.Clip(again.holes)
			s = &again
		}
		switch err := s.scanHeaders(); {
		case errors.Is(err, errTorn), errors.Is(err, fs.ErrNotExist): // just created, or deleted by retention
			continue
		case err != nil && unread != nil:
			unread(s, err)
			continue
		case err != nil:
			return nil, err
		}
		list = append(list, s)
	}
	sortSegments(list)
	return list, nil
}

// sortSegments sorts by log position. File names are not in that order, because backfilled entries
// are in later files.
func sortSegments(list []*segment) {
	slices.SortFunc(list, func(a, b *segment) int {
		return cmp.Or(cmp.Compare(a.base, b.base), cmp.Compare(a.lastIndex(), b.lastIndex()), cmp.Compare(a.name, b.name))
	})
}
