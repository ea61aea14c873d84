package wire

import (
	"testing"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/test/testenv"
)

func TestLastDescriptorsAreReserved(t *testing.T) {
	// Open enough connections to use up any free low descriptor numbers, so that new descriptors
	// are higher than all open ones.
	var conns []*Conn
	for range 40 {
		c, _ := plainConn(t)
		conns = append(conns, c)
	}
	numbers := make([]uint64, len(conns))
	most := uint64(0)
	for i, c := range conns {
		if err := c.raw.Control(func(fd uintptr) { numbers[i] = uint64(fd) }); err != nil {
			t.Fatal(err)
		}
		most = max(most, numbers[i])
	}
	limit := most + 1 // lower the limit until no descriptor is free
	restore := testenv.LimitOpenFiles(t, int(limit))
	defer restore()
	scarce := 0
	var files Files
	for i, c := range conns {
		want := numbers[i] >= limit-limit/16
		if got := files.Scarce(c); got != want {
			t.Errorf("descriptor %d of %d: scarce %v, want %v", numbers[i], limit, got, want)
		}
		if want {
			scarce++
		}
	}
	if scarce == 0 || scarce == len(conns) {
		t.Errorf("%d of %d are scarce", scarce, len(conns))
	}
	restore()
	before := must(fsutil.OpenFileLimit())
	last := conns[len(conns)-1]
	for range limitRefreshInterval {
		files.Scarce(last) // enough calls to force a refresh of the limit
	}
	if files.Scarce(last) && before > 2*most {
		t.Errorf("descriptor %d of %d is scarce", numbers[len(conns)-1], before)
	}
}
