package bytesconv

import (
	"fmt"
	"testing"
)

func TestRebase(t *testing.T) {
	from, other := []byte("GET /path body"), []byte("other")
	type nested struct{ path string }
	v := struct {
		method, elsewhere, empty, body string
		nested
		list       []string
		whole, own []byte
	}{
		UnsafeString(from[:3]), UnsafeString(other), "", UnsafeString(from[10:]),
		nested{UnsafeString(from[4:9])}, []string{"literal", UnsafeString(from[5:9])}, from, other,
	}
	Rebase(&v, from, []byte("GET /path"))
	clear(from)
	const want = `{"GET" "other" "" "" {"/path"} ["literal" "path"] "GET /path" "other"}`
	if got := fmt.Sprintf("%q", v); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
