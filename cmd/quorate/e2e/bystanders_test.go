//go:build e2e

package e2e

import (
	"testing"

	"github.com/quorate/quorate/test/bystander"
	"github.com/quorate/quorate/test/bystander/mockworker"
)

// This is the short version of `make suite NAME=check-bystanders`, with mocks instead of real
// servers.
func TestBystandersAreUnaffected(t *testing.T) {
	t.Parallel()
	for protocol, quirks := range map[bystander.Protocol]mockworker.Quirks{
		bystander.HTTP1: mockworker.ServletContainer,
		bystander.AJP:   mockworker.ServletContainer,
		bystander.HTTP2: mockworker.ServletContainer,
		bystander.GRPC:  mockworker.GRPCJava,
	} {
		t.Run(string(protocol), func(t *testing.T) {
			t.Parallel()
			cfg := bystander.Config{Protocol: protocol, Short: true}
			for i, name := range bystander.Workers {
				cfg.Addresses[i] = mockworker.Start(t, name, quirks)
			}
			bystander.Run(t, cfg)
		})
	}
}
