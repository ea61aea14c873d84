package httpd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"go.yaml.in/yaml/v3"
)

// healthCheck holds the hc parameters of a worker or a template. An absent parameter is "".
type healthCheck struct{ probe, path, interval, passes, fails string }

var probes = map[string]string{"cping": "auto", "options": "options", "options11": "options", "get": "get", "get11": "get",
	"head": "head", "head11": "head", "tcp": "tcp", "none": "none"}

// parseHealthCheck parses hc parameters, and describes those that quorate cannot use.
func parseHealthCheck(params []string) (h healthCheck, problems []string) {
	for _, param := range params {
		k, v, _ := strings.Cut(param, "=")
		switch strings.ToLower(k) {
		case "hcmethod":
			h.probe = probes[strings.ToLower(v)]
			if h.probe == "" {
				problems = append(problems, fmt.Sprintf("hcmethod=%s: unknown method", v))
			}
		case "hcinterval":
			t, ok := parseDuration(v)
			if !ok || t < time.Second {
				problems = append(problems, fmt.Sprintf("hcinterval=%s: must be a duration of at least 1s", v))
				continue
			}
			h.interval = result.Seconds(t)
		case "hcfails":
			h.fails = v
		case "hcpasses":
			h.passes = v
		case "hcuri":
			h.path = v
		default:
			problems = append(problems, param+": health checks have no such setting")
		}
	}
	return h, problems
}

// setProbe records h as values of upstream.health, and describes what those cannot express.
func (h healthCheck) setProbe(d *source.Directive, in *settings) (problems []string) {
	for key, value := range map[string]string{"probe": h.probe, "path": h.path, "interval": h.interval, "fails": h.fails} {
		if value != "" {
			in.set(d, "upstream.health."+key, value)
		}
	}
	if cmp.Or(h.passes, "1") != "1" {
		problems = append(problems, "hcpasses="+h.passes+": quorate requires only one successful health check")
	}
	return problems
}

func handleHealthCheckTemplate(w *walker, d *source.Directive, _ scope) outcome {
	h, problems := parseHealthCheck(d.Args)
	problems = append(problems, h.setProbe(d, &w.server.clusterSettings)...)
	if problems != nil {
		return manual("upstream.health", strings.Join(problems, "; "))
	}
	return converted("upstream.health", "")
}

// applyHealthCheck records the hc parameters of a worker. A check that requests a path becomes the
// health check of the worker's application.
func (w *walker) applyHealthCheck(d *source.Directive, m *member, params []string) {
	h, problems := parseHealthCheck(params)
	key, note := keyHealthCheck, ""
	requestsPath := h.probe == "get" || h.probe == "head" || (h.probe == "options" && h.path != "")
	switch {
	case h.probe == "" || h.probe == "none":
		key = "upstream.health"
		note = "httpd performed no health check without hcmethod, and quorate uses its own"
	case requestsPath:
		path := strings.TrimRight(m.path, "/") + "/" + strings.TrimLeft(h.path, "/")
		if h.path == "" {
			path = m.path
		}
		m.settings.set(d, key, strings.Join([]string{path, cmp.Or(h.interval, "30s"), cmp.Or(h.passes, "1"), cmp.Or(h.fails, "1")}, "\n"))
		if h.probe != "get" {
			note = "quorate requests the path with GET"
		}
	default:
		key, h.path = "upstream.health", ""
		problems = append(problems, h.setProbe(d, &m.settings)...)
	}
	if problems != nil {
		w.conv.Note(d, result.Manual, key, strings.Join(problems, "; "))
		return
	}
	w.conv.Note(d, result.Converted, key, note)
}

const ignoredCheckWarning = "if a health_check fails on all available workers, quorate ignores it and keeps forwarding requests, where httpd responded with 503: " +
	"to stop the traffic, use quorate hold"

// healthCheckNode returns the health_check for a value that applyHealthCheck has recorded. The
// timeout is httpd's default, so that a slow worker stays in service.
func healthCheckNode(value string) *yaml.Node {
	fields := strings.Split(value, "\n")
	return result.Object("path", fields[0], "interval", fields[1], "timeout", "60s", "rise", fields[2], "fall", fields[3])
}
