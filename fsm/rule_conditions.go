package fsm

import "github.com/quorate/quorate/fsm/internal/canonical"

const registeredBalancerField = "registered_balancer"

// A Condition is an item of a rule's `when`. Exactly one of Header, Cookie, Query and Field names
// its subject. Without Equals and Regex, the condition holds if the subject is present.
type Condition struct {
	Header string
	Cookie string
	Query  string // a query parameter
	Field  string // host, path, query, method or, from schema version 8, registered_balancer
	Equals string
	Regex  string
	Not    bool
}

// Patterns are not compiled here, because the result of applying a command must not depend on the
// version of package regexp.
var conditionFields = fieldTable[Condition]{
	newField("header", func(c *Condition) *string { return &c.Header }, stringCodec.withRename(Names.renameHeader), "", nil),
	newField("cookie", func(c *Condition) *string { return &c.Cookie }, textCodec, "", nil),
	newField("query", func(c *Condition) *string { return &c.Query }, textCodec, "", nil),
	newField("field", func(c *Condition) *string { return &c.Field }, stringCodec, "",
		validator("a condition's field must be host, path, query or method", oneOf("", "host", "path", "query", "method", registeredBalancerField))),
	newField("equals", func(c *Condition) *string { return &c.Equals }, textCodec, "", nil),
	newField("regex", func(c *Condition) *string { return &c.Regex }, textCodec, "", nil),
	newField("not", func(c *Condition) *bool { return &c.Not }, boolCodec, false, nil),
}

// optionalTextCodec is the codec of a text for which "" differs from not being set. The text is
// encoded as a list of at most one item.
var optionalTextCodec = fieldCodec[*string]{
	write: func(w *canonical.Writer, text *string) {
		if text == nil {
			w.Array(0)
			return
		}
		w.Array(1)
		w.Str(*text)
	},
	read: func(r *canonical.Reader) *string {
		if !r.ArrayWithOptional(0) {
			return nil
		}
		return new(r.Str())
	},
	same: func(a, b *string) bool {
		if a == nil || b == nil {
			return a == b
		}
		return *a == *b
	},
	clone: clonePtr[string],
	size: func(text *string) int {
		if text == nil {
			return 0
		}
		return len(*text)
	},
	rename: func(n Names, text *string) *string {
		if text == nil {
			return nil
		}
		return new(n("text", *text))
	},
}
