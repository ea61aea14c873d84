package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
)

// replacements lists the wrong tokens that can replace a token.
var replacements = map[string][]string{
	"+": {"-"}, "-": {"+"}, "*": {"/"}, "/": {"*"}, "%": {"*"},
	"==": {"!="}, "!=": {"=="},
	"<": {"<=", ">="}, "<=": {"<", ">"}, ">": {">=", "<="}, ">=": {">", "<"},
	"&&": {"||"}, "||": {"&&"},
	"++": {"--"}, "--": {"++"},
	"+=": {"-=", "="}, "-=": {"+=", "="}, "*=": {"/=", "="}, "/=": {"*=", "="}, "%=": {"*=", "="},
	"&=": {"="}, "|=": {"="}, "^=": {"="}, "&^=": {"="}, "<<=": {"="}, ">>=": {"="},
	"break": {"continue"}, "continue": {"break"},
}

// Deleted code stays in the source, where it is never evaluated. Otherwise the variables and imports
// that only it uses would not compile.
const skippedStatement = "if false { %s }"

var skippedOperand = map[token.Token]string{
	token.LAND: "(true || %s)",
	token.LOR:  "(false && %s)",
}

// A finder collects the mutants of one file.
type finder struct {
	file      *sourceFile
	positions *token.FileSet
	mutants   []mutant
}

// findMutants returns the mutants of a file, always in the same order.
func findMutants(file *sourceFile) ([]mutant, error) {
	f := finder{file: file, positions: token.NewFileSet()}
	syntax, err := parser.ParseFile(f.positions, file.path(), file.text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for node := range ast.Preorder(syntax) {
		switch n := node.(type) {
		case *ast.BinaryExpr:
			f.replaceOperator(n.OpPos, n.Op)
			f.deleteOperands(n)
		case *ast.UnaryExpr:
			f.replaceOperator(n.OpPos, n.Op)
		case *ast.AssignStmt:
			f.replaceOperator(n.TokPos, n.Tok)
		case *ast.IncDecStmt:
			f.replaceOperator(n.TokPos, n.Tok)
		case *ast.BranchStmt:
			f.replaceOperator(n.TokPos, n.Tok)
		case *ast.BlockStmt:
			f.deleteStatements(n.List)
		case *ast.CaseClause:
			f.deleteStatements(n.Body)
		case *ast.CommClause:
			f.deleteStatements(n.Body)
		}
	}
	return f.mutants, nil
}

func (f *finder) replaceOperator(at token.Pos, operator token.Token) {
	for _, wrong := range replacements[operator.String()] {
		f.add(kindOperator, at, len(operator.String()), wrong)
	}
}

func (f *finder) deleteOperands(condition *ast.BinaryExpr) {
	format, isLogical := skippedOperand[condition.Op]
	if !isLogical {
		return
	}
	for _, operand := range []ast.Expr{condition.X, condition.Y} {
		// In a && b && c, the parts are a, b and c, but not a && b.
		if inner, ok := operand.(*ast.BinaryExpr); !ok || inner.Op != condition.Op {
			f.wrap(kindCondition, operand, format)
		}
	}
}

func (f *finder) deleteStatements(list []ast.Stmt) {
	for _, statement := range list {
		if canBeForgotten(statement) {
			f.wrap(kindStatement, statement, skippedStatement)
		}
	}
}

// canBeForgotten reports whether s is a simple statement or an early exit that declares nothing.
func canBeForgotten(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt, *ast.IncDecStmt, *ast.SendStmt, *ast.GoStmt, *ast.DeferStmt:
		return true
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.IfStmt:
		return s.Else == nil && endsWithJump(s.Body)
	}
	return false
}

func endsWithJump(block *ast.BlockStmt) bool {
	if len(block.List) == 0 {
		return false
	}
	switch block.List[len(block.List)-1].(type) {
	case *ast.ReturnStmt, *ast.BranchStmt:
		return true
	}
	return false
}

// wrap adds a mutant that puts the source of node into format.
func (f *finder) wrap(k kind, node ast.Node, format string) {
	start, end := f.positions.Position(node.Pos()).Offset, f.positions.Position(node.End()).Offset
	f.add(k, node.Pos(), end-start, fmt.Sprintf(format, f.file.text[start:end]))
}

func (f *finder) add(k kind, at token.Pos, length int, replacement string) {
	p := f.positions.PositionFor(at, false)
	f.mutants = append(f.mutants, mutant{
		file: f.file, kind: k, line: p.Line, column: p.Column,
		start: p.Offset, end: p.Offset + length, replacement: replacement,
	})
}
