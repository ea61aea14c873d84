package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"
)

// Given the request ID from an error page, `quorate why` explains how to find the request, even in
// an access log without IDs.
func TestWhyExplainsRequestID(t *testing.T) {
	at := time.Date(2026, 12, 24, 5, 20, 11, 999e6, time.Local)
	id := ulid.MustNew(ulid.Timestamp(at), bytes.NewReader(make([]byte, 10))).String()
	var said bytes.Buffer
	if code := run([]string{"why", id}, nil, &said, &said); code != 2 {
		t.Errorf("exit %d", code)
	}
	for _, want := range []string{"is the ID of a request", "| grep " + id, "such as combined omit the ID, so search for the time instead: 24/Dec/2026:05:20:11"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("%s\nlacks %s", &said, want)
		}
	}
}
