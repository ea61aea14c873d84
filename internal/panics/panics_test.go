package panics

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHandlerReportsPanicsButNotDeliberateAborts(t *testing.T) {
	count := func() (sum uint64) {
		for _, total := range Totals() {
			sum += total.Count
		}
		return sum
	}
	for value, want := range map[any]uint64{"bug": 1, http.ErrAbortHandler: 0} {
		var log strings.Builder
		h := Handler(slog.New(slog.NewTextHandler(&log, nil)), Admin, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(value) }))
		before := count()
		func() {
			defer func() {
				if got := recover(); got != http.ErrAbortHandler {
					t.Errorf("%v: the response was not aborted: %v", value, got)
				}
			}()
			h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/page", nil))
		}()
		logged := strings.Contains(log.String(), `msg="request panicked" method=GET path=/page component=admin panic=bug`) && strings.Contains(log.String(), "panics_test.go")
		if got := count() - before; got != want || logged != (want == 1) {
			t.Errorf("%v: counted %d panics and logged %q", value, got, &log)
		}
	}
}
