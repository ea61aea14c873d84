//go:build check

package growth

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// loadInterval is how often the load factor of each worker changes.
const loadInterval = 10 * time.Minute

// writeEntries moves the log entries of the stopped replica to the start of the history, and continues them
// with changes of load factors. It returns the index of the last entry that it has moved.
func (c *cluster) writeEntries(replicaID string) (lastMoved uint64) {
	dir := filepath.Join(c.Replicas[0].Dir, "archive")
	original := filepath.Join(c.Dir, "original")
	c.Must(os.Rename(dir, original))
	reader, err := archive.OpenReader(original)
	c.Must(err)

	now := raftnode.Applied{State: fsm.New()}
	var w *archive.Writer
	flush := func() { // a Writer drops what exceeds its queue
		stopped, stop := context.WithCancel(context.Background())
		stop()
		c.Must(w.Run(stopped))
		w = nil
	}
	add := func(index uint64, e fsm.Entry) {
		after, results, err := fsm.Apply(now.State, e)
		c.Must(err)
		if w == nil {
			w = archive.New(archive.Config{Dir: dir, Replica: "lb1"})
		}
		w.Append(archive.Record{Index: index, Term: now.Term, Previous: now.Index, Entry: e, Results: results}, now.State, after)
		now.Index = index
		now.State = after
		if index%10_000 == 0 {
			flush()
		}
	}
	for r, err := range reader.Records(1, 0) {
		c.Must(err)
		now.Term = r.Term
		r.Entry.Time = c.start.UnixMilli()
		add(r.Index, r.Entry)
	}
	lastMoved = now.Index
	workers := c.teams * workersPerTeam
	step := loadInterval / time.Duration(workers)
	for at, n := c.start.Add(step), 0; time.Since(at) > time.Minute; at, n = at.Add(step), n+1 {
		route := workerOf(n%c.teams, n/c.teams%workersPerTeam)
		status := fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Replica: "lb1", Source: "127.0.0.1", Route: fsm.JVMRoute(route), Load: 1 + rand.IntN(100)}
		add(now.Index+1, fsm.Entry{Schema: now.State.Schema(), Time: at.UnixMilli(), Commands: []fsm.Command{status}})
	}
	if w != nil {
		flush()
	}
	c.writeSnapshot(replicaID, now)
	return lastMoved
}

// writeSnapshot makes the replica continue from a state.
func (c *cluster) writeSnapshot(replicaID string, now raftnode.Applied) {
	store, err := raft.NewFileSnapshotStore(filepath.Join(c.Replicas[0].Dir, "raft"), 1, io.Discard)
	c.Must(err)
	address, transport := raft.NewInmemTransport(raft.ServerAddress(replicaID))
	members := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(replicaID), Address: address}}}
	sink, err := store.Create(raft.SnapshotVersionMax, now.Index, now.Term, members, now.Index, transport)
	c.Must(err)
	c.Must(now.Write(sink))
	c.Must(sink.Close())
}

// writeObservations writes the files of three replicas on which every application has requests in every
// minute. A Store would take minutes to encode them, so it only compresses them.
func (c *cluster) writeObservations(index uint64) {
	dataDir := c.Replicas[0].Dir
	dir := filepath.Join(dataDir, observation.DirName)
	c.Must(os.RemoveAll(dir))
	c.Must(os.Mkdir(dir, 0o700))
	store := observation.NewStore(dataDir, "lb1", observation.Retention{}, slog.New(slog.DiscardHandler))
	minutesPerFile := min(60, 10_000/(c.teams*c.sitesPerTeam)) // as with a Store
	span := time.Duration(minutesPerFile) * time.Minute
	counts := c.randomCounts(minutesPerFile)
	leader := fmt.Sprintf(`{"t":%d,"index":%d,"op":"LEADER","peer":"lb1","term":1}`, c.start.UnixMilli(), index)
	table := crc32.MakeTable(crc32.Castagnoli)
	var content bytes.Buffer
	var text []byte
	for start := c.start; time.Since(start) > span; start = start.Add(span) {
		for replica := 1; replica <= 3; replica++ {
			content.Reset()
			for offset := time.Duration(0); offset < span; offset += 5 * time.Second {
				at := start.Add(offset)
				text = fmt.Appendf(text[:0], `{"t":%d`, at.UnixMilli())
				if offset%(5*time.Minute) == 0 {
					text = fmt.Appendf(text, `,"checkpoint":{"version":1,"replica":"lb%d","open":[%s]}`, replica, leader)
				}
				if at.Second() == 55 {
					text = fmt.Appendf(text, `,"traffic":%s,"minute":%d`, counts[offset/time.Minute], at.Truncate(time.Minute).UnixMilli())
				}
				text = append(text, '}')
				fmt.Fprintf(&content, "%08x %s\n", crc32.Checksum(text, table), text)
			}
			c.Must(os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d-%08x.obs", start.UnixMilli(), replica)), content.Bytes(), 0o600))
		}
		if start.Sub(c.start)%(12*time.Hour) == 0 { // limits the disk space
			c.Must(store.Tidy(time.Now()))
		}
	}
	c.Must(store.Tidy(time.Now()))
}

// randomCounts returns the JSON text of all applications' counts, for some minutes.
func (c *cluster) randomCounts(minutes int) (texts [][]byte) {
	for range minutes {
		var list []observation.Traffic
		for n := range c.teams * c.sitesPerTeam {
			latency := []uint64{rand.Uint64N(20), 50 + rand.Uint64N(200), rand.Uint64N(50), 1 + rand.Uint64N(5)}
			t := observation.Traffic{Host: hostOf(n/c.sitesPerTeam, n%c.sitesPerTeam), Context: "/", Latency: latency}
			t.Requests = latency[0] + latency[1] + latency[2] + latency[3]
			t.Outcomes[outcome.Served] = t.Requests
			list = append(list, t)
		}
		text, err := json.Marshal(list)
		c.Must(err)
		texts = append(texts, text)
	}
	return texts
}
