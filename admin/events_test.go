package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

func TestEventsAreStreamed(t *testing.T) {
	var asked []api.Since
	more := make(chan struct{})
	url := startServer(t, func(c *testConfig) {
		c.Events = func(ctx context.Context, since api.Since) (iter.Seq[api.Event], error) {
			if since.Moment == "never" {
				return nil, api.InvalidRequestError{Field: "since", Err: errors.New("no moment")}
			}
			asked = append(asked, since)
			return func(yield func(api.Event) bool) {
				yield(api.Event{Index: 8412, Position: 1, Time: time.Unix(0, 0).UTC(), Op: "STATUS", Detail: "load 94 -> -1"})
				for since.Follow && yield(api.Event{}) {
					select {
					case <-more:
					case <-ctx.Done():
						return
					}
				}
			}, nil
		}
	})
	const one = "id: 8412.1\ndata: {\"index\":8412,\"term\":0,\"time\":\"1970-01-01T00:00:00Z\",\"replica\":\"\",\"source\":\"\"," +
		"\"op\":\"STATUS\",\"route\":\"\",\"context\":\"\",\"alias\":\"\",\"detail\":\"load 94 -> -1\",\"hash\":\"\"}\n\n"
	if code, body := requestWithToken(t, "GET", url+"/api/v1/events?since=14:05&follow=false", ""); code != 200 || body != one {
		t.Errorf("%d %q, want %q", code, body, one)
	}
	if code, body := requestWithToken(t, "GET", url+"/api/v1/events?since=never", ""); code != 400 || body != `{"code":"invalid_request","detail":"no moment","error":"bad request","field":"since","hint":""}`+"\n" {
		t.Errorf("%d %q", code, body)
	}

	// A stream sends the existing events immediately, and then heartbeats until the server shuts
	// down.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, "GET", url+"/api/v1/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Last-Event-ID", "8411.0")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if kind := resp.Header.Get("Content-Type"); kind != "text/event-stream" {
		t.Errorf("content type %q", kind)
	}
	lines := bufio.NewReader(resp.Body)
	var got strings.Builder
	for range strings.Count(one, "\n") + 2 {
		line, err := lines.ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		if got.WriteString(line); got.String() == one {
			more <- struct{}{}
		}
	}
	if got.String() != one+":\n\n" {
		t.Errorf("%q", got.String())
	}
	want := []api.Since{{Moment: "14:05"}, {ID: "8411.0", Follow: true}}
	if len(asked) != 2 || asked[0] != want[0] || asked[1] != want[1] {
		t.Errorf("asked %+v, want %+v", asked, want)
	}
}

// A WhyRequest survives encoding to query parameters and parsing.
func TestWhyRequestRoundTrips(t *testing.T) {
	full := api.WhyRequest{Host: "shop.example", Path: "/a?b", Cookies: []string{"c=d", "e=f"}, At: "7", Method: "POST", Client: netip.MustParseAddr("10.0.0.1"),
		Scheme: "http", Port: 8080, Certificate: true}
	for _, q := range []api.WhyRequest{{}, full} {
		if got, err := api.ReadQuestion(endpoint.EncodeQuery(q)); err != nil || fmt.Sprint(got) != fmt.Sprint(q) {
			t.Errorf("%+v became %+v, %v", q, got, err)
		}
	}
	for field, value := range map[string]string{"client": "10.0.0", "port": "70000", "scheme": "ftp", "url": "http://"} {
		var wrong api.InvalidRequestError
		if _, err := api.ReadQuestion(map[string][]string{field: {value}}); !errors.As(err, &wrong) || wrong.Field != field {
			t.Errorf("%s %s: %v", field, value, err)
		}
	}
}

func TestHeadersDoNotWaitForTheFirstEvent(t *testing.T) {
	w := httptest.NewRecorder()
	writeEvents(t.Context(), w, func(func(api.Event) bool) { apitest.WantEqual(t, "flushed", w.Flushed, true) })
}
