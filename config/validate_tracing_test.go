package config

import (
	"strings"
	"testing"
)

func TestTracingEndpoint(t *testing.T) {
	for endpoint, want := range map[string]string{
		"collector:4318": "must be an http or https URL", "http://collector/v1/traces": "must be the base URL",
		"http://user:hush@collector": "must not contain credentials", "https://collector?key=hush": "must not contain credentials",
	} {
		_, err := Load(Source{Set: []string{"tracing.endpoint=" + endpoint}})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: got %v", endpoint, err)
		}
	}
}
