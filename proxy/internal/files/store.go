// Package files finds the local files that rules with `action: files` serve.
package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy/internal/compress"
)

const (
	maxSmallFile  = 64 << 10 // larger files are streamed from disk
	maxCacheBytes = 16 << 20
	entryOverhead = 1 << 10 // the approximate size of a cache entry without its names and content
	maxOpenFiles  = 64      // large files that the cache keeps open
	recentNames   = 4096
)

var (
	// ErrRead wraps an error in reading a file that could be opened.
	ErrRead = errors.New("cannot read the file")

	errDotFile = errors.New("names that start with a dot are not served")
)

// A File is a regular file that may be sent to clients.
type File struct {
	Name    string // the root and the name, joined
	Info    fs.FileInfo
	Type    string // the media type
	Coding  string // the content coding in which the file is stored, or ""
	ETag    string
	Headers string // the header lines of a 200 response, except Content-Length
	Content []byte // the content of a small file; nil for a large one

	open   *descriptor         // nil for a small file
	buffer *[maxSmallFile]byte // holds Content until Close; nil for a large or a cached file
}

var buffers = sync.Pool{New: func() any { return new([maxSmallFile]byte) }}

// Reader returns a reader of the content.
func (f *File) Reader() io.ReadSeeker {
	if f.open == nil {
		return bytes.NewReader(f.Content)
	}
	return io.NewSectionReader(f.open.file, 0, f.Info.Size())
}

// Locate returns the open file and the position from which r reads, if r is the result of Reader for a large
// file, or a part of it.
func Locate(r io.Reader) (f *os.File, offset int64, ok bool) {
	if limited, isLimited := r.(*io.LimitedReader); isLimited {
		r = limited.R
	}
	section, ok := r.(*io.SectionReader)
	if !ok {
		return nil, 0, false
	}
	whole, start, _ := section.Outer()
	position, _ := section.Seek(0, io.SeekCurrent) // cannot fail
	f, ok = whole.(*os.File)
	return f, start + position, ok
}

// Close releases the file. Content is invalid afterwards.
func (f *File) Close() {
	if f.open != nil {
		f.open.release()
		f.open = nil
	}
	if f.buffer != nil {
		buffers.Put(f.buffer)
		f.buffer, f.Content = nil, nil
	}
}

// A Store opens files under the roots that a policy allows.
//
// Opening a file safely and hashing its content is expensive, so the Store keeps small files in memory,
// and some large ones open, until the next call of Expire. It uses such an entry only after one stat
// call has shown that the name still leads to the same, unchanged file. An entry costs an allocation,
// so only a file that is requested repeatedly gets one.
type Store struct {
	policy *allowdir.Policy
	recent [recentNames]atomic.Uint64 // hashes of the names of files that were read; see isRepeated

	mu        sync.RWMutex
	cache     map[cacheKey]*File
	bytes     int
	openFiles int
}

// A cacheKey identifies a file. With an empty name, it records that the root is usable.
type cacheKey struct {
	generation uint64 // of the policy
	root, name string
	sibling    compress.Coding // selects a precompressed sibling of the named file, unless it is Identity
}

// NewStore returns an empty Store.
func NewStore(policy *allowdir.Policy) *Store { return &Store{policy: policy} }

// Expire empties the cache. Call it about once a second.
func (s *Store) Expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.cache {
		f.Close()
	}
	s.cache = nil
	s.bytes = 0
	s.openFiles = 0
}

// cached returns an entry of the cache, which the caller must close, or nil.
func (s *Store) cached(key cacheKey) *File {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f := s.cache[key]
	if f == nil || f.open == nil {
		return f
	}
	own := *f
	own.open.retain()
	return &own
}

// isRepeated records that a file was read, and reports whether it was also read recently. Other names
// overwrite the record, on average after recentNames of them.
func (s *Store) isRepeated(name string) bool {
	hash := xxhash.Sum64String(name)
	return s.recent[hash%recentNames].Swap(hash) == hash
}

// remember caches a copy of f, if there is room. On Windows, an open file could not be replaced.
func (s *Store) remember(key cacheKey, f *File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	size := entryOverhead + len(f.Name) + len(key.name) + len(f.Content)
	if s.bytes+size > maxCacheBytes {
		return
	}
	if f.open != nil {
		if s.openFiles == maxOpenFiles || runtime.GOOS == "windows" {
			return
		}
		s.openFiles++
		f.open.retain()
	}
	if replaced := s.cache[key]; replaced != nil {
		replaced.Close()
	}
	if s.cache == nil {
		s.cache = map[cacheKey]*File{}
	}
	key.name = strings.Clone(key.name) // the name can point into a request buffer
	kept := *f
	kept.buffer, kept.Content = nil, bytes.Clone(f.Content)
	s.cache[key] = &kept
	s.bytes += size
}

// Open opens the file for a decoded request path, which starts with a slash. The caller must close it.
// Set isOftenMissing if most paths have no file, as with `fallback: workers`.
func (s *Store) Open(root, path string, isOftenMissing bool) (*File, error) {
	return s.open(root, path, compress.Identity, isOftenMissing)
}

// open is like Open, but opens the file's sibling in the given coding, unless that is Identity.
func (s *Store) open(root, path string, sibling compress.Coding, isOftenMissing bool) (*File, error) {
	if isDotPath(path) {
		return nil, errDotFile
	}
	key := cacheKey{s.policy.Generation(), root, path, sibling}
	if f := s.cached(key); f != nil {
		if now, err := os.Stat(f.Name); err == nil && isUnchanged(f.Info, now) {
			return f, nil
		}
		f.Close()
	}
	if rootKey := (cacheKey{generation: key.generation, root: root}); s.cached(rootKey) == nil {
		if err := s.policy.CheckRoot(root); err != nil {
			return nil, err
		}
		s.remember(rootKey, new(File))
	}
	path += siblingSuffixes[sibling]
	name := strings.TrimRight(root, `/\`) + path
	if isOftenMissing || runtime.GOOS != "linux" { // a single system call is then cheaper than OpenInRoot
		if _, err := os.Lstat(name); errors.Is(err, fs.ErrNotExist) {
			return nil, fs.ErrNotExist
		}
	}
	open, info, err := s.policy.OpenInRoot(root, path[1:])
	if err != nil {
		return nil, err
	}
	f, err := newFile(name, sibling, open, info)
	if err == nil && s.isRepeated(name) {
		s.remember(key, f)
	}
	return f, err
}

// newFile describes an open file. It reads and closes a small file, and derives its entity tag from
// the content, so that replicas agree on the tag even if their copies have different dates.
func newFile(name string, sibling compress.Coding, open *os.File, info fs.FileInfo) (*File, error) {
	f := &File{Name: name, Info: info, Type: mediaTypeOf(strings.TrimSuffix(name, siblingSuffixes[sibling])), Coding: contentCodingOf(name)}
	if sibling != compress.Identity {
		f.Coding = sibling.String()
	}
	version := uint64(info.ModTime().UnixNano())
	if info.Size() > maxSmallFile {
		f.open = newDescriptor(open)
	} else {
		defer open.Close()
		f.buffer = buffers.Get().(*[maxSmallFile]byte)
		f.Content = f.buffer[:info.Size()]
		if _, err := io.ReadFull(open, f.Content); err != nil {
			f.Close()
			return nil, fmt.Errorf("%w: %w", ErrRead, err)
		}
		version = xxhash.Sum64(f.Content)
	}
	f.setHeaders(version, siblingSuffixes[sibling])
	return f, nil
}

// setHeaders sets ETag and Headers. The version distinguishes contents of the same size, and the suffix
// the siblings of a file, which can have the same size and time.
func (f *File) setHeaders(version uint64, suffix string) {
	lines := make([]byte, 0, 256)
	lines = append(lines, "Accept-Ranges: bytes\r\nContent-Type: "...)
	lines = append(lines, f.Type...)
	lines = append(lines, "\r\nETag: "...)
	tagStart := len(lines)
	lines = strconv.AppendUint(append(lines, '"'), version, 16)
	lines = strconv.AppendInt(append(lines, '-'), f.Info.Size(), 16)
	lines = append(lines, suffix...)
	lines = append(lines, '"')
	tagEnd := len(lines)
	if f.Coding != "" {
		lines = append(lines, "\r\nContent-Encoding: "...)
		lines = append(lines, f.Coding...)
	}
	if modified := f.Info.ModTime(); modified.Unix() != 0 { // like http.ServeContent, treat the epoch as an unknown date
		lines = append(lines, "\r\nLast-Modified: "...)
		lines = modified.UTC().AppendFormat(lines, http.TimeFormat)
	}
	f.Headers = string(append(lines, "\r\n"...))
	f.ETag = f.Headers[tagStart:tagEnd]
}

func isUnchanged(a, b fs.FileInfo) bool {
	return a.Size() == b.Size() && a.Mode() == b.Mode() && a.ModTime().Equal(b.ModTime()) && os.SameFile(a, b)
}

// isDotPath reports whether a segment of path starts with a dot, other than .well-known (RFC 8615).
func isDotPath(path string) bool {
	for segment := range strings.SplitSeq(path, "/") {
		if strings.HasPrefix(segment, ".") && segment != ".well-known" {
			return true
		}
	}
	return false
}
