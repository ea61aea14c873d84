package route

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestOldRemovalsAreForgotten(t *testing.T) {
	var removed removedContexts
	recent := int(failoverMemory / time.Second)
	for second := range 10 * recent {
		removed.add("w1", &Context{Path: fsm.Path("/" + strconv.Itoa(second))}, int64(second)*1000)
		if got, least, most := len(removed.removedAt), min(second+1, recent), 2*recent; got < least || got > most {
			t.Fatalf("with one removal per second, %d are remembered after %d s, want %d to %d", got, second, least, most)
		}
	}
}
