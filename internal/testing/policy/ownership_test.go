package policy

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// ownership says which files of a package may use the fields of its features.
//
// A feature is a struct type that is stored in a field of the package's main type. It is named after the file that
// declares it, and its other files have that name as a prefix: room.go declares RoomSet, so room_names.go may use the
// fields of RoomSet. Any other file must call the feature's methods.
type ownership struct {
	dir, mainType string
	shared        string // struct types of the main type's fields that belong to no feature
	// reads and writes list the exceptions. They map a file prefix to the features whose fields its files may use, or
	// to "*" for all features. Permission to write includes reading.
	reads, writes map[string]string
}

var chatOwnership = ownership{
	dir: "core/chat", mainType: "State", shared: "Settings Sizes Send changes leaseList",
	reads: map[string]string{
		"restore": "*", // compares all of a backup with a later state
		"salvage": "*",
	},
	writes: map[string]string{
		"state": "*",            // creates the features
		"clone": "admin invite", // copies what is stored in the setting table
	},
}

var replicaOwnership = ownership{
	dir: "core/replica", mainType: "Machine",
	// These types are the common path of calls, reads and saves, and have no narrow border.
	shared: "Config comparing courier door feeds fetches logSize presence reads room storing turns",
	reads:  map[string]string{"evidence": "overlay", "repair": "scrub", "space": "quarantine"},
	writes: map[string]string{
		"machine": "*", // creates the parts
		"check":   "*", // clones them
		"rejoin":  "rejoin_absent_voters",
		"save":    "overlay scrub",
	},
}

func TestFeaturesOwnTheirFields(t *testing.T) {
	for _, o := range []ownership{chatOwnership, replicaOwnership} {
		for _, violation := range o.violations(typeCheck(t, o.dir, nil)) {
			t.Errorf("%s: %s", o.dir, violation)
		}
	}
}

// The check finds each kind of access that is planted in the real package, and an exception that nothing needs.
func TestPlantedFieldAccessIsFound(t *testing.T) {
	o := chatOwnership
	o.reads = maps.Clone(o.reads)
	o.reads["sidebar"] = "sso"
	got := o.violations(typeCheck(t, o.dir, map[string]string{
		"mail_queue.go": `func _(s *State) int { return len(s.reports.open) }`,
		"room_names.go": `func _(s *State) { _ = s.rooms.all; _ = Warnings{active: nil}; s.reports.open[0].seq++ }`,
		"restore.go": `func _(s *State) { _ = s.reports.open; s.warnings.active = nil; _ = &s.sidebars.sections }
			func _(s *State) { clear(s.files.photos); s.files.emoji.add(nil); s.keywords = Keywords{} }`,
	}))
	want := []string{
		"mail_queue.go reads Reports.open: use a method from report.go",
		"restore.go writes Files.emoji: use a method from file.go",
		"restore.go writes Files.photos: use a method from file.go",
		"restore.go writes Sidebars.sections: use a method from sidebar.go",
		"restore.go writes State.keywords: use a method from keyword.go",
		"restore.go writes Warnings.active: use a method from warning.go",
		"room_names.go writes Reports.open: use a method from report.go",
		"room_names.go writes Warnings.active: use a method from warning.go",
		"the exception that sidebar reads sso is not needed",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// ownedField is a field of a feature's type, or the main type's field that holds the feature.
type ownedField struct {
	name, feature string
	holdsFeature  bool // any file may select this field to call a method, but may not replace it
}

func (o ownership) fields(c checkedPackage) map[types.Object]ownedField {
	owned := map[types.Object]ownedField{}
	for holder := range c.pkg.Scope().Lookup(o.mainType).Type().Underlying().(*types.Struct).Fields() {
		named, isNamed := holder.Type().(*types.Named)
		if !isNamed || named.Obj().Pkg() != c.pkg || slices.Contains(strings.Fields(o.shared), named.Obj().Name()) {
			continue
		}
		if members, isStruct := named.Underlying().(*types.Struct); isStruct {
			feature := strings.TrimSuffix(c.fileAt(named.Obj().Pos()), ".go")
			owned[holder] = ownedField{o.mainType + "." + holder.Name(), feature, true}
			for field := range members.Fields() {
				owned[field] = ownedField{named.Obj().Name() + "." + field.Name(), feature, false}
			}
		}
	}
	return owned
}

func hasFilePrefix(file, prefix string) bool {
	return file == prefix+".go" || strings.HasPrefix(file, prefix+"_")
}

func (o ownership) violations(c checkedPackage) (found []string) {
	type exception struct{ prefix, verb, feature string }
	var exceptions []exception
	for verb, table := range map[string]map[string]string{"reads": o.reads, "writes": o.writes} {
		for prefix, features := range table {
			for feature := range strings.FieldsSeq(features) {
				exceptions = append(exceptions, exception{prefix, verb, feature})
			}
		}
	}
	owned := o.fields(c)
	written := writtenFields(c, owned)
	isNeeded := map[exception]bool{}
	for id, obj := range c.uses {
		field, isOwned := owned[obj]
		if !isOwned || (field.holdsFeature && !written[id]) || hasFilePrefix(c.fileAt(id.Pos()), field.feature) {
			continue
		}
		file := c.fileAt(id.Pos())
		verb := "reads"
		if written[id] {
			verb = "writes"
		}
		isAllowed := false
		for _, e := range exceptions {
			applies := hasFilePrefix(file, e.prefix) && (e.feature == field.feature || e.feature == "*")
			if applies && (e.verb == verb || e.verb == "writes") {
				isAllowed = true
				isNeeded[e] = isNeeded[e] || e.verb == verb
			}
		}
		if !isAllowed {
			found = append(found, fmt.Sprintf("%s %s %s: use a method from %s.go", file, verb, field.name, field.feature))
		}
	}
	for _, e := range exceptions {
		if !isNeeded[e] {
			found = append(found, fmt.Sprintf("the exception that %s %s %s is not needed", e.prefix, e.verb, e.feature))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// writtenFields finds the uses of owned fields that assign to the field or to a part of it, or that take its address.
// It doesn't follow a pointer or a slice through a variable or a function.
func writtenFields(c checkedPackage, owned map[types.Object]ownedField) map[*ast.Ident]bool {
	written := map[*ast.Ident]bool{}
	var mark func(target ast.Expr, isAssigned bool)
	mark = func(target ast.Expr, isAssigned bool) {
		switch e := ast.Unparen(target).(type) {
		case *ast.SelectorExpr:
			if field, isOwned := owned[c.uses[e.Sel]]; isOwned {
				written[e.Sel] = isAssigned || !field.holdsFeature
			} else {
				mark(e.X, isAssigned)
			}
		case *ast.IndexExpr:
			mark(e.X, isAssigned)
		case *ast.SliceExpr:
			mark(e.X, isAssigned)
		case *ast.StarExpr:
			mark(e.X, isAssigned)
		}
	}
	for _, file := range c.files {
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.AssignStmt:
				for _, target := range n.Lhs {
					mark(target, true)
				}
			case *ast.IncDecStmt:
				mark(n.X, true)
			case *ast.KeyValueExpr:
				if key, isName := n.Key.(*ast.Ident); isName {
					written[key] = true
				}
			case *ast.UnaryExpr:
				if n.Op == token.AND {
					mark(n.X, false)
				}
			case *ast.CallExpr:
				if slices.Contains([]string{"clear", "copy", "delete"}, types.ExprString(n.Fun)) {
					mark(n.Args[0], true)
				}
			case *ast.SelectorExpr:
				if takesAddress(c.selections[n]) {
					mark(n.X, false)
				}
			}
		}
	}
	return written
}

// takesAddress reports whether a selection is a method with a pointer receiver on a value that is not a pointer.
func takesAddress(s *types.Selection) bool {
	if s == nil || s.Kind() != types.MethodVal {
		return false
	}
	_, needsPointer := s.Obj().(*types.Func).Signature().Recv().Type().(*types.Pointer)
	_, isPointer := s.Recv().(*types.Pointer)
	return needsPointer && !isPointer
}
