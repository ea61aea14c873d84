package compress

import (
	"testing"

	"github.com/quorate/quorate/proxy/internal/memstore"
)

// The cache replaces a response with a note when the next response must not be stored.
func TestBrotliJobSkipsAnItemThatNoLongerHasABody(t *testing.T) {
	store := memstore.New(1 << 20)
	key := memstore.Key{Kind: memstore.Response, Path: "/app.js"}
	store.Put(key, "refused", 0)
	New(Settings{}, store).addBrotli(t.Context(), key)
}
