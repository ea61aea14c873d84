package server

import (
	"testing"

	"github.com/quorate/quorate/config"
)

// admin.console: false leaves no page and no file of the console.
func TestNoConsole(t *testing.T) {
	s := &Server{conf: &config.Config{}}
	if pages := s.console(operator{}); pages != nil {
		t.Errorf("%d pages", len(pages))
	}
}
