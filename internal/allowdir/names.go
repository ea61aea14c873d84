package allowdir

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const onWindows = runtime.GOOS == "windows"

// isPlainName reports whether a slash-separated name has no syntax that the operating system would
// interpret. Windows reads "a::$DATA", "a." and "a " as "a", and has wildcards of its own. os.Root
// rejects its device names, such as NUL.
func isPlainName(name string, windows bool) bool {
	// Names need not be UTF-8, although fs.ValidPath requires it.
	if !fs.ValidPath(strings.ToValidUTF8(name, "_")) || strings.ContainsAny(name, "\\\x00") {
		return false
	}
	if !windows || name == "." {
		return true
	}
	for segment := range strings.SplitSeq(name, "/") {
		if strings.ContainsAny(segment, `:*?"<>|`) || strings.TrimRight(segment, ". ") != segment {
			return false
		}
	}
	return true
}

// isSpelledExactly reports whether no segment of a name is merely another spelling of a directory
// entry. It reads a directory only if the segment could be such a spelling.
func isSpelledExactly(dir fs.FS, name string) bool {
	for ; name != "."; name = path.Dir(name) {
		parent, segment := path.Dir(name), path.Base(name)
		if !mayBeAlias(dir, parent, segment) {
			continue
		}
		entries, _ := fs.ReadDir(dir, parent)
		if !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == segment }) {
			return false
		}
	}
	return true
}

// mayBeAlias reports whether the file system might resolve segment to an entry with another name. It
// may ignore case or, outside Linux, normalize Unicode or accept short names such as PROGRA~1.
func mayBeAlias(dir fs.FS, parent, segment string) bool {
	if runtime.GOOS != "linux" && strings.ContainsFunc(segment, func(r rune) bool { return r == '~' || r >= utf8.RuneSelf }) {
		return true
	}
	other := otherCase(segment)
	if other == segment {
		return !utf8.ValidString(segment) // the letters of an unknown encoding may have cases
	}
	_, err := fs.Stat(dir, path.Join(parent, other))
	return err == nil
}

// otherCase returns s with its letters in another case, or s if it has none. Unless s is UTF-8,
// only ASCII letters change.
func otherCase(s string) string {
	if !utf8.ValidString(s) {
		b := []byte(s)
		for i, c := range b {
			if lower := c | 0x20; 'a' <= lower && lower <= 'z' {
				b[i] ^= 0x20
			}
		}
		return string(b)
	}
	if upper := strings.Map(unicode.ToUpper, s); upper != s {
		return upper
	}
	return strings.Map(unicode.ToLower, s)
}

// rawFS is like os.DirFS, but also accepts names that are not UTF-8. It does not validate them.
type rawFS string

func (d rawFS) Open(name string) (fs.File, error) { return os.Open(filepath.Join(string(d), name)) }

func (d rawFS) Stat(name string) (fs.FileInfo, error) { return os.Stat(filepath.Join(string(d), name)) }

func (d rawFS) ReadDir(name string) ([]fs.DirEntry, error) {
	return os.ReadDir(filepath.Join(string(d), name))
}
