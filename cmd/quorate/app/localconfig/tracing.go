package localconfig

import (
	"errors"
	"net/http"
	"strings"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/proxy/http1"
)

// TracingSettings converts the tracing section and reads the files that it names.
func TracingSettings(c *config.Config, version string) (s tracing.Settings, err error) {
	t := c.Tracing
	autoGzip := t.Compression == "auto" && strings.HasPrefix(t.Endpoint, "https:")
	s = tracing.Settings{Endpoint: t.Endpoint, Sample: float64(t.Sample), Trust: t.Trust, Gzip: t.Compression == "gzip" || autoGzip,
		Service: t.ServiceName, Instance: c.Replica.Name, Version: version, Attributes: t.Attributes}
	s.Headers, err = tracingHeaders(c)
	if err == nil && t.CAFile != "" {
		s.RootCAs, err = certfile.Pool(t.CAFile)
	}
	return s, err
}

// tracingHeaders reads tracing.headers_file. Its errors do not quote a line, which can be a credential.
func tracingHeaders(c *config.Config) (http.Header, error) {
	return ReadKeyFile("tracing.headers_file", c.Tracing.HeadersFile, func(file string) (http.Header, error) {
		text, err := textfile.Text(file)
		if err != nil {
			return nil, err
		}
		headers := http.Header{}
		for n, line := range textfile.Lines(text) {
			name, value, _ := strings.Cut(line, ":")
			value = strings.TrimSpace(value)
			if value == "" || !http1.ValidFieldName(name) || !http1.ValidFieldValue(value) {
				return nil, &textfile.ContentError{Path: file, Line: n, Err: errors.New("expected NAME: VALUE")}
			}
			headers.Add(name, value)
		}
		return headers, nil
	})
}
