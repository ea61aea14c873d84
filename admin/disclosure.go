package admin

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func (c *call) disclosure() fsm.Disclosure { return api.DisclosureFor(c.user.role) }
