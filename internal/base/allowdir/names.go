package allowdir

import (
	"io/fs"
	"path"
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
	if !fs.ValidPath(name) || strings.ContainsAny(name, "\\\x00") {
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
	other := strings.Map(unicode.ToUpper, segment)
	if other == segment {
		other = strings.Map(unicode.ToLower, segment)
	}
	if other == segment {
		return false
	}
	_, err := fs.Lstat(dir, path.Join(parent, other))
	return err == nil
}
