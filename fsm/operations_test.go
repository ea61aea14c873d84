package fsm

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// declaredOps returns the values of the constants of type Op in the package's source, by name.
func declaredOps(t *testing.T) map[string]Op {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	ops := map[string]Op{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range parsed.Decls {
			group, ok := declaration.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST {
				continue
			}
			for _, spec := range group.Specs {
				addDeclaredOp(t, ops, spec.(*ast.ValueSpec))
			}
		}
	}
	return ops
}

func addDeclaredOp(t *testing.T, ops map[string]Op, spec *ast.ValueSpec) {
	typeName, ok := spec.Type.(*ast.Ident)
	if !ok || typeName.Name != "Op" {
		return
	}
	name := spec.Names[0].Name
	literal, ok := spec.Values[0].(*ast.BasicLit)
	if !ok {
		t.Fatalf("the value of %s is stored in the log, so it must be a literal number", name)
	}
	value, err := strconv.ParseUint(literal.Value, 10, 8)
	if err != nil {
		t.Fatal(err)
	}
	ops[name] = Op(value)
}

func TestEveryOpHasACompleteRow(t *testing.T) {
	declared := declaredOps(t)
	if rows := len(operations) - 1; len(declared) != rows {
		t.Errorf("%d constants of type Op, but the table ends at %d", len(declared), rows)
	}
	constantByName := map[string]string{}
	for constant, o := range declared {
		op := o.definition()
		if op == &unknownOp {
			t.Errorf("%s has no row in the table of operations", constant)
			continue
		}
		for requirement, isMet := range map[string]bool{
			"a name":                           op.name != "",
			"a description":                    op.description != "",
			"a supported first schema version": isSupportedSchema(op.since),
			"tooNew, unless since is 1":        (op.tooNew != "") == (op.since > 1),
			"a validate function":              op.validate != nil,
			"an apply function":                op.apply != nil,
		} {
			if !isMet {
				t.Errorf("%s needs %s", constant, requirement)
			}
		}
		if other := constantByName[op.name]; other != "" {
			t.Errorf("%s and %s have the same name", constant, other)
		}
		constantByName[op.name] = constant
	}
}

func TestDescribeOp(t *testing.T) {
	for name, want := range map[string]string{EventConfig: "registered", EventForgetHost: "host name forgotten", EventEvict: "", "": ""} {
		if got := DescribeOp(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

// Two codecs for one type would both find the payload, and would replace its names twice.
func TestEachPayloadTypeHasOneCodec(t *testing.T) {
	seen := map[reflect.Type]bool{}
	for _, codec := range payloadCodecs {
		codecType := reflect.TypeOf(codec)
		if seen[codecType] {
			t.Errorf("there is more than one %s", codecType)
		}
		seen[codecType] = true
	}
}
