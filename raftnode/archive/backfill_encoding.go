package archive

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"iter"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/fsm"
)

// Pack encodes records into one message for another replica. It stops once the message has reached
// limit bytes, or at the first error.
func Pack(records iter.Seq2[Record, error], limit int) []byte {
	var b []byte
	for r, err := range records {
		if err != nil {
			break
		}
		next, err := r.appendTo(b)
		if err != nil {
			break
		}
		b = next
		if len(b) >= limit {
			break
		}
	}
	return b
}

// Unpack decodes a message produced by Pack.
func Unpack(b []byte) ([]Record, error) {
	var list []Record
	for s := (scanner{b: b}); len(s.b) > 0; {
		r, err := s.readRecord()
		if err != nil {
			return nil, err
		}
		list = append(list, r)
	}
	return list, nil
}

// PackSnapshot encodes the newest snapshot before index into a message for another replica's
// Config.Earlier. It returns nil unless the entries from that snapshot up to index are archived.
func (r *Reader) PackSnapshot(index uint64) (packed []byte) {
	s := r.newestBefore(index)
	if s == nil || s.lastIndex() < index || len(s.holes) > 0 {
		return nil
	}
	_ = s.withStateBlock(func(k *block, in io.ReaderAt) error { // another replica may have an intact one
		payload, err := k.readPayload(in)
		if err == nil {
			packed = append(binary.AppendUvarint(nil, s.base), payload...)
		}
		return err
	})
	return packed
}

// unpackSnapshot decodes the result of PackSnapshot for the index before.
func unpackSnapshot(packed []byte, before uint64, z *zstd.Decoder) (uint64, *fsm.State, error) {
	s := scanner{b: packed}
	index := s.readUvarint()
	if s.err != nil || index >= before {
		return 0, nil, fmt.Errorf("not a snapshot before index %d", before)
	}
	raw, err := z.DecodeAll(s.b, nil)
	if err != nil {
		return 0, nil, err
	}
	s = scanner{b: raw}
	s.readUvarint() // term
	state, err := fsm.ReadSnapshot(bytes.NewReader(s.b))
	return index, state, err
}
