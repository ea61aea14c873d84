package allowdir

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/internal/oserr"
)

// resolve follows the symbolic links of an absolute path. It returns the allowed directory that
// contains the result, and the rest of the path. Opening the rest through that directory cannot
// leave it, even if a link has been replaced in the meantime.
//
// An allowed directory can itself be a link that a deployment swaps. That link is read on every
// call, and only once, so that the name and the directory belong to the same release.
func (s *snapshot) resolve(name string) (dir, rest string, err error) {
	// Check the name as written first, so that errors do not reveal which other paths exist.
	name = filepath.Clean(name)
	dir, rest, ok := cutDirectory(name, s.allowed...)
	if ok {
		dir = realPath(dir)
	} else if dir, rest, ok = cutDirectory(name, realPaths(s.allowed)...); !ok {
		return "", "", ErrNotAllowed
	}
	if name, err = filepath.EvalSymlinks(filepath.Join(dir, rest)); err != nil {
		return "", "", oserr.WithoutPath(err)
	}
	if dir, rest, ok = cutDirectory(name, dir); !ok {
		if dir, rest, ok = cutDirectory(name, realPaths(s.allowed)...); !ok {
			return "", "", ErrNotAllowed
		}
	}
	return dir, rest, nil
}

// followLinks returns what a slash-separated name below root leads to, as a path relative to root
// without symbolic links. Every link must end within the root: if only the final result had to, a
// link to the root's parent would give each file a second name that no access rule covers.
func followLinks(root, name string) (target string, info fs.FileInfo, err error) {
	for segment := range strings.SplitSeq(name, "/") {
		target = filepath.Join(target, segment)
		path := filepath.Join(root, target)
		if info, err = os.Lstat(path); err != nil {
			return "", nil, err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			continue
		}
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return "", nil, fs.ErrNotExist // the cause could describe a path outside the root
		}
		var inside bool
		if _, target, inside = cutDirectory(path, root); !inside {
			return "", nil, errLeavesRoot
		}
		if info, err = os.Lstat(path); err != nil {
			return "", nil, err
		}
	}
	return target, info, nil
}

// cutDirectory returns the innermost of dirs that contains name, and name relative to that directory.
func cutDirectory(name string, dirs ...string) (dir, rest string, ok bool) {
	for _, d := range dirs {
		if r, err := filepath.Rel(d, name); err == nil && filepath.IsLocal(r) && len(d) > len(dir) {
			dir, rest, ok = d, r, true
		}
	}
	return dir, rest, ok
}

// realPath returns the absolute path without symbolic links, as far as it can be determined.
func realPath(name string) string {
	if absolute, err := filepath.Abs(name); err == nil {
		name = absolute
	}
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	}
	return name
}

func realPaths(names []string) (list []string) {
	for _, name := range names {
		list = append(list, realPath(name))
	}
	return list
}
