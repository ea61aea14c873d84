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
)

const (
	// A block of a finished segment is large enough to compress well, and small enough that damage
	// does little harm.
	blockCommands = 256
	// A segment has at most so many: StateAt may have to apply all of them.
	segmentCommands = 16384
	// Some entries are large: a CONFIG may have hundreds of aliases.
	blockBytes   = 1 << 20
	segmentBytes = 64 << 20
)

func newEncoder() *zstd.Encoder {
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	if err != nil {
		panic(err) // the options are constants
	}
	return z
}

func newDecoder() *zstd.Decoder {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxPayload))
	if err != nil {
		panic(err) // the options are constants
	}
	return z
}

// output is a segment that is being written. After an error it must not be used any more.
type output struct {
	segment
	f *os.File
	z *zstd.Encoder

	next   block  // collects entries
	raw    []byte // their bytes
	packed []byte // scratch
	out    []byte // scratch
}

// create begins a segment with the state at an index. term is 0 if it is not known.
func create(path, replica string, z *zstd.Encoder, index, term uint64, state *fsm.State) (*output, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	o := &output{segment: segment{path: path, name: filepath.Base(path), replica: replica}, f: f, z: z}
	title := newTitle(replica)
	o.end = place{at: int64(len(title)), check: castagnoli(title)}
	raw := bytes.NewBuffer(binary.AppendUvarint(nil, term))
	err = state.WriteSnapshot(raw)
	if err == nil {
		k := block{kind: kindState, previous: index, first: index, last: index, from: state.Time(), to: state.Time()}
		_, err = f.Write(title)
		if err == nil {
			err = o.write(&k, raw.Bytes())
		}
		if err == nil { // without its beginning, what follows in the file is lost in a power cut
			err = f.Sync()
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", o.name, err), f.Close(), os.Remove(path))
	}
	return o, nil
}

// resume continues a segment that an earlier process wrote, after its last whole block.
func resume(s *segment, z *zstd.Encoder) (*output, error) {
	f, err := os.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if _, err = f.Seek(s.end.at, io.SeekStart); err == nil {
		err = f.Truncate(s.end.at)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &output{segment: *s, f: f, z: z}, nil
}

// last returns the index of the last entry, which may not be written yet.
func (o *output) last() uint64 {
	if o.next.entries > 0 {
		return o.next.last
	}
	return o.segment.last()
}

// full reports that the next entry belongs into another segment. In one segment dates never go back.
func (o *output) full(next *Record) bool {
	return o.commands+o.next.commands >= segmentCommands || o.end.at+int64(len(o.raw)) >= segmentBytes || o.jump(next) <= -setBack
}

// jump returns by how much the date of the next entry is later than that of the last one, in ms.
func (o *output) jump(next *Record) int64 {
	switch {
	case o.next.entries > 0:
		return next.Entry.Time - o.next.to
	case o.entries > 0:
		return next.Entry.Time - o.to
	}
	return 0
}

// add collects an entry; flush writes it.
func (o *output) add(r *Record) error {
	raw, err := r.append(o.raw)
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
	k.commands += r.commands()
	if k.commands >= blockCommands || len(o.raw) >= blockBytes {
		return o.flush()
	}
	return nil
}

// flush writes what was collected. Readers see it from then on.
func (o *output) flush() error {
	if o.next.entries == 0 {
		return nil
	}
	err := o.write(&o.next, o.raw)
	o.next, o.raw = block{}, o.raw[:0]
	return err
}

// write compresses and appends a block. If that fails, it cuts off what was written of it.
func (o *output) write(k *block, raw []byte) error {
	o.packed = o.z.EncodeAll(raw, o.packed[:0])
	k.at, k.before = o.end.at, o.end.check
	o.out = k.append(o.out[:0], o.packed)
	if _, err := o.f.Write(o.out); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", o.name, err), o.f.Truncate(o.end.at))
	}
	o.segment.add(k)
	return nil
}

// copyFrom adds the entries of a segment up to an index.
func (o *output) copyFrom(s *segment, d *zstd.Decoder, to uint64) (err error) {
	wrong := s.records(d, s.base, to, func(r Record, damaged error) bool {
		err = damaged
		if err == nil {
			err = o.add(&r)
		}
		return err == nil
	})
	return errors.Join(wrong, err)
}

// finish joins the small blocks of a segment into larger ones, in a new file that takes the place of the
// old one. Readers of the old file are not disturbed. finish returns the new segment, or after an error
// the old one.
func (o *output) finish(d *zstd.Decoder) (*segment, error) {
	err := o.flush()
	defer o.f.Close()
	if err != nil || o.entries == 0 || len(o.blocks) < 2*(o.commands/blockCommands+2) {
		return &o.segment, errors.Join(err, o.f.Sync())
	}
	state, term, err := o.state(d)
	if err != nil {
		return &o.segment, err
	}
	joined, err := create(o.path+".new", o.replica, o.z, o.base, term, state)
	if err != nil {
		return &o.segment, err
	}
	err = joined.copyFrom(&o.segment, d, ^uint64(0))
	if err == nil {
		err = errors.Join(joined.flush(), joined.f.Sync())
	}
	err = errors.Join(err, joined.f.Close())
	if err == nil {
		err = os.Rename(joined.path, o.path)
	}
	if err != nil {
		return &o.segment, errors.Join(err, os.Remove(joined.path))
	}
	joined.path, joined.name = o.path, o.name
	return &joined.segment, nil
}
