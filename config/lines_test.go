package config

import (
	"slices"
	"testing"
)

func TestLinesOmitDefaultsAndNameTheirKeys(t *testing.T) {
	const text = `shared:
  failover: deterministic
  affinity: {mode: ranked}
  rules:
    - {path_prefix: /a, action: reject}
    - {hosts: [a.example, b.example], request_headers: {set: {X-A: b}}}
`
	c, err := LoadShared("q.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	want := []Line{
		{"shared:", "shared"},
		{"  affinity:", "shared.affinity"},
		{"    mode: ranked", "shared.affinity.mode"},
		{"  rules:", "shared.rules"},
		{"    - path_prefix: /a", "shared.rules[0]"},
		{"      action: reject", "shared.rules[0]"},
		{"    - hosts: [a.example, b.example]", "shared.rules[1]"},
		{"      request_headers:", "shared.rules[1]"},
		{"        set:", "shared.rules[1]"},
		{"          X-A: b", "shared.rules[1]"},
	}
	if got := c.Shared.Lines(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
