package memstore

import (
	"strconv"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/bytesconv"
)

const testLimit = 1 << 20

func keyOf(n int) Key { return Key{Kind: File, Path: strconv.Itoa(n)} }

func TestReplacedItemCountsUntilItsLastUserIsDone(t *testing.T) {
	s := New(testLimit)
	s.Put(keyOf(1), "old", 100_000)
	one := s.Used()
	old := s.Get(keyOf(1))
	s.Put(keyOf(1), "new", 100_000)
	if s.Used() != 2*one || old.Value != "old" {
		t.Errorf("%d bytes with the value %v, want %d", s.Used(), old.Value, 2*one)
	}
	old.Release()
	if s.Used() != one {
		t.Errorf("%d bytes after the release, want %d", s.Used(), one)
	}
}

func TestReservedMemoryKeepsItemsOut(t *testing.T) {
	s := New(testLimit)
	if !s.Reserve(testLimit) || s.Reserve(1) {
		t.Fatal("the limit is not exact")
	}
	s.Put(keyOf(1), "value", 0)
	if s.Get(keyOf(1)) != nil {
		t.Error("an item has exceeded the limit")
	}
	s.Free(testLimit)
	s.Put(keyOf(1), "value", 0)
	if s.Get(keyOf(1)) == nil {
		t.Error("the freed memory is not used")
	}
}

func TestKeyOutlivesItsRequestBuffer(t *testing.T) {
	s, buffer := New(testLimit), []byte("1")
	s.Put(Key{Kind: File, Path: bytesconv.UnsafeString(buffer)}, "value", 0)
	buffer[0] = '2'
	if s.Get(keyOf(1)) == nil {
		t.Error("the item is lost")
	}
}

func TestItemInDemandOutlastsAScan(t *testing.T) {
	s := New(testLimit)
	misses := 0
	for n := range 20_000 {
		s.Put(keyOf(n), "scanned", 10_000)
		if n%100 != 0 { // more than fit into the store
			continue
		}
		item := s.Get(keyOf(-1))
		if item == nil {
			misses++
			s.Put(keyOf(-1), "in demand", 10_000)
		}
		item.Release()
	}
	if misses > 50 {
		t.Errorf("%d of 200 requests for the item have missed", misses)
	}
}

func TestNoMemoryIsLostUnderConcurrentUse(t *testing.T) {
	s := New(testLimit)
	var users sync.WaitGroup
	for user := range 4 {
		users.Go(func() {
			for n := range 5000 {
				item := s.Get(keyOf(n * user % 200))
				s.Put(keyOf(n%200), n, 20_000)
				if s.Used() > testLimit {
					t.Errorf("%d bytes are used", s.Used())
				}
				item.Release()
			}
		})
	}
	users.Wait()
	s.items.InvalidateAll()
	s.items.CleanUp()
	if s.Used() != 0 {
		t.Errorf("an empty store uses %d bytes", s.Used())
	}
}

func TestGrownItemsAreEvictedByTheirNewSize(t *testing.T) {
	s := New(testLimit)
	for n := range 100 {
		item := s.PutAndGet(keyOf(n), "value", 0)
		if item == nil || !item.Grow(100_000) {
			t.Fatalf("item %d does not fit beside %d bytes", n, s.Used())
		}
		item.Release()
	}
	for n := range 100 {
		s.Delete(keyOf(n))
	}
	if s.Used() != 0 || s.listed.Load() != 0 {
		t.Errorf("%d bytes remain, and %d count as listed", s.Used(), s.listed.Load())
	}
}

func TestNewItemsReplaceOthersWhileClientsPinMostOfTheMemory(t *testing.T) {
	s := New(testLimit)
	var pinned []*Item
	for n := range 8 {
		pinned = append(pinned, s.PutAndGet(keyOf(-1-n), "value", testLimit/10))
		s.Delete(keyOf(-1 - n))
	}
	for n := range 1000 {
		item := s.PutAndGet(keyOf(n), "value", 1000)
		if item == nil {
			t.Fatalf("item %d does not fit beside %d bytes, of which %d are pinned", n, s.Used(), s.Pinned())
		}
		item.Release()
	}
	for _, item := range pinned {
		item.Release()
	}
	for n := range 1000 {
		s.Put(keyOf(n), "value", 1000)
	}
	if s.Used() < testLimit/2 || s.Pinned() != 0 {
		t.Errorf("afterwards, the store uses %d bytes, of which %d are pinned", s.Used(), s.Pinned())
	}
}
