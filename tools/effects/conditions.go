package main

import (
	"go/ast"
	"go/token"
)

// maxTerms is the maximum number of terms that && and || may join in one expression.
const maxTerms = 4

// bareConjunctions returns each && that is an operand of || and has no parentheses.
func bareConjunctions(root ast.Node) (found []ast.Node) {
	for n := range ast.Preorder(root) {
		or, ok := n.(*ast.BinaryExpr)
		if !ok || or.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{or.X, or.Y} {
			if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
				found = append(found, and)
			}
		}
	}
	return found
}

// longConditions returns all expressions with more than maxTerms terms, not only those in conditions.
func longConditions(root ast.Node) (found []ast.Node) {
	ast.Inspect(root, func(n ast.Node) bool {
		e, ok := n.(ast.Expr)
		if !ok || terms(e) <= maxTerms {
			return true
		}
		found = append(found, e)
		return false // don't report its subexpressions too
	})
	return found
}

// terms counts the operands that && and || join in e, including those inside parentheses and negations.
func terms(e ast.Expr) int {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return terms(e.X)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			return terms(e.X) + terms(e.Y)
		}
	}
	return 1
}
