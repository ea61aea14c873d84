package server

import (
	"testing"

	"github.com/quorate/quorate/config"
)

// With admin.console set to false, no console page or asset is served.
func TestNoConsole(t *testing.T) {
	s := &Server{conf: &config.Config{}}
	if pages := s.console(operator{}); pages != nil {
		t.Errorf("%d pages", len(pages))
	}
}
