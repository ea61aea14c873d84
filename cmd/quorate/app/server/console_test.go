package server

import (
	"testing"

	"github.com/quorate/quorate/config"
)

// With admin.console set to false, no console page or asset is served.
func TestDisabledConsoleHasNoPages(t *testing.T) {
	s := &Server{cfg: &config.Config{}}
	if pages := s.consolePages(); pages != nil {
		t.Errorf("%d pages", len(pages))
	}
}
