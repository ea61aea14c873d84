package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Every way of writing a string that RFC 8259 allows is decoded as JSON defines it, even where YAML
// differs.
func TestJSONStrings(t *testing.T) {
	for literal, want := range map[string]string{
		`"a\/b"`:            "a/b",
		`"\ud83d\ude00 ok"`: "😀 ok",
		"\"a \u2028 b\"":    "a \u2028 b",
		`"null"`:            "null",
	} {
		text := "\t{\"shared\"\n:\t{\"rules\": [{\"path_prefix\": \"\\/\", \"error_pages\": {\"503\": " + literal + "}}]}}"
		c, err := LoadSent("body", []byte(text))
		if err != nil {
			t.Errorf("%s: %v", literal, err)
		} else if got := c.Shared.Rules[0].ErrorPages["503"]; got != want {
			t.Errorf("%s: got %q, want %q", literal, got, want)
		}
	}
	w, err := LoadWorker([]byte(`{"name": "api-1", "url": "http:\/\/10.0.0.5:9000", "contexts": ["\/api"], "load": 7}`))
	if err != nil || w.URL != "http://10.0.0.5:9000" || w.Contexts[0] != "/api" || w.Load != 7 {
		t.Errorf("worker with escaped slashes: %v, %v", w, err)
	}
}

func TestJSONErrorsNameLineAndKey(t *testing.T) {
	for member, key := range map[string]string{
		`"no_context_status": 9`:    "shared.no_context_status",
		`"no_context_status": null`: "shared.no_context_status",
		`"no_such_key": true`:       "shared.no_such_key",
		`"voters": 5`:               "shared.voters", // a duplicate key: the test body already sets "voters"
	} {
		_, err := LoadSent("body", []byte("{\"shared\": {\r\n\"voters\": 3,\n  "+member+"\n}}"))
		if all, ok := errors.AsType[Errors](err); !ok || all.List[0].Place != "body:3" || all.List[0].Key != key {
			t.Errorf("%s: got %v, want an error for %s in line 3", member, err, key)
		}
	}
}

// The node tree from parseJSON represents the same value that encoding/json decodes.
func FuzzParseJSON(f *testing.F) {
	for _, seed := range []string{`{}`, `{"a\/": [1e2, -0, true, null, "null", {"b": []}]}`, " {\n\"a\"\n:\"\\ud83d\"}\n", `{"a": 1} x`, `[1]`, "{\"a\": \"\u0085\x7f\"}"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		node := parseJSON(text)
		if node == nil {
			return
		}
		var want any
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if err := decoder.Decode(&want); err != nil {
			t.Fatal(err)
		}
		if got := jsonValueOf(node); !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	})
}

func jsonValueOf(n *yaml.Node) any {
	switch {
	case n.Kind == yaml.MappingNode:
		object := map[string]any{}
		for i := 0; i < len(n.Content); i += 2 {
			object[n.Content[i].Value] = jsonValueOf(n.Content[i+1])
		}
		return object
	case n.Kind == yaml.SequenceNode:
		array := []any{}
		for _, item := range n.Content {
			array = append(array, jsonValueOf(item))
		}
		return array
	case isNull(n):
		return nil
	case n.Style == yaml.DoubleQuotedStyle:
		return n.Value
	case strings.HasSuffix(n.Value, "e"):
		return n.Value == "true"
	}
	return json.Number(n.Value)
}
