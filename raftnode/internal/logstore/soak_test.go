//go:build soak

package logstore

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/fsm"
)

// Simulates a week in which 200 workers each write a new load factor every 10 s, with snapshots and
// log compaction at the default settings.
func TestSoakStatusForAWeek(t *testing.T) { statusFor(t, 200*6*60*24*7) }

func TestSoakFlippedBits(t *testing.T) { flippedBits(t, 3000) }

func statusFor(t *testing.T, entries int) {
	const workers, period = 200, 10 // the period is in seconds
	const threshold, trail = 8192, 100_000
	path := filepath.Join(t.TempDir(), "log.db")
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, NoSync: true, // skip fsync for speed; this test simulates no crash
		BoltOptions: &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, NoGrowSync: true}})
	if err != nil {
		t.Fatal(err)
	}
	snapshots := raft.NewInmemSnapshotStore()
	s, err := newStore(bolt, snapshots, Config{Cache: 512})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var second []*raft.Log // the entries of one simulated second
	for i := 1; i <= entries; i++ {
		c := fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Source: "127.0.0.1", Replica: "lb1.example.com",
			Route: fsm.JVMRoute("app-" + string(rune('a'+i%26)) + "-production"), Load: i % 101}
		data, err := fsm.EncodeEntry(fsm.Entry{Schema: fsm.SchemaVersion, Time: 1_700_000_000_000 + int64(i)*1000*period/workers, Commands: []fsm.Command{c}})
		if err != nil {
			t.Fatal(err)
		}
		second = append(second, &raft.Log{Index: uint64(i), Term: 1, Type: raft.LogCommand, Data: data})
		if len(second) < workers/period {
			continue
		}
		if err := s.StoreLogs(second); err != nil {
			t.Fatal(err)
		}
		second = nil
		if i%(threshold/workers*workers) == 0 {
			createSnapshot(t, snapshots, uint64(i), 1)
			if first, _ := s.FirstIndex(); i-trail >= int(first) {
				if err := s.DeleteRange(first, uint64(i-trail)); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("figure: %d STATUS of %d workers, %.1f days: log.db has %d MiB", entries, workers, float64(entries*period/workers)/86400, info.Size()>>20)
	if info.Size() > 150<<20 {
		t.Errorf("log.db has %d bytes", info.Size())
	}
}
