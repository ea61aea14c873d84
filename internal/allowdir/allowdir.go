// Package allowdir opens the local files that shared rules refer to.
//
// Rules can be changed through the admin API, so they must not give access to arbitrary files. A
// Policy confines them to the directories that the replica's own configuration lists, and excludes
// the replica's data, configuration and secrets even if those lie in such a directory.
package allowdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/internal/oserr"
)

// The reasons why a path is refused.
var (
	ErrNotAllowed = errors.New("not under a directory that traffic.allowed_directories lists")
	ErrProtected  = errors.New("belongs to quorate's own data, configuration or secrets")
	ErrDirectory  = errors.New("is a directory")
	ErrNotRegular = errors.New("is not a regular file")

	errOverlapsData = errors.New("contains the data directory or lies within it")
	errLeavesRoot   = errors.New("a symbolic link leads out of the root")
)

// A RootError reports that a root cannot be used, whichever file is requested.
type RootError struct {
	Root string
	Err  error
}

func (e *RootError) Error() string { return "root " + e.Root + ": " + e.Err.Error() }
func (e *RootError) Unwrap() error { return e.Err }

// Config lists the paths of a Policy.
type Config struct {
	Allowed   []string // the directories under which files can be opened
	DataDir   string   // nothing in this directory is ever opened
	Protected []string // files that are never opened, under any name
}

// A Policy decides which files can be opened. The zero value allows nothing. A Policy is safe for
// concurrent use, and keeps no file open.
type Policy struct {
	generation atomic.Uint64

	mu     sync.Mutex
	cfg    Config
	hidden []string // files that Open can read, but that OpenInRoot refuses

	// The snapshot has its own mutex, so that a blocked file system cannot block Configure or Hide.
	examining sync.Mutex
	latest    *snapshot
}

// Configure replaces the configuration.
func (p *Policy) Configure(c Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cfg = c
	p.generation.Add(1)
}

// Hide makes OpenInRoot refuse a file, such as an htpasswd file, that Open can still read. This
// lasts as long as the Policy, so removing the rule that uses the file does not expose the file.
func (p *Policy) Hide(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.hidden, name) {
		p.hidden = append(p.hidden, name)
		p.generation.Add(1)
	}
}

// Generation returns a number that changes whenever the Policy does. A caller that caches file
// contents must then discard them.
func (p *Policy) Generation() uint64 { return p.generation.Load() }

// Open opens a regular file that quorate itself reads. The name must be absolute.
func (p *Policy) Open(name string) (*os.File, fs.FileInfo, error) {
	s := p.snapshot()
	base, rest, err := s.resolve(name)
	if err != nil {
		return nil, nil, err
	}
	if within(parentsOf(filepath.Join(base, rest)), s.dataDir) {
		return nil, nil, ErrProtected
	}
	dir, err := openDirectory(base, ".")
	if err != nil {
		return nil, nil, oserr.WithoutPath(err)
	}
	defer dir.Close()
	return openRegular(dir, rest, s.protected)
}

// CheckRoot returns a *RootError if no file can be served from the directory.
func (p *Policy) CheckRoot(root string) error {
	dir, _, err := p.snapshot().openRoot(root)
	if err != nil {
		return err
	}
	return dir.Close()
}

// OpenInRoot opens a regular file to send it to a client. The name is relative to root and separated
// by slashes; "." is the root itself. Symbolic links in the name are followed only if each of them
// leads to a place within the root. If the root is at fault, the error is a *RootError.
//
// Only the exact spelling of a name is accepted, because access rules compare paths byte by byte. On
// a file system that ignores case, /ADMIN would otherwise bypass a rule for /admin.
func (p *Policy) OpenInRoot(root, name string) (*os.File, fs.FileInfo, error) {
	if isServletSource(name) {
		return nil, nil, errServletSource
	}
	if isPageSource(root, name) {
		return nil, nil, errPageSource
	}
	s := p.snapshot()
	if r := s.knownRoot(root); r != nil && isPlainName(name, onWindows) {
		if f, info, err := s.openDirectly(r, name); err != errNeedsWalk {
			return f, info, err
		}
	}
	dir, root, err := s.openRoot(root)
	if err != nil {
		return nil, nil, err
	}
	defer dir.Close()
	if !isPlainName(name, onWindows) {
		return nil, nil, fs.ErrNotExist
	}
	target, info, err := followLinks(root, name)
	switch {
	case err != nil:
		return nil, nil, oserr.WithoutPath(err)
	case !isSpelledExactly(rawFS(root), name):
		return nil, nil, fs.ErrNotExist
	case isServletSource(filepath.ToSlash(target)):
		return nil, nil, errServletSource
	case isPageSource(root, filepath.ToSlash(target)):
		return nil, nil, errPageSource
	case info.IsDir(): // opening it would require permission to list it
		return nil, nil, ErrDirectory
	}
	return openRegular(dir, target, s.unservable)
}

// openRoot opens a root, and also returns its path without symbolic links.
func (s *snapshot) openRoot(root string) (*directory, string, error) {
	base, rest, err := s.resolve(root)
	if err != nil {
		return nil, "", &RootError{root, err}
	}
	dir, err := openDirectory(base, rest)
	if err != nil {
		return nil, "", &RootError{root, oserr.WithoutPath(err)}
	}
	resolved := filepath.Join(base, rest)
	info, err := dir.stat()
	if err == nil && (within(s.dataParents, info) || within(s.cachedParents(resolved), s.dataDir)) {
		err = errOverlapsData
	}
	if err != nil {
		dir.Close()
		return nil, "", &RootError{root, oserr.WithoutPath(err)}
	}
	s.rememberRoot(root, resolved, info)
	return dir, resolved, nil
}

// openRegular opens a regular file in dir, unless it is one of the refused files. It examines the
// open file, so the file cannot be replaced after the check.
func openRegular(dir *directory, name string, refused []protectedFile) (*os.File, fs.FileInfo, error) {
	dirInfo, err := dir.stat()
	if err != nil {
		return nil, nil, oserr.WithoutPath(err)
	}
	f, err := dir.openFile(name)
	if err != nil {
		return nil, nil, oserr.WithoutPath(err)
	}
	return checkRegular(f, dirInfo, refused)
}

// checkRegular closes a file that was found under a directory, unless it is regular and not refused.
func checkRegular(f *os.File, dirInfo fs.FileInfo, refused []protectedFile) (*os.File, fs.FileInfo, error) {
	info, err := f.Stat()
	switch {
	case err != nil:
	case info.IsDir():
		err = ErrDirectory
	case !info.Mode().IsRegular():
		err = ErrNotRegular
	case slices.ContainsFunc(refused, func(p protectedFile) bool { return p.is(info, dirInfo) }):
		err = ErrProtected
	default:
		return f, info, nil
	}
	f.Close()
	return nil, nil, oserr.WithoutPath(err)
}
