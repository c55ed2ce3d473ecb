package workload_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// uncheckedLimits lists the drawn limits that neither the "limits" checker nor the chat model reads, by the reason.
var uncheckedLimits = map[string]string{
	"they divide work into steps or choose when it starts, so nothing accumulates without them": `
		DrainAbove EmailsPerStep FeedPage FilesPerStep MigrationBacklog PieceBytes PieceMessages ReadEffort SweepSkips
		UrgentAcks`,
	"they are rates that users reach only in a flood, which the unit tests of core/replica cover": `
		BroadcastBytes Contacts Guesses MarkedAtOnce Share VainContacts`,
	"the latency checker verifies the states that they define": `
		HardSpace SoftSpace`,
	"package service checks the cache once the files have settled": `
		FileCache`,
	"the limits checker assumes its default, which no run changes": `
		LogGrowth`,
	"it bounds a bit field, and the model checks the unread counts that an overflow would corrupt": `
		NotedAuthors`,
	"it only shortens the text of a warning": `
		NamesInWarning`,
}

// Drawing a limit small finds nothing unless something checks the bound. Every drawn limit is therefore read by the
// "limits" checker, by a usage that the replica reports to it or by the chat model, or is listed with a reason.
func TestEveryDrawnLimitIsChecked(t *testing.T) {
	t.Parallel()
	isChecked := map[string]bool{}
	isUsage := func(name string) bool { return strings.HasSuffix(name, "Usage") }
	addFieldsRead(t, isChecked, "../../../core/replica/*.go", isUsage)
	addFieldsRead(t, isChecked, "../../../core/replica/internal/*/*.go", isUsage)
	addFieldsRead(t, isChecked, "../check/limits*.go", func(name string) bool { return name != "newServerLimits" })
	addFieldsRead(t, isChecked, "../chatmodel/*.go", func(name string) bool { return name != "withDefaults" })

	drawn := slices.Concat(smallDefaults, setByWorld)
	for _, limits := range []reflect.Type{reflect.TypeFor[chat.Sizes](), reflect.TypeFor[replica.Limits]()} {
		for field := range limits.Fields() {
			drawn = append(drawn, field.Name)
		}
	}
	listed := strings.Fields(strings.Join(slices.Collect(maps.Values(uncheckedLimits)), " "))
	for _, name := range listed {
		if isChecked[name] || !slices.Contains(drawn, name) {
			t.Errorf("%s is checked or not drawn. Remove it from uncheckedLimits.", name)
		}
	}
	for _, name := range drawn {
		if !isChecked[name] && !slices.Contains(listed, name) {
			t.Errorf("nothing checks the limit %s. Add a rule to check/limits_output.go, a usage to "+
				"core/replica/accounting.go or the size to the chat model, or else list it in uncheckedLimits.", name)
		}
	}
}

// addFieldsRead adds the fields of limits, sizes and configurations that the selected functions of some files read.
func addFieldsRead(t *testing.T, fields map[string]bool, pattern string, isSelected func(function string) bool) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if function, ok := decl.(*ast.FuncDecl); ok && isSelected(function.Name.Name) {
				for node := range ast.Preorder(function) {
					if s, ok := node.(*ast.SelectorExpr); ok && holdsLimits(s.X) {
						fields[s.Sel.Name] = true
					}
				}
			}
		}
	}
}

func holdsLimits(e ast.Expr) bool {
	if s, ok := e.(*ast.SelectorExpr); ok {
		e = s.Sel
	}
	id, ok := e.(*ast.Ident)
	return ok && slices.Contains([]string{"l", "Limits", "cfg", "Raft", "sizes", "Sizes"}, id.Name)
}
