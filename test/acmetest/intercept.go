package acmetest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
)

// Payload returns the payload of an intercepted request, and leaves the request intact.
func Payload(r *http.Request) string {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	var jws struct{ Payload string }
	json.Unmarshal(body, &jws)
	payload, _ := base64.RawURLEncoding.DecodeString(jws.Payload)
	return string(payload)
}

// WriteProblem responds to an intercepted request with an ACME error of the given type.
func WriteProblem(w http.ResponseWriter, status int, kind, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(map[string]string{"type": "urn:ietf:params:acme:error:" + kind, "detail": detail})
}

// Rewrite passes an intercepted request to Pebble, and lets edit change the object in its response.
func (ca *CA) Rewrite(w http.ResponseWriter, r *http.Request, edit func(object map[string]any)) {
	response, object := httptest.NewRecorder(), map[string]any{}
	ca.pebble.ServeHTTP(response, r)
	if json.Unmarshal(response.Body.Bytes(), &object); response.Code < 300 {
		edit(object)
	}
	maps.Copy(w.Header(), response.Header())
	w.Header().Del("Content-Length")
	w.WriteHeader(response.Code)
	json.NewEncoder(w).Encode(object)
}
