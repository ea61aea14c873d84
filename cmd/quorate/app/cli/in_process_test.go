package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestTrafficCommandUsesTheTransportAndOnlyReturnsItsError(t *testing.T) {
	replica := clitest.Stubs{clitest.On(api.ReleaseWorker, "{}", 409), clitest.Listing(clitest.ShopWorker("w1"))}
	var output strings.Builder
	args := strings.Fields("release w1 w2 --addr 127.0.0.1:1")
	err := RunTrafficCommand(t.Context(), clitest.HandlerTransport{Handler: replica.Handler()}, args, &output)
	clitest.WantText(t, err, "release: 127.0.0.1:1: refused")
	clitest.WantText(t, output.String(), "w1 was not held or draining: accepts new sessions.\n")
}
