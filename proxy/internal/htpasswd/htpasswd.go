// Package htpasswd parses password files in the format of httpd and nginx, and verifies passwords.
package htpasswd

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/internal/textfile"
)

// maxPassword is the maximum length of a password in bytes, as in htpasswd(1). The cost of SHA-crypt
// grows with the square of the length.
const maxPassword = 256

// A File is a parsed password file. It is safe for concurrent use.
type File struct {
	users map[string]*user
	list  []*user
}

type user struct {
	hash     string
	matches  func(password string) bool
	verified *atomic.Pointer[[sha256.Size]byte] // the fingerprint of the last correct password
}

var (
	fingerprintKey = rand.Text()
	decoySeed      = maphash.MakeSeed()
)

// Parse parses lines of the form user:hash or user:hash:comment. As in httpd, the first line for a
// user applies. Invalid lines are skipped, and the error describes them without revealing their
// hashes. The File is nil if the text has no valid line.
func Parse(text []byte) (*File, error) {
	var err error
	f := &File{users: map[string]*user{}}
	seen := map[string]bool{}
	invalid := 0
	for n, line := range textfile.Lines(textfile.Decode(text)) {
		name, rest, _ := strings.Cut(line, ":")
		if seen[name] {
			continue
		}
		seen[name] = true
		hash, _, _ := strings.Cut(rest, ":")
		matches, lineErr := parseHash(strings.TrimSpace(hash))
		if name == "" || hash == "" || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			lineErr = errors.New("expected user:hash")
		}
		if lineErr == nil {
			f.users[name] = &user{hash, matches, new(atomic.Pointer[[sha256.Size]byte])}
			f.list = append(f.list, f.users[name])
		} else if invalid++; invalid == 1 {
			err = fmt.Errorf("line %d is ignored: %w", n, lineErr)
		}
	}
	if invalid > 1 {
		err = fmt.Errorf("%w (%d invalid lines in total)", err, invalid)
	}
	if len(f.list) > 0 {
		return f, err
	}
	if err == nil {
		err = errors.New("contains no users")
	}
	return nil, err
}

// Inherit makes f share the verified passwords of an earlier version of the file, for the users
// whose hash is unchanged. It must be called before f is used.
func (f *File) Inherit(earlier *File) {
	for name, u := range f.users {
		if old := earlier.users[name]; old != nil && old.hash == u.hash {
			u.verified = old.verified
		}
	}
}

// Cached reports whether Verify has already accepted the password. It takes very little CPU time.
// The cache holds one fingerprint per user, so clients cannot make it grow.
func (f *File) Cached(name, password string) bool {
	sum := fingerprint(password)
	if u := f.users[name]; u != nil {
		if known := u.verified.Load(); known != nil {
			return subtle.ConstantTimeCompare(known[:], sum[:]) == 1
		}
	}
	return false
}

// Verify reports whether the password is correct. For an unknown user it computes the hash of
// another user, always the same one, so that the response time does not reveal which users exist
// even if the file mixes hash formats.
func (f *File) Verify(name, password string) bool {
	if len(password) > maxPassword {
		return false
	}
	u := f.users[name]
	if u == nil {
		f.list[maphash.String(decoySeed, name)%uint64(len(f.list))].matches(password)
		return false
	}
	if !u.matches(password) {
		return false
	}
	sum := fingerprint(password)
	u.verified.Store(&sum)
	return true
}

func fingerprint(password string) [sha256.Size]byte {
	var buf [128]byte
	return sha256.Sum256(append(append(buf[:0], fingerprintKey...), password...))
}
