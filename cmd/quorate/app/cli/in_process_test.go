package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestTrafficCommandUsesTheTransportAndOnlyReturnsItsError(t *testing.T) {
	replica := stubs{on(api.ReleaseWorker, "{}", 409), listing(shopWorker("w1"))}
	var output strings.Builder
	args := strings.Fields("release w1 w2 --addr 127.0.0.1:1")
	err := RunTrafficCommand(t.Context(), handlerTransport{replica.handler()}, args, &output)
	wantText(t, err, "release: 127.0.0.1:1: refused")
	wantText(t, output.String(), "w1 was not held or draining: accepts new sessions.\n")
}
