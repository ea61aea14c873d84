package config

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/golden"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

const schemaFile = "../deploy/quorate.schema.json"

// Regenerate the file with `go test ./config -rewrite`.
func TestSchemaFileIsCurrent(t *testing.T) { golden.File(t, schemaFile, mustGenerateSchema(t)) }

func mustGenerateSchema(t *testing.T) string {
	t.Helper()
	text, err := generateSchema()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// compileSchema compiles the generated schema, which also validates it against its metaschema.
func compileSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(mustGenerateSchema(t)))
	if err != nil {
		t.Fatal(err)
	}
	const id = "urn:quorate:configuration"
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource(id, document); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile(id)
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// parseInstance returns a YAML document as a validator sees it, with strings as the keys of all maps.
func parseInstance(t *testing.T, text string) any {
	t.Helper()
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	quoteKeys(&document)
	var instance any
	if err := document.Decode(&instance); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return instance
}

func quoteKeys(n *yaml.Node) {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			child.Tag = "!!str"
		}
		quoteKeys(child)
	}
}

func TestSchemaRejectsMistakes(t *testing.T) {
	schema := compileSchema(t)
	for _, c := range []struct{ format, right, wrong, location string }{
		// Misspelled keys.
		{"@: {}", "traffic", "trafic", ""},
		{"traffic: {timeouts: {@: 5s}}", "idle", "idel", "traffic/timeouts"},
		{"mcmp: {listeners: [{@: ':6666'}]}", "address", "port", "mcmp/listeners/0"},
		{"shared: {rules: [{@: /a, action: reject}]}", "path_prefix", "pathprefix", "shared/rules/0"},
		{"shared: {rules: [{when: [{@: a}], action: reject}]}", "header", "heder", "shared/rules/0/when/0"},
		{"shared: {applications: [{context: /a, @: 1}]}", "min_workers", "min_worker", "shared/applications/0"},
		{"shared: {workers: [{name: a, url: 'http://a', @: 1}]}", "load", "weight", "shared/workers/0"},

		// Wrong types.
		{"@", "{}", "[]", ""},
		{"traffic: @", "null", "8080", "traffic"},
		{"traffic: {listeners: [@]}", "':8080'", "8080", "traffic/listeners/0"},
		{"log: {output: @}", "stdout", "null", "log/output"},
		{"admin: {allowed_cidrs: @}", "auto", "10.0.0.0/8", "admin/allowed_cidrs"},
		{"shared: {rules: [{hosts: @, action: reject}]}", "[a.example]", "a.example", "shared/rules/0/hosts"},
		{"shared: {rules: [{status: @, action: reject}]}", "403", "forbidden", "shared/rules/0/status"},
		{"shared: {rules: [{compress: @}]}", "yes", "1", "shared/rules/0/compress"},
		{"shared: {rules: [{error_pages: {503: @}}]}", "Sorry", "[Sorry]", "shared/rules/0/error_pages/503"},
		{"shared: {applications: [{context: /a, min_workers: @}]}", "2", "true", "shared/applications/0/min_workers"},
		{"shared: {applications: [{context: /a, health_check: @}]}", "{path: /a}", "/a", "shared/applications/0/health_check"},

		// Wrong values.
		{"log: {level: @}", "warn", "warning", "log/level"},
		{"shared: {voters: @}", "3", "2", "shared/voters"},
		{"cluster: {raft_multiplier: @}", "10", "11", "cluster/raft_multiplier"},
		{"cluster: {raft_multiplier: @}", "1", "0", "cluster/raft_multiplier"},
		{"archive: {max_age: @}", "0", "30", "archive/max_age"},
		{"archive: {max_age: @}", "7d", "1w", "archive/max_age"},
		{"archive: {max_bytes: @}", "1GiB", "1GB", "archive/max_bytes"},
		{"mcmp: {rate: {per_source: @}}", "5/s", "5/m", "mcmp/rate/per_source"},
		{"tracing: {sample: @}", "1", "1.5", "tracing/sample"},
		{"traffic: {trusted_proxies: [@]}", "10.0.0.1", "lb1", "traffic/trusted_proxies/0"},
	} {
		right, wrong := strings.Replace(c.format, "@", c.right, 1), strings.Replace(c.format, "@", c.wrong, 1)
		if err := schema.Validate(parseInstance(t, right)); err != nil {
			t.Errorf("%s: %v", right, err)
		}
		err := schema.Validate(parseInstance(t, wrong))
		if got := errorLocations(err); !slices.Equal(got, []string{c.location}) {
			t.Errorf("%s: errors at %q, want one at %q", wrong, got, c.location)
		}
		if len(valueErrors(wrong)) == 0 {
			t.Errorf("%s: the loader accepts it", wrong)
		}
	}
}

// errorLocations returns the paths of the values that a validation has rejected.
func errorLocations(err error) (locations []string) {
	failure, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return nil
	}
	if len(failure.Causes) == 0 {
		return []string{strings.Join(failure.InstanceLocation, "/")}
	}
	for _, cause := range failure.Causes {
		locations = append(locations, errorLocations(cause)...)
	}
	return locations
}

// valueErrors returns the errors that the loader finds in text by checking each value in isolation.
func valueErrors(text string) []Error {
	l := newLoader("test.yaml")
	l.sent = true
	root := reflect.ValueOf(l.cfg).Elem()
	setDefaults(root)
	l.cfg.Replica.Name = "lb1"
	l.decodeText(root, []byte(text))
	l.checkValues(root)
	return l.errs.List
}

// A keyPlace is a place in a document that takes a value.
type keyPlace struct {
	path   string
	format string // a document with @ in that place
	typ    reflect.Type
	tag    reflect.StructTag
}

// placesAt returns p and all places below it, with one item for each list and one entry for each map.
func placesAt(p keyPlace) []keyPlace {
	places := []keyPlace{p}
	descend := func(path, format string, t reflect.Type, tag reflect.StructTag) {
		places = append(places, placesAt(keyPlace{path, strings.Replace(p.format, "@", format, 1), t, tag})...)
	}
	t := withoutAuto(p.typ)
	if isOptional(t) {
		t = t.Elem()
	}
	switch {
	case isSection(t):
		for _, f := range fieldsOf(t) {
			descend(joinPath(p.path, f.name), "{"+f.name+": @ }", f.typ, f.tag)
		}
	case isList(t):
		descend(indexPath(p.path, 0), "[ @ ]", t.Elem(), p.tag)
	case t.Kind() == reflect.Map:
		descend(joinPath(p.path, "503"), "{503: @ }", t.Elem(), p.tag)
	}
	return places
}

// spellings are values of every type, in YAML.
var spellings = strings.Fields(`null {} [] '' auto word true 'true' False yes NO on Off
	0 '0' 1 '1' 3 100 503 '503' 8192 65535 2147483647 0.0 0.25 '0.25' .5 1.0 1.
	0s 250ms 1.5s .5h 1h30m 100us 100µs 7d 1d12h 512B 8KiB 1GiB 1TiB 4294967296 100/s 0.5/s 500B/s 64KiB/s
	10.0.0.1 10.0.0.0/8 '::1' '2001:DB8::/32' '::ffff:10.0.0.0/104' ':8080' 'lb1:7301' / /a '*' 'http://a:8080'`)

// The schema accepts every value that the loader accepts, for every key.
func TestSchemaAcceptsWhatTheLoaderAccepts(t *testing.T) {
	schema := compileSchema(t)
	places := placesAt(keyPlace{format: "@", typ: reflect.TypeFor[Config]()})
	total := 0
	for _, p := range places {
		accepted := 0
		for _, value := range slices.Concat(spellings, spellingsInTag(p.tag)) {
			if !isValidAt(t, p, value) {
				continue
			}
			accepted++
			text := strings.Replace(p.format, "@", value, 1)
			if err := schema.Validate(parseInstance(t, text)); err != nil {
				t.Errorf("%s: %v", text, err)
			}
		}
		if accepted == 0 {
			t.Errorf("%s: none of the spellings is valid; add one", p.path)
		}
		total += accepted
	}
	t.Logf("%d valid values in %d places", total, len(places))
}

// spellingsInTag returns the default, the bounds and the allowed words of a key, quoted and unquoted.
func spellingsInTag(tag reflect.StructTag) (values []string) {
	for _, word := range append(strings.Split(tag.Get("oneof"), "|"), tag.Get("min"), tag.Get("max"), tag.Get("default")) {
		if word == "" {
			continue
		}
		values = append(values, "'"+word+"'")
		if word != "*" { // starts an alias in YAML
			values = append(values, word)
		}
	}
	return values
}

// isValidAt reports whether the loader accepts a value for the key at p, regardless of other keys.
func isValidAt(t *testing.T, p keyPlace, value string) bool {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(value), &document); err != nil {
		t.Fatalf("%s: %v", value, err)
	}
	node, valueType, tag := document.Content[0], p.typ, p.tag
	if isSection(valueType) && node.Kind == yaml.ScalarNode && !isNull(node) {
		if short, found := shortField(valueType); found {
			valueType, tag = short.typ, short.tag
		}
	}
	l := newLoader("test.yaml")
	l.sent = true
	v := reflect.New(valueType).Elem()
	l.decodeNode(v, p.path, tag, node)
	if !isSection(valueType) && !isOptional(valueType) {
		leaf{&field{name: p.path, tag: tag}, "", v}.eachScalar(func(path string, scalar reflect.Value) { l.checkTags(path, scalar, valueTagsOf(tag)) })
	}
	return len(l.errs.List) == 0
}

func TestSchemaDocumentsKeys(t *testing.T) {
	root := compileSchema(t)
	idle := root.Properties["mcmp"].Properties["idle_timeout"]
	if want := "How long an idle MCMP connection stays open.\n\nType: duration, at least 60s."; idle.Description != want {
		t.Errorf("got the description %q, want %q", idle.Description, want)
	}
	for want, key := range map[any]*jsonschema.Schema{
		"5m":   idle,
		"auto": root.Properties["shared"].Properties["voters"],
		false:  root.Properties["traffic"].Properties["underscores_in_headers"],
	} {
		if key.Default == nil || *key.Default != want {
			t.Errorf("%s does not have the default %v", key.Location, want)
		}
	}
}
