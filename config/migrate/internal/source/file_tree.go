package source

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Tree locates the files that a configuration refers to. If the configuration was copied from
// another host, Tree resolves absolute paths and symbolic links within the copy. It implements
// Files.
type Tree struct {
	files      Files
	copyDir    string // the directory from --root, or the directory that was passed as input
	configDir  string // top directory of the configuration, inferred from the main file
	serverRoot string // ServerRoot as the configuration specifies it
	localRoot  string // the directory that is read instead of serverRoot, or ""
	texts      map[string][]byte
}

// mainFiles are the usual paths of httpd's main file, relative to its configuration directory or to
// the root of a copied file system.
var mainFiles = []string{"apache2.conf", "conf/httpd.conf", "httpd.conf", "etc/apache2/apache2.conf", "etc/httpd/conf/httpd.conf", "etc/apache2/httpd.conf"}

// configSubdirs are subdirectories that identify the top directory of an httpd configuration.
var configSubdirs = []string{"conf.d", "conf.modules.d", "mods-enabled", "sites-enabled", "conf-enabled", "vhosts.d"}

// NewTree returns a Tree that reads through the given Files. The copied argument is the directory
// from --root, or "".
func NewTree(files Files, copied string) *Tree {
	return &Tree{files: files, copyDir: copied, texts: map[string][]byte{}}
}

// FindMainFile returns the path of httpd's main configuration file in the named directory.
func (t *Tree) FindMainFile(name string) (string, error) {
	for _, m := range mainFiles {
		if file := path.Join(name, m); t.exists(file) {
			t.copyDir = cmp.Or(t.copyDir, name)
			return file, nil
		}
	}
	var found, balancers []string
	for _, pattern := range []string{"*.xml", "configuration/*.xml", "*/configuration/*.xml"} {
		if xml, err := t.files.Glob(path.Join(name, pattern)); err == nil {
			found = append(found, xml...)
		}
	}
	for _, file := range found {
		if text, err := t.Open(file); err == nil && bytes.Contains(text, []byte("<mod-cluster ")) {
			balancers = append(balancers, file)
		}
	}
	switch {
	case len(balancers) > 0:
		return "", &Error{File: name, Err: fmt.Errorf("is a WildFly directory: pass the file that the load balancer is started with: %s", strings.Join(balancers, " or "))}
	case len(found) > 0:
		return "", &Error{File: name, Err: errors.New("is a WildFly directory, but none of its files has a mod-cluster filter, so it does not configure a load balancer")}
	}
	return "", &Error{File: name, Err: errors.New("is a directory that contains neither httpd.conf nor apache2.conf. " + SupportedInputs)}
}

// SetMainFile infers the top directory of the configuration and the default ServerRoot from the
// path of the main file.
func (t *Tree) SetMainFile(file string) {
	t.configDir = path.Dir(file)
	if above := path.Join(t.configDir, ".."); !t.isConfigDir(t.configDir) && (path.Base(t.configDir) == "conf" || t.isConfigDir(above)) {
		t.configDir = above
	}
	if t.copyDir != "" && t.isConfigDir(t.copyDir) {
		t.configDir = t.copyDir
	}
	t.serverRoot, t.localRoot = t.configDir, ""
	if t.configDir != debianRoot && (path.Base(file) == "apache2.conf" || t.isConfigDir(t.configDir)) { // Debian and SUSE do not set ServerRoot
		t.serverRoot, t.localRoot = debianRoot, t.configDir
	}
}

const debianRoot = "/etc/apache2"

// SetServerRoot sets the base directory for relative paths. If that directory does not exist or the
// configuration is a copy, another directory is read in its place and returned. Otherwise the
// result is "".
func (t *Tree) SetServerRoot(name string) string {
	if !isAbsolute(name) {
		name = path.Join(t.configDir, name)
	}
	t.serverRoot, t.localRoot = path.Clean(name), ""
	switch _, inside := relativeTo(t.serverRoot, t.configDir); {
	case inside:
	case t.copyDir != "":
		t.localRoot = t.copyDir
		if t.isConfigDir(t.configDir) {
			t.localRoot = t.configDir
		}
	case !t.exists(t.serverRoot) || t.isConfigDir(t.configDir):
		t.localRoot = t.configDir
	}
	return t.localRoot
}

// isConfigDir reports whether dir contains one of configSubdirs.
func (t *Tree) isConfigDir(dir string) bool {
	return slices.ContainsFunc(configSubdirs, func(p string) bool { return t.exists(path.Join(dir, p)) })
}

func (t *Tree) exists(name string) bool {
	found, err := t.files.Glob(name)
	return err == nil && len(found) > 0
}

// FullName resolves a relative file name against ServerRoot, as httpd does.
func (t *Tree) FullName(name string) string {
	if name == "" || path.IsAbs(name) || !path.IsAbs(t.serverRoot) {
		return name
	}
	return path.Join(t.serverRoot, name)
}

// isAbsolute reports whether name is an absolute Unix or Windows path.
func isAbsolute(name string) bool { return path.IsAbs(name) || drive.MatchString(name) }

var drive = regexp.MustCompile(`^[A-Za-z]:[/\\]`)

// relativeTo returns name relative to dir, and reports whether name is dir or is inside it.
// Windows paths are compared without regard to case.
func relativeTo(dir, name string) (string, bool) {
	if n := len(dir); drive.MatchString(dir) && len(name) >= n && strings.EqualFold(name[:n], dir) {
		name = dir + name[n:]
	}
	if name == dir {
		return "", true
	}
	return strings.CutPrefix(name, strings.TrimSuffix(dir, "/")+"/")
}

// candidatePaths returns the local paths at which a file that the configuration refers to might be,
// most likely first.
func (t *Tree) candidatePaths(name string) []string {
	name = strings.ReplaceAll(name, `\`, "/")
	if !isAbsolute(name) {
		name = path.Join(t.serverRoot, name)
	}
	var all []string
	rest, inside := relativeTo(t.serverRoot, name)
	_, given := relativeTo(t.configDir, name)
	switch {
	case t.localRoot == "" || given:
		all = append(all, name)
	case inside:
		all = append(all, path.Join(t.localRoot, rest))
	}
	if t.copyDir != "" {
		all = append(all, path.Join(t.copyDir, name)) // the copy may contain the whole file system
	}
	return all
}

// Glob returns the sorted files that match a pattern from the configuration.
func (t *Tree) Glob(pattern string) ([]string, error) {
	for _, p := range t.candidatePaths(pattern) {
		if names, err := t.files.Glob(p); err != nil || len(names) > 0 {
			slices.Sort(names)
			return names, err
		}
	}
	return nil, nil
}

// ReadFile returns the content of a file that the configuration refers to.
func (t *Tree) ReadFile(name string) ([]byte, error) {
	places := t.candidatePaths(name)
	for _, p := range places {
		if text, err := t.read(p); !errors.Is(err, fs.ErrNotExist) {
			return text, err
		}
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: notFoundError(places)}
}

// NotFoundError returns an error that lists the paths at which name was searched for.
func (t *Tree) NotFoundError(name string) error { return notFoundError(t.candidatePaths(name)) }

func notFoundError(places []string) error {
	if len(places) == 0 {
		return fmt.Errorf("%w: it is outside the copied directory. Use --root to specify a copy that contains it", fs.ErrNotExist)
	}
	return fmt.Errorf("%w: searched for %s. Use --root to specify the directory of a copied configuration", fs.ErrNotExist, strings.Join(places, " and "))
}

// Open reads a configuration file by its local path, and applies CheckEncoding to it.
func (t *Tree) Open(name string) ([]byte, error) {
	text, err := t.read(name)
	if err != nil {
		return nil, err
	}
	return text, CheckEncoding(text)
}

// read reads a file by its local path and normalizes it with Clean. A broken symbolic link is
// resolved within the copied directory. Results are cached.
func (t *Tree) read(name string) ([]byte, error) {
	if text, known := t.texts[name]; known {
		return text, nil
	}
	text, err := t.files.ReadFile(name)
	at := name
	for range maxLinks {
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
		if at = t.resolveLink(at); at == "" {
			break
		}
		text, err = t.files.ReadFile(at)
	}
	if err == nil {
		text, err = Clean(text)
	}
	if err == nil {
		t.texts[name] = text
	}
	return text, err
}

const maxLinks = 8

// resolveLink returns the target of a symbolic link within the copied directory. It returns "" if
// name is not a link or its absolute target is not found.
func (t *Tree) resolveLink(name string) string {
	links, ok := t.files.(interface{ Readlink(string) (string, error) })
	if !ok {
		return ""
	}
	to, err := links.Readlink(name)
	if err != nil {
		return ""
	}
	if !isAbsolute(to) {
		return path.Join(path.Dir(name), to)
	}
	for _, p := range t.candidatePaths(to) {
		if p != name && t.exists(p) {
			return p
		}
	}
	return ""
}

// ListDir returns the sorted entries of a directory that httpd includes. Like Debian's httpd, it
// skips hidden files and the backups that editors and dpkg leave behind.
func (t *Tree) ListDir(dir string) []string {
	all, err := t.files.Glob(path.Join(dir, "*"))
	if err != nil {
		return nil
	}
	slices.Sort(all)
	return slices.DeleteFunc(all, func(name string) bool {
		base := path.Base(name)
		return strings.ContainsAny(base[:1], ".#") || strings.HasSuffix(base, "~") || strings.Contains(base, ".dpkg-")
	})
}

// CanSearch reports whether the directory of a glob pattern exists locally. Only then does an empty
// search result prove that the original server had no such file.
func (t *Tree) CanSearch(pattern string) bool {
	fixed, _, _ := strings.Cut(pattern, "*")
	if slices.ContainsFunc(t.candidatePaths(path.Dir(fixed+"x")), t.exists) {
		return true
	}
	if isAbsolute(pattern) {
		return false
	}
	if t.localRoot != "" {
		return t.isConfigDir(t.localRoot)
	}
	return t.isConfigDir(t.serverRoot)
}

// Matches is like Glob, but returns nil if the pattern is invalid.
func (t *Tree) Matches(pattern string) []string {
	names, err := t.Glob(pattern)
	if err != nil {
		return nil
	}
	return names
}
