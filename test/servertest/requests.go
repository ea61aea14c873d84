package servertest

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

// A Response is a complete HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   string

	request string // the method and the URL, for messages
}

// Want stops the test unless the response has the given status.
func (r Response) Want(t testing.TB, status int) {
	t.Helper()
	if r.Status != status {
		t.Fatalf("%s: status %d, want %d: %s", r.request, r.Status, status, r.Body)
	}
}

// Decode stores the JSON body in the value that into points to. It stops the test unless the
// response has the given status.
func (r Response) Decode(t testing.TB, status int, into any) {
	t.Helper()
	r.Want(t, status)
	if err := json.Unmarshal([]byte(r.Body), into); err != nil {
		t.Fatalf("%s: %v: %s", r.request, err, r.Body)
	}
}

// Call sends a request such as "GET /api/v1/status" to the admin port, with AdminToken. The header
// lines have the form "Name: value", and replace the defaults.
func (s *Server) Call(t testing.TB, request, body string, header ...string) Response {
	t.Helper()
	method, target, _ := strings.Cut(request, " ")
	defaults := []string{"X-Quorate-Request: 1", "Authorization: Bearer " + AdminToken}
	return s.send(t, method, "http://"+s.Admin+target, body, append(defaults, header...))
}

// Status returns the response to GET /api/v1/status.
func (s *Server) Status(t testing.TB) (status api.Status) {
	t.Helper()
	s.Call(t, api.GetStatus.Describe().Pattern(), "").Decode(t, http.StatusOK, &status)
	return status
}

// Get sends a client's request to the traffic listener. The header lines have the form
// "Name: value", and the host is localhost by default.
func (s *Server) Get(t testing.TB, target string, header ...string) Response {
	t.Helper()
	defaults := []string{"Host: localhost"}
	return s.send(t, http.MethodGet, "http://"+s.Traffic+target, "", append(defaults, header...))
}

func (s *Server) send(t testing.TB, method, url, body string, header []string) Response {
	t.Helper()
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		request.Header.Set(name, value)
	}
	request.Host = request.Header.Get("Host")
	response, err := s.client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}
	return Response{Status: response.StatusCode, Header: response.Header, Body: string(text), request: method + " " + url}
}
