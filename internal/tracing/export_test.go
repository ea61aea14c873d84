package tracing

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A silentCollector is an http.RoundTripper that never responds.
type silentCollector struct{ requests int }

func (c *silentCollector) RoundTrip(r *http.Request) (*http.Response, error) {
	c.requests++
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestExportGivesUpOnASilentCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracer, silent, began := New(slog.New(slog.DiscardHandler)), new(silentCollector), time.Now()
		tracer.Configure(Settings{Endpoint: "silent://collector"})
		tracer.exporter.Load().transport.RegisterProtocol("silent", silent)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if accepted := tracer.export(ctx, new(compressor), batch{spans: 1}); accepted != 0 || silent.requests != maxSends {
			t.Errorf("%d spans accepted after %d requests", accepted, silent.requests)
		}
		if pauses := time.Since(began) - maxSends*sendTimeout; pauses < (1+2+4+8)*time.Second {
			t.Errorf("the pauses took %s", pauses)
		}
		if f := tracer.Failure(); f == nil || f.Err.Error() != "no response within 10s" || f.Since.Sub(began) != sendTimeout {
			t.Errorf("the failure is %+v", f)
		}
	})
}

func TestWarningsAreLoggedOncePerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		tracer := New(slog.New(slog.NewTextHandler(&log, nil)))
		for _, want := range []int{1, 1, 2} {
			tracer.logWarning(new(exporter), "quota")
			if strings.Count(log.String(), "warning=quota") != want {
				t.Errorf("logged %q, want %d warnings", &log, want)
			}
			time.Sleep(warningInterval / 2)
		}
	})
}
