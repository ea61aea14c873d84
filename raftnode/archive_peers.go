package raftnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/quorate/quorate/raftnode/archive"
)

// historyTimeout limits a request for archived data, so that a silent peer does not keep the others
// from being asked.
const historyTimeout = time.Minute

// A historyRequest requests the archived entries in the range (After, To], or the newest archived
// snapshot before To.
type historyRequest struct {
	After uint64 `json:"after"`
	To    uint64 `json:"to"`
}

// fetchSnapshot implements archive.Config.Earlier. It asks the peers in random order, which spreads
// the load and lets a later attempt avoid a corrupt snapshot.
func (h *archiver) fetchSnapshot(ctx context.Context, before uint64) ([]byte, error) {
	if h.r.ballast.FullSince.Load() != nil {
		return nil, errors.New("the disk is full")
	}
	var failures error
	ids := h.r.peerIDs()
	for _, i := range rand.Perm(len(ids)) {
		packed, err := h.callPeer(ctx, ids[i], "/v1/snapshot", historyRequest{To: before})
		if len(packed) > 0 {
			return packed, nil
		}
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("history of %s: %w", h.r.peers.nameOf(ids[i]), err))
		}
	}
	return nil, failures
}

func (h *archiver) fetchFromPeer(ctx context.Context, id string, after, to uint64) ([]archive.Record, error) {
	packed, err := h.callPeer(ctx, id, "/v1/history", historyRequest{after, to})
	if err != nil {
		return nil, err
	}
	return archive.Unpack(packed)
}

func (h *archiver) callPeer(ctx context.Context, id, path string, q historyRequest) ([]byte, error) {
	if h.r.port == nil {
		return nil, nil
	}
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	return h.r.port.Call(ctx, id, http.MethodPost, path, body)
}

func packEntries(a *archive.Reader, q historyRequest) []byte {
	return archive.Pack(a.Records(q.After+1, q.To), maxBackfillBytes)
}

func packSnapshot(a *archive.Reader, q historyRequest) []byte { return a.PackSnapshot(q.To) }

// handler serves another replica's historyRequest. The response is empty if this replica has no
// archive or its state has diverged from the majority; the caller then tries the next peer.
func (h *archiver) handler(pack func(*archive.Reader, historyRequest) []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var q historyRequest
		if err := json.NewDecoder(req.Body).Decode(&q); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if h.r.diverged.Load() == nil {
			_, _ = w.Write(h.served.read(h.dir, func(a *archive.Reader) []byte { return pack(a, q) }))
		}
	}
}

// A servedArchive keeps the archive open between the requests of peers. A new replica sends two for
// each segment, and opening the archive scans all segments.
type servedArchive struct {
	mu     sync.Mutex
	reader *archive.Reader
}

// read returns the result of pack for the archive in dir, or nil if that cannot be opened.
func (s *servedArchive) read(dir string, pack func(*archive.Reader) []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader == nil || s.reader.Refresh() != nil {
		reader, err := archive.OpenReader(dir)
		if err != nil {
			return nil
		}
		s.reader = reader
		time.AfterFunc(time.Minute, s.release)
	}
	return pack(s.reader)
}

func (s *servedArchive) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reader = nil
}
