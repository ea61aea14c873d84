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

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/singleflight"

	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

// maxSmallFile is the size above which a file is streamed from disk.
const maxSmallFile = 64 << 10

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
	item   *memstore.Item      // holds the Content of a cached file until Close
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
	f.item.Release()
	f.item = nil
	if f.buffer != nil {
		buffers.Put(f.buffer)
		f.buffer, f.Content = nil, nil
	}
}

// A Store opens files under the roots that a policy allows.
type Store struct {
	policy *allowdir.Policy
	cache
	siblingChecks singleflight.Group
}

// NewStore returns a Store that keeps the small files in demand in the given memory.
func NewStore(policy *allowdir.Policy, memory *memstore.Store) *Store {
	return &Store{policy: policy, memory: memory}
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
	if !s.isUsableRoot(key) {
		if err := s.policy.CheckRoot(root); err != nil {
			return nil, err
		}
		s.rememberRoot(key)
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
	if f := s.reopened(key, info); f != nil {
		open.Close()
		return f, nil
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

// isDotPath reports whether a segment of path starts with a dot, other than .well-known (RFC 8615).
func isDotPath(path string) bool {
	for segment := range strings.SplitSeq(path, "/") {
		if strings.HasPrefix(segment, ".") && segment != ".well-known" {
			return true
		}
	}
	return false
}
