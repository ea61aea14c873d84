package endpoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"testing"
)

type options struct {
	DryRun bool   `query:"dry_run" json:"-"`
	Reason string `json:"reason,omitempty"`
}

type example struct {
	Name   string     `path:"name" json:"-"`
	Kind   string     `query:"kind" json:"-" enum:"a,b,c"`
	Limit  int        `query:"limit" json:"-" min:"1" max:"9"`
	Tags   []string   `query:"tag" json:"-"`
	If     *string    `query:"if" json:"-"`
	Follow *bool      `query:"follow" json:"-"`
	Client netip.Addr `query:"client" json:"-"`
	Resume string     `header:"Last-Event-ID" json:"-"`
	options
}

var change = Endpoint[example, options]{Method: http.MethodPost, Path: "/things/{name}/change"}

func TestRequestSurvivesEncoding(t *testing.T) {
	for target, want := range map[string]example{
		"/things/a/change": {Name: "a"},
		"/things/a%2Fb/change?client=%3A%3A1&dry_run=true&follow=false&if=&kind=b&limit=9&tag=x&tag=y+z": {
			Name: "a/b", Kind: "b", Limit: 9, Tags: []string{"x", "y z"}, If: new(""), Follow: new(false),
			Client: netip.IPv6Loopback(), Resume: "4.0", options: options{DryRun: true, Reason: "why"}},
	} {
		request := change.Request(want)
		if request.String() != "POST "+target || request.DryRun != want.DryRun {
			t.Errorf("got %s, dry run %t; want %s", request, request.DryRun, target)
		}
		message, err := request.HTTP(t.Context(), "http://localhost")
		if err != nil {
			t.Fatal(err)
		}
		var got example
		mux := http.NewServeMux()
		mux.HandleFunc(request.Pattern(), func(_ http.ResponseWriter, r *http.Request) {
			err = errors.Join(json.NewDecoder(r.Body).Decode(&got), DecodeParameters(r, &got))
		})
		mux.ServeHTTP(httptest.NewRecorder(), message)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", target, got, err)
		}
	}
}

func TestRawBodyHasItsFirstMediaType(t *testing.T) {
	type upload struct {
		Text []byte `body:"application/yaml,application/json"`
	}
	message, err := Endpoint[upload, None]{Method: http.MethodPost, Path: "/"}.Request(upload{[]byte("a: 1")}).HTTP(t.Context(), "http://localhost")
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(message.Body)
	var got upload
	if !SetRawBody(&got, body) || string(got.Text) != "a: 1" || message.Header.Get("Content-Type") != "application/yaml" {
		t.Errorf("got %q as %s", got.Text, message.Header.Get("Content-Type"))
	}
	if SetRawBody(new(example), body) {
		t.Error("a request with JSON fields has taken the whole body")
	}
}

func TestInvalidParameterIsNamedWithItsRule(t *testing.T) {
	for query, want := range map[string]string{
		"limit=1&kind=&client=&follow=maybe&other=x": "<nil>",

		"limit=0":  `query parameter limit is "0": must be a number from 1 to 9`,
		"limit=10": `query parameter limit is "10": must be a number from 1 to 9`,
		"kind=d":   `query parameter kind is "d": must be a, b or c`,
		"client=x": `query parameter client is "x": must be an IP address`,
	} {
		values, _ := url.ParseQuery(query)
		var q example
		if got := fmt.Sprint(DecodeQuery(values, &q)); got != want || q.Follow != nil {
			t.Errorf("%s: got %s and %+v, want %s", query, got, q, want)
		}
	}
}

func FuzzDecodeQuery(f *testing.F) {
	f.Add("limit=3&tag=a&tag=&if=&follow=0&client=::ffff:1.2.3.4&kind=a&dry_run=T")
	f.Fuzz(func(t *testing.T, query string) {
		values, _ := url.ParseQuery(query)
		var first, second example
		if DecodeQuery(values, &first) != nil {
			return
		}
		if err := DecodeQuery(EncodeQuery(first), &second); err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%+v became %+v, %v", first, second, err)
		}
	})
}

func TestNameThatIsNoPathSegmentMovesToTheQuery(t *testing.T) {
	for _, c := range [][3]string{
		{"/workers/{route}/hold", "..", "/workers/-/hold?route=.."},
		{"/workers/{route}", "/", "/workers/-?route=%2F"},
		{"/workers", ".", "/workers"},
	} {
		if got := URL(c[0], c[1], nil); got != c[2] {
			t.Errorf("%q: got %s", c, got)
		}
	}
}

type fixedClient string

func (c fixedClient) Do(context.Context, Request) ([]byte, error) { return []byte(c), nil }

func TestCallReturnsTheResponseInBothForms(t *testing.T) {
	const body = `{"reason": "ok", "new": 1}`
	if got, raw, err := change.Call(t.Context(), fixedClient(body), example{}); got.Reason != "ok" || string(raw) != body || err != nil {
		t.Errorf("got %+v, %s, %v", got, raw, err)
	}
	if _, _, err := change.Call(t.Context(), fixedClient(`[]`), example{}); err == nil {
		t.Error("a response of the wrong type was accepted")
	}
}

func TestCodeIsFoundThroughWrapping(t *testing.T) {
	cause := errors.New("cause")
	coded := fmt.Errorf("outer: %w", WithCode(cause, NoQuorum))
	if CodeOf(coded) != NoQuorum || !errors.Is(coded, cause) || CodeOf(Errorf(Refused, "no")) != Refused || CodeOf(cause) != "" || CodeOf(nil) != "" {
		t.Error("a code or a cause was lost or invented")
	}
}

func TestLimitIsFormattedInTheLargestWholeUnit(t *testing.T) {
	for size, want := range map[int64]string{64 << 10: "64 KiB", 1536 << 10: "1536 KiB", 2 << 20: "2 MiB"} {
		if got := FormatLimit(size); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOnlyChangesToTheClusterNeedAQuorum(t *testing.T) {
	for spec, want := range map[Spec]bool{
		{Method: http.MethodGet}:               false,
		{Method: http.MethodPost}:              true,
		{Method: http.MethodPost, Local: true}: false,
	} {
		if got := spec.NeedsQuorum(); got != want {
			t.Errorf("%+v: got %t", spec, got)
		}
	}
}

type failingClient struct{ err error }

func (c failingClient) Do(context.Context, Request) ([]byte, error) { return nil, c.err }

func TestCallReturnsTheErrorOfTheClient(t *testing.T) {
	_, _, err := change.Call(t.Context(), failingClient{Errorf(NotFound, "no thing %d", 7).In("name")}, example{})
	want := &Error{Code: NotFound, Summary: "not found", Detail: "no thing 7", Field: "name"}
	if !reflect.DeepEqual(err, want) {
		t.Errorf("got %#v, want %#v", err, want)
	}
}

func TestFieldsAreThoseThatTravelInAMessage(t *testing.T) {
	type Embedded struct{ Untagged int }
	type message struct {
		Embedded
		private int
		Skipped int   `json:"-"`
		Force   bool  `json:"force,omitempty"`
		Follow  *bool `query:"follow" json:"-"`
	}
	type summary struct {
		in                 Location
		name               string
		isOptional, isBool bool
	}
	var got []summary
	for _, f := range Fields(reflect.TypeOf(message{private: 1})) {
		got = append(got, summary{f.In, f.Name, f.Optional, f.IsBool()})
	}
	want := []summary{{InJSON, "Untagged", false, false}, {InJSON, "force", true, true}, {InQuery, "follow", false, true}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEndOfPathMarkerIsNoWildcard(t *testing.T) {
	if got := Wildcard("GET /{$}"); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestMistakeInADeclarationPanics(t *testing.T) {
	type request struct {
		Ratio float64 `query:"ratio"`
		Low   int     `query:"low" min:"1"`
		High  int     `query:"high" max:"1"`
	}
	decode := func(name string) func() {
		return func() { _ = DecodeQuery(url.Values{name: {"1"}}, new(request)) }
	}
	for want, use := range map[string]func(){
		"the code odd is not in Kinds":                               func() { _ = Code("odd").Status() },
		"the query parameter ratio has the unsupported type float64": decode("ratio"),
		"the query parameter low needs the tags min and max":         decode("low"),
		"the query parameter high needs the tags min and max":        decode("high"),
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := recover(); got != "endpoint: "+want {
					t.Errorf("the panic is %v", got)
				}
			}()
			use()
		})
	}
}

func TestNumberCanBeEmptyButNotMalformed(t *testing.T) {
	var q struct {
		Text   string `query:"text"`
		Offset int    `query:"offset" min:"0" max:"9"`
	}
	if err := DecodeQuery(url.Values{"text": {"any"}, "offset": {""}}, &q); err != nil || q.Text != "any" || q.Offset != 0 {
		t.Errorf("got %+v, %v", q, err)
	}
	if err := DecodeQuery(url.Values{"offset": {"x"}}, &q); err == nil {
		t.Error("a malformed number was accepted")
	}
}

func TestRequestThatCannotBeEncodedIsAnError(t *testing.T) {
	type weight struct{ Percent float64 }
	set := Endpoint[weight, None]{Method: http.MethodPost, Path: "/"}
	if _, err := set.Request(weight{math.NaN()}).HTTP(t.Context(), "http://localhost"); err == nil {
		t.Error("NaN was encoded")
	}
	if _, err := set.Request(weight{1}).HTTP(t.Context(), "://"); err == nil {
		t.Error("a malformed base URL was accepted")
	}
}
