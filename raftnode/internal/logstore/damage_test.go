package logstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/testkit"
	"github.com/quorate/quorate/test/testenv"
)

// Flipped bits in log.db are either detected or leave the log's content unchanged. They never crash
// the replica's process.
func TestFlippedBits(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	flippedBits(t, 40/testkit.Slowdown)
}

func flippedBits(t *testing.T, seeds int) {
	for _, closed := range []bool{true, false} { // test both a cleanly closed log and one left by a crash
		t.Run(fmt.Sprintf("closed=%v", closed), func(t *testing.T) {
			log := writtenLog(t, t.TempDir(), closed)
			found, harmless := 0, 0
			for seed := range seeds {
				rnd := rand.New(rand.NewPCG(uint64(seed), 0))
				dir := t.TempDir()
				log.put(t, dir)
				db := bytes.Clone(log.db)
				flips := 1 + rnd.IntN(4)
				for range flips {
					db[rnd.IntN(len(db))] ^= 1 << rnd.IntN(8)
				}
				if err := os.WriteFile(filepath.Join(dir, "raft", "log.db"), db, 0o600); err != nil {
					t.Fatal(err)
				}
				got, err := log.read(dir)
				switch {
				case errors.Is(err, ErrDamaged):
					found++
				case err != nil:
					t.Errorf("seed %d: %v", seed, err)
				case got != log.content:
					t.Errorf("seed %d: %d flipped bits, another log and no error", seed, flips)
				default:
					harmless++
				}
			}
			t.Logf("figure: bits flipped in a log of %d bytes, closed in order %v: %d runs, %d found, %d harmless", len(log.db), closed, seeds, found, harmless)
			if found == 0 {
				t.Error("no damage was found at all")
			}
		})
	}
}

// A flipped bit in a page's overflow count must not exhaust the host's memory.
func TestEndlessPage(t *testing.T) {
	t.Parallel()
	log := writtenLog(t, t.TempDir(), true)
	const size, flags, overflow = 4096, 8, 12
	found := 0 // corruptions detected; those in free pages are not, because bbolt never reads them
	for at := 2 * size; at < len(log.db) && found < 2; at += size {
		if kind := binary.LittleEndian.Uint16(log.db[at+flags:]); kind != 1 && kind != 2 { // skip all but branch (1) and leaf (2) pages
			continue
		}
		damaged := log
		damaged.db = bytes.Clone(log.db)
		damaged.db[at+overflow+3] ^= 0x80
		dir := t.TempDir()
		damaged.put(t, dir)
		cmd := testkit.Child("check-log", filepath.Join(dir, "raft", "log.db"), "true")
		if cmd.Run() != nil {
			found++
		}
		if peak := testenv.PeakMemory(cmd.ProcessState); runtime.GOOS == "linux" && peak > 1<<20 {
			t.Errorf("page %d: the check took %d MiB", at/size, peak>>10)
		}
	}
	if found == 0 {
		t.Error("no damage was found")
	}
}

// workerEntry returns the data of a log entry that registers a worker.
func workerEntry(t *testing.T, index uint64) []byte {
	t.Helper()
	b, err := fsm.EncodeEntry(fsm.Entry{Schema: fsm.SchemaVersion, Time: int64(index), Commands: []fsm.Command{{
		Op: fsm.OpConfig, Origin: fsm.FromWorker, Source: "10.0.0.1", Route: fsm.JVMRoute(fmt.Sprint("w", index)),
		Config: &fsm.NodeConfig{Balancer: "prod", Type: "http", Host: "10.0.0.1", Port: int(index), Cookie: "JSESSIONID", PathParam: "jsessionid"},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// testLog is a copy of a log's files, which a test can write and damage many times.
type testLog struct {
	db, mark []byte
	content  string
}

// writtenLog returns a log with entries from three terms, a truncated tail, and votes.
func writtenLog(t *testing.T, dir string, closed bool) testLog {
	s := openTestStore(t, dir)
	do := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	payload := func(first, last, term uint64) []*raft.Log {
		logs := entries(first, last, term)
		for _, l := range logs {
			l.Data = workerEntry(t, l.Index)
		}
		return logs
	}
	do(s.SetUint64([]byte("CurrentTerm"), 7))
	do(s.SetUint64([]byte("LastVoteTerm"), 7))
	do(s.Set([]byte("LastVoteCand"), []byte("8b0e4c1a-0000-4000-8000-000000000000")))
	for i := uint64(1); i < 400; i += 10 {
		do(s.StoreLogs(payload(i, i+9, 1)))
	}
	do(s.DeleteRange(1, 50))
	do(s.StoreLogs(payload(380, 420, 2)))
	for i := uint64(421); i < 450; i++ {
		do(s.StoreLogs(payload(i, i, 7)))
	}
	if closed {
		do(s.Close())
	}
	var l testLog
	var err error
	l.db, err = os.ReadFile(filepath.Join(dir, "raft", "log.db"))
	do(err)
	l.mark, err = os.ReadFile(filepath.Join(dir, "raft", "log.mark"))
	do(err)
	whole := t.TempDir()
	l.put(t, whole)
	l.content, err = l.read(whole)
	do(err)
	return l
}

func (l testLog) put(t *testing.T, dir string) {
	err := errors.Join(os.MkdirAll(filepath.Join(dir, "raft"), 0o700),
		os.WriteFile(filepath.Join(dir, "raft", "log.db"), l.db, 0o600),
		os.WriteFile(filepath.Join(dir, "raft", "log.mark"), l.mark, 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

// read opens the log as a replica does and returns everything in it.
func (l testLog) read(dir string) (string, error) {
	s, err := Open(Config{Dir: dir, Check: checkLogInChild})
	if err != nil {
		return "", err
	}
	defer s.Close()
	var all strings.Builder
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand"} {
		v, err := s.Get([]byte(key))
		if err != nil && err.Error() != "not found" {
			return "", err
		}
		fmt.Fprintf(&all, "%s %x\n", key, v)
	}
	e := s.getExtent()
	for i := e.first; i <= e.last; i++ {
		var l raft.Log
		if err := s.GetLog(i, &l); err != nil {
			return "", err
		}
		fmt.Fprintf(&all, "%d %d %d %x\n", l.Index, l.Term, l.Type, sha256.Sum256(l.Data))
	}
	return all.String(), nil
}

// Flipped bits in a snapshot's data, metadata or checksum are either detected or leave the snapshot
// unchanged.
func TestFlippedBitsInSnapshots(t *testing.T) {
	const runs = 400
	dir := t.TempDir()
	store := func() *snapshotStore {
		s, err := openSnapshots(dir, 2, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	members := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b", Suffrage: raft.Nonvoter}}}
	_, transport := raft.NewInmemTransport("a")
	sink, err := store().Create(raft.SnapshotVersionMax, 812, 7, members, 3, transport)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write(workerEntry(t, 812)); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	read := func() string {
		meta, r, err := store().Open(sink.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		content, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%+v %x", *meta, content)
	}
	whole, found := read(), 0
	files, err := filepath.Glob(filepath.Join(dir, "snapshots", sink.ID(), "*"))
	if err != nil || len(files) != 3 {
		t.Fatalf("%q, %v", files, err)
	}
	for seed := range runs {
		rnd := rand.New(rand.NewPCG(uint64(seed), 0))
		file := files[rnd.IntN(len(files))]
		was, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		hurt := bytes.Clone(was)
		for range 1 + rnd.IntN(4) {
			hurt[rnd.IntN(len(hurt))] ^= 1 << rnd.IntN(8)
		}
		if err := os.WriteFile(file, hurt, 0o600); err != nil {
			t.Fatal(err)
		}
		bad, err := store().findDamaged()
		switch {
		case err != nil:
			t.Errorf("seed %d, %s: %v", seed, filepath.Base(file), err)
		case len(bad) > 0:
			found++
			if bad[0].id != sink.ID() || bad[0].end != (position{index: 812, term: 7}) {
				t.Errorf("seed %d: %+v", seed, bad)
			}
		case read() != whole:
			t.Errorf("seed %d, %s: another snapshot and no error", seed, filepath.Base(file))
		}
		if err := os.WriteFile(file, was, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("figure: bits flipped in a snapshot: %d runs, %d found, the rest harmless", runs, found)
	if found < runs*9/10 {
		t.Error("it does not look")
	}
}

// meta.sum is not synced, so a power failure can leave it incomplete. That must not invalidate the
// snapshot, which is synced and may hold the only copy of compacted entries.
func TestSnapshotAfterPowerCut(t *testing.T) {
	s, err := openSnapshots(t.TempDir(), 2, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	_, transport := raft.NewInmemTransport("a")
	sink, err := s.Create(raft.SnapshotVersionMax, 812, 7, raft.Configuration{}, 3, transport)
	if err == nil {
		err = sink.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	file := s.sumFile(sink.ID())
	sum, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	left := [][]byte{make([]byte, len(sum)), append(bytes.Clone(sum[:4]), make([]byte, len(sum)-4)...)}
	for n := range sum {
		left = append(left, sum[:n])
	}
	for _, part := range left {
		if err := os.WriteFile(file, part, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := s.verifySnapshot(sink.ID()); err != nil {
			t.Errorf("%q is left of %q: %v", part, sum, err)
		}
	}
}
