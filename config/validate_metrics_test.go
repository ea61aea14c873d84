package config

import (
	"strings"
	"testing"
)

func TestInvalidMetricsListener(t *testing.T) {
	for set, want := range map[string]string{
		"metrics.address=9100":                        "must be HOST:PORT",
		"metrics.address=:7302":                       "uses the same address as admin.address",
		"metrics.address=:7303 metrics.enabled=false": "requires metrics.enabled",
	} {
		if _, err := Load(Source{Set: strings.Fields(set)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", set, err, want)
		}
	}
}
