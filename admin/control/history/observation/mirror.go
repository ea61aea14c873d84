package observation

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"time"
)

// Each replica copies the files of the others, so that the observations outlive their hosts, and one data
// directory shows where the replicas disagreed.

// Retention limits the files of all replicas together. 0 means no limit.
type Retention struct {
	MaxAge   time.Duration
	MaxBytes int64
}

// An Inventory tells a peer what a replica has already.
type Inventory struct {
	Sizes map[string]int64 `json:"sizes"` // of the content, by the ID of the file
	Since time.Time        `json:"since"` // files that start earlier are not wanted
}

// A Supplement is the rest of a file, from an offset.
type Supplement struct {
	ID      string `json:"id"`
	Offset  int64  `json:"offset"`
	Content []byte `json:"content"`
}

// maxSupplementBytes is the size after which a response takes no further file.
const maxSupplementBytes = 2 << 20

// Inventory lists the files of this replica.
func (s *Store) Inventory(now time.Time) (Inventory, error) {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	files, err := listFiles(s.dir)
	v := Inventory{Sizes: map[string]int64{}, Since: s.oldestWanted(files, now)}
	for _, f := range files {
		v.Sizes[f.id] = f.size
	}
	return v, err
}

// oldestWanted returns the start of the oldest file to keep. As in the archive, a period without files counts as
// at most a seventh of the age limit, so that a clock that jumps ahead does not delete everything.
func (s *Store) oldestWanted(files []file, now time.Time) time.Time {
	if s.retention.MaxAge == 0 {
		return s.floor
	}
	left := s.retention.MaxAge + fileSpan
	longestStep := max(s.retention.MaxAge/7, 2*fileSpan)
	for _, f := range slices.Backward(files) {
		step := min(now.Sub(f.start()), longestStep)
		if step > left {
			break
		}
		if step > 0 {
			left, now = left-step, f.start()
		}
	}
	if byAge := now.Add(-left); byAge.After(s.floor) {
		return byAge
	}
	return s.floor
}

// Supplements returns some of what a peer lacks, newest first. It is empty if the peer has everything.
func (s *Store) Supplements(peer Inventory) (list []Supplement, err error) {
	files, err := listFiles(s.dir)
	for _, f := range slices.Backward(files) {
		offset := peer.Sizes[f.id]
		if f.size <= offset || offset < 0 || f.start().Before(peer.Since) {
			continue
		}
		content, _ := f.read() // a damaged file yields its intact start
		content = content[:bytes.LastIndexByte(content, '\n')+1]
		if int64(len(content)) > offset {
			list = append(list, Supplement{f.id, offset, content[offset:]})
		}
		if IsPartial(list) {
			break
		}
	}
	return list, err
}

// IsPartial reports whether the sender of the supplements may have more.
func IsPartial(list []Supplement) bool {
	total := 0
	for _, x := range list {
		total += len(x.Content)
	}
	return total >= maxSupplementBytes
}

// Merge adds what a peer has sent, and reports whether any of it was new.
func (s *Store) Merge(list []Supplement) (hasGrown bool, err error) {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	if err := os.Mkdir(s.dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return false, err
	}
	files, err := listFiles(s.dir)
	for _, x := range list {
		old := file{dir: s.dir, id: x.ID}
		if at := slices.IndexFunc(files, func(f file) bool { return f.id == x.ID }); at >= 0 {
			old = files[at]
		}
		size := x.Offset + int64(len(x.Content))
		isPeerFile := IsFileName(x.ID+".obs") && x.ID != s.id
		extendsCopy := x.Offset >= 0 && x.Offset <= old.size && size > old.size
		if !isPeerFile || !extendsCopy || size > maxFileBytes {
			continue
		}
		if err := old.extend(x.Content[old.size-x.Offset:]); err != nil {
			return hasGrown, err
		}
		hasGrown = true
	}
	return hasGrown, err
}

// extend appends to f, which need not exist.
func (f file) extend(more []byte) error {
	if !f.isSealed {
		out, err := os.OpenFile(f.path(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		_, err = out.Write(more)
		return errors.Join(err, out.Close())
	}
	content, err := f.read()
	if err != nil { // the next inventory asks for all of it
		return os.Remove(f.path())
	}
	if err := (file{dir: f.dir, id: f.id}).write(append(content, more...)); err != nil {
		return err
	}
	return os.Remove(f.path())
}

// Tidy compresses the files that have stopped growing, and deletes the oldest beyond the retention limits.
func (s *Store) Tidy(now time.Time) error {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	best, err := listFiles(s.dir)
	all, _ := listAll(s.dir)
	errs, oldest := []error{err}, s.oldestWanted(best, now)
	isBest := map[file]bool{}
	for _, f := range best {
		isBest[f] = true
	}
	for _, f := range all {
		switch {
		case f.id == s.id:
		case f.size == 0: // a full disk leaves one for each retry
			errs = append(errs, os.Remove(f.path()))
		case !isBest[f] || f.start().Before(oldest): // a crash can leave two copies
			errs = append(errs, os.Remove(f.path()))
		case !f.isSealed && now.After(f.end().Add(2*time.Minute)):
			errs = append(errs, f.seal())
		}
	}
	return errors.Join(append(errs, s.trim())...)
}

// trim deletes the oldest files until the rest fit.
func (s *Store) trim() error {
	files, err := listFiles(s.dir)
	var total int64
	for _, f := range slices.Backward(files) {
		total += f.sizeOnDisk()
		if s.retention.MaxBytes == 0 || total <= s.retention.MaxBytes || f.id == s.id {
			continue
		}
		if next := f.start().Add(time.Millisecond); next.After(s.floor) {
			s.floor = next
		}
		err = errors.Join(err, os.Remove(f.path()))
	}
	return err
}
