//go:build e2e

package planted_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/test/e2ekit"
)

// A release binary does not even contain the names of the bugs.
func TestUsualProgramHasNone(t *testing.T) {
	text, err := os.ReadFile(e2ekit.RequireBinary(t))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(text, []byte("waiting for replicas")) {
		t.Fatal("the words of the program cannot be found in its file")
	}
	if bytes.Contains(text, []byte(planted.Variable)) {
		t.Error("it asks for a bug")
	}
	for _, b := range planted.Texts {
		if b.Bug.On() || bytes.Contains(text, []byte(b.Bug)) {
			t.Errorf("it has %s", b.Bug)
		}
	}
}
