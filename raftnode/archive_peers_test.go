package raftnode

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

func TestFailedFetchNamesThePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secrets := []Secret{NewSecret()}
		var status atomic.Int32
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		r, network := idleReplica(time.Now(), "lb2"), memnet.New(time.Millisecond).Process("127.0.0.1")
		open := func(id string) *transport.Port {
			creds, err := NewCredentials(id, secrets)
			if err != nil {
				t.Fatal(err)
			}
			port, err := transport.Open(transport.Config{
				Self: func() transport.Hello {
					return transport.Hello{ID: id, Name: id, Version: "1.0.0", Schema: fsm.SchemaVersion}
				},
				Network: network, Listen: "127.0.0.1:0", Creds: creds, Lookup: r.peers.lookupAddress,
				Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }),
			})
			if err != nil {
				t.Fatal(err)
			}
			running.Go(func() { port.Run(t.Context()) })
			return port
		}
		r.port, r.peers.known["lb2"].address = open("lb1"), open("lb2").Addr().String()
		h := &archiver{r: r}
		for _, code := range []int32{http.StatusNotFound, http.StatusInternalServerError} {
			status.Store(code)
			_, err := h.fetchSnapshot(t.Context(), 9)
			if !strings.HasPrefix(fmt.Sprint(err), "history of lb2: ") {
				t.Errorf("status %d: %v", code, err)
			}
			if _, err := h.fetchFromPeer(t.Context(), "lb2", 0, 9); err == nil {
				t.Errorf("status %d: entries were fetched without an error", code)
			}
		}
	})
}

func TestNoSnapshotIsFetchedWithoutAClusterPortOrDiskSpace(t *testing.T) {
	now := time.Now()
	h := &archiver{r: idleReplica(now, "lb2")}
	if packed, err := h.fetchSnapshot(t.Context(), 9); packed != nil || err != nil {
		t.Errorf("without a port: %q, %v", packed, err)
	}
	h.r.ballast.FullSince.Store(&now)
	if _, err := h.fetchSnapshot(t.Context(), 9); fmt.Sprint(err) != "the disk is full" {
		t.Errorf("with a full disk: %v", err)
	}
}

func TestMalformedHistoryRequestIsRejected(t *testing.T) {
	w := httptest.NewRecorder()
	new(archiver).handler(packEntries)(w, httptest.NewRequest(http.MethodPost, "/v1/history", strings.NewReader("{")))
	if w.Code != http.StatusBadRequest || w.Body.String() != "unexpected EOF\n" {
		t.Errorf("got %d %q", w.Code, w.Body)
	}
}

func TestServedArchiveIsReleasedAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		r := c.start("lb1")
		c.awaitReady(r)
		c.stop(r)
		h := r.archiver
		h.handler(packEntries)(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/v1/history", strings.NewReader(`{"to":9}`)))
		for _, want := range []bool{true, false} {
			h.served.mu.Lock()
			if got := h.served.reader != nil; got != want {
				t.Errorf("open=%t, want %t", got, want)
			}
			h.served.mu.Unlock()
			time.Sleep(time.Minute + time.Second)
		}
	})
}
