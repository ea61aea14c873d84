package logstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
)

// bbolt's pages have no checksum, so nobody would notice a flipped bit in a term or a vote. Therefore
// every entry and every value of the stable store has a CRC32C here. That of an entry is in Extensions,
// a field that raft leaves to layers like this one. It never leaves this replica. Entries and values
// of earlier versions have no checksum and are accepted without one.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// withSum returns a copy of l that carries its checksum.
func withSum(l *raft.Log) *raft.Log {
	c := *l
	c.Extensions = binary.BigEndian.AppendUint32(nil, sumOf(l))
	return &c
}

// takeSum checks the entry that was read for index, and removes its checksum.
func takeSum(l *raft.Log, index uint64) error {
	good := l.Index == index
	switch {
	case len(l.Extensions) == 4:
		good = good && binary.BigEndian.Uint32(l.Extensions) == sumOf(l)
	case len(l.Extensions) != 0:
		good = false
	case l.Type == raft.LogCommand: // of an earlier version, or a bit has flipped in the name of that field
		_, err := fsm.DecodeEntry(l.Data)
		good = good && !errors.Is(err, fsm.ErrChecksum)
	}
	if !good {
		return fmt.Errorf("entry %d: %w: checksum mismatch", index, ErrDamaged)
	}
	l.Extensions = nil
	return nil
}

func sumOf(l *raft.Log) uint32 {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	return crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, l.Data)
}

// valueWithSum returns what the stable store keeps for a key.
func valueWithSum(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return binary.BigEndian.AppendUint32(append([]byte{}, value...), sum)
}

// takeValueSum returns the value that valueWithSum was given.
func takeValueSum(key, kept []byte) ([]byte, error) {
	if n := len(kept) - 4; n >= 0 && string(valueWithSum(key, kept[:n])) == string(kept) {
		return kept[:n], nil
	}
	if len(kept) == 8 || len(kept) == 36 { // a term or an id, of an earlier version
		return kept, nil
	}
	return nil, fmt.Errorf("%s: %w: checksum mismatch", key, ErrDamaged)
}
