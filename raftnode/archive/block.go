package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
)

// blockHeaderSize is the size of the header that precedes a block's payload:
//
//	 0  "qblk"
//	 4  kind: 's' for a state, 'e' for entries
//	 5  entries, commands      4 bytes each; 0 for a state
//	13  previous, first, last  8 bytes each; for a state, all three are its index
//	37  from, to               timestamps of the first and the last entry, Unix ms
//	53  payload length         4 bytes
//	57  CRC-32C of the payload
//	61  checksum of the previous header, or CRC-32C of the file's first line
//	65  checksum: CRC-32C of all the fields above
//
// Numbers are big-endian. The checksums form a chain, so each one covers all preceding blocks.
const blockHeaderSize = 69

const blockMagic = "qblk"

// maxPayload limits the memory that a corrupt or malicious file can cause to be allocated.
const maxPayload = 1 << 30

const (
	kindState   = 's'
	kindEntries = 'e'
)

// A block is a parsed block header and its position.
type block struct {
	kind                  byte
	entries, commands     int
	previous, first, last uint64
	from, to              int64
	length                int
	payloadSum            uint32
	before, check         uint32

	at int64 // offset of the block in the segment
}

func crc32c(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// appendTo computes the length and checksums of k, and appends the header and payload to b.
func (k *block) appendTo(b, payload []byte) []byte {
	k.length, k.payloadSum = len(payload), crc32c(payload)
	start := len(b)
	b = append(append(b, blockMagic...), k.kind)
	b = binary.BigEndian.AppendUint32(b, uint32(k.entries))
	b = binary.BigEndian.AppendUint32(b, uint32(k.commands))
	for _, v := range []uint64{k.previous, k.first, k.last, uint64(k.from), uint64(k.to)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(k.length))
	b = binary.BigEndian.AppendUint32(b, k.payloadSum)
	b = binary.BigEndian.AppendUint32(b, k.before)
	k.check = crc32c(b[start:])
	b = binary.BigEndian.AppendUint32(b, k.check)
	return append(b, payload...)
}

// parseBlock parses a block header and reports whether it is valid.
func parseBlock(b []byte) (k block, ok bool) {
	if len(b) < blockHeaderSize || string(b[:4]) != blockMagic {
		return k, false
	}
	u32, u64 := binary.BigEndian.Uint32, binary.BigEndian.Uint64
	k = block{
		kind:    b[4],
		entries: int(u32(b[5:])), commands: int(u32(b[9:])),
		previous: u64(b[13:]), first: u64(b[21:]), last: u64(b[29:]),
		from: int64(u64(b[37:])), to: int64(u64(b[45:])),
		length: int(u32(b[53:])), payloadSum: u32(b[57:]),
		before: u32(b[61:]), check: u32(b[65:]),
	}
	isIntact := k.check == crc32c(b[:65])
	isKnownKind := k.kind == kindState || k.kind == kindEntries
	return k, isIntact && isKnownKind && uint32(k.length) <= maxPayload
}

// endOffset returns the offset of the next block.
func (k *block) endOffset() int64 { return k.at + blockHeaderSize + int64(k.length) }

var (
	// errDamaged means that the data is corrupt.
	errDamaged = errors.New("checksum mismatch")
	// errTorn means that the file ends within a block, because the writer crashed or is still
	// writing.
	errTorn = errors.New("truncated block")
)

// A corruptionError locates unreadable data in a segment.
type corruptionError struct {
	after uint64 // last index before the corruption
	at    int64
	err   error
}

func (d *corruptionError) Error() string { return fmt.Sprintf("byte %d: %v", d.at, d.err) }
func (d *corruptionError) Unwrap() error { return d.err }

// A blockEnd is the position between two blocks, from which a scan can resume.
type blockEnd struct {
	at    int64
	check uint32 // checksum of the preceding header; 0 if unknown
	last  uint64 // last index in the preceding block
}

// scanBlocks yields the block headers from p onwards. For a corrupt header it yields a
// *corruptionError and resumes at the next valid one. An error that wraps errTorn ends the
// sequence.
func scanBlocks(f io.ReaderAt, size int64, p blockEnd) iter.Seq2[block, error] {
	return func(yield func(block, error) bool) {
		head := make([]byte, blockHeaderSize)
		for suspect := int64(0); p.at < size; {
			n, err := f.ReadAt(head[:min(blockHeaderSize, size-p.at)], p.at)
			if err != nil && !errors.Is(err, io.EOF) {
				yield(block{}, err)
				return
			}
			k, ok := parseBlock(head[:n])
			k.at = p.at
			switch {
			case ok && k.endOffset() > size, !ok && n < blockHeaderSize:
				yield(block{}, &corruptionError{p.last, p.at, errTorn})
				return
			case !ok:
				if !yield(block{}, &corruptionError{p.last, p.at, errDamaged}) {
					return
				}
				if p.at, err = findNextHeader(f, p.at+1, size); err != nil {
					yield(block{}, err)
					return
				}
				p.check = 0
				continue
			case p.check != 0 && k.before != p.check:
				if !yield(block{}, &corruptionError{p.last, suspect, errOrder}) { // this block itself is valid
					return
				}
			}
			if !yield(k, nil) {
				return
			}
			p, suspect = k.endPosition(), k.at
		}
	}
}

// endPosition returns the position after k.
func (k *block) endPosition() blockEnd { return blockEnd{k.endOffset(), k.check, k.last} }

var errOrder = errors.New("the next block does not follow from the previous block")

// findNextHeader returns the offset of the first valid header at or after the given offset, or the
// file size if there is none.
func findNextHeader(f io.ReaderAt, at, size int64) (int64, error) {
	const step = 64 << 10
	buf := make([]byte, step+blockHeaderSize)
	for ; at < size; at += step {
		n, err := f.ReadAt(buf[:min(int64(len(buf)), size-at)], at)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		for i := 0; i < min(n, step); i++ {
			next := bytes.Index(buf[i:n], []byte(blockMagic))
			if next < 0 {
				break
			}
			i += next
			if _, ok := parseBlock(buf[i:n]); ok && i < step {
				return at + int64(i), nil
			}
		}
	}
	return size, nil
}

// readPayload reads the payload of k and verifies its checksum.
func (k *block) readPayload(f io.ReaderAt) ([]byte, error) {
	b := make([]byte, k.length)
	if _, err := f.ReadAt(b, k.at+blockHeaderSize); err != nil {
		return nil, err
	}
	if crc32c(b) != k.payloadSum {
		return nil, &corruptionError{k.previous, k.at, errDamaged}
	}
	return b, nil
}
