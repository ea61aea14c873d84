package allowdir

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"unicode/utf8"
)

// Walking to a file one segment at a time takes about 35 system calls. Most names contain no symbolic link,
// and Linux can open such a name with one call that fails if there is a link after all. The result is
// subject to the same checks, and anything unusual is left to the walk.

// errNeedsWalk is returned if a name cannot be opened directly.
var errNeedsWalk = errors.New("the name must be resolved one segment at a time")

// A checkedRoot is a root that has passed the checks of openRoot during the life of a snapshot.
type checkedRoot struct {
	path string // without symbolic links
	info fs.FileInfo

	caseSensitive sync.Map // the set of the directories below it that are known to distinguish cases
}

// rememberRoot records a usable root. It ignores one that is allowed only as the target of a link,
// because swapping that link would not change the directory to which the root leads.
func (s *snapshot) rememberRoot(root, resolved string, info fs.FileInfo) {
	if _, _, isUnderAllowed := cutDirectory(filepath.Clean(root), s.allowed...); !canOpenWithoutLinks || !isUnderAllowed {
		return
	}
	if old, ok := s.roots.Load(root); !ok || old.(*checkedRoot).path != resolved || !os.SameFile(old.(*checkedRoot).info, info) {
		s.roots.Store(root, &checkedRoot{path: resolved, info: info})
	}
}

// knownRoot returns the record of a root, or nil if there is none or the root now leads elsewhere.
func (s *snapshot) knownRoot(root string) *checkedRoot {
	stored, ok := s.roots.Load(root)
	if !ok {
		return nil
	}
	r := stored.(*checkedRoot)
	leadsThere := func(name string) bool {
		now, err := os.Stat(name)
		return err == nil && os.SameFile(now, r.info)
	}
	root = filepath.Clean(root)
	if !leadsThere(root) || (r.path != root && !leadsThere(r.path)) {
		return nil
	}
	return r
}

// openDirectly is like OpenInRoot, for a plain name. It can also return errNeedsWalk.
func (s *snapshot) openDirectly(r *checkedRoot, name string) (*os.File, fs.FileInfo, error) {
	f, err := openWithoutLinks(r.path + "/" + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fs.ErrNotExist
	} else if err != nil {
		return nil, nil, errNeedsWalk // which also determines the exact error
	}
	if !r.distinguishesCases(name) && !isSpelledExactly(rawFS(r.path), name) {
		f.Close()
		return nil, nil, fs.ErrNotExist
	}
	return checkRegular(f, r.info, s.unservable)
}

// distinguishesCases reports whether each segment of an existing name has no letters, or is in a directory
// that is proven to distinguish cases. The name is then spelled exactly.
func (r *checkedRoot) distinguishesCases(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		parent, segment := path.Dir(name), path.Base(name)
		if _, proven := r.caseSensitive.Load(parent); proven {
			continue
		}
		// A file system can ignore the case of ASCII letters only, so other letters prove nothing.
		if strings.ContainsFunc(segment, func(c rune) bool { return c >= utf8.RuneSelf }) {
			return false
		}
		other := otherCase(segment)
		if other == segment {
			continue // it has only one spelling
		}
		if _, err := os.Lstat(path.Join(r.path, parent, other)); !errors.Is(err, fs.ErrNotExist) {
			return false
		}
		// If the entry has just been deleted, the other spelling is missing on any file system.
		if _, err := os.Lstat(path.Join(r.path, name)); err != nil {
			return false
		}
		r.caseSensitive.Store(strings.Clone(parent), true) // the name can point into a request buffer
	}
	return true
}
