package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/test/clitest"
)

// serveMembers serves a status in which lb3 is down, and counts the removals.
func serveMembers(t *testing.T) (addr string, removals *atomic.Int32) {
	status := sampleStatus()
	status.Replicas[2].Reachable = false
	removals = new(atomic.Int32)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			removals.Add(1)
			w.Write([]byte("{}"))
			return
		}
		json.NewEncoder(w).Encode(status)
	}))
	t.Cleanup(s.Close)
	return s.URL, removals
}

func TestRemovalOfARunningReplicaNeedsConfirmation(t *testing.T) {
	addr, _ := serveMembers(t)
	for replica, needsConfirmation := range map[string]bool{"lb2": true, "id2": true, "lb3": false, "unknown": false} {
		g := &cmdutil.Globals{Addr: addr, Stdin: strings.NewReader("y\n")} // no terminal, so a confirmation fails
		client, err := g.NewClient(&g.Streams)
		if err != nil {
			t.Fatal(err)
		}
		g.Client = client
		if err := confirmRemoval(t.Context(), g, replica); (err != nil) != needsConfirmation {
			t.Errorf("%s: %v", replica, err)
		}
	}
}

func TestRemovalWithoutATerminalNeedsNoConfirmation(t *testing.T) {
	addr, removals := serveMembers(t)
	r := runOffline("replicas remove lb2 -o json --addr "+addr).want(t, 0)
	if removals.Load() != 1 || r.stderr != "" {
		t.Errorf("%d removals, standard error %q", removals.Load(), r.stderr)
	}
}

func TestRemovalWaitsForTheEndOfTheMemberAndForAPromotion(t *testing.T) {
	statusWith := func(voters int, replicas ...api.Replica) api.Status {
		return api.Status{Cluster: api.Cluster{Voters: voters, WantedVoters: 3}, Replicas: replicas}
	}
	removed, spare := api.Replica{ID: "gone", Voter: true}, api.Replica{ID: "spare", Reachable: true}
	for name, c := range map[string]struct {
		responses []any
		want      time.Duration
	}{
		"no spare":            {[]any{statusWith(2)}, 0},
		"enough voters":       {[]any{statusWith(3, spare)}, 0},
		"still listed":        {[]any{statusWith(3, removed), statusWith(2)}, 100 * time.Millisecond},
		"a promotion":         {[]any{statusWith(2, spare), statusWith(3)}, 100 * time.Millisecond},
		"no promotion occurs": {[]any{statusWith(2, spare)}, 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, _ := clitest.Stubs{clitest.On(api.GetStatus, c.responses...)}.Connect()
			began := time.Now()
			status, err := waitForRemoval(t.Context(), g, "gone")
			if took := time.Since(began); status == nil || err != nil || took != c.want {
				t.Errorf("%s: got %v and %v after %s, want a status after %s", name, status, err, took, c.want)
			}
		})
	}
}
