package apidoc

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/endpoint"
)

const modulePath = "github.com/quorate/quorate/"

// comments reads the comments of the module's packages on demand.
type comments struct {
	root     string
	packages map[string]map[string]comment // by import path, and then by "Variable" or "Type.Field"
	err      error                         // the first error
}

type comment struct {
	text  string
	group string // for a variable: the comment of its var block
	order int    // the position in the package's source
}

func newComments(root string) *comments {
	return &comments{root: root, packages: map[string]map[string]comment{}}
}

func (c *comments) variable(importPath, name string) comment { return c.load(importPath)[name] }

// field returns the comment of a field of a struct, or of a struct that it embeds.
func (c *comments) field(owner reflect.Type, f reflect.StructField) string {
	if len(f.Index) > 1 {
		owner = owner.FieldByIndex(f.Index[:len(f.Index)-1]).Type
	}
	return c.load(owner.PkgPath())[owner.Name()+"."+f.Name].text
}

func (c *comments) load(importPath string) map[string]comment {
	if found, ok := c.packages[importPath]; ok {
		return found
	}
	found, positions := map[string]comment{}, token.NewFileSet()
	c.packages[importPath] = found
	names, err := filepath.Glob(filepath.Join(c.root, strings.TrimPrefix(importPath, modulePath), "*.go"))
	c.err = cmp.Or(c.err, err)
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			c.err = cmp.Or(c.err, err)
			continue
		}
		for _, declaration := range file.Decls {
			if block, ok := declaration.(*ast.GenDecl); ok {
				collect(block, found)
			}
		}
	}
	return found
}

// collect adds the comments of the variables and struct fields in a block of declarations.
func collect(block *ast.GenDecl, found map[string]comment) {
	for _, spec := range block.Specs {
		switch spec := spec.(type) {
		case *ast.ValueSpec:
			found[spec.Names[0].Name] = comment{text: spec.Doc.Text(), group: strings.TrimSpace(block.Doc.Text()), order: int(spec.Pos())}
		case *ast.TypeSpec:
			if structure, ok := spec.Type.(*ast.StructType); ok {
				for _, f := range structure.Fields.List {
					for _, name := range f.Names {
						found[spec.Name.Name+"."+name.Name] = comment{text: fieldComment(f, name.Name)}
					}
				}
			}
		}
	}
}

// fieldComment returns the comment after a field, or else the one above it. The latter counts only if
// it starts with the field's name, because it can also introduce a group of fields.
func fieldComment(f *ast.Field, name string) string {
	if f.Comment == nil && strings.HasPrefix(f.Doc.Text(), name+" ") {
		return f.Doc.Text()
	}
	return f.Comment.Text()
}

// goName matches a word that can be the Go name of a field, unless it starts a sentence or is code.
var goName = regexp.MustCompile("([^.`] )([A-Z][A-Za-z0-9]*)\\b")

var leadingVerb = regexp.MustCompile(`^(is|has|lists) `)

// describeField turns the comment of a field into its description. It drops a leading "Name is",
// "Name has" or "Name lists", and replaces the Go names of the owner's fields by their names in the
// message.
func describeField(text string, owner reflect.Type, f endpoint.Field) string {
	text = joinLines(text)
	if rest, ok := strings.CutPrefix(text, f.Struct.Name+" "); ok {
		text = leadingVerb.ReplaceAllString(rest, "")
	}
	names := map[string]string{}
	for _, sibling := range endpoint.Fields(owner) {
		names[sibling.Struct.Name] = sibling.Name
	}
	text = goName.ReplaceAllStringFunc(text, func(match string) string {
		parts := goName.FindStringSubmatch(match)
		name, isField := names[parts[2]]
		if !isField || parts[2] == strings.ToUpper(parts[2]) { // ID and URL are also ordinary words
			return match
		}
		return parts[1] + "`" + name + "`"
	})
	return capitalize(strings.TrimSuffix(text, "."))
}

func joinLines(text string) string { return strings.Join(strings.Fields(text), " ") }

// capitalize converts the first letter to upper case, even if it is in the text of a link.
func capitalize(text string) string {
	if rest, ok := strings.CutPrefix(text, "["); ok {
		return "[" + capitalize(rest)
	}
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + text[size:]
}
