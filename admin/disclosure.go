package admin

import "github.com/quorate/quorate/fsm"

// DisclosureFor returns how much a role learns of the values in rules and health checks. Every callback
// that can quote them takes the result. Those that take none show no value to any role.
func DisclosureFor(role string) fsm.Disclosure {
	if role == roleAdmin {
		return fsm.OrdinaryValues
	}
	return fsm.NoValues
}

func (c *call) disclosure() fsm.Disclosure { return DisclosureFor(c.user.role) }
