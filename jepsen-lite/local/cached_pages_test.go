package local

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

func TestWorkerRecognizesEveryUserOfTheCachedPages(t *testing.T) {
	w := &worker{spec: feature.Worker{Name: "w1"}}
	server := httptest.NewServer(http.HandlerFunc(w.serveCachedPage))
	defer server.Close()
	for _, user := range pageUsers([]feature.Worker{w.spec}) {
		o := history.Operation{What: feature.CachedPath + "/" + history.PersonalPage, ID: "page-1"}
		err := requestPage(t.Context(), &o, server.Listener.Addr().String(), user)
		if err != nil {
			t.Fatal(err)
		}
		if o.Edition.User != user.name || o.Edition.Path != o.What || o.IsHit() {
			t.Errorf("%s got %+v", user.name, o.Edition)
		}
	}
}
