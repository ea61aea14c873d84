package proxy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestChecksOfOneChangeShareTwoTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c previewCache
		before := fsm.New()
		after, _ := fsm.Preview(before, fsm.Command{})
		other, _ := fsm.Preview(before, fsm.Command{})
		old := c.tableOf(before)
		next := c.tableOf(after)
		time.Sleep(previewLifetime - time.Second)
		if old == next || c.tableOf(after) != next || c.tableOf(before) != old {
			t.Error("each state must have one table")
		}
		c.tableOf(other)
		time.Sleep(previewLifetime - time.Second)
		if c.tableOf(before) != old || c.tableOf(after) == next {
			t.Error("the least recently used table must give way")
		}
		time.Sleep(previewLifetime + time.Second)
		if c.tableOf(before) == old {
			t.Error("an unused table must be released")
		}
	})
}
