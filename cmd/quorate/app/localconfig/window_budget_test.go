package localconfig

import (
	"testing"

	"github.com/quorate/quorate/config"
)

func TestWindowBudgetFitsTheMemoryUnlessItIsExplicit(t *testing.T) {
	for _, c := range []struct {
		set         []string
		limit, want int64
		wantStrict  bool
	}{
		{nil, 0, 256 << 20, false},
		{nil, 4 << 30, 256 << 20, false},
		{nil, 128 << 20, 16 << 20, true},
		{[]string{"traffic.http2.window_budget=256MiB"}, 128 << 20, 256 << 20, false},
	} {
		cfg, err := config.Load(config.Source{Set: c.set})
		if err != nil {
			t.Fatal(err)
		}
		if got, isStrict := WindowBudget(cfg, c.limit); got != c.want || isStrict != c.wantStrict {
			t.Errorf("%+v: got %d, %t", c, got, isStrict)
		}
	}
}
