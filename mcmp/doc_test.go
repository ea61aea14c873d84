package mcmp

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestMapOfRegistrationNamesExistingFunctions(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	declaration := regexp.MustCompile(`(?m)^func (?:\([^)]*\) )?(\w+)\(`)
	isDeclared := map[string]bool{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, match := range declaration.FindAllStringSubmatch(readSource(t, file), -1) {
			isDeclared[match[1]] = true
		}
	}

	_, table, _ := strings.Cut(readSource(t, "doc.go"), "  Function\n")
	rows := regexp.MustCompile(`(?m)^//\t.* (\S+)$`).FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		t.Fatal("doc.go has no table with the column Function")
	}
	for _, row := range rows {
		if !isDeclared[row[1]] {
			t.Errorf("doc.go names %s, which is not a function of this package", row[1])
		}
	}
}

func readSource(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
