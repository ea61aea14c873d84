package localconfig

import (
	"fmt"
	"net/http"
	"reflect"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/tracing"
)

func TestTracesAreCompressedByDefaultOnlyOverHTTPS(t *testing.T) {
	for _, c := range []struct {
		compression, endpoint string
		gzip                  bool
	}{
		{"auto", "https://collector.test", true},
		{"auto", "http://collector.test", false},
		{"gzip", "http://collector.test", true},
		{"none", "https://collector.test", false},
	} {
		var cfg config.Config
		cfg.Replica.Name = "lb1"
		cfg.Tracing = config.Tracing{Endpoint: c.endpoint, Compression: c.compression, Sample: 0.5, ServiceName: "edge"}
		want := tracing.Settings{Endpoint: c.endpoint, Gzip: c.gzip, Sample: 0.5, Service: "edge", Instance: "lb1", Version: "1.2"}
		if got, err := TracingSettings(&cfg, "1.2"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

func TestTracingFilesAreReadButNeverQuoted(t *testing.T) {
	chdirToCertDir(t)
	cfg := &config.Config{Tracing: config.Tracing{HeadersFile: "headers", CAFile: "a.pem"}}
	writeFile(t, "headers", "x-key:  a:b\nX-Key:c\n")
	got, err := TracingSettings(cfg, "")
	if err != nil || got.RootCAs == nil || !reflect.DeepEqual(got.Headers, http.Header{"X-Key": {"a:b", "c"}}) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, line := range []string{"secret", "X Key: secret", "X-Key: sec\x01ret"} {
		writeFile(t, "headers", "X-Valid: 1\n"+line)
		if _, err := TracingSettings(cfg, ""); fmt.Sprint(err) != "tracing.headers_file: headers: line 2: expected NAME: VALUE" {
			t.Errorf("%q: %v", line, err)
		}
	}
}
