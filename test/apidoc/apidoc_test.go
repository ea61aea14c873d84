package apidoc

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/endpoint"
)

type paintRequest struct {
	Wall   string `path:"wall" json:"-"`                         // the wall
	Coats  int    `query:"coats" json:"-" min:"1" max:"3"`       // how often
	Color  string `json:"color" required:"true" enum:"red,blue"` // the color
	Reason string `json:"reason,omitempty"`
}

type paintResult struct {
	// Dry is when the last of the Layers is [dry](#drying).
	Dry    *time.Time `json:"dry"`
	Layers []layer    `json:"layers,omitempty"` // old | new
	Secret string     `json:"-"`
}

type layer struct {
	Depth float64 `json:"depth"` // in millimeters
}

type faultyResult struct {
	// This comment introduces a group of fields.
	Bare   string   `json:"bare"`
	Signal chan int `json:"signal"` // cannot be encoded
}

// Wall
var (
	// paint [paints](#painting) a wall.
	//
	// The wall must be clean.
	paint = endpoint.Endpoint[paintRequest, paintResult]{
		Name: "paint", Method: http.MethodPost, Path: "/walls/{wall}", Role: "admin", MaxBody: 1 << 20,
	}

	faulty = endpoint.Endpoint[endpoint.None, faultyResult]{Name: "faulty", Method: http.MethodGet, Path: "/faulty", Role: "view"}
)

func load(e endpoint.Description) (*API, error) {
	return Load(Source{
		Root: "../..", Package: reflect.TypeFor[layer]().PkgPath(), Endpoints: []endpoint.Description{e},
		Names:            map[reflect.Type]string{reflect.TypeFor[layer](): "Layer"},
		CommonInRequests: map[string]string{"reason": "Why"},
	})
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

func TestReferenceHasTheCommentsAndNamesTheSchemas(t *testing.T) {
	api, err := load(paint.Describe())
	if err != nil {
		t.Fatal(err)
	}
	wantParts(t, api.Reference(),
		"| [`POST /walls/{wall}`](#post-wallswall) | admin | Paints a wall |\n",
		"## Wall endpoints\n\n### POST /walls/{wall}\n\n[Paints](#painting) a wall.\n\nThe wall must be clean.\n",
		"* Body: `paintRequest`. At most 1 MiB.\n* Response: `paintResult`.\n",
		"| `wall` | string, in the path | The wall |\n| `coats` | 1 to 3 | How often |\n",
	)
}

func TestSchemasFollowTheJSONEncoding(t *testing.T) {
	api, err := load(paint.Describe())
	if err != nil {
		t.Fatal(err)
	}
	text, err := api.OpenAPI()
	if err != nil {
		t.Fatal(err)
	}
	var description struct {
		Components struct{ Schemas map[string]any }
	}
	if err := json.Unmarshal([]byte(text), &description); err != nil {
		t.Fatal(err)
	}
	for name, schema := range map[string]string{
		"paintRequest": `{"type": "object", "additionalProperties": false, "required": ["color"], "properties": {
			"color": {"type": "string", "enum": ["red", "blue"], "description": "The color"},
			"reason": {"type": "string", "description": "Why"}}}`,
		"paintResult": `{"type": "object", "required": ["dry"], "properties": {
			"dry": {"type": ["string", "null"], "format": "date-time", "description": "When the last of the ` + "`layers`" + ` is dry"},
			"layers": {"type": "array", "items": {"$ref": "#/components/schemas/Layer"}, "description": "Old | new"}}}`,
	} {
		var want any
		if err := json.Unmarshal([]byte(schema), &want); err != nil {
			t.Fatal(err)
		}
		if got := description.Components.Schemas[name]; !reflect.DeepEqual(got, want) {
			t.Errorf("the schema of %s is\n%v, want\n%v", name, got, want)
		}
	}
}

func TestMissingCommentsAndUnsupportedTypesAreErrors(t *testing.T) {
	_, err := load(faulty.Describe())
	if err == nil {
		t.Fatal("no error")
	}
	wantParts(t, err.Error(), "the variable faulty needs a comment", "faultyResult.Bare needs a comment", "chan int is not supported")
}
