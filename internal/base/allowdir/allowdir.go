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
)

// The reasons why a path is refused.
var (
	ErrNotAllowed = errors.New("not under a directory that traffic.allowed_directories lists")
	ErrProtected  = errors.New("belongs to quorate's own data, configuration or secrets")
	ErrDirectory  = errors.New("is a directory")
	ErrNotRegular = errors.New("is not a regular file")

	errOverlapsData = errors.New("contains the data directory or lies within it")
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
	defer base.Close()
	if within(parentsOf(filepath.Join(base.Name(), rest)), s.dataDir) {
		return nil, nil, ErrProtected
	}
	return openRegular(base, rest, s.protected)
}

// CheckRoot returns a *RootError if no file can be served from the directory.
func (p *Policy) CheckRoot(root string) error {
	dir, err := p.snapshot().openRoot(root)
	if err != nil {
		return err
	}
	return dir.Close()
}

// OpenInRoot opens a regular file to send it to a client. The name is relative to root and separated
// by slashes; "." is the root itself. Symbolic links in the name are followed only if they are relative
// and stay within the root. If the root is at fault, the error is a *RootError.
//
// Only the exact spelling of a name is accepted, because access rules compare paths byte by byte. On
// a file system that ignores case, /ADMIN would otherwise bypass a rule for /admin.
func (p *Policy) OpenInRoot(root, name string) (*os.File, fs.FileInfo, error) {
	s := p.snapshot()
	dir, err := s.openRoot(root)
	if err != nil {
		return nil, nil, err
	}
	defer dir.Close()
	if !isPlainName(name, onWindows) {
		return nil, nil, fs.ErrNotExist
	}
	f, info, err := openRegular(dir, filepath.FromSlash(name), s.unservable)
	if (err == nil || err == ErrDirectory) && !isSpelledExactly(dir.FS(), name) {
		if f != nil {
			f.Close()
		}
		return nil, nil, fs.ErrNotExist
	}
	return f, info, err
}

// resolve follows the symbolic links of an absolute path. It returns the allowed directory that
// contains the result, and the rest of the path. Opening the rest through that directory cannot
// leave it, even if a link has been replaced in the meantime.
func (s *snapshot) resolve(name string) (base *os.Root, rest string, err error) {
	// Check the name as written first, so that errors do not reveal which other paths exist.
	name = filepath.Clean(name)
	if _, _, ok := cutDirectory(s.allowed, name); !ok {
		return nil, "", ErrNotAllowed
	}
	if name, err = filepath.EvalSymlinks(name); err != nil {
		return nil, "", withoutPath(err)
	}
	dir, rest, ok := cutDirectory(s.allowed, name)
	if !ok {
		return nil, "", ErrNotAllowed
	}
	base, err = os.OpenRoot(dir)
	return base, rest, withoutPath(err)
}

// cutDirectory returns the first of dirs that contains name, and name relative to that directory.
func cutDirectory(dirs []string, name string) (dir, rest string, ok bool) {
	for _, dir := range dirs {
		if rest, err := filepath.Rel(dir, name); err == nil && filepath.IsLocal(rest) {
			return dir, rest, true
		}
	}
	return "", "", false
}

func (s *snapshot) openRoot(root string) (*os.Root, error) {
	base, rest, err := s.resolve(root)
	if err != nil {
		return nil, &RootError{root, err}
	}
	defer base.Close()
	// The final "." makes the open fail instead of blocking if the root is a FIFO.
	dir, err := base.OpenRoot(rest + string(filepath.Separator) + ".")
	if err != nil {
		return nil, &RootError{root, withoutPath(err)}
	}
	info, err := dir.Stat(".")
	if err == nil && (within(s.dataParents, info) || within(s.cachedParents(filepath.Join(base.Name(), rest)), s.dataDir)) {
		err = errOverlapsData
	}
	if err != nil {
		dir.Close()
		return nil, &RootError{root, withoutPath(err)}
	}
	return dir, nil
}

// openRegular opens a regular file in dir, unless it is one of the refused files. It examines the
// open file, so the file cannot be replaced after the check.
func openRegular(dir *os.Root, name string, refused []protectedFile) (*os.File, fs.FileInfo, error) {
	dirInfo, err := dir.Stat(".")
	if err != nil {
		return nil, nil, withoutPath(err)
	}
	f, err := dir.OpenFile(name, openFlags, 0)
	if err != nil {
		return nil, nil, withoutPath(err)
	}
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
	return nil, nil, withoutPath(err)
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}
