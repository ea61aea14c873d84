package apidoc

import (
	"encoding"
	"encoding/json"
	"net/netip"
	"reflect"
	"time"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// A shape is the JSON type of a value.
type shape struct {
	kind     string // as in JSON Schema, such as "integer" or "array"
	format   string
	nullable bool

	element *shape  // of an array, or of an object that is a map
	object  *object // for a struct
}

// customShapes has the types that encode themselves.
var customShapes = map[reflect.Type]shape{
	reflect.TypeFor[time.Time]():             {kind: "string", format: "date-time"},
	reflect.TypeFor[netip.Addr]():            {kind: "string"},
	reflect.TypeFor[requestlog.Seconds]():    {kind: "number"},
	reflect.TypeFor[outcome.Counts]():        {kind: "object", element: &shape{kind: "integer", format: "int64"}},
	reflect.TypeFor[eligibility.Obstacles](): {kind: "array", element: &shape{kind: "string"}},
	reflect.TypeFor[outcome.Kind]():          {kind: "string"},
}

func (api *API) shapeOf(t reflect.Type, inRequest bool) shape {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if s, ok := customShapes[t]; ok {
		return s
	}
	pointer := reflect.PointerTo(t)
	if pointer.Implements(reflect.TypeFor[json.Marshaler]()) || pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		api.addProblem("%s encodes itself, so add it to customShapes", t)
	}
	switch t.Kind() {
	case reflect.String:
		return shape{kind: "string"}
	case reflect.Bool:
		return shape{kind: "boolean"}
	case reflect.Int, reflect.Int64, reflect.Uint16, reflect.Uint64:
		return shape{kind: "integer", format: "int64"}
	case reflect.Float64:
		return shape{kind: "number"}
	case reflect.Slice:
		return shape{kind: "array", element: new(api.shapeOf(t.Elem(), inRequest))}
	case reflect.Map:
		return shape{kind: "object", element: new(api.shapeOf(t.Elem(), inRequest))}
	case reflect.Struct:
		return shape{kind: "object", object: api.objectFor(t, inRequest)}
	}
	api.addProblem("the type %s is not supported", t)
	return shape{}
}
