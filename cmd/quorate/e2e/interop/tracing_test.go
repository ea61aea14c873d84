//go:build check

package interop

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// A jaeger is a Jaeger with in-memory storage that listens only on loopback.
type jaeger struct {
	t           *testing.T
	otlp, query string
}

func startJaeger(t *testing.T) *jaeger {
	j, file := &jaeger{t, e2ekit.FreeAddress(t), e2ekit.FreeAddress(t)}, filepath.Join(t.TempDir(), "jaeger.yaml")
	cache, err := os.UserCacheDir()
	if err = errors.Join(err, os.WriteFile(file, fmt.Appendf(nil, `
service:
  extensions: [jaeger_storage, jaeger_query]
  pipelines: {traces: {receivers: [otlp], exporters: [jaeger_storage_exporter]}}
  telemetry: {metrics: {level: none}}
extensions:
  jaeger_storage: {backends: {main: {memory: {max_traces: 1000}}}}
  jaeger_query: {storage: {traces: main}, http: {endpoint: %q}, grpc: {endpoint: %q}}
receivers: {otlp: {protocols: {http: {endpoint: %q}}}}
exporters: {jaeger_storage_exporter: {trace_storage: main}}
`, j.query, e2ekit.FreeAddress(t), j.otlp), 0o600)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(cache, "quorate", "jaeger-1.75.0"), "--config", file) // built by .ci/install check
	cmd.Env = append(os.Environ(), "OTEL_TRACES_SAMPLER=always_off")
	appserver.StartProcess(t, "jaeger", cmd)
	return j
}

// awaitTree waits until the spans of a trace form the wanted tree. A span is described by its service, its
// kind and whether it has failed, followed by its children.
func (j *jaeger) awaitTree(trace, want string) {
	j.t.Helper()
	e2ekit.WaitFor(j.t, e2ekit.Timeout, "the trace "+want, func() error {
		resp, err := http.Get("http://" + j.query + "/api/traces/" + trace)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var body struct{ Data []jaegerTrace }
		if err := json.NewDecoder(resp.Body).Decode(&body); err != nil || len(body.Data) == 0 {
			return fmt.Errorf("%s, %v", resp.Status, err)
		}
		if got := body.Data[0].children(callerSpan); got != want {
			return errors.New("got " + got)
		}
		return nil
	})
}

const callerSpan = "00f067aa0ba902b7"

type jaegerTrace struct {
	Processes map[string]struct{ ServiceName string }
	Spans     []struct {
		SpanID, ProcessID string
		References        []struct{ SpanID string }
		Tags              []struct {
			Key   string
			Value any
		}
	}
}

func (tr *jaegerTrace) children(parent string) string {
	var all []string
	for _, s := range tr.Spans {
		if len(s.References) == 0 || s.References[0].SpanID != parent {
			continue
		}
		tags := map[string]any{}
		for _, tag := range s.Tags {
			tags[tag.Key] = tag.Value
		}
		text := fmt.Sprint(tr.Processes[s.ProcessID].ServiceName, " ", tags["span.kind"])
		if tags["error"] == true {
			text += " failed"
		}
		if below := tr.children(s.SpanID); below != "" {
			text += " (" + below + ")"
		}
		all = append(all, text)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// getTraced sends a request for a worker's session in a new trace, and returns the trace ID.
func getTraced(t *testing.T, url, route string) string {
	t.Helper()
	trace := fmt.Sprintf("%032x", rand.Uint64())
	r, _ := http.NewRequest("GET", url, nil)
	r.Header.Set("Traceparent", "00-"+trace+"-"+callerSpan+"-01")
	r.Header.Set("Cookie", "JSESSIONID=0."+route)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if resp.Body.Close(); resp.StatusCode != 200 {
		t.Fatalf("%s: %s", url, resp.Status)
	}
	return trace
}

func TestCheckTracingWithJaeger(t *testing.T) {
	testenv.SkipIfShort(t)
	j := startJaeger(t)
	dir := t.TempDir()
	if out, err := exec.Command("mvn", "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy", "-DoutputDirectory="+dir,
		"-Dartifact=io.opentelemetry.javaagent:opentelemetry-javaagent:2.34.0").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// Without periodic health checks, only a request can find out that a worker is dead.
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"tracing.endpoint=http://" + j.otlp, "tracing.trust=all", "tracing.compression=gzip", "upstream.health.interval=1h"}})
	c.StartAll()
	traffic, mcmp := c.Addresses()
	classes, url := appserver.BuildTomcat(t), "http://"+traffic[0]+"/shop/"
	var last *appserver.Tomcat
	for route, protocol := range map[string]string{"http": "HTTP/1.1", "ajp": "AJP/1.3"} {
		last = appserver.StartTomcat(t, classes, route, mcmp, "-Xmx256m", "-Dprotocol="+protocol, "-javaagent:"+filepath.Join(dir, "opentelemetry-javaagent-2.34.0.jar"),
			"-Dotel.service.name=tomcat", "-Dotel.exporter.otlp.endpoint=http://"+j.otlp, "-Dotel.metrics.exporter=none", "-Dotel.logs.exporter=none", "-Dotel.bsp.schedule.delay=100")
		appserver.WaitUsable(c, route, "/shop")
		j.awaitTree(getTraced(t, url, route), "quorate server (quorate client (tomcat server))")
	}
	last.Kill()
	j.awaitTree(getTraced(t, url, last.Route), "quorate server (quorate client (tomcat server), quorate client failed)")
}
