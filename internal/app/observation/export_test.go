package observation

import (
	"bytes"
	"testing"
)

func TestRedactionLeavesNoNameInAnyField(t *testing.T) {
	events := []event{{Op: Failing, Route: "private", Context: "/private", Alias: "private.example", Peer: "private",
		Source: "cli:private", Detail: "private", Brief: "private"}}
	r := record{Time: 1, Checkpoint: &checkpoint{Version: formatVersion, Replica: "private", Open: events}, Events: events,
		Traffic: []Traffic{{Host: "private.example", Context: "/private"}}}
	content := append(r.appendTo(nil), "a damaged private line\nan incomplete private line"...)
	redacted := redact(content, func(kind, _ string) string { return kind })
	if bytes.Contains(redacted, []byte("private")) || !bytes.Contains(redacted, []byte(Failing)) {
		t.Errorf("%s", redacted)
	}
}
