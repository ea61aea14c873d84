package observation

import (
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
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/quorate/quorate/internal/base/fsutil"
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
	onDisk   int64
}

// fileName matches ID.obs and ID-SIZE.obs.zst.
var fileName = regexp.MustCompile(`^([0-9]{13}-[0-9a-f]{8})(?:\.obs|-([0-9]{1,9})\.obs\.zst)$`)

// IsFileName reports whether a name, without a directory, is that of a file of observations.
func IsFileName(name string) bool { return fileName.MatchString(name) }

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

// listAll returns the files in a directory, which need not exist.
func listAll(dir string) (list []file, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		m := fileName.FindStringSubmatch(entry.Name())
		info, infoErr := entry.Info()
		if m == nil || infoErr != nil || !info.Mode().IsRegular() {
			continue
		}
		f := file{dir: dir, id: m[1], size: info.Size(), onDisk: info.Size(), isSealed: m[2] != ""}
		if f.isSealed {
			f.size, _ = strconv.ParseInt(m[2], 10, 64)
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
func (f file) read() ([]byte, error) {
	stored, err := fsutil.OpenFile(f.path(), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer stored.Close()
	var in io.Reader = stored
	if f.isSealed {
		z, err := zstd.NewReader(stored, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxFileBytes))
		if err != nil {
			return nil, err
		}
		defer z.Close()
		in = z
	}
	return io.ReadAll(io.LimitReader(in, maxFileBytes))
}

// readCurrent is like read, but also finds a file that has been compressed or extended since it was listed.
func (f file) readCurrent() ([]byte, error) {
	content, err := f.read()
	if !errors.Is(err, fs.ErrNotExist) {
		return content, err
	}
	files, _ := listFiles(f.dir) // without a list, the file counts as deleted
	at := slices.IndexFunc(files, func(other file) bool { return other.id == f.id })
	if at < 0 {
		return nil, err
	}
	return files[at].read()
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

func compress(content []byte) ([]byte, error) {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, err
	}
	return z.EncodeAll(content, nil), nil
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
