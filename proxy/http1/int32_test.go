package http1

import (
	"math"
	"testing"
)

// An offset plus a limit must not overflow an int.
func TestLargestLimitsAcceptMessages(t *testing.T) {
	request, response := []byte("\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n"), []byte("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
	for _, limit := range []int{0, math.MaxInt32 - 2, math.MaxInt32, math.MaxInt} {
		limits := Limits{Line: limit, Header: limit}
		if n, err := new(Request).Parse(request, limits); n != len(request) || err != nil {
			t.Errorf("limit %d: parsed %d of %d request bytes: %v", limit, n, len(request), err)
		}
		if n, err := new(Response).Parse(response, limits); n != len(response) || err != nil {
			t.Errorf("limit %d: parsed %d of %d response bytes: %v", limit, n, len(response), err)
		}
	}
}
