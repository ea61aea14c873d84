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

// blockHeader is the size of a block's header. The payload follows it.
//
//	 0  "qblk"
//	 4  kind: 's' a state, 'e' entries
//	 5  entries, commands      4 bytes each; 0 for a state
//	13  previous, first, last  8 bytes each; for a state all are its index
//	37  from, to               leader time of the first and of the last entry, Unix ms
//	53  length of the payload  4 bytes
//	57  CRC-32C of the payload
//	61  check of the block before; for the first one: CRC-32C of the file's first line
//	65  check: CRC-32C of everything above
//
// Numbers are big-endian. Each check includes the one before, so it covers everything before it.
const blockHeader = 69

const blockMark = "qblk"

// maxPayload bounds the memory that a damaged or malicious file can ask for.
const maxPayload = 1 << 30

const (
	kindState   = 's'
	kindEntries = 'e'
)

// block is a block's header, and where it was found.
type block struct {
	kind                  byte
	entries, commands     int
	previous, first, last uint64
	from, to              int64
	length                int
	payloadSum            uint32
	before, check         uint32

	at int64 // of its first byte in the segment
}

func castagnoli(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// append writes the header of payload behind b, sets the check, and adds the payload.
func (k *block) append(b, payload []byte) []byte {
	k.length, k.payloadSum = len(payload), castagnoli(payload)
	start := len(b)
	b = append(append(b, blockMark...), k.kind)
	b = binary.BigEndian.AppendUint32(b, uint32(k.entries))
	b = binary.BigEndian.AppendUint32(b, uint32(k.commands))
	for _, v := range []uint64{k.previous, k.first, k.last, uint64(k.from), uint64(k.to)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(k.length))
	b = binary.BigEndian.AppendUint32(b, k.payloadSum)
	b = binary.BigEndian.AppendUint32(b, k.before)
	k.check = castagnoli(b[start:])
	b = binary.BigEndian.AppendUint32(b, k.check)
	return append(b, payload...)
}

// parseBlock reads a header. ok is false if b is not one.
func parseBlock(b []byte) (k block, ok bool) {
	if len(b) < blockHeader || string(b[:4]) != blockMark {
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
	return k, k.check == castagnoli(b[:65]) && k.length <= maxPayload && (k.kind == kindState || k.kind == kindEntries)
}

// end is where the next block begins.
func (k *block) end() int64 { return k.at + blockHeader + int64(k.length) }

var (
	// errDamaged: the bytes are not those that were written.
	errDamaged = errors.New("checksum mismatch")
	// errTorn: the file ends inside a block. Its writer was killed, or is writing it now.
	errTorn = errors.New("truncated block")
)

// damage is a place in a segment that cannot be read.
type damage struct {
	after uint64 // the last index before it
	at    int64
	err   error
}

func (d *damage) Error() string { return fmt.Sprintf("byte %d: %v", d.at, d.err) }
func (d *damage) Unwrap() error { return d.err }

// place is the end of a block, where the next one begins.
type place struct {
	at    int64
	check uint32 // 0: not known
	last  uint64 // index
}

// blocks visits the headers from a place on. For a damaged one it yields a *damage, and continues with
// the next valid one. After a *damage of errTorn there is nothing more.
func blocks(f io.ReaderAt, size int64, p place) iter.Seq2[block, error] {
	return func(yield func(block, error) bool) {
		head := make([]byte, blockHeader)
		for suspect := int64(0); p.at < size; {
			n, err := f.ReadAt(head[:min(blockHeader, size-p.at)], p.at)
			if err != nil && !errors.Is(err, io.EOF) {
				yield(block{}, err)
				return
			}
			k, ok := parseBlock(head[:n])
			k.at = p.at
			switch {
			case ok && k.end() > size, !ok && n < blockHeader:
				yield(block{}, &damage{p.last, p.at, errTorn})
				return
			case !ok:
				if !yield(block{}, &damage{p.last, p.at, errDamaged}) {
					return
				}
				if p.at, err = nextMark(f, p.at+1, size); err != nil {
					yield(block{}, err)
					return
				}
				p.check = 0
				continue
			case p.check != 0 && k.before != p.check:
				if !yield(block{}, &damage{p.last, suspect, errOrder}) { // this block itself is valid
					return
				}
			}
			if !yield(k, nil) {
				return
			}
			p, suspect = k.after(), k.at
		}
	}
}

// after returns the place behind k.
func (k *block) after() place { return place{k.end(), k.check, k.last} }

var errOrder = errors.New("the next block does not follow from the previous block")

// nextMark returns where the next valid header begins, at or after at. It returns size if there is none.
func nextMark(f io.ReaderAt, at, size int64) (int64, error) {
	const step = 64 << 10
	buf := make([]byte, step+blockHeader)
	for ; at < size; at += step {
		n, err := f.ReadAt(buf[:min(int64(len(buf)), size-at)], at)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		for i := 0; i < min(n, step); i++ {
			next := bytes.Index(buf[i:n], []byte(blockMark))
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

// payload reads what follows a header.
func (k *block) payload(f io.ReaderAt) ([]byte, error) {
	b := make([]byte, k.length)
	if _, err := f.ReadAt(b, k.at+blockHeader); err != nil {
		return nil, err
	}
	if castagnoli(b) != k.payloadSum {
		return nil, &damage{k.previous, k.at, errDamaged}
	}
	return b, nil
}
