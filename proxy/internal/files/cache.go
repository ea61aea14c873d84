package files

import (
	"bytes"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/memstore"
)

const (
	maxOpenFiles = 64 // large files that the cache keeps open
	recentNames  = 4096
	fileOverhead = 512 // the approximate size of a File without its name and content

	// settledAfter exceeds the resolution of the times of all file systems. Before that, another change can leave them as they are.
	settledAfter = 3 * time.Second
)

// Opening a file safely and hashing its content is expensive, so a cache keeps small files in memory, and some large
// files open. The Store uses such an entry only after one stat call has shown that the name still leads to the same,
// unchanged file. After each call of Expire, it opens the file once more, because the directories around a file also decide
// whether it may be served, and because NFS notices a change only then. An entry costs an allocation, so only a file that is requested repeatedly gets one.
type cache struct {
	memory *memstore.Store
	recent [recentNames]atomic.Uint64 // hashes of the names of files that were read; see isRepeated
	period atomic.Int64               // the number of calls of Expire

	mu          sync.RWMutex
	openFiles   map[cacheKey]*File
	usableRoots map[cacheKey]bool
}

// A cacheKey identifies a file.
type cacheKey struct {
	generation uint64 // of the policy
	root, name string
	sibling    compress.Coding // selects a precompressed sibling of the named file, unless it is Identity
}

func (k cacheKey) ofRoot() cacheKey { return cacheKey{generation: k.generation, root: k.root} }

func (k cacheKey) inMemory(kind memstore.Kind) memstore.Key {
	return memstore.Key{Kind: kind, Variant: uint8(k.sibling), Owner: k.root, Path: k.name}
}

// A smallFile is the value of an item of the kind memstore.File.
type smallFile struct {
	File
	generation uint64       // of the policy
	isSettled  bool         // any later change of the file also changes its times
	opened     atomic.Int64 // the period in which the file was last opened
}

// usedThrough returns a File whose Close releases the item of f.
func (f *smallFile) usedThrough(item *memstore.Item) *File {
	own := f.File
	own.item = item
	return &own
}

// Expire closes the open files, and ages the files in memory. Call it about once a second.
func (c *cache) Expire() {
	c.period.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.openFiles {
		f.Close()
	}
	c.openFiles = nil
	c.usableRoots = nil
}

// cached returns an entry of the cache, which the caller must close, or nil.
func (c *cache) cached(key cacheKey) *File {
	if item := c.memory.Get(key.inMemory(memstore.File)); item != nil {
		if f := item.Value.(*smallFile); f.generation == key.generation && f.opened.Load() == c.period.Load() {
			return f.usedThrough(item)
		}
		item.Release()
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	f := c.openFiles[key]
	if f == nil {
		return nil
	}
	own := *f
	own.open.retain()
	return &own
}

// reopened is like cached for a small file that has just been opened, and has the given description.
func (c *cache) reopened(key cacheKey, info fs.FileInfo) *File {
	item := c.memory.Get(key.inMemory(memstore.File))
	if item == nil {
		return nil
	}
	if f := item.Value.(*smallFile); f.generation == key.generation && f.isSettled && isUnchanged(f.Info, info) {
		f.opened.Store(c.period.Load())
		return f.usedThrough(item)
	}
	item.Release()
	return nil
}

// isRepeated records that a file was read, and reports whether it was also read recently. Other names
// overwrite the record, on average after recentNames of them.
func (c *cache) isRepeated(name string) bool {
	hash := xxhash.Sum64String(name)
	return c.recent[hash%recentNames].Swap(hash) == hash
}

// remember caches a copy of f, if there is room.
func (c *cache) remember(key cacheKey, f *File) {
	if f.open != nil {
		c.keepOpen(key, f)
		return
	}
	kept := &smallFile{File: *f, generation: key.generation}
	kept.opened.Store(c.period.Load())
	kept.buffer = nil
	kept.Content = bytes.Clone(f.Content)
	changed := changeTime(f.Info)
	kept.isSettled = !changed.IsZero() && time.Since(changed) > settledAfter
	c.memory.Put(key.inMemory(memstore.File), kept, fileOverhead+len(f.Name)+cap(kept.Content))
}

// keepOpen keeps a large file open until Expire. On Windows, an open file could not be replaced.
func (c *cache) keepOpen(key cacheKey, f *File) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.openFiles) == maxOpenFiles || runtime.GOOS == "windows" {
		return
	}
	if replaced := c.openFiles[key]; replaced != nil {
		replaced.Close()
	}
	if c.openFiles == nil {
		c.openFiles = map[cacheKey]*File{}
	}
	key.name = strings.Clone(key.name) // the name can point into a request buffer
	f.open.retain()
	c.openFiles[key] = new(*f)
}

// isUsableRoot reports whether rememberRoot has been called for the root of a key since the last call of Expire.
func (c *cache) isUsableRoot(key cacheKey) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.usableRoots[key.ofRoot()]
}

func (c *cache) rememberRoot(key cacheKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.usableRoots == nil {
		c.usableRoots = map[cacheKey]bool{}
	}
	c.usableRoots[key.ofRoot()] = true
}

func isUnchanged(a, b fs.FileInfo) bool {
	hasSameTimes := a.ModTime().Equal(b.ModTime()) && changeTime(a).Equal(changeTime(b))
	return hasSameTimes && a.Size() == b.Size() && a.Mode() == b.Mode() && os.SameFile(a, b)
}
