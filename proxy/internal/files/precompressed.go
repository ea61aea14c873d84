package files

import (
	"io/fs"
	"strings"
	"time"

	"github.com/quorate/quorate/proxy/internal/compress"
)

// siblingSuffixes has the suffix that the name of a precompressed sibling adds to that of its file.
var siblingSuffixes = [...]string{compress.Gzip: ".gz", compress.Zstd: ".zst", compress.Brotli: ".br"}

// preferSibling replaces l.File with the precompressed sibling that the client likes best, if there is one.
// A sibling that cannot be served counts as missing.
func (s *Store) preferSibling(l *Lookup, root string, accepted compress.Accepted) {
	if l.File.Coding != "" {
		return
	}
	for _, coding := range accepted.Ranked(make([]compress.Coding, 0, len(siblingSuffixes))) {
		sibling, err := s.open(root, l.Path, coding, true)
		if err != nil {
			continue
		}
		if sibling.Info.Size() == 0 { // no compressor produces that, so it has failed
			sibling.Close()
			continue
		}
		if isOlder(sibling.Info, l.File.Info) {
			l.Outdated = sibling.Name
			sibling.Close()
			continue
		}
		l.File.Close()
		l.File = sibling
		return
	}
}

// originalOf returns the path of the file whose sibling the given path would be, or "".
func originalOf(path string) string {
	for _, suffix := range siblingSuffixes {
		if original, isSibling := strings.CutSuffix(path, suffix); isSibling && suffix != "" {
			return original
		}
	}
	return ""
}

// isOlder reports whether a sibling was modified before its file. Some compressors copy the file's time
// without the fraction of its second.
func isOlder(sibling, file fs.FileInfo) bool {
	modified := sibling.ModTime()
	return modified.Before(file.ModTime()) && !modified.Equal(file.ModTime().Truncate(time.Second))
}
