package sharedsettings

import (
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

func cacheInLog(c *config.RuleCache) fsm.Cache {
	if c == nil {
		return fsm.Cache{}
	}
	return fsm.Cache{
		Enabled:       new(c.Enabled),
		TTL:           c.TTL.Milliseconds(),
		StaleFor:      c.StaleFor.Milliseconds(),
		IgnoreCookies: c.IgnoreCookies,
	}
}

func cacheInFile(c fsm.Cache) *config.RuleCache {
	if c.Enabled == nil {
		return nil
	}
	return &config.RuleCache{
		Enabled:       *c.Enabled,
		TTL:           time.Duration(c.TTL) * time.Millisecond,
		StaleFor:      time.Duration(c.StaleFor) * time.Millisecond,
		IgnoreCookies: c.IgnoreCookies,
	}
}
