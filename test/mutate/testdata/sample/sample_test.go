package sample

import (
	"os"
	"testing"
)

func TestFarFromTheBoundary(t *testing.T) {
	if isAdult(5) || !isAdult(40) || greet("") == "" || os.Getenv("SAMPLE_FAILS") != "" {
		t.Error("wrong result")
	}
}
