package allowdir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// maxSnapshotAge is how long a snapshot is used before the file system is examined again.
const maxSnapshotAge = time.Second

// A snapshot holds the identities of the paths of a Policy. Comparing identities instead of names
// also recognizes hard links, bind mounts and other spellings of a name.
type snapshot struct {
	taken       time.Time
	generation  uint64        // of the Policy
	allowed     []string      // as configured
	dataDir     fs.FileInfo   // nil if it does not exist
	dataParents []fs.FileInfo // the data directory and the directories that contain it
	protected   []protectedFile
	unservable  []protectedFile // the protected and the hidden files

	parents sync.Map // the results of cachedParents
	roots   sync.Map // a *checkedRoot for each root that openRoot has accepted, by its configured name
}

// A protectedFile is a file that must not be opened.
type protectedFile struct {
	name    string
	info    fs.FileInfo   // nil if the file did not exist
	parents []fs.FileInfo // the directories that contain the name or the target of its link
	movable bool          // swapping a link can make the name lead to a directory that is not in parents
}

// is reports whether a file that was found under dir is the protected file. If dir might contain
// the protected file, the snapshot is not relied on, because the file may just have been replaced.
func (p *protectedFile) is(file, dir fs.FileInfo) bool {
	if !p.movable && !os.SameFile(p.info, file) && !within(p.parents, dir) {
		return false
	}
	current, err := os.Stat(p.name)
	return err == nil && os.SameFile(current, file)
}

func (p *Policy) snapshot() *snapshot {
	p.examining.Lock()
	defer p.examining.Unlock()
	p.mu.Lock()
	cfg, hidden, generation := p.cfg, p.hidden, p.Generation()
	p.mu.Unlock()
	if p.latest == nil || p.latest.generation != generation || time.Since(p.latest.taken) >= maxSnapshotAge {
		p.latest = takeSnapshot(cfg, hidden)
		p.latest.generation = generation
	}
	return p.latest
}

func takeSnapshot(c Config, hidden []string) *snapshot {
	s := &snapshot{taken: time.Now(), allowed: c.Allowed}
	if len(c.Allowed) == 0 {
		return s
	}
	for _, name := range c.Protected {
		s.protected = append(s.protected, s.identify(name))
	}
	if c.DataDir != "" {
		dir := realPath(c.DataDir)
		s.dataDir, _ = os.Stat(dir)
		s.dataParents = parentsOf(dir)
		// No root overlaps the data directory, so its files can only be reached through hard links.
		_ = filepath.WalkDir(dir, func(name string, _ fs.DirEntry, _ error) error {
			if info, err := os.Stat(name); err == nil && !info.IsDir() {
				s.protected = append(s.protected, protectedFile{name: name, info: info})
			}
			return nil
		})
	}
	s.unservable = slices.Clone(s.protected)
	for _, name := range hidden {
		s.unservable = append(s.unservable, s.identify(name))
	}
	return s
}

func (s *snapshot) identify(name string) protectedFile {
	info, _ := os.Stat(name)
	absolute, _ := filepath.Abs(name)
	target := realPath(name)
	return protectedFile{
		name:    name,
		info:    info,
		parents: slices.Concat(s.cachedParents(realPath(filepath.Dir(name))), s.cachedParents(filepath.Dir(target))),
		movable: info == nil || target != absolute,
	}
}

// cachedParents is like parentsOf, but examines each path only once.
func (s *snapshot) cachedParents(name string) []fs.FileInfo {
	list, ok := s.parents.Load(name)
	if !ok {
		list, _ = s.parents.LoadOrStore(name, parentsOf(name))
	}
	return list.([]fs.FileInfo)
}

// parentsOf returns the identities of an absolute path and of all directories above it.
func parentsOf(name string) (list []fs.FileInfo) {
	for previous := ""; name != previous; previous, name = name, filepath.Dir(name) {
		if info, err := os.Stat(name); err == nil {
			list = append(list, info)
		}
	}
	return list
}

// within reports whether dir is one of the parents of a path.
func within(parents []fs.FileInfo, dir fs.FileInfo) bool {
	return slices.ContainsFunc(parents, func(p fs.FileInfo) bool { return os.SameFile(p, dir) })
}
