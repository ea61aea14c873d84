package files

import (
	"io/fs"
	"strings"

	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/memstore"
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
		if !s.hasSameContent(cacheKey{root: root, name: l.Path, sibling: coding}, sibling, l.File) {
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

// A siblingCheck is the value of an item of the kind memstore.Sibling.
type siblingCheck struct {
	sibling, file  fs.FileInfo
	hasSameContent bool
}

// checkOverhead is the approximate size of a siblingCheck with its descriptions of files.
const checkOverhead = 512

// hasSameContent reports whether a sibling decodes to the content of its file. Their times prove nothing, because a
// rollback restores a file with its former time. The result is remembered until either changes.
func (s *Store) hasSameContent(key cacheKey, sibling, file *File) bool {
	if item := s.memory.Get(key.inMemory(memstore.Sibling)); item != nil {
		defer item.Release()
		if c := item.Value.(*siblingCheck); isUnchanged(c.sibling, sibling.Info) && isUnchanged(c.file, file.Info) {
			return c.hasSameContent
		}
	}
	isSame, _, _ := s.siblingChecks.Do(sibling.Name+sibling.ETag+file.ETag, func() (any, error) {
		c := &siblingCheck{sibling.Info, file.Info, compress.DecodesTo(key.sibling, sibling.Reader(), file.Reader())}
		s.memory.Put(key.inMemory(memstore.Sibling), c, checkOverhead)
		return c.hasSameContent, nil
	})
	return isSame.(bool)
}
