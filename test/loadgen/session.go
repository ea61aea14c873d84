package loadgen

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"
)

const sessionCookie = "JSESSIONID"

// A session is what a client remembers between requests. Its cookies apply to all hosts and paths.
type session struct {
	cookies map[string]string
	began   time.Time
	worker  string // of the last served request

	// The last response to a Counted request had these values.
	id    string
	count int
}

func newSession() session { return session{cookies: map[string]string{}, began: time.Now()} }

func (s *session) addCookies(request *http.Request) {
	for _, name := range slices.Sorted(maps.Keys(s.cookies)) {
		request.AddCookie(&http.Cookie{Name: name, Value: s.cookies[name]})
	}
}

// update stores the cookies and the worker of a complete response, and enters any change in r.
func (s *session) update(response *http.Response, r *Record) {
	for _, cookie := range response.Cookies() {
		if cookie.MaxAge < 0 {
			delete(s.cookies, cookie.Name)
			continue
		}
		s.cookies[cookie.Name] = cookie.Value
		if cookie.Name == sessionCookie {
			r.NewSession = cookie.Value
		}
	}
	if r.Status != http.StatusOK {
		return
	}
	hasOtherWorker := s.worker != "" && s.worker != r.Worker
	hasOtherCookie := r.NewSession != "" && r.NewSession != r.Session
	r.Moved = r.Session != "" && (hasOtherWorker || hasOtherCookie)
	s.worker = r.Worker
}

// checkCount compares the response to a Counted request with the previous one. The worker may have
// counted every attempt of a retried request.
func (s *session) checkCount(r *Record, isRetry bool) error {
	previousID, want := s.id, s.count+1
	s.id, s.count = r.Count()
	if s.id == "" {
		return fmt.Errorf("no session: %s", r.Body)
	}
	if previousID != "" && s.id != previousID {
		r.Lost, want = true, 1
	}
	isCountedTwice := isRetry && !r.Lost && s.count > want
	if s.count != want && !isCountedTwice {
		return fmt.Errorf("session %s has the count %d, want %d", s.id, s.count, want)
	}
	return nil
}
