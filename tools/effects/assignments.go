package main

import (
	"go/ast"
	"go/token"
	"slices"
)

// pairs lists the pairs of names that readers perceive as a single value.
var pairs = [][2]string{{"from", "to"}, {"lo", "hi"}, {"i", "j"}, {"x", "y"}, {"width", "height"}, {"got", "want"}}

// joinedAssignments returns the statements and declarations that assign several values at once. Two values may share a
// line if they are swapped, if they are listed in pairs, or if they control a for loop or are declared in the header of
// an if or switch, which allows only one statement.
func joinedAssignments(root ast.Node) (found []ast.Node) {
	ast.PreorderStack(root, nil, func(n ast.Node, parents []ast.Node) bool {
		if isJoined(n, parents) {
			found = append(found, n)
		}
		return true
	})
	return found
}

func isJoined(n ast.Node, parents []ast.Node) bool {
	switch n := n.(type) {
	case *ast.AssignStmt:
		if len(n.Rhs) == 2 {
			return !isSwap(n) && !isPair(n.Lhs[0], n.Lhs[1]) && !belongsInHead(n, parents[len(parents)-1])
		}
		return len(n.Rhs) > 2
	case *ast.ValueSpec:
		if len(n.Values) == 2 {
			return !isPair(n.Names[0], n.Names[1])
		}
		return len(n.Values) > 2
	}
	return false
}

// isSwap reports whether each of the first two values reads the other's target, so that neither can be assigned first.
func isSwap(s *ast.AssignStmt) bool {
	return names([]ast.Node{s.Rhs[0]}, s.Lhs[1]) && names([]ast.Node{s.Rhs[1]}, s.Lhs[0])
}

func isPair(first, second ast.Expr) bool {
	return slices.Contains(pairs, [2]string{lastName(first), lastName(second)})
}

// lastName returns "to" for both to and span.to, and "" for a target without a name.
func lastName(target ast.Expr) string {
	switch e := target.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// belongsInHead reports whether s controls a loop, or declares variables that are scoped to an if or a switch.
func belongsInHead(s *ast.AssignStmt, parent ast.Node) bool {
	switch parent.(type) {
	case *ast.ForStmt:
		return true
	case *ast.IfStmt, *ast.SwitchStmt:
		return s.Tok == token.DEFINE
	}
	return false
}
