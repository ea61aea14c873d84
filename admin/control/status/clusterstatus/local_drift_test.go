package clusterstatus

import (
	"testing"

	"github.com/quorate/quorate/config"
)

func loadConfig(t *testing.T, set ...string) *config.Config {
	t.Helper()
	c, err := config.Load(config.Source{Set: set})
	if err != nil {
		t.Fatal(err)
	}
	return c
}
