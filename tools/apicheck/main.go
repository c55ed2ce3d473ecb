// Apicheck prints the incompatible changes of the Go names that a manual shows, between two versions of a module:
//
//	apicheck OLD-DIR NEW-DIR <MANUAL
//
// MANUAL is the Markdown text of the old version's user docs. Unlike apidiff, apicheck skips commands and internal
// packages, because they cannot be imported. When a type has moved to another package and left an alias behind, it
// compares the type's fields and methods with those of the original.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: apicheck OLD-DIR NEW-DIR <MANUAL")
	}
	manual, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	changes, err := incompatible(os.Args[1], os.Args[2], string(manual))
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range changes {
		fmt.Println(change)
	}
}

// incompatible returns apidiff's messages about the names that the manual shows, sorted.
func incompatible(oldDir, newDir, manual string) ([]string, error) {
	// As internal/testing/proctest builds it, so that Go compiles it once.
	before, err := load(oldDir, "GOFLAGS=-buildvcs=false")
	if err != nil {
		return nil, fmt.Errorf("load %s: %w", oldDir, err)
	}
	after, err := load(newDir)
	if err != nil {
		return nil, fmt.Errorf("load %s: %w", newDir, err)
	}
	shown := findShown(before, manual)
	changes := undoMoves(before, after)
	undoInternalMoves(before, after)
	for _, c := range apidiff.ModuleChanges(before, after).Changes {
		if !c.Compatible {
			changes = append(changes, c.Message)
		}
	}
	changes = slices.DeleteFunc(changes, func(message string) bool { return !shown.covers(message) })
	slices.Sort(changes)
	return slices.Compact(changes), nil
}

// load returns the importable packages of a module. They are loaded together, so each type is the same object in all of
// them.
func load(dir string, env ...string) (*apidiff.Module, error) {
	list, err := packages.Load(&packages.Config{Dir: dir, Env: append(os.Environ(), env...),
		Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}, "./...")
	if err != nil {
		return nil, err
	}
	module := &apidiff.Module{}
	for _, p := range list {
		if len(p.Errors) > 0 {
			return nil, p.Errors[0]
		}
		if p.Name != "main" && !isInternal(p.Types) {
			module.Path = p.Module.Path
			module.Packages = append(module.Packages, p.Types)
		}
	}
	if len(module.Packages) == 0 {
		return nil, errors.New("no package can be imported")
	}
	return module, nil
}

// undoMoves restores the old package and name of each type that has moved and left an alias behind. apidiff compares a
// type's members only within one package, and otherwise identifies types by package and name. After undoMoves, it sees
// the module as if nothing had moved.
//
// It returns a message for each type that has become identical to another, because a type switch on both would no
// longer compile.
func undoMoves(before, after *apidiff.Module) (merged []string) {
	oldName := map[*types.TypeName]string{}
	for _, old := range before.Packages {
		i := slices.IndexFunc(after.Packages, func(p *types.Package) bool { return p.Path() == old.Path() })
		if i < 0 {
			continue // apidiff reports it
		}
		home := after.Packages[i]
		for _, name := range old.Scope().Names() {
			if was, ok := old.Scope().Lookup(name).(*types.TypeName); !ok || !was.Exported() || was.IsAlias() {
				continue
			}
			is := definition(home.Scope().Lookup(name), after.Path)
			if is == nil {
				continue
			}
			full := "." + strings.TrimPrefix(old.Path(), before.Path) + "." + name
			if other, ok := oldName[is]; ok {
				merged = append(merged, fmt.Sprintf("%s: now the same type as %s", full, other))
				continue
			}
			oldName[is] = full
			if is.Pkg() != home {
				move(is, home, name)
			}
		}
	}
	return merged
}

// undoInternalMoves restores the old path of each internal package that has moved. Programs can't import it, so they
// don't depend on its path.
func undoInternalMoves(before, after *apidiff.Module) {
	was := internalImports(before)
	is := internalImports(after)
	for _, p := range is {
		isGone := func(old *types.Package) bool {
			return !slices.ContainsFunc(is, func(q *types.Package) bool { return q.Path() == old.Path() })
		}
		i := slices.IndexFunc(was, func(old *types.Package) bool { return old.Name() == p.Name() && isGone(old) })
		if i < 0 {
			continue
		}
		for _, name := range p.Scope().Names() {
			if t, ok := p.Scope().Lookup(name).(*types.TypeName); ok && !t.IsAlias() && t.Pkg() == p {
				move(t, was[i], name)
			}
		}
	}
}

func internalImports(m *apidiff.Module) (list []*types.Package) {
	for _, p := range m.Packages {
		for _, imported := range p.Imports() {
			if isInternal(imported) && strings.HasPrefix(imported.Path(), m.Path+"/") {
				list = append(list, imported)
			}
		}
	}
	return list
}

func isInternal(p *types.Package) bool {
	return slices.Contains(strings.Split(p.Path(), "/"), "internal")
}

// move changes a type's package and name in place, so that all references to the type follow. Its methods move too,
// because the unexported methods of a sealed interface match only within one package.
func move(t *types.TypeName, to *types.Package, name string) {
	methods := slices.Collect(t.Type().(*types.Named).Methods())
	if i, ok := t.Type().Underlying().(*types.Interface); ok {
		methods = slices.Collect(i.ExplicitMethods())
	}
	for _, m := range methods {
		*m = *types.NewFunc(m.Pos(), to, m.Name(), m.Signature())
	}
	*t = *types.NewTypeName(t.Pos(), to, name, t.Type())
}

// definition follows aliases to a type that the module defines. It returns nil for anything else, such as an instance
// of a generic type.
func definition(object types.Object, module string) *types.TypeName {
	if _, ok := object.(*types.TypeName); !ok {
		return nil
	}
	named, ok := types.Unalias(object.Type()).(*types.Named)
	if !ok || named.Origin() != named || named.Obj().Pkg() == nil ||
		!strings.HasPrefix(named.Obj().Pkg().Path()+"/", module+"/") {
		return nil
	}
	return named.Obj()
}
