package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// isHidden reports whether the name is that of a hidden file or directory. These belong to other programs:
// .git and .github, an editor's lock, or the ..data of a Kubernetes volume.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") }

// hasYAMLExtension reports whether a file name ends with .yaml or .yml, ignoring case.
func hasYAMLExtension(name string) bool {
	extension := filepath.Ext(name)
	return strings.EqualFold(extension, ".yaml") || strings.EqualFold(extension, ".yml")
}

// An ignoredFileSearch finds the YAML files that LoadDirectory does not read. Applying a directory replaces all
// rules, so an access rule in such a file would be deleted without notice.
type ignoredFileSearch struct {
	loader    *loader
	readFiles []string // the paths of the files that LoadDirectory has handled

	// known holds the files that are read and the directories that have been searched. They are compared by
	// identity, because a symbolic link gives a file a second path, and can form a loop.
	known []fs.FileInfo
}

// refuseIgnoredFiles reports each YAML file in or below dir that is neither hidden nor one of the given files.
func (l *loader) refuseIgnoredFiles(dir string, readFiles []string) {
	s := ignoredFileSearch{loader: l, readFiles: readFiles}
	for _, path := range append([]string{dir}, readFiles...) {
		if info, err := os.Stat(path); err == nil {
			s.known = append(s.known, info)
		}
	}
	s.searchDirectory(dir)
}

func (s *ignoredFileSearch) isKnown(info fs.FileInfo) bool {
	return slices.ContainsFunc(s.known, func(known fs.FileInfo) bool { return os.SameFile(known, info) })
}

func (s *ignoredFileSearch) searchDirectory(dir string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		s.report(dir, "cannot check this directory for YAML files that would be ignored: "+unwrapPathError(err).Error()+
			"; make it readable, or "+ignoreAdvice)
		return
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if isHidden(entry.Name()) || slices.Contains(s.readFiles, path) {
			continue
		}
		info, err := os.Stat(path) // follows symbolic links, and fails for a broken one
		switch {
		case err == nil && s.isKnown(info):
		case err == nil && info.IsDir():
			s.known = append(s.known, info)
			s.searchDirectory(path)
		case hasYAMLExtension(entry.Name()):
			s.report(path+":1", "this file would be ignored, because only "+operatorFile+" and "+teamsDirectory+"/BALANCER"+teamExtension+
				" are read; merge it into one of those files, "+ignoreAdvice)
		}
	}
}

const ignoreAdvice = "move it out of the settings directory, or start its name with a dot"

func (s *ignoredFileSearch) report(place, problem string) {
	l := s.loader
	l.fileNumber++
	l.failWhole(position{place: place, order: l.fileNumber * orderOfFile}, problem)
}
