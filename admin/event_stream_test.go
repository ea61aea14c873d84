package admin

import (
	"context"
	"errors"
	"iter"
	"net/http/httptest"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/apitest"
)

func TestEventStreamHasIDsOnlyForLogEntries(t *testing.T) {
	caughtUp := api.Event{}
	a := newTestAPI(t, func(c *testConfig) {
		c.Events = func(context.Context, api.Since) (iter.Seq[api.Event], error) {
			return slices.Values([]api.Event{{Index: 5}, caughtUp, {Index: 5, Position: -1}, caughtUp, caughtUp}), nil
		}
	})
	text := a.Call("GET /api/v1/events", "").WantStatus(200).Body.String()
	text = regexp.MustCompile(`\{.*\}`).ReplaceAllString(text, "EVENT")
	apitest.WantEqual(t, "the stream", text, "id: 5.0\ndata: EVENT\n\ndata: EVENT\n\n:\n\n")
}

func TestEventStreamSaysThatTheReplicaStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(t, func(c *testConfig) {
			c.Events = func(ctx context.Context, _ api.Since) (iter.Seq[api.Event], error) {
				return func(yield func(api.Event) bool) {
					<-ctx.Done()
					if yield(api.Event{Index: 5}) {
						t.Error("the stream asks for more events after its end")
					}
				}, nil
			}
		})
		stream := a.watchEvents("")
		if err := a.http.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		apitest.WantEqual(t, "the stream", <-stream, ": "+api.StreamStops+"\n\n")
	})
}

// disconnectedWriter is the response to a client that has left.
type disconnectedWriter struct{ *httptest.ResponseRecorder }

func (disconnectedWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestEventStreamEndsWhenAWriteFails(t *testing.T) {
	a := newTestAPI(t, func(c *testConfig) {
		c.Events = func(context.Context, api.Since) (iter.Seq[api.Event], error) {
			return func(yield func(api.Event) bool) {
				if yield(api.Event{Index: 5}) {
					t.Error("the stream asks for more events")
				}
			}, nil
		}
	})
	serve(a.Server, api.StreamEvents, a.streamEvents).handler(disconnectedWriter{httptest.NewRecorder()}, httptest.NewRequest("GET", "/api/v1/events", nil))
}

func TestEventStreamFollowsByDefaultAndNamesTheStartOfTheHistory(t *testing.T) {
	var asked api.Since
	a := newTestAPI(t, func(c *testConfig) {
		c.HistoryStart = func() *api.Moment { return &api.Moment{Index: 812} }
		c.Events = func(_ context.Context, since api.Since) (iter.Seq[api.Event], error) {
			asked = since
			return func(func(api.Event) bool) {}, nil
		}
	})
	for query, follows := range map[string]bool{"": true, "?follow=true": true, "?follow=false": false} {
		r := a.Call("GET /api/v1/events"+query, "").WantStatus(200)
		apitest.WantEqual(t, "the query "+query, asked, api.Since{Follow: follows})
		apitest.WantContains(t, r.Header().Get("History-Start"), `"index":812`)
	}
}
