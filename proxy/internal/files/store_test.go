package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

var modified = time.Date(2026, time.March, 4, 5, 6, 7, 0, time.UTC)

// A site is a Store with one root, in which each file contains its own name.
type site struct {
	*Store
	t    *testing.T
	root string
}

func newSite(t *testing.T, names ...string) site {
	root, policy := t.TempDir(), new(allowdir.Policy)
	policy.Configure(allowdir.Config{Allowed: []string{root}})
	for _, name := range names {
		path := filepath.Join(root, name)
		if err := errors.Join(os.WriteFile(path, []byte(name), 0o644), os.Chtimes(path, modified, modified)); err != nil {
			t.Fatal(err)
		}
	}
	return site{NewStore(policy, memstore.New(1<<20)), t, root}
}

func (s site) open(name string) *File {
	s.t.Helper()
	f, err := s.Open(s.root, "/"+name, false)
	if err != nil {
		s.t.Fatal(err)
	}
	return f
}

func (s site) isCached(name string) bool {
	f := s.cached(cacheKey{generation: s.policy.Generation(), root: s.root, name: "/" + name})
	if f != nil {
		f.Close()
	}
	return f != nil
}

func TestOnlyARepeatedFileIsCached(t *testing.T) {
	s := newSite(t, "a")
	for i, want := range []bool{false, true} {
		s.open("a").Close()
		if s.isCached("a") != want {
			t.Errorf("after request %d: want cached = %t", i+1, want)
		}
	}
	s.Expire()
	s.open("a").Close()
	if !s.isCached("a") {
		t.Error("a file that is known to repeat is not cached by its first request after Expire")
	}
}

func TestOpenFilesKeepTheirContentWhileBuffersAreReused(t *testing.T) {
	s := newSite(t, "cached", "uncached", "x", "y", "z")
	s.open("cached").Close()
	s.open("cached").Close()
	s.open("cached").Close() // this one is the cache's own copy
	closedTwice := s.open("x")
	closedTwice.Close()
	closedTwice.Close()
	open := map[string]*File{"cached": s.open("cached"), "uncached": s.open("uncached"), "y": s.open("y")}
	s.open("z").Close()
	for name, f := range open {
		if string(f.Content) != name {
			t.Errorf("%s contains %q", name, f.Content)
		}
	}
}

func TestHeadersOfAFile(t *testing.T) {
	const name = "a-large-logo.svgz"
	f := newSite(t, name).open(name)
	defer f.Close()
	tag := fmt.Sprintf(`"%x-11"`, xxhash.Sum64String(name))
	want := "Accept-Ranges: bytes\r\nContent-Type: image/svg+xml\r\nETag: " + tag + "\r\nContent-Encoding: gzip\r\n" +
		"Last-Modified: Wed, 04 Mar 2026 05:06:07 GMT\r\n"
	if f.ETag != tag || f.Headers != want {
		t.Errorf("got the tag %s and the headers\n%s\nwant\n%s", f.ETag, f.Headers, want)
	}
}
