package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// parseJSON returns the node tree of a JSON object, or nil if text is not a JSON object.
//
// The YAML parser cannot take its place. It rejects valid JSON such as the escape \/, surrogate pairs and a line break
// between a name and its colon, and it treats U+0085 in a string as a line break.
func parseJSON(text []byte) *yaml.Node {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) || !utf8.Valid(text) || !json.Valid(text) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	document := &yaml.Node{}
	open := []*yaml.Node{document} // the objects and arrays that enclose the next token
	line := 1
	var lineStart, offset int
	for {
		token, err := decoder.Token()
		if err != nil { // io.EOF, because the text is valid
			return document.Content[0]
		}
		for ; bytes.IndexByte([]byte(" \t\r\n,:"), text[offset]) >= 0; offset++ {
			if text[offset] == '\n' {
				line, lineStart = line+1, offset+1
			}
		}
		column := offset - lineStart + 1
		offset = int(decoder.InputOffset())
		if token == json.Delim('}') || token == json.Delim(']') {
			open = open[:len(open)-1]
			continue
		}
		node := nodeOfToken(token)
		node.Line, node.Column = line, column
		parent := open[len(open)-1]
		parent.Content = append(parent.Content, node)
		if node.Kind != yaml.ScalarNode {
			open = append(open, node)
		}
	}
}

// nodeOfToken returns the node of a scalar, or the empty node of the object or array that the token opens.
func nodeOfToken(token json.Token) *yaml.Node {
	switch token {
	case json.Delim('{'):
		return &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	case json.Delim('['):
		return &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}
	}
	if s, ok := token.(string); ok {
		return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: s}
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)} // a number or a boolean
}
