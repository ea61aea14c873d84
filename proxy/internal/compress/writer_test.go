package compress

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

type discardingSink struct{}

func (discardingSink) WriteHeaders(*http1.Response, []byte, int64, bool) error { return nil }
func (discardingSink) WriteBody([]byte, bool) error                            { return nil }

type gzipRequest struct{}

func (gzipRequest) HeaderValue(name string, at int) (string, int) {
	if name == "Accept-Encoding" && at == 0 {
		return "gzip", 1
	}
	return "", 0
}

func TestHeldBackOutputIsDueAfterTheDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Writer
		c := New(Settings{MediaTypes: []string{"*"}}, nil)
		if err := w.Begin(c, discardingSink{}, gzipRequest{}, Plan{Streams: true}, parseHeaders(t, "200 | Content-Type: text/html"), -1, false); err != nil {
			t.Fatal(err)
		}
		write := func(what, data string, more bool, want time.Time) {
			t.Helper()
			if err := w.Write([]byte(data), more); err != nil || !w.FlushAt().Equal(want) {
				t.Errorf("%s: due at %s, want %s; %v", what, w.FlushAt(), want, err)
			}
		}
		due := time.Now().Add(maxDelay)
		write("only the headers", "", true, due)
		time.Sleep(time.Millisecond)
		write("later data", "a", true, due)
		w.Flush()
		write("nothing", "", true, time.Time{})
		write("data after a flush", "b", true, time.Now().Add(maxDelay))
		w.Flush()
		write("last data", "c", false, time.Time{})
	})
}
