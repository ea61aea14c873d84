package fsm

import (
	"encoding/binary"
	"iter"
	"slices"
)

// Limits of the dedupe window.
//
// A sender that does not learn the outcome of a command, for example because the leader changed,
// retries it with the same ID, so the log can contain the command twice. Applying it again could
// undo a later command. The dedupe window therefore records the IDs and outcomes of recent
// commands: a duplicate changes nothing and returns the original outcome.
//
// The window is part of the replicated state. It is hashed, included in snapshots and expired by
// leader time, so all replicas agree on which commands are duplicates. A retry is applied again if
// its ID has expired or has been evicted from a full window.
const (
	dedupeMillis     = 30_000
	maxDedupeEntries = 65_536
)

// An outcome is the recorded result of a command in the dedupe window.
type outcome struct {
	ID   CommandID
	Code Code
	Mess string
	Time int64
}

// Rejection returns why a recent command was rejected, or "" if it was accepted. The boolean result is
// false if the command is not in the dedupe window.
func (s *State) Rejection(id CommandID) (reason string, known bool) {
	o := s.dedupe.get(id)
	if o == nil {
		return "", false
	}
	return o.Mess, true
}

// A dedupeWindow holds outcomes, indexed by ID and queued in order of time. Every command passes
// through it, and it is the largest part of a busy state, so it uses a cheaper structure than a
// tree of records: outcomes are stored in hash buckets, IDs in a queue of chunks, and both in
// persistent arrays. A copy of a frozen window is a snapshot.
type dedupeWindow struct {
	buckets  persistentArray[[]outcome]
	queue    persistentArray[[]CommandID] // full chunks of IDs, oldest first; chunk n is at index n modulo slotCount
	tail     []CommandID                  // the newest chunk of IDs, while it is not yet full
	from, to uint64                       // the queue holds the IDs with sequence numbers in [from, to)
}

// chunkSize is the number of IDs per chunk. A full window occupies half of the queue's slots.
const chunkSize = 32

func (w *dedupeWindow) len() int { return int(w.to - w.from) }

// bucket hashes all bits of id into a 12-bit index, because IDs need not be random.
func (w *dedupeWindow) bucket(id CommandID) int {
	const golden = 0x9e3779b97f4a7c15
	x := binary.BigEndian.Uint64(id[:8])*golden ^ binary.BigEndian.Uint64(id[8:])
	return int(x * golden >> 52)
}

func (w *dedupeWindow) get(id CommandID) *outcome {
	b := w.buckets.get(w.bucket(id))
	for i := range b {
		if b[i].ID == id {
			return &b[i]
		}
	}
	return nil
}

// push adds an outcome. Its ID must be new, it must not be older than the other outcomes, and the
// window must hold fewer than maxDedupeEntries.
func (w *dedupeWindow) push(o outcome) {
	at := w.bucket(o.ID)
	w.buckets.set(at, appendCopy(w.buckets.get(at), o))

	if len(w.tail) == cap(w.tail) {
		w.tail = append(make([]CommandID, 0, chunkSize), w.tail...)
	}
	w.tail = append(w.tail, o.ID)
	w.to++
	if w.to%chunkSize == 0 {
		w.queue.set(int((w.to-1)/chunkSize%slotCount), w.tail)
		w.tail = nil
	}
}

// freeze marks the memory of w as shared, so that the next modification copies what it changes.
// Without this, two windows derived from w would overwrite each other's data.
func (w *dedupeWindow) freeze() {
	w.tail = slices.Clip(w.tail)
	w.buckets.freeze()
	w.queue.freeze()
}

// idAt returns the ID with sequence number n, which must be in the queue.
func (w *dedupeWindow) idAt(n uint64) CommandID {
	if n/chunkSize == w.to/chunkSize {
		return w.tail[n%chunkSize]
	}
	return w.queue.get(int(n / chunkSize % slotCount))[n%chunkSize]
}

// oldest returns the outcome that is evicted next, or nil if the window is empty.
func (w *dedupeWindow) oldest() *outcome {
	if w.from == w.to {
		return nil
	}
	return w.get(w.idAt(w.from))
}

// pop evicts the oldest outcome, which is always the first in its bucket.
func (w *dedupeWindow) pop() {
	at := w.bucket(w.oldest().ID)
	if rest := w.buckets.get(at)[1:]; len(rest) > 0 {
		w.buckets.set(at, rest)
	} else {
		w.buckets.set(at, nil)
	}
	w.from++
	switch {
	case w.from == w.to:
		*w = dedupeWindow{}
	case w.from%chunkSize == 0:
		w.queue.set(int((w.from-1)/chunkSize%slotCount), nil)
	}
}

// all yields the outcomes, oldest first.
func (w *dedupeWindow) all() iter.Seq[*outcome] {
	return func(yield func(*outcome) bool) {
		for n := w.from; n < w.to; n++ {
			if !yield(w.get(w.idAt(n))) {
				return
			}
		}
	}
}

// appendCopy appends v to a copy of list, because older windows share list.
func appendCopy[T any](list []T, v T) []T {
	return append(append(make([]T, 0, len(list)+1), list...), v)
}

// A persistentArray is a copy-on-write array of slotCount elements. set copies at most three
// 16-element nodes and shares the rest.
type persistentArray[T any] struct {
	root           *[16]*[16]*[16]T
	rootCopied     bool   // root has been copied since the last freeze
	childrenCopied uint16 // bit i is set if root[i] has been copied since the last freeze
}

func (s *persistentArray[T]) freeze() { s.rootCopied, s.childrenCopied = false, 0 }

const slotCount = 16 * 16 * 16

func (s *persistentArray[T]) get(i int) (v T) {
	if s.root == nil || s.root[i>>8] == nil || s.root[i>>8][i>>4&15] == nil {
		return v
	}
	return s.root[i>>8][i>>4&15][i&15]
}

func (s *persistentArray[T]) set(i int, v T) {
	if !s.rootCopied {
		s.root, s.rootCopied = copyOf(s.root), true
	}
	if bit := uint16(1) << (i >> 8); s.childrenCopied&bit == 0 {
		s.root[i>>8] = copyOf(s.root[i>>8])
		s.childrenCopied |= bit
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
