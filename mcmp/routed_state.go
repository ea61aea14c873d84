package mcmp

import (
	"cmp"
	"sync"

	"github.com/quorate/quorate/fsm"
)

// deriveLocal sets c.Local for a caller that supplies only c.Routed, or neither.
func (c *Config) deriveLocal() {
	state := c.State
	routed := c.Routed
	override := c.Override
	agreed := c.Agreed
	if routed == nil {
		c.Local = state
		return
	}
	var overridden sync.Map
	c.Override = func(command fsm.Command) {
		overridden.Store(command.Route, true)
		override(command)
	}
	c.Agreed = func(r fsm.JVMRoute) {
		agreed(r)
		overridden.Delete(r)
	}
	c.Local = func() *fsm.State {
		var nodes []*fsm.Node
		for key := range overridden.Range {
			r := key.(fsm.JVMRoute)
			nodes = append(nodes, cmp.Or(routed(r), &fsm.Node{Route: r, Removed: 1}))
		}
		local, _ := state().LocalCopy(nodes)
		return local
	}
}
