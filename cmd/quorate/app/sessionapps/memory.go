// Package sessionapps remembers which applications have shown sessions, so that a drain waits for their users even
// if no session_timeout is set. Replicas learn from each other's reports, and keep the result in a file.
package sessionapps

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
)

const fileName = "sessions.json"

const (
	// retention is how long an application is remembered after its last session. It exceeds the assumed session
	// timeout by more than the resolution and any usual difference between clocks.
	retention = time.Hour
	// resolution is that of the stored times, so that steady traffic rarely changes the file.
	resolution = 10 * time.Minute
)

// Seen has the time at which each application last showed a session, in Unix seconds. The keys are those of
// route.Table.TakeSessionApplications.
type Seen = map[string]int64

// A Memory is one replica's knowledge of the applications with sessions.
type Memory struct {
	take func() []string // returns the applications that have shown a session since the last call
	path string
	log  *slog.Logger

	mu   sync.Mutex
	seen Seen
}

// Open returns the memory that is stored in a data directory. It is empty if the file cannot be read.
func Open(dataDir string, take func() []string, log *slog.Logger) *Memory {
	m := &Memory{take: take, path: filepath.Join(dataDir, fileName), log: log, seen: Seen{}}
	var stored Seen
	data, err := os.ReadFile(m.path)
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the list of applications with sessions", "file", m.path, "error", err)
	}
	m.Add(stored)
	return m
}

// Add includes what another replica has seen.
func (m *Memory) Add(other Seen) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, at := range other {
		m.seen[name] = max(m.seen[name], at)
	}
}

// Current returns the applications that have recently shown a session, including those of the latest responses.
func (m *Memory) Current() Seen {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	for _, name := range m.take() {
		m.seen[name] = max(m.seen[name], now.Truncate(resolution).Unix())
	}
	maps.DeleteFunc(m.seen, func(_ string, at int64) bool { return now.Sub(time.Unix(at, 0)) > retention })
	return maps.Clone(m.seen)
}

// Run adds the peers' reports and updates the file every second, and a last time when ctx is done. It holds no lock
// while it waits for the disk.
func (m *Memory) Run(ctx context.Context, peers func() []Seen) error {
	saved, isFailing := Seen{}, false
	for isLast := false; !isLast; {
		isLast = syncutil.Sleep(ctx, time.Second) != nil
		for _, other := range peers() {
			m.Add(other)
		}
		seen := m.Current()
		if maps.Equal(seen, saved) {
			continue
		}
		err := m.save(seen)
		if err == nil {
			saved = seen
		} else if !isFailing {
			m.log.Warn("cannot save the list of applications with sessions", "file", m.path, "error", err)
		}
		isFailing = err != nil
	}
	return nil
}

func (m *Memory) save(seen Seen) error {
	data, err := json.Marshal(seen)
	if err != nil {
		return err
	}
	return fsutil.WriteAtomically(m.path, data)
}
