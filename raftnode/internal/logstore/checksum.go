package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
)

// bbolt's data pages have no checksums, so a flipped bit in a term or a vote would go undetected.
// The Store therefore adds a CRC32C to every log entry and every value in the stable store. An
// entry's checksum is kept in Extensions, a field that Raft reserves for middleware, and is
// stripped on reading so that it is never replicated. Entries and values written by older versions
// have no checksum and are accepted without one.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// withChecksum returns a copy of l that carries its checksum.
func withChecksum(l *raft.Log) *raft.Log {
	c := *l
	c.Extensions = binary.BigEndian.AppendUint32(nil, entryChecksum(l))
	return &c
}

// verifyAndStripChecksum verifies that l is the intact entry at index, and removes its checksum.
func verifyAndStripChecksum(l *raft.Log, index uint64) error {
	good := l.Index == index
	switch {
	case len(l.Extensions) == 4:
		good = good && binary.BigEndian.Uint32(l.Extensions) == entryChecksum(l)
	case len(l.Extensions) != 0:
		good = false
	// The entry has no checksum: either an older version wrote it, or corruption hid its Extensions
	// field. Fall back to the checksum inside the command data.
	case l.Type == raft.LogCommand:
		_, err := fsm.DecodeEntry(l.Data)
		good = good && !errors.Is(err, fsm.ErrChecksum)
	}
	if !good {
		return fmt.Errorf("entry %d: %w: checksum mismatch", index, ErrDamaged)
	}
	l.Extensions = nil
	return nil
}

func entryChecksum(l *raft.Log) uint32 {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	return crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, l.Data)
}

// valueWithChecksum returns value followed by a checksum of key and value.
func valueWithChecksum(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return binary.BigEndian.AppendUint32(append([]byte{}, value...), sum)
}

// verifyValueChecksum verifies the output of valueWithChecksum and returns the original value.
func verifyValueChecksum(key, kept []byte) ([]byte, error) {
	if n := len(kept) - 4; n >= 0 && string(valueWithChecksum(key, kept[:n])) == string(kept) {
		return kept[:n], nil
	}
	if len(kept) == 8 || len(kept) == 36 { // older versions stored a term (8 bytes) or a replica ID (36 bytes) without a checksum
		return kept, nil
	}
	return nil, fmt.Errorf("%s: %w: checksum mismatch", key, ErrDamaged)
}
