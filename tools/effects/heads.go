package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// hiddenEffects returns the side effects that are hidden in the initialiser of an if or a switch. An initialiser may
// declare variables, and may set what the condition tests, as in "if n, err = f(); err != nil".
func hiddenEffects(root ast.Node) (found []ast.Node) {
	for n := range ast.Preorder(root) {
		if first, conditions := head(n); first != nil && isHidden(first, conditions) {
			found = append(found, first)
		}
	}
	return found
}

// head returns the initialiser of an if or a switch, and all expressions that the statement tests.
func head(n ast.Node) (first ast.Stmt, conditions []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}

func isHidden(first ast.Stmt, conditions []ast.Node) bool {
	isTested := func(target ast.Expr) bool { return names(conditions, target) }
	switch s := first.(type) {
	case *ast.IncDecStmt:
		return !isTested(s.X)
	case *ast.AssignStmt:
		if s.Tok == token.DEFINE {
			return false
		}
		if len(s.Rhs) == 1 { // one effect, even if it has several results
			return !slices.ContainsFunc(s.Lhs, isTested)
		}
		return slices.ContainsFunc(s.Lhs, func(target ast.Expr) bool { return !isTested(target) })
	}
	return true
}

// names reports whether target appears in one of the conditions.
func names(conditions []ast.Node, target ast.Expr) bool {
	want := types.ExprString(target)
	for _, condition := range conditions {
		for n := range ast.Preorder(condition) {
			if e, ok := n.(ast.Expr); ok && types.ExprString(e) == want {
				return true
			}
		}
	}
	return false
}
