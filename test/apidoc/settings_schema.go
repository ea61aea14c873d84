package apidoc

import (
	"encoding/json"
	"fmt"
	"os"
)

// SettingsSchema returns the schema of a body with a `shared` section, given the file with the
// configuration's JSON Schema.
func SettingsSchema(file string) (map[string]any, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var configuration struct{ Properties struct{ Shared node } }
	if err := json.Unmarshal(text, &configuration); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	shared := configuration.Properties.Shared
	shared["description"] = "The settings to change"
	adaptToClients(shared)
	return node{"type": "object", "properties": node{"shared": shared}}, nil
}

// adaptToClients prepares a schema for generators of clients.
func adaptToClients(schema node) {
	// A client would send the defaults, and thereby reset the settings that its caller has omitted.
	delete(schema, "default")
	// Only YAML needs null, for an empty section.
	if schema["properties"] != nil {
		schema["type"] = "object"
	}
	splitMixedEnum(schema)
	properties, _ := schema["properties"].(node)
	for _, property := range properties {
		adaptToClients(property.(node))
	}
	for _, keyword := range []string{"items", "additionalProperties"} {
		if element, ok := schema[keyword].(node); ok {
			adaptToClients(element)
		}
	}
}

// splitMixedEnum gives the strings and the numbers of an enum their own alternatives, because generators
// require a single type.
func splitMixedEnum(schema node) {
	values, _ := schema["enum"].([]any)
	var words, numbers []any
	for _, v := range values {
		if _, isWord := v.(string); isWord {
			words = append(words, v)
		} else {
			numbers = append(numbers, v)
		}
	}
	if words != nil && numbers != nil {
		delete(schema, "enum")
		schema["oneOf"] = []node{{"enum": words}, {"enum": numbers}}
	}
}
