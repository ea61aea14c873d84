package raftnode

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/transport"
	"github.com/quorate/quorate/test/testenv"
)

var reportedSchema = regexp.MustCompile(`"schema":\d+`)

// A leader of the previous release does not raise the schema by itself. Here, the leader is kept from doing so
// by reports that name an older version.
func TestFollowerRaisesTheSchemaThroughALeaderOfThePreviousRelease(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var oldLeader atomic.Pointer[testReplica]
		rewrite := func(report []byte, isForFollower bool) []byte {
			version := fsm.AutomaticSchema - 1
			if isForFollower {
				version = fsm.AutomaticSchema
			}
			return reportedSchema.ReplaceAll(report, []byte(`"schema":`+strconv.Itoa(int(version))))
		}
		c := newTestCluster(t, nil)
		var trio []*testReplica
		for _, name := range []string{"lb1", "lb2", "lb3"} {
			wrap := func(serve http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					if req.URL.Path != "/v1/report" {
						serve.ServeHTTP(w, req)
						return
					}
					leader, response := oldLeader.Load(), httptest.NewRecorder()
					body, _ := io.ReadAll(req.Body)
					req.Body = io.NopCloser(bytes.NewReader(rewrite(body, leader != nil && leader.name != name)))
					serve.ServeHTTP(response, req)
					w.Write(rewrite(response.Body.Bytes(), leader != nil && leader.ID() != transport.CallerOf(req.Context()).ID))
				})
			}
			trio = append(trio, c.start(name, func(c *Config) { c.wrapHandler = wrap }))
		}
		c.awaitReady(trio...)
		leader, _ := c.awaitLeader(trio)
		if got := leader.State().State.Schema(); got >= fsm.AutomaticSchema {
			t.Fatalf("the schema is already %d", got)
		}
		oldLeader.Store(leader)
		eventually(t, "the raise", func() bool { return leader.State().State.Schema() == fsm.AutomaticSchema })
	})
}
