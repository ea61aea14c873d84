package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/loopdetect"
)

func TestOtherLocalUsersCanOnlyView(t *testing.T) {
	s := startFullServer(t, func(*Config) {})
	ofOtherUser := context.WithValue(t.Context(), isUnprivilegedKey{}, func() bool { return true })
	for pattern, want := range expectedRoles {
		if want.role != roleDrain && want.role != roleAdmin {
			continue
		}
		method, target, body := exampleRequest(pattern)
		r := httptest.NewRequestWithContext(ofOtherUser, method, "http://localhost"+target, strings.NewReader(body))
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("X-Quorate-Request", "1")
		r.Header.Set(userHeader, "root")
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), LocalUserAdvice()) {
			t.Errorf("%s: %d %s", pattern, w.Code, w.Body)
		}
		if code, changed := s.request(t, method, target, body, loopdetect.Passed, "1"); code != http.StatusForbidden || changed {
			t.Errorf("%s through the traffic port: %d, changed %t", pattern, code, changed)
		}
	}
}
