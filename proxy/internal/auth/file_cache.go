package auth

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"sync"

	"github.com/quorate/quorate/internal/allowdir"
)

// maxFileSize leaves room for about 100,000 users.
const maxFileSize = 8 << 20

// A fileCache holds the parsed contents of files. It detects changes by comparing the contents,
// because changing a password preserves the size of a file and, within one clock tick, its time.
type fileCache[T any] struct {
	policy  *allowdir.Policy
	log     *slog.Logger
	parse   func([]byte) (*T, error)  // can return both a value and an error if a part is usable
	inherit func(current, earlier *T) // passes state on to a new value; optional
	discard func(*T)                  // releases a value that is no longer current; optional

	loading sync.Mutex // serializes changes of the files field
	files   sync.Map   // name → *cachedFile[T]
}

type cachedFile[T any] struct {
	text    []byte
	value   *T       // nil if the file is unusable
	latest  *T       // the last usable value, which outlasts an editor's truncation of the file
	failure *failure // nil if the whole file is valid
}

func (c *fileCache[T]) lookup(name string) *cachedFile[T] {
	entry, _ := c.files.Load(name)
	f, _ := entry.(*cachedFile[T])
	return f
}

// get returns the contents of a file. It reads the file only if reload has not done so yet.
func (c *fileCache[T]) get(name string) (*T, error) {
	f := c.lookup(name)
	if f == nil {
		f = c.load(name)
	}
	if f.value == nil {
		return nil, fmt.Errorf("%s: %w", name, f.failure.err)
	}
	return f.value, nil
}

func (c *fileCache[T]) failure(name string) *failure {
	if f := c.lookup(name); f != nil {
		return f.failure
	}
	return nil
}

// reload reads the files that are in use and forgets all others.
func (c *fileCache[T]) reload(inUse func() map[string]bool) {
	for name := range inUse() {
		c.load(name)
	}
	c.loading.Lock()
	defer c.loading.Unlock()
	names := inUse() // the rules may have changed while the files were being read
	for name, f := range c.files.Range {
		if !names[name.(string)] {
			c.files.Delete(name)
			c.release(f.(*cachedFile[T]))
		}
	}
}

func (c *fileCache[T]) load(name string) *cachedFile[T] {
	c.loading.Lock()
	defer c.loading.Unlock()
	old, f := c.lookup(name), new(cachedFile[T])
	if old == nil {
		old = new(cachedFile[T])
	}
	var err error
	if f.text, err = c.read(name); err == nil {
		if old.value != nil && bytes.Equal(f.text, old.text) {
			return old
		}
		f.value, err = c.parse(f.text)
	}
	if c.inherit != nil && f.value != nil && old.latest != nil {
		c.inherit(f.value, old.latest)
	}
	f.latest = cmp.Or(f.value, old.latest)
	if err != nil {
		if old.failure == nil || old.failure.err.Error() != err.Error() {
			c.log.Warn("authentication file has an error", "file", name, "error", err)
		}
		f.failure = old.failure.followedBy(err)
	}
	c.files.Store(name, f)
	c.release(old)
	return f
}

func (c *fileCache[T]) release(f *cachedFile[T]) {
	if f.value != nil && c.discard != nil {
		c.discard(f.value)
	}
}

func (c *fileCache[T]) read(name string) ([]byte, error) {
	f, _, err := c.policy.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if len(text) > maxFileSize {
		return nil, fmt.Errorf("is larger than %d MiB", maxFileSize>>20)
	}
	return text, err
}

// check returns why a file could not be used in full. It leaves the cache unchanged.
func (c *fileCache[T]) check(name string) error {
	text, err := c.read(name)
	if err != nil {
		return err
	}
	_, err = c.parse(text)
	return err
}
