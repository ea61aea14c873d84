package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// snapshotMagic starts a snapshot, which has this layout:
//
//	"quorate state\n"  schema version (2 bytes)
//	length (uvarint)  kind (1 byte)  canonical value      for each record
//	0                 state hash (16 bytes)  CRC-32C of all preceding bytes (4 bytes)
//
// Fixed-size numbers are big-endian. A snapshot is streamed one record at a time.
const snapshotMagic = "quorate state\n"

// ErrSnapshot means that the data is not a snapshot or is truncated.
var ErrSnapshot = errors.New("not a valid state snapshot")

// WriteSnapshot writes all of s to w. It can run concurrently with Apply, because s is immutable.
func (s *State) WriteSnapshot(w io.Writer) error {
	crc := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	out := bufio.NewWriterSize(w, 64<<10)
	both := io.MultiWriter(out, crc)

	head := binary.BigEndian.AppendUint16([]byte(snapshotMagic), s.Schema())
	_, err := both.Write(head)
	s.eachRecord(func(kind byte, _ string, value func(*canonical.Writer)) {
		if err == nil {
			err = writeFrame(both, kind, value)
		}
	})
	if err == nil {
		h := s.Hash()
		_, err = both.Write(append([]byte{0}, h[:]...))
	}
	if err == nil {
		_, err = out.Write(binary.BigEndian.AppendUint32(nil, crc.Sum32()))
	}
	if err == nil {
		err = out.Flush()
	}
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

func writeFrame(out io.Writer, kind byte, value func(*canonical.Writer)) error {
	w := getScratch()
	defer scratchPool.Put(w)
	value(w)
	head := append(binary.AppendUvarint(nil, uint64(len(w.Buffer)+1)), kind)
	if _, err := out.Write(head); err != nil {
		return err
	}
	_, err := out.Write(w.Buffer)
	return err
}

// ReadSnapshot reads what WriteSnapshot wrote, and may read beyond its end. It returns ErrSnapshot if the input is
// not a snapshot or is truncated, ErrChecksum if it is corrupt, and ErrSchema if a newer version wrote it.
func ReadSnapshot(r io.Reader) (*State, error) {
	s, err := readSnapshot(newChecksumReader(r))
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("unexpected end of data: %w", ErrSnapshot)
	}
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	return s, nil
}

func readSnapshot(in *checksumReader) (*State, error) {
	head := make([]byte, len(snapshotMagic)+2)
	if _, err := io.ReadFull(in, head); err != nil {
		return nil, err
	}
	if string(head[:len(snapshotMagic)]) != snapshotMagic {
		return nil, fmt.Errorf("unexpected header %q: %w", head[:len(snapshotMagic)], ErrSnapshot)
	}
	if v := binary.BigEndian.Uint16(head[len(snapshotMagic):]); !isSupportedSchema(v) {
		return nil, fmt.Errorf("schema version %d (this binary supports up to %d): %w", v, SchemaVersion, ErrSchema)
	}
	s, err := readRecords(in)
	if err != nil {
		return nil, err
	}
	var want Hash
	if _, err := io.ReadFull(in, want[:]); err != nil {
		return nil, err
	}
	sum := in.sum
	var crc [4]byte
	if _, err := io.ReadFull(in, crc[:]); err != nil {
		return nil, err
	}
	if binary.BigEndian.Uint32(crc[:]) != sum {
		return nil, ErrChecksum
	}
	if s.Hash() != want {
		return nil, fmt.Errorf("computed state hash %s, recorded %s: %w", s.Hash(), want, ErrChecksum)
	}
	return s, nil
}

// readRecords reads records up to the zero length that terminates them.
func readRecords(in *checksumReader) (*State, error) {
	s := New()
	var frame bytes.Buffer
	for {
		n, err := binary.ReadUvarint(in)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			return s.freeze(), nil
		}
		// Do not preallocate n bytes, because a corrupt length can be huge. The buffer grows as
		// data arrives.
		frame.Reset()
		if _, err := io.CopyN(&frame, in, int64(min(n, 1<<62))); err != nil {
			return nil, err
		}
		kind, value := frame.Bytes()[0], frame.Bytes()[1:]
		if err := s.readRecord(kind, value); err != nil {
			return nil, fmt.Errorf("record of kind %q: %w", kind, err)
		}
	}
}

func (s *State) readRecord(kind byte, value []byte) error {
	switch kind {
	case kindCluster:
		return decodeRecord(value, (*cluster).read, func(c *cluster) { s.putCluster(*c) })
	case kindTime:
		return decodeRecord(value, func(t *int64, r *canonical.Reader) { *t = r.Int() }, func(t *int64) { s.putTime(*t) })
	case kindSettings:
		return decodeRecord(value, (*Settings).read, func(v *Settings) { s.putSettings(*v) })
	case kindBalancer:
		return decodeRecord(value, (*Balancer).read, s.putBalancer)
	case kindNode:
		return decodeRecord(value, (*Node).read, s.putNode)
	case kindIntent:
		return decodeRecord(value, (*Intent).read, s.putIntent)
	case kindTombstone:
		return decodeRecord(value, (*domainTombstone).read, s.putTombstone)
	case kindBarred:
		return decodeRecord(value, func(id *string, r *canonical.Reader) { *id = r.Str() }, func(id *string) { s.putBarred(*id) })
	case kindApps:
		return decodeRecord(value, readApps, func(list *[]AppHold) { s.putApps(*list) })
	case kindFloating:
		return decodeRecord(value, readFloatingHolders, func(list *[]FloatingIP) { s.putFloatingHolders(*list) })
	case kindOutage:
		return decodeRecord(value, (*Outage).read, func(o *Outage) { s.putOutages(o) })
	case kindDepartures:
		if s.Schema() >= departuresSchema {
			return decodeRecord(value, readDepartures, func(l *departureList) { s.putDepartures(l.worker(), *l) })
		}
	case kindACME:
		return decodeRecord(value, (*ACMERecord).read, s.putACMERecord)
	case kindRollout:
		return decodeRecord(value, (*Rollout).read, s.putRollout)
	case kindLiveVersion:
		return decodeRecord(value, (*LiveVersion).read, s.putLiveVersion)
	case kindLostDomain:
		return decodeRecord(value, (*lostDomain).read, s.putLostDomain)
	case kindRoll:
		return decodeRecord(value, (*Roll).read, s.putRoll)
	case kindToken:
		return decodeRecord(value, (*Token).read, s.putToken)
	case kindHost:
		return decodeRecord(value, func(name *string, r *canonical.Reader) { *name = r.Str() }, func(name *string) { s.putHost(*name) })
	case kindPurges:
		if s.Schema() >= cacheSchema {
			return s.readPurges(value)
		}
	case kindOutcome:
		return decodeRecord(value, (*outcome).read, s.putOutcome)
	}
	return canonical.ErrNotCanonical
}

func decodeRecord[T any](value []byte, read func(*T, *canonical.Reader), put func(*T)) error {
	v := new(T)
	if err := canonical.DecodeExactly(value, func(r *canonical.Reader) { read(v, r) }); err != nil {
		return err
	}
	put(v)
	return nil
}

// A checksumReader computes the CRC-32C of the bytes read through it.
type checksumReader struct {
	in  *bufio.Reader
	sum uint32
}

func newChecksumReader(r io.Reader) *checksumReader {
	return &checksumReader{in: bufio.NewReaderSize(r, 64<<10)}
}

func (r *checksumReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	r.sum = crc32.Update(r.sum, crc32.MakeTable(crc32.Castagnoli), b[:n])
	return n, err
}

func (r *checksumReader) ReadByte() (byte, error) {
	b, err := r.in.ReadByte()
	if err == nil {
		r.sum = crc32.Update(r.sum, crc32.MakeTable(crc32.Castagnoli), []byte{b})
	}
	return b, err
}
