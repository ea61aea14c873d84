package fsm

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestListIndexFindsTheItemsOfAKeyInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		items := rapid.SliceOf(rapid.StringMatching(`a? (ab)? d?`)).Draw(t, "items")
		x := newListIndex(items, strings.Fields)
		for _, key := range []string{"", "a", "ab", "c", "d", "e"} {
			want := filtered(items, func(item string) bool { return slices.Contains(strings.Fields(item), key) })
			if got := x.get(key); !slices.Equal(got, want) {
				t.Errorf("%q: got %q, want %q", key, got, want)
			}
		}
	})
}
