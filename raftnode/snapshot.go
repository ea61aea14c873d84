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
	"github.com/quorate/quorate/internal/base/planted"
)

// machineSnapshot is the content of a snapshot: a header and the state. The header has index and
// term of the last command, because raft does not tell them to Restore.
type machineSnapshot struct{ Applied }

// snapshotHeader is "qsn1", index and term as 8 bytes each, big endian, and the CRC32C
// of these 20 bytes.
const snapshotHeader = 24

const snapshotMagic = "qsn1"

// Persist implements raft.FSMSnapshot.
func (s machineSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := writeSnapshot(sink, s.Applied); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

// savedSnapshot notes in the machine that it was saved.
type savedSnapshot struct {
	machineSnapshot
	m *machine
}

// Persist implements raft.FSMSnapshot.
func (s savedSnapshot) Persist(sink raft.SnapshotSink) error {
	err := s.machineSnapshot.Persist(sink)
	if err == nil {
		s.m.saved.Store(s.Index)
	}
	return err
}

// Release implements raft.FSMSnapshot.
func (machineSnapshot) Release() {}

func writeSnapshot(w io.Writer, a Applied) error {
	b := append(make([]byte, 0, snapshotHeader), snapshotMagic...)
	b = binary.BigEndian.AppendUint64(b, a.Index)
	b = binary.BigEndian.AppendUint64(b, a.Term)
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
	if _, err := w.Write(b); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return planted.Snapshot(a.State).WriteSnapshot(w)
}

func readSnapshot(r io.Reader) (Applied, error) {
	b := make([]byte, snapshotHeader)
	if _, err := io.ReadFull(r, b); err != nil {
		return Applied{}, fmt.Errorf("read snapshot: %w", err)
	}
	body, sum := b[:snapshotHeader-4], binary.BigEndian.Uint32(b[snapshotHeader-4:])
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

// Write writes a as raft/snapshots has it: its place in the log, then the state, each with a
// checksum. See docs/decisions/0020-snapshot-header.md.
func (a Applied) Write(w io.Writer) error { return writeSnapshot(w, a) }

// ReadApplied reads what Write has written. It also reads a state.bin of raft/snapshots.
func ReadApplied(r io.Reader) (Applied, error) { return readSnapshot(r) }
