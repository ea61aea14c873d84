package files

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func FuzzNormalizeRange(f *testing.F) {
	for _, value := range []string{"bytes=-0", "bytes= - +00", "bytes=-5", "BYTES=0-0", "items=0-24", "bytes=1-2,-0", "bytes"} {
		f.Add(value, uint8(0))
		f.Add(value, uint8(9))
	}
	f.Fuzz(func(t *testing.T, value string, size uint8) {
		w, r := httptest.NewRecorder(), &http.Request{Method: "GET", Header: http.Header{"Range": {NormalizeRange(value, int64(size))}}}
		http.ServeContent(w, r, "a.txt", time.Time{}, strings.NewReader(strings.Repeat("x", int(size))))
		if w.Code == 206 && (w.Body.Len() == 0 || strings.Contains(w.Body.String(), "\r\n\r\n\r\n")) {
			t.Errorf("%q of %d bytes: the response has an empty range", value, size)
		}
		if w.Code != 200 && !strings.HasPrefix(strings.ToLower(value), "bytes") {
			t.Errorf("%q: status %d for another unit", value, w.Code)
		}
	})
}
