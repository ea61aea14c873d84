package observation

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/quorate/quorate/internal/fsutil"
)

// DirName is the name of the directory with the observations, in a data directory or an exported history.
const DirName = "observations"

// maxFileBytes limits the content of a file. A replica starts a new one well before that.
const maxFileBytes = 8 << 20

// A file holds up to an hour of one replica's records. It only ever grows, so a longer copy is a better one.
type file struct {
	dir      string
	id       string // the time of its first record in Unix ms, and a random part
	size     int64  // of its content
	isSealed bool   // it is compressed
}

// fileName matches ID.obs and ID-SIZE.obs.zst.
var fileName = regexp.MustCompile(`^([0-9]{13}-[0-9a-f]{8})(?:\.obs|-([0-9]{1,9})\.obs\.zst)$`)

// IsFileName reports whether a name, without a directory, is that of a file of observations.
func IsFileName(name string) bool { return fileName.MatchString(name) }

// fileNamed returns the file with a name. Only the name of a compressed file has its size.
func fileNamed(dir, name string) (file, bool) {
	m := fileName.FindStringSubmatch(name)
	if m == nil {
		return file{}, false
	}
	size, _ := strconv.ParseInt(m[2], 10, 64)
	return file{dir: dir, id: m[1], size: size, isSealed: m[2] != ""}, true
}

func (f file) path() string {
	if f.isSealed {
		return filepath.Join(f.dir, fmt.Sprintf("%s-%d.obs.zst", f.id, f.size))
	}
	return filepath.Join(f.dir, f.id+".obs")
}

func (f file) start() time.Time {
	ms, _ := strconv.ParseInt(f.id[:13], 10, 64) // fileName has matched the digits
	return time.UnixMilli(ms).UTC()
}

// end returns a time after which f covers nothing.
func (f file) end() time.Time { return f.start().Add(fileSpan + grace) }

// sizeOnDisk returns 0 for a file that has been deleted.
func (f file) sizeOnDisk() int64 {
	info, err := os.Stat(f.path())
	if err != nil {
		return 0
	}
	return info.Size()
}

// listAll returns the files in a directory, which need not exist.
func listAll(dir string) (list []file, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		f, ok := fileNamed(dir, entry.Name())
		if !ok || !entry.Type().IsRegular() {
			continue
		}
		if !f.isSealed {
			info, err := entry.Info()
			if err != nil {
				continue
			}
			f.size = info.Size()
		}
		list = append(list, f)
	}
	return list, err
}

// listFiles returns the longest copy of each file in the directories, oldest first.
func listFiles(dirs ...string) ([]file, error) {
	best := map[string]file{}
	var errs []error
	for _, dir := range dirs {
		list, err := listAll(dir)
		errs = append(errs, err)
		for _, f := range list {
			if other, exists := best[f.id]; !exists || f.size > other.size {
				best[f.id] = f
			}
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b file) int { return cmp.Compare(a.id, b.id) }), errors.Join(errs...)
}

// read returns the content of f, or as much of it as can be read and the error.
func (f file) read() ([]byte, error) { return f.readInto(nil) }

// readInto is like read, but overwrites the buffer if that is large enough.
func (f file) readInto(buffer []byte) ([]byte, error) {
	stored, err := fsutil.OpenFile(f.path(), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer stored.Close()
	buffer = slices.Grow(buffer[:0], int(min(f.size, maxFileBytes))+bytes.MinRead)
	if f.isSealed {
		return decompress(stored, buffer)
	}
	return readLimited(stored, buffer)
}

// readCurrent is like readInto, but also finds a file that has been compressed or extended since it was listed.
func (f file) readCurrent(buffer []byte) ([]byte, error) {
	content, err := f.readInto(buffer)
	if !errors.Is(err, fs.ErrNotExist) {
		return content, err
	}
	files, _ := listFiles(f.dir) // without a list, the file counts as deleted
	at := slices.IndexFunc(files, func(other file) bool { return other.id == f.id })
	if at < 0 {
		return nil, err
	}
	return files[at].readInto(buffer)
}

// readLimited appends up to maxFileBytes to an empty buffer.
func readLimited(in io.Reader, buffer []byte) ([]byte, error) {
	content := bytes.NewBuffer(buffer)
	_, err := content.ReadFrom(io.LimitReader(in, maxFileBytes))
	return content.Bytes(), err
}

// decoders holds idle zstd decoders, whose buffers cost more than decoding a file.
var decoders sync.Pool

// decompress is like readLimited for compressed input.
func decompress(in io.Reader, buffer []byte) (content []byte, err error) {
	z, isReused := decoders.Get().(*zstd.Decoder)
	if !isReused {
		z, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxFileBytes))
		if err != nil {
			return nil, err
		}
	}
	defer decoders.Put(z)
	if err := z.Reset(in); err != nil {
		return nil, err
	}
	return readLimited(z, buffer)
}

// write stores content under the name of f, which replaces an existing file atomically.
func (f file) write(content []byte) (err error) {
	if f.isSealed {
		if content, err = compress(content); err != nil {
			return err
		}
	}
	temporary := filepath.Join(f.dir, "file.new")
	out, err := fsutil.OpenFile(temporary, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = out.Write(content)
	if err := errors.Join(err, out.Sync(), out.Close()); err != nil {
		return errors.Join(err, os.Remove(temporary))
	}
	return os.Rename(temporary, f.path())
}

// compress returns the stored form of a finished file: its outline, unless that saves little, and then its content.
func compress(content []byte) ([]byte, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, err
	}
	var stored []byte
	if outline := outlineOf(content); len(outline)*minOutlineSaving < len(content) {
		stored = outlineFrame(z.EncodeAll(outline, nil))
	}
	return z.EncodeAll(content, stored), nil
}

// seal compresses f.
func (f file) seal() error {
	content, err := f.read()
	if err != nil {
		return err
	}
	sealed := file{dir: f.dir, id: f.id, size: int64(len(content)), isSealed: true}
	if err := sealed.write(content); err != nil {
		return err
	}
	return os.Remove(f.path())
}
