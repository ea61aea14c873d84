package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// eventScript is a replica that sends the next of its responses to each request for events. A
// response of three digits is an error status. After the last response, the token is revoked.
type eventScript struct {
	mu        sync.Mutex
	responses []string
	resumedAt []string // the Last-Event-ID of each request
}

func (s *eventScript) start(t *testing.T) (addr string) {
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func (s *eventScript) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != api.StreamEvents.Path {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resumedAt = append(s.resumedAt, r.Header.Get("Last-Event-ID"))
	if len(s.responses) == 0 {
		io.WriteString(w, ": the token was revoked\n\n")
		return
	}
	response := s.responses[0]
	s.responses = s.responses[1:]
	switch response {
	case "401":
		http.Error(w, `{"code": "unauthorized", "detail": "no such token"}`, http.StatusUnauthorized)
	case tokenUnverified:
		http.Error(w, `{"code": "token_unverified", "detail": "this replica is not ready"}`, http.StatusUnauthorized)
	case "503":
		http.Error(w, `{"code": "unavailable", "detail": "starting"}`, http.StatusServiceUnavailable)
	default:
		io.WriteString(w, response)
	}
}

func (s *eventScript) wantResumedAt(t *testing.T, want ...string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.resumedAt, want) {
		t.Errorf("Last-Event-ID: %q, want %q", s.resumedAt, want)
	}
}

// tokenUnverified is the response of a restarted replica that has not yet received the cluster's tokens.
const tokenUnverified = "401, unverified"

const streamStops = ": " + api.StreamStops + "\n\n"

func sentEvent(index, position int, op string) string {
	return fmt.Sprintf("id: %d.%d\n", index, position) + sentObservation(index, op)
}

func sentObservation(index int, op string) string {
	return fmt.Sprintf("data: {\"index\":%d,\"op\":%q}\n\n", index, op)
}

// printedOps returns the operations in the output of `events -o json`.
func printedOps(t *testing.T, r commandResult) string {
	t.Helper()
	var ops []string
	for line := range strings.Lines(r.stdout) {
		var e api.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		ops = append(ops, e.Op)
	}
	return strings.Join(ops, " ")
}

func TestFollowedEventsResumeWithoutGapOrRepetition(t *testing.T) {
	t.Parallel()
	replica := eventScript{responses: []string{
		sentEvent(5, 0, "GAP") + streamStops,
		"503",
		sentEvent(5, 0, "GAP") + sentEvent(7, 0, "CONFIG") + sentObservation(7, "LOST") + "id: 8.0\ndata: {\"ind",
		sentObservation(7, "LOST") + sentEvent(8, 0, "HOLD"),
	}}
	r := runOffline("events -f -o json --addr "+replica.start(t)).want(t, 1, "reconnecting", "reconnected", "was revoked")
	if got := printedOps(t, r); got != "GAP CONFIG LOST HOLD" {
		t.Errorf("printed %s", got)
	}
	replica.wantResumedAt(t, "", "5.0", "5.0", "7.0", "8.0")
}

func TestFollowedEventsMoveToAnotherAddress(t *testing.T) {
	t.Parallel()
	first := eventScript{responses: []string{sentEvent(7, 1, "CONFIG") + streamStops}}
	second := eventScript{responses: []string{sentEvent(7, 2, "ENABLE") + ": the token was revoked\n\n"}}
	r := runOffline("events -f -o json --addr "+first.start(t)+","+second.start(t)).want(t, 1, "was revoked")
	if got := printedOps(t, r); got != "CONFIG ENABLE" {
		t.Errorf("printed %s", got)
	}
	second.wantResumedAt(t, "7.1")
}

func TestFollowedEventsWaitUntilTheReplicaKnowsTheToken(t *testing.T) {
	t.Parallel()
	replica := eventScript{responses: []string{
		sentEvent(7, 0, "CONFIG") + streamStops,
		tokenUnverified,
		sentEvent(8, 0, "HOLD") + ": the token was revoked\n\n",
	}}
	r := runOffline("events -f -o json --addr "+replica.start(t)).want(t, 1, "was revoked")
	if got := printedOps(t, r); got != "CONFIG HOLD" {
		t.Errorf("printed %s", got)
	}
}

func TestEventsFailWhereResumingCannotHelp(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		command   string
		responses []string
		want      string
	}{
		{"events -f", []string{"503"}, "starting"},
		{"events", []string{"data: {\n\n"}, "invalid event"},
		{"events -f", []string{streamStops, "401"}, "no such token"},
		{"events", []string{sentEvent(7, 0, "CONFIG") + streamStops}, "shutting down"},
	} {
		replica := eventScript{responses: test.responses}
		runOffline(test.command+" --addr "+replica.start(t)).want(t, 1, test.want)
		replica.wantResumedAt(t, make([]string, len(test.responses))...)
	}
}

func TestJSONEventsIncludeObservationsOnRequest(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	testenv.Eventually(t, "the observation is listed", func() bool {
		return printedOps(t, runAgainst(s, "events --op start -o json").want(t, 0)) == "START"
	})
	if got := printedOps(t, runAgainst(s, "events -o json").want(t, 0)); strings.Contains(got, "START") {
		t.Errorf("an observation was not requested: %s", got)
	}
}

func TestEventStreamEndsWithItsFirstCause(t *testing.T) {
	hang := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	for name, c := range map[string]struct {
		response     any
		deadline     time.Duration
		writeErr     error
		want, output string
	}{
		"late headers":                {hang, time.Minute, nil, "lb1: no response within 10s", ""},
		"deadline while connecting":   {hang, time.Second, nil, "context deadline exceeded", ""},
		"deadline while resuming":     {"", time.Millisecond, nil, "context deadline exceeded", "quorate: warning: lb1 closed the event stream; reconnecting\n"},
		"write after an interruption": {"", time.Minute, io.ErrShortWrite, "short write", ""},
		"write before the end":        {": revoked\n\n", time.Minute, io.ErrShortWrite, "short write", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				g, output := clitest.Stubs{clitest.On(api.StreamEvents, c.response)}.Connect()
				_, err := g.Client.StreamEvents(ctx, api.EventsRequest{}, func(*api.Event) error { return c.writeErr })
				clitest.WantText(t, err, c.want)
				clitest.WantText(t, output, c.output)
			})
		})
	}
}

func TestTruncatedEventStreamFails(t *testing.T) {
	truncate := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "data: {")
	})
	runStubbed(t, []stubbedCommand{{"events", clitest.Stubs{clitest.On(api.StreamEvents, truncate)}, 1, "quorate: lb1: unexpected EOF\n"}})
}
