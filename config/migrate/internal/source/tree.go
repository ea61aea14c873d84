package source

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Tree finds the files that a configuration names, also if its folder was copied from another machine:
// absolute names and links lead into the copy then. It implements Files.
type Tree struct {
	files Files
	copy  string // folder that --root names, or that the user gave
	near  string // folder of the whole configuration, as far as the first file tells
	root  string // ServerRoot, as the configuration names it
	here  string // where the files of root are; "": there
	texts map[string][]byte
}

// mains are the files that httpd begins with, in a folder of httpd or of a whole machine.
var mains = []string{"apache2.conf", "conf/httpd.conf", "httpd.conf", "etc/apache2/apache2.conf", "etc/httpd/conf/httpd.conf", "etc/apache2/httpd.conf"}

// parts are folders that a whole configuration of httpd has.
var parts = []string{"conf.d", "conf.modules.d", "mods-enabled", "sites-enabled", "conf-enabled", "vhosts.d"}

// NewTree returns the tree of some files. copied is the folder that --root names, "" for none.
func NewTree(files Files, copied string) *Tree {
	return &Tree{files: files, copy: copied, texts: map[string][]byte{}}
}

// Main returns the file that httpd begins with in a folder.
func (t *Tree) Main(name string) (string, error) {
	for _, m := range mains {
		if file := path.Join(name, m); t.has(file) {
			if t.copy == "" {
				t.copy = name
			}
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
	return "", &Error{File: name, Err: errors.New("is a directory that contains neither httpd.conf nor apache2.conf. " + Readable)}
}

// Begin finds the folder of the whole configuration that a file belongs to.
func (t *Tree) Begin(file string) {
	t.near = path.Dir(file)
	if above := path.Join(t.near, ".."); !t.whole(t.near) && (path.Base(t.near) == "conf" || t.whole(above)) {
		t.near = above
	}
	if t.copy != "" && t.whole(t.copy) {
		t.near = t.copy
	}
	t.root, t.here = t.near, ""
	if t.near != debian && (path.Base(file) == "apache2.conf" || t.whole(t.near)) { // no ServerRoot is in those of Debian and SUSE
		t.root, t.here = debian, t.near
	}
}

const debian = "/etc/apache2"

// ServerRoot sets where relative names begin. It returns the folder that is read in its place, "" for
// none: if the files are not there, or if they were given with the configuration.
func (t *Tree) ServerRoot(name string) string {
	if !absolute(name) {
		name = path.Join(t.near, name)
	}
	t.root, t.here = path.Clean(name), ""
	switch _, inside := below(t.root, t.near); {
	case inside:
	case t.copy != "":
		t.here = t.copy
		if t.whole(t.near) {
			t.here = t.near
		}
	case !t.has(t.root) || t.whole(t.near):
		t.here = t.near
	}
	return t.here
}

// whole says whether a folder has the parts of a whole configuration.
func (t *Tree) whole(folder string) bool {
	return slices.ContainsFunc(parts, func(p string) bool { return t.has(path.Join(folder, p)) })
}

func (t *Tree) has(name string) bool {
	found, err := t.files.Glob(name)
	return err == nil && len(found) > 0
}

// FullName returns the whole name of a file. httpd's relative names begin at ServerRoot.
func (t *Tree) FullName(name string) string {
	if name == "" || path.IsAbs(name) || !path.IsAbs(t.root) {
		return name
	}
	return path.Join(t.root, name)
}

// absolute says whether a name begins at the root, or at a drive of Windows.
func absolute(name string) bool { return path.IsAbs(name) || drive.MatchString(name) }

var drive = regexp.MustCompile(`^[A-Za-z]:[/\\]`)

// below returns the rest of name if it is folder, or in it. Windows does not tell C: from c:.
func below(folder, name string) (string, bool) {
	if n := len(folder); drive.MatchString(folder) && len(name) >= n && strings.EqualFold(name[:n], folder) {
		name = folder + name[n:]
	}
	if name == folder {
		return "", true
	}
	return strings.CutPrefix(name, strings.TrimSuffix(folder, "/")+"/")
}

// places are where a file can be that the configuration names, the best one first.
func (t *Tree) places(name string) []string {
	name = strings.ReplaceAll(name, `\`, "/")
	if !absolute(name) {
		name = path.Join(t.root, name)
	}
	var all []string
	rest, inside := below(t.root, name)
	_, given := below(t.near, name)
	switch {
	case t.here == "" || given:
		all = append(all, name)
	case inside:
		all = append(all, path.Join(t.here, rest))
	}
	if t.copy != "" {
		all = append(all, path.Join(t.copy, name)) // a copy of the whole machine
	}
	return all
}

// Glob lists the files that match a pattern of the configuration.
func (t *Tree) Glob(pattern string) ([]string, error) {
	for _, p := range t.places(pattern) {
		if names, err := t.files.Glob(p); err != nil || len(names) > 0 {
			slices.Sort(names)
			return names, err
		}
	}
	return nil, nil
}

// ReadFile returns the text of a file that the configuration names.
func (t *Tree) ReadFile(name string) ([]byte, error) {
	places := t.places(name)
	for _, p := range places {
		if text, err := t.Open(p); !errors.Is(err, fs.ErrNotExist) {
			return text, err
		}
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: missing(places)}
}

// Missing says where a file was looked for that the configuration names.
func (t *Tree) Missing(name string) error { return missing(t.places(name)) }

// missing says where a file was looked for.
func missing(places []string) error {
	if len(places) == 0 {
		return fmt.Errorf("%w: it is outside the copied directory. Use --root to specify a copy that contains it", fs.ErrNotExist)
	}
	return fmt.Errorf("%w: searched for %s. Use --root to specify the directory of a copied configuration", fs.ErrNotExist, strings.Join(places, " and "))
}

// Open reads a file by its name in the file system, and follows links that lead out of a copy.
func (t *Tree) Open(name string) ([]byte, error) {
	if text, known := t.texts[name]; known {
		return text, nil
	}
	text, err := t.files.ReadFile(name)
	at := name
	for range maxLinks {
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
		if at = t.leads(at); at == "" {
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

// leads returns where a broken link leads in the copy, "" if name is none.
func (t *Tree) leads(name string) string {
	links, ok := t.files.(interface{ Readlink(string) (string, error) })
	if !ok {
		return ""
	}
	to, err := links.Readlink(name)
	if err != nil {
		return ""
	}
	if !absolute(to) {
		return path.Join(path.Dir(name), to)
	}
	for _, p := range t.places(to) {
		if p != name && t.has(p) {
			return p
		}
	}
	return ""
}

// Inside lists the files of a folder that httpd includes as a whole. Debian's passes over those that
// editors and packages leave behind.
func (t *Tree) Inside(folder string) []string {
	all, err := t.files.Glob(path.Join(folder, "*"))
	if err != nil {
		return nil
	}
	slices.Sort(all)
	return slices.DeleteFunc(all, func(name string) bool {
		base := path.Base(name)
		return strings.ContainsAny(base[:1], ".#") || strings.HasSuffix(base, "~") || strings.Contains(base, ".dpkg-")
	})
}

// Complete says whether files that match a pattern would be here if there were any.
func (t *Tree) Complete(pattern string) bool {
	fixed, _, _ := strings.Cut(pattern, "*")
	for _, p := range t.places(path.Dir(fixed + "x")) {
		if t.has(p) {
			return true
		}
	}
	return !absolute(pattern) && (t.here == "" && t.whole(t.root) || t.here != "" && t.whole(t.here))
}

// Found lists the files of a pattern, "" if there are none or the pattern is wrong.
func (t *Tree) Found(pattern string) []string {
	names, err := t.Glob(pattern)
	if err != nil {
		return nil
	}
	return names
}
