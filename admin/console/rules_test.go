package console

import (
	"context"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/counters"
)

func TestRulesPageShowsTheShareOfHitsOnlyWithACache(t *testing.T) {
	for want, replicas := range map[string][]counters.Replica{
		"":                               {{Name: "lb1"}},
		"<b>–</b> 0 of 0 requests":       {{Name: "lb1", Cache: &counters.Cache{}}},
		"<b>75%</b> 150 of 200 requests": {{Name: "lb1", Cache: &counters.Cache{Requests: 50, Hits: 50}}, {Name: "lb2", Cache: &counters.Cache{Requests: 150, Hits: 100}}, {Name: "lb3", Error: "timeout"}},
	} {
		c := startConsole(t, func(c *Config) {
			c.Counters = func(context.Context, counters.Query) []counters.Replica { return replicas }
		})
		code, page := get(t, c.URL+"/rules")
		hasCache := strings.Contains(page, `id="cache"`)
		if code != 200 || hasCache != (want != "") || !strings.Contains(page, want) {
			t.Errorf("want %q in\n%s", want, page)
		}
	}
}
