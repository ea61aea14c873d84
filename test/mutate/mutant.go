package main

import (
	"fmt"
	"path/filepath"
	"strings"
)

// A kind is a class of bugs.
type kind string

const (
	kindOperator  kind = "operator"  // an operator is replaced
	kindStatement kind = "statement" // a statement is deleted
	kindCondition kind = "condition" // an operand of && or || is deleted
)

var allKinds = []kind{kindOperator, kindStatement, kindCondition}

// A sourceFile is a file as it was when its mutants were found.
type sourceFile struct {
	pkg  *goPackage
	name string // relative to the package
	text string
}

func (f *sourceFile) path() string { return filepath.Join(f.pkg.Dir, f.name) }

// A mutant replaces a range of bytes in a source file.
type mutant struct {
	file         *sourceFile
	kind         kind
	line, column int // of start, from 1; the column counts bytes
	start, end   int
	replacement  string
}

// apply returns the mutated source.
func (m mutant) apply() string {
	return m.file.text[:m.start] + m.replacement + m.file.text[m.end:]
}

func (m mutant) place() string {
	return fmt.Sprintf("%s/%s:%d:%d", m.file.pkg.name(), m.file.name, m.line, m.column)
}

// markedLine returns the first changed line, with a mark such as «< → <=» or «save() → deleted».
func (m mutant) markedLine() string {
	before := m.file.text[m.start-(m.column-1) : m.start]
	original, _, continues := strings.Cut(m.file.text[m.start:m.end], "\n")
	after, _, _ := strings.Cut(m.file.text[m.end:], "\n")
	if continues {
		original += " …"
	}
	change := "deleted"
	if m.kind == kindOperator {
		change = m.replacement
	}
	return strings.TrimSpace(before + "«" + original + " → " + change + "»" + after)
}
