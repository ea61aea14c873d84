package raftnode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/planted"
)

// An fsmSnapshot is the content of a snapshot: a header followed by the state. The header holds the
// index and term of the last command, because Raft does not pass them to Restore.
type fsmSnapshot struct{ Applied }

// snapshotHeaderSize is the size of the header: the magic "qsn1", the index and the term (8 bytes
// each, big-endian), and the CRC32C of those 20 bytes.
const snapshotHeaderSize = 24

const snapshotMagic = "qsn1"

// Persist implements raft.FSMSnapshot.
func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := writeSnapshot(sink, s.Applied); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

// A savedSnapshot is an fsmSnapshot that records its index in the raftFSM once it is persisted.
type savedSnapshot struct {
	fsmSnapshot
	m *raftFSM
}

// Persist implements raft.FSMSnapshot.
func (s savedSnapshot) Persist(sink raft.SnapshotSink) error {
	err := s.fsmSnapshot.Persist(sink)
	if err == nil {
		s.m.saved.Store(s.Index)
	}
	return err
}

// Release implements raft.FSMSnapshot.
func (fsmSnapshot) Release() {}

func writeSnapshot(w io.Writer, a Applied) error {
	b := append(make([]byte, 0, snapshotHeaderSize), snapshotMagic...)
	b = binary.BigEndian.AppendUint64(b, a.Index)
	b = binary.BigEndian.AppendUint64(b, a.Term)
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
	if _, err := w.Write(b); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return planted.Snapshot(a.State).WriteSnapshot(w)
}

func readSnapshot(r io.Reader) (Applied, error) {
	b := make([]byte, snapshotHeaderSize)
	if _, err := io.ReadFull(r, b); err != nil {
		return Applied{}, fmt.Errorf("read snapshot: %w", err)
	}
	body := b[:snapshotHeaderSize-4]
	sum := binary.BigEndian.Uint32(b[snapshotHeaderSize-4:])
	if string(b[:4]) != snapshotMagic || crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != sum {
		return Applied{}, errors.New("read snapshot: header: checksum mismatch")
	}
	state, err := fsm.ReadSnapshot(r)
	if err != nil {
		return Applied{}, err
	}
	return Applied{
		Index: binary.BigEndian.Uint64(b[4:]),
		Term:  binary.BigEndian.Uint64(b[12:]),
		At:    time.Now(),
		State: state,
	}, nil
}

// Write writes the applied state in the format of the files in raft/snapshots: the log position,
// then the state, each with a checksum. See docs/decisions/0020-snapshot-header.md.
func (a Applied) Write(w io.Writer) error { return writeSnapshot(w, a) }

// ReadApplied reads the output of Applied.Write, or a state.bin file from raft/snapshots.
func ReadApplied(r io.Reader) (Applied, error) { return readSnapshot(r) }
