package local

import (
	"encoding/json"
	"net/http"
	"path"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

const (
	// pageIDHeader carries the ID of a history.Page operation. Unlike X-Id, it causes no history.Arrival.
	pageIDHeader = "X-Page-Id"
	// cartCookie identifies a user, although its name does not suggest that.
	cartCookie = "cart"
)

// serveCachedPage responds with a history.Edition. Its lifetime is long, so that no expiry hides a lost purge.
func (w *worker) serveCachedPage(rw http.ResponseWriter, r *http.Request) {
	edition := history.Edition{
		Run:     w.spec.Name + " since " + w.started.UTC().Format("15:04:05.000"),
		Path:    r.URL.Path,
		User:    recognizeUser(r),
		Request: r.Header.Get(pageIDHeader),
		Made:    time.Now().UTC(),
	}
	header := rw.Header()
	header.Set("Content-Type", "application/json")
	switch path.Base(r.URL.Path) {
	case history.PublicPage:
		header.Set("Cache-Control", "public, max-age=600")
	case history.PersonalPage:
		header.Set("Cache-Control", "max-age=600")
	case history.CookiePage:
		header.Set("Cache-Control", "public, max-age=600")
		header.Set("Set-Cookie", "visit="+edition.Request)
	}
	json.NewEncoder(rw).Encode(edition)
}

// recognizeUser returns the value of the cookie or the header that identifies the user of a request.
func recognizeUser(r *http.Request) string {
	for _, name := range []string{sessionCookie, cartCookie} {
		cookie, err := r.Cookie(name)
		if err == nil {
			return cookie.Value
		}
	}
	user, _, hasLogin := r.BasicAuth()
	if hasLogin {
		return user
	}
	return history.Anonymous
}
