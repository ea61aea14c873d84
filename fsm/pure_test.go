package fsm

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Replicas reach identical states only if Apply depends on nothing but the state and the entry. The
// package must therefore use no clock, random numbers, maps, goroutines, floating point or other
// quorate packages.
func TestPackageIsPure(t *testing.T) {
	allowed := []string{
		"bufio", "bytes", "cmp", "crypto/sha256", "encoding/binary", "encoding/hex", "errors", "fmt", "hash/crc32", "io", "iter",
		"math/bits", "slices", "strconv", "strings", "sync",
		"github.com/hashicorp/go-immutable-radix", "github.com/vmihailenco/msgpack/v5",
		"github.com/quorate/quorate/fsm/internal/canonical", "github.com/quorate/quorate/fsm/internal/cow",
	}
	files, err := filepath.Glob("*.go")
	internal, _ := filepath.Glob("internal/*/*.go")
	files = append(files, internal...)
	if err != nil {
		t.Fatal(err)
	}
	set, seen := token.NewFileSet(), 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		seen++
		f, err := parser.ParseFile(set, file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range f.Imports {
			if path, _ := strconv.Unquote(i.Path.Value); !slices.Contains(allowed, path) {
				t.Errorf("%s: imports %s", set.Position(i.Pos()), path)
			}
		}
		ast.Inspect(f, func(n ast.Node) bool {
			bad := ""
			switch n := n.(type) {
			case *ast.GoStmt:
				bad = "a goroutine"
			case *ast.MapType:
				bad = "a map"
			case *ast.SelectStmt, *ast.ChanType:
				bad = "a channel"
			case *ast.Ident:
				if n.Name == "float64" || n.Name == "float32" {
					bad = "a float"
				}
			}
			if bad != "" {
				t.Errorf("%s: %s", set.Position(n.Pos()), bad)
			}
			return true
		})
	}
	if seen == 0 {
		t.Fatal("no file was looked at")
	}
}
