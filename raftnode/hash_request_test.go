package raftnode

import (
	"encoding/json"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/test/testenv"
)

// Release 0.8.0 reveals its hash only if the request names schema version 3 or later.
func TestReplicasOfThePreviousReleaseCountTowardsTheMajorityHash(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const hash = "of the previous release"
		asReleased := func(serve http.Handler) http.Handler {
			mux := http.NewServeMux()
			mux.Handle("/", serve)
			mux.HandleFunc("/v1/hash", func(w http.ResponseWriter, req *http.Request) {
				var q struct{ Schema uint16 }
				var response hashResponse
				if json.NewDecoder(req.Body).Decode(&q) == nil && q.Schema >= 3 {
					response.Hash = hash
				}
				json.NewEncoder(w).Encode(response)
			})
			return mux
		}
		c := newTestCluster(t, nil)
		trio := []*testReplica{c.start("lb1")}
		for _, name := range []string{"lb2", "lb3"} {
			trio = append(trio, c.start(name, func(c *Config) { c.wrapHandler = asReleased }))
		}
		c.awaitReady(trio...)
		if got := trio[0].majorityHashAt(trio[0].State().Index); got != hash {
			t.Errorf("got the hash %q, want %q", got, hash)
		}
	})
}
