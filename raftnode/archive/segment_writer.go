package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/fsutil"
)

const (
	// blockCommands is the number of commands per block in a finished segment. It is large enough
	// to compress well, and small enough to limit the loss from a corrupt block.
	blockCommands = 256
	// segmentCommands limits the number of commands that StateAt may have to replay.
	segmentCommands = 16384
	// Blocks and segments also have byte limits, because one CONFIG message can have hundreds of
	// aliases.
	blockBytes   = 1 << 20
	segmentBytes = 64 << 20
)

func newEncoder() *zstd.Encoder {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	if err != nil {
		panic(err) // cannot happen: the options are valid constants
	}
	return z
}

func newDecoder() *zstd.Decoder {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxPayload))
	if err != nil {
		panic(err) // cannot happen: the options are valid constants
	}
	return z
}

// A segmentWriter appends to a segment. It must not be used after an error.
type segmentWriter struct {
	// The segment is allocated separately, because it outlives the writer and must not retain its buffers.
	*segment
	f *os.File
	z *zstd.Encoder

	next   block  // header of the block being built
	raw    []byte // uncompressed payload of that block
	packed []byte // reused buffer for the compressed payload
	out    []byte // reused buffer for the encoded block
}

// createSegment creates a segment that starts with the state at index. term is 0 if it is unknown.
func createSegment(path, replica string, index, term uint64, state *fsm.State) (*segmentWriter, error) {
	raw := bytes.NewBuffer(binary.AppendUvarint(nil, term))
	if err := state.WriteSnapshot(raw); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Base(path), err)
	}
	k := block{kind: kindState, previous: index, first: index, last: index, from: state.Time(), to: state.Time()}
	// An encoder keeps the memory that its largest input needed, so the snapshot gets its own.
	return createSegmentWith(path, replica, k, newEncoder().EncodeAll(raw.Bytes(), nil))
}

// createSegmentWith creates a segment that starts with the snapshot block k and its compressed payload.
func createSegmentWith(path, replica string, k block, payload []byte) (*segmentWriter, error) {
	f, err := fsutil.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	o := &segmentWriter{segment: &segment{path: path, name: filepath.Base(path), replica: replica}, f: f, z: newEncoder()}
	title := newTitle(replica)
	o.end = blockEnd{at: int64(len(title)), check: crc32c(title)}
	if _, err = f.Write(title); err == nil {
		err = o.appendBlock(&k, payload)
	}
	if err == nil { // sync now, because later entries cannot be replayed if a power failure loses the snapshot
		err = f.Sync()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", o.name, err), f.Close(), os.Remove(path))
	}
	o.out = nil // the snapshot can be much larger than the following blocks
	return o, nil
}

// reopenSegment opens an existing segment for appending, and truncates it after its last complete
// block.
func reopenSegment(s *segment) (*segmentWriter, error) {
	f, err := fsutil.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if _, err = f.Seek(s.end.at, io.SeekStart); err == nil {
		err = f.Truncate(s.end.at)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &segmentWriter{segment: new(*s), f: f, z: newEncoder()}, nil
}

// lastIndex returns the index of the last entry added, even if it has not been flushed.
func (o *segmentWriter) lastIndex() uint64 {
	if o.next.entries > 0 {
		return o.next.last
	}
	return o.segment.lastIndex()
}

// isFull reports whether the next record must go into a new segment, because this segment has
// reached its limit or the clock was set back.
func (o *segmentWriter) isFull(next *Record) bool {
	return o.commands+o.next.commands >= segmentCommands || o.end.at+int64(len(o.raw)) >= segmentBytes || o.timeDelta(next) <= -minClockSetback
}

// timeDelta returns the time from the last entry to the next record, in ms. It is negative if the
// clock was set back.
func (o *segmentWriter) timeDelta(next *Record) int64 {
	switch {
	case o.next.entries > 0:
		return next.Entry.Time - o.next.to
	case o.entries > 0:
		return next.Entry.Time - o.to
	}
	return 0
}

// addRecord buffers r, and flushes the block if it is full.
func (o *segmentWriter) addRecord(r *Record) error {
	raw, err := r.appendTo(o.raw)
	if err != nil {
		return fmt.Errorf("entry %d: %w", r.Index, err)
	}
	o.raw = raw
	k := &o.next
	if k.entries == 0 {
		*k = block{kind: kindEntries, previous: r.Previous, first: r.Index, from: r.Entry.Time}
	}
	k.last, k.to = r.Index, r.Entry.Time
	k.entries++
	k.commands += r.commandCount()
	if k.commands >= blockCommands || len(o.raw) >= blockBytes {
		return o.flush()
	}
	return nil
}

// flush writes the buffered entries as one block, which makes them visible to readers.
func (o *segmentWriter) flush() error {
	if o.next.entries == 0 {
		return nil
	}
	err := o.writeBlock(&o.next, o.raw)
	o.next, o.raw = block{}, o.raw[:0]
	return err
}

// writeBlock compresses and appends a block.
func (o *segmentWriter) writeBlock(k *block, raw []byte) error {
	o.packed = o.z.EncodeAll(raw, o.packed[:0])
	return o.appendBlock(k, o.packed)
}

// appendBlock appends a block with a compressed payload. If the write fails, it truncates the partial
// block.
func (o *segmentWriter) appendBlock(k *block, payload []byte) error {
	k.at, k.before = o.end.at, o.end.check
	o.out = k.appendTo(o.out[:0], payload)
	if _, err := o.f.Write(o.out); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", o.name, err), o.f.Truncate(o.end.at))
	}
	o.segment.addBlock(k)
	return nil
}

// copyFrom appends the entries of s, up to and including the given index.
func (o *segmentWriter) copyFrom(s *segment, d *zstd.Decoder, to uint64) (err error) {
	wrong := s.readRecords(d, s.base, to, func(r Record, damaged error) bool {
		err = damaged
		if err == nil {
			err = o.addRecord(&r)
		}
		return err == nil
	})
	return errors.Join(wrong, err)
}

// finish closes the segment. If it has many small blocks, finish merges them into larger ones in a
// new file that atomically replaces the old one, without disturbing open readers. It returns the
// new segment, or the original one after an error.
func (o *segmentWriter) finish(d *zstd.Decoder) (*segment, error) {
	err := o.flush()
	defer o.f.Close()
	if err != nil || o.entries == 0 || len(o.blocks) < 2*(o.commands/blockCommands+2) {
		return o.segment, errors.Join(err, o.f.Sync())
	}
	var joined *segmentWriter
	err = o.withStateBlock(func(k *block, in io.ReaderAt) error {
		payload, err := k.readPayload(in) // not decoded, because rebuilding a large state is slow
		if err == nil {
			joined, err = createSegmentWith(o.path+".new", o.replica, *k, payload)
		}
		return err
	})
	if err != nil {
		return o.segment, err
	}
	err = joined.copyFrom(o.segment, d, ^uint64(0))
	if err == nil {
		err = errors.Join(joined.flush(), joined.f.Sync())
	}
	err = errors.Join(err, joined.f.Close(), o.f.Close())
	if err == nil {
		err = fsutil.Replace(joined.path, o.path)
	}
	if err != nil {
		return o.segment, errors.Join(err, os.Remove(joined.path))
	}
	joined.path, joined.name = o.path, o.name
	return joined.segment, nil
}
