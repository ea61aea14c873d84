//go:build !linux

package cli

import (
	"os"
	"testing"
)

func asNobody(t *testing.T, do func()) {
	if os.Geteuid() == 0 {
		t.Skip("root may read all files")
	}
	do()
}
