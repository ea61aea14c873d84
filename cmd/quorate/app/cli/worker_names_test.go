package cli

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

// A worker name that cannot be a URL path segment, such as "..", is sent as a query parameter.
func TestNamesThatAreNotPathSegments(t *testing.T) {
	for command, want := range map[string]string{
		"hold ..":           "POST /api/v1/workers/-/hold?route=..",
		"release .":         "POST /api/v1/workers/-/release?route=.",
		"workers remove /":  "DELETE /api/v1/workers/-?route=%2F",
		"workers remove a/": "DELETE /api/v1/workers/a%2F",
	} {
		var requests sync.Map
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Store(r.Method+" "+r.RequestURI, true)
			io.WriteString(w, "{}")
		}))
		var output bytes.Buffer
		run(append(strings.Fields(command), "--addr", server.URL), nil, &output, &output)
		server.Close()
		if _, sent := requests.Load(want); !sent {
			t.Errorf("quorate %s did not send %s: %s", command, want, &output)
		}
	}
}
