package localconfig

import (
	"testing"

	"github.com/quorate/quorate/config"
)

func TestCacheTakesATenthOfASmallMemoryLimit(t *testing.T) {
	given := config.Cache{Memory: config.Auto[config.Size]{Value: 200 << 20, Given: true}}
	for _, c := range []struct {
		cache       config.Cache
		limit, want int64
	}{
		{limit: 0, want: 128 << 20},
		{limit: 8 << 30, want: 128 << 20},
		{limit: 250 << 20, want: 25 << 20},
		{cache: given, limit: 250 << 20, want: 200 << 20},
	} {
		if got := CacheMemory(c.cache, c.limit); got != c.want {
			t.Errorf("%+v under a limit of %d: got %d, want %d", c.cache, c.limit, got, c.want)
		}
	}
}
