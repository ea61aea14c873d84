// Package apidoc generates the OpenAPI description and the Markdown reference of the admin API from
// its endpoint declarations. The text comes from the comments of the declarations and of their
// types' fields, which are Markdown.
package apidoc

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/endpoint"
)

// Source describes the code to document.
type Source struct {
	Root      string // the directory of the module
	Package   string // the import path of the package that declares the endpoints
	Endpoints []endpoint.Description

	// Names replaces the Go names of types, for example to tell those of two packages apart.
	Names map[reflect.Type]string
	// CommonInRequests describes the request fields without a comment, by their name in a message.
	CommonInRequests map[string]string
	// BodySchemas has the schemas of the JSON request bodies that have no Go type, by the endpoint's name.
	BodySchemas map[string]map[string]any
}

// An API is the documentation of all endpoints.
type API struct {
	source     Source
	comments   *comments
	operations []*operation
	objects    []*object // sorted by name
	problems   []string
}

// An operation is an endpoint with its text.
type operation struct {
	endpoint.Description
	group, summary, details string
	order                   int

	parameters []property
	rawBody    *property // nil unless the request has a field for the whole body
	jsonBody   *object   // nil unless the request has JSON fields
	result     *object   // nil if the response is not JSON, or has no fields
}

// An object is a struct type in a JSON message.
type object struct {
	goType     reflect.Type
	name       string
	inRequest  bool
	properties []property
}

// A property is a parameter or a JSON field.
type property struct {
	endpoint.Field
	shape    shape
	required bool
	text     string
}

// Load reads the comments. It fails if an endpoint or a field has none, or a type is not supported.
func Load(source Source) (*API, error) {
	api := &API{source: source, comments: newComments(source.Root)}
	for _, e := range source.Endpoints {
		api.operations = append(api.operations, api.newOperation(e))
	}
	slices.SortFunc(api.operations, func(a, b *operation) int { return cmp.Compare(a.order, b.order) })
	for _, op := range api.operations {
		api.addMessages(op)
	}
	api.objectFor(reflect.TypeFor[endpoint.Error](), false)
	slices.SortFunc(api.objects, func(a, b *object) int { return cmp.Compare(a.name, b.name) })
	if err := api.comments.err; err != nil {
		return nil, err
	}
	if len(api.problems) > 0 {
		return nil, fmt.Errorf("the API cannot be documented:\n%s", strings.Join(api.problems, "\n"))
	}
	return api, nil
}

func (api *API) addProblem(format string, args ...any) {
	api.problems = append(api.problems, fmt.Sprintf(format, args...))
}

func (api *API) newOperation(e endpoint.Description) *operation {
	declaration := api.comments.variable(api.source.Package, e.Name)
	text, ok := strings.CutPrefix(declaration.text, e.Name+" ")
	if !ok || declaration.group == "" {
		api.addProblem("%s: the variable %s needs a comment that starts with its name, in a group with a comment", e.Pattern(), e.Name)
	}
	summary, details, _ := strings.Cut(text, "\n\n")
	return &operation{Description: e, group: declaration.group, order: declaration.order,
		summary: capitalize(strings.TrimSuffix(joinLines(summary), ".")), details: strings.TrimSpace(details)}
}

// addMessages describes the request and the responses of op.
func (api *API) addMessages(op *operation) {
	for _, f := range endpoint.Fields(op.Request) {
		switch f.In {
		case endpoint.InJSON:
			op.jsonBody = api.objectFor(bodyType(op.Request), true)
		case endpoint.InBody:
			op.rawBody = new(api.newProperty(op.Request, f, true))
		default:
			op.parameters = append(op.parameters, api.newProperty(op.Request, f, true))
		}
	}
	if op.Response.NumField() > 0 {
		op.result = api.objectFor(op.Response, false)
	}
	if op.Unavailable != nil {
		api.objectFor(reflect.TypeOf(op.Unavailable), false)
	}
}

// bodyType returns the type that describes the JSON body of a request. That is an embedded type if it
// has all JSON fields.
func bodyType(request reflect.Type) reflect.Type {
	count := len(endpoint.FieldsIn(request, endpoint.InJSON))
	for f := range request.Fields() {
		if f.Anonymous && len(endpoint.FieldsIn(f.Type, endpoint.InJSON)) == count {
			return f.Type
		}
	}
	return request
}

// objectFor returns the object for a struct type, and adds it at its first use.
func (api *API) objectFor(t reflect.Type, inRequest bool) *object {
	name := cmp.Or(api.source.Names[t], t.Name())
	for _, o := range api.objects {
		if o.name != name {
			continue
		}
		if o.goType != t || o.inRequest != inRequest {
			api.addProblem("%s and %s have the same name, or one type is in both a request and a response", t, o.goType)
		}
		return o
	}
	o := &object{goType: t, name: name, inRequest: inRequest}
	api.objects = append(api.objects, o)
	for _, f := range endpoint.FieldsIn(t, endpoint.InJSON) {
		o.properties = append(o.properties, api.newProperty(t, f, inRequest))
	}
	return o
}

func (api *API) newProperty(owner reflect.Type, f endpoint.Field, inRequest bool) property {
	p := property{Field: f, required: !f.Optional}
	if inRequest {
		p.required = f.In == endpoint.InPath || f.Struct.Tag.Get("required") == "true"
	}
	if f.In != endpoint.InBody {
		p.shape = api.shapeOf(f.Struct.Type, inRequest)
	}
	// encoding/json writes null for a nil value that it does not omit.
	p.shape.nullable = !inRequest && p.required && canBeNil(f.Struct.Type)

	p.text = describeField(api.comments.field(owner, f.Struct), owner, f)
	if p.text == "" && inRequest {
		p.text = api.source.CommonInRequests[f.Name]
	}
	if p.text == "" {
		api.addProblem("%s.%s needs a comment", owner, f.Struct.Name)
	}
	return p
}

func canBeNil(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map
}
