package fsm

import (
	"encoding/binary"
	"iter"
	"slices"
)

// The dedupe window has the ids and outcomes of recent commands. A command that comes again,
// because its sender did not learn the outcome, gets the first outcome and does nothing.
const (
	seenFor  = 30_000 // ms
	seenMost = 65_536
)

// outcome is the result of a command in the dedupe window.
type outcome struct {
	ID   CommandID
	Code Code
	Mess string
	Time int64
}

// window has outcomes by id and in order of time. Every command goes through it, and in a busy
// state it is the largest part. So it is not a tree of records: outcomes are in buckets by a hash
// of the id, ids are in chunks of a queue, and both are in persistent arrays. A copy of the struct
// is a snapshot.
type window struct {
	buckets  slots[[]outcome]
	queue    slots[[]CommandID] // full chunks: chunk n at place n modulo the number of slots
	tail     []CommandID        // the last chunk, if it is not full
	from, to uint64             // numbers of the ids in the queue, counted from the first one ever
}

// chunk is the number of ids that are stored together. seenMost of them need half of the slots.
const chunk = 32

func (w *window) len() int { return int(w.to - w.from) }

// bucket turns all bits of an id into the 12 bits of a slot, because ids need not be random.
func (w *window) bucket(id CommandID) int {
	const golden = 0x9e3779b97f4a7c15
	x := binary.BigEndian.Uint64(id[:8])*golden ^ binary.BigEndian.Uint64(id[8:])
	return int(x * golden >> 52)
}

func (w *window) get(id CommandID) *outcome {
	b := w.buckets.get(w.bucket(id))
	for i := range b {
		if b[i].ID == id {
			return &b[i]
		}
	}
	return nil
}

// push adds an outcome, which must be new and not older than the others. There must be room: fewer
// than seenMost.
func (w *window) push(o outcome) {
	at := w.bucket(o.ID)
	w.buckets.set(at, with(w.buckets.get(at), o))

	if len(w.tail) == cap(w.tail) {
		w.tail = append(make([]CommandID, 0, chunk), w.tail...)
	}
	w.tail = append(w.tail, o.ID)
	if w.to++; w.to%chunk == 0 {
		w.queue.set(int((w.to-1)/chunk%slotCount), w.tail)
		w.tail = nil
	}
}

// freeze makes the next push copy what it changes. Without it two windows that go on from this one would write to the
// same place.
func (w *window) freeze() {
	w.tail = slices.Clip(w.tail)
	w.buckets.freeze()
	w.queue.freeze()
}

// id returns the id with the number n, which is in the queue.
func (w *window) id(n uint64) CommandID {
	if n/chunk == w.to/chunk {
		return w.tail[n%chunk]
	}
	return w.queue.get(int(n / chunk % slotCount))[n%chunk]
}

// oldest returns the outcome that is dropped next, or nil.
func (w *window) oldest() *outcome {
	if w.from == w.to {
		return nil
	}
	return w.get(w.id(w.from))
}

// pop drops the oldest outcome, which is the first one in its bucket.
func (w *window) pop() {
	at := w.bucket(w.oldest().ID)
	if rest := w.buckets.get(at)[1:]; len(rest) > 0 {
		w.buckets.set(at, rest)
	} else {
		w.buckets.set(at, nil)
	}
	w.from++
	switch {
	case w.from == w.to:
		*w = window{}
	case w.from%chunk == 0:
		w.queue.set(int((w.from-1)/chunk%slotCount), nil)
	}
}

// all yields the outcomes, oldest first.
func (w *window) all() iter.Seq[*outcome] {
	return func(yield func(*outcome) bool) {
		for n := w.from; n < w.to; n++ {
			if !yield(w.get(w.id(n))) {
				return
			}
		}
	}
}

// with makes a copy, because an older window has the same slice.
func with[T any](list []T, v T) []T {
	return append(append(make([]T, 0, len(list)+1), list...), v)
}

// slots is a persistent array: set copies at most three short arrays and shares the rest.
type slots[T any] struct {
	root *[16]*[16]*[16]T
	own  bool   // root was copied since the last freeze
	owns uint16 // and so were these of its elements, a bit for each
}

func (s *slots[T]) freeze() { s.own, s.owns = false, 0 }

const slotCount = 16 * 16 * 16

func (s *slots[T]) get(i int) (v T) {
	if s.root == nil || s.root[i>>8] == nil || s.root[i>>8][i>>4&15] == nil {
		return v
	}
	return s.root[i>>8][i>>4&15][i&15]
}

func (s *slots[T]) set(i int, v T) {
	if !s.own {
		s.root, s.own = copyOf(s.root), true
	}
	if bit := uint16(1) << (i >> 8); s.owns&bit == 0 {
		s.root[i>>8] = copyOf(s.root[i>>8])
		s.owns |= bit
	}
	middle := s.root[i>>8]
	leaf := copyOf(middle[i>>4&15])
	leaf[i&15], middle[i>>4&15] = v, leaf
}

func copyOf[T any](a *[16]T) *[16]T {
	var c [16]T
	if a != nil {
		c = *a
	}
	return &c
}
