package policy

import (
	"fmt"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The parts of core/replica that are not packages respect the boundaries listed in its doc.go, and only store_read.go
// reads the store.
func TestReplicaPartsOwnTheirState(t *testing.T) {
	for _, fault := range loadReplica(t, nil).faults(mapOf(t, "core/replica")) {
		t.Errorf("%s (see core/replica/doc.go)", fault)
	}
}

// Each rule finds a violation that is planted in the real package.
func TestReplicaPartBansBite(t *testing.T) {
	code := loadReplica(t, map[string]string{
		"apply.go": `func _(m *Machine) { s := &m.scheduler; s.nextCheckAt = 0; s.checkBy(0); m.relays = relays{}; _ = m.erasure.nextAt }`,
		"relay.go": `func (m *Machine) planted() { m.sessions = nil }`,
		"fetch.go": `func _(in Fetched, out *Output) { out.Fetches = nil; _ = in.Rows.Sets }`,
	})
	unused := strings.NewReplacer("ownEntry,", "ownEntry, enqueueDue,", "Uses: date,", "Uses: courier, date,")
	got := code.faults(unused.Replace(mapOf(t, "core/replica")))
	for _, want := range []string{
		"apply.go uses nextCheckAt, which is no entry point of scheduler",
		"apply.go uses checkBy, which is no entry point of scheduler",
		"apply.go uses relays, which is no entry point of relays",
		"apply.go uses nextAt, which is no entry point of erasure",
		"relay.go declares Machine.planted: make it a method of relays",
		"relay.go uses Machine.sessions, which is not listed for relays",
		"fetch.go uses Fetches: read the store through store_read.go",
		"fetch.go uses Sets: read the store through store_read.go",
		"enqueueDue is listed for scheduler, and not used",
		"courier is listed for scheduler, and not used",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("not found: %s", want)
		}
	}
}

// replicaCode is core/replica with its types.
type replicaCode struct{ checkedPackage }

func loadReplica(t *testing.T, planted map[string]string) replicaCode {
	t.Helper()
	return replicaCode{typeCheck(t, "core/replica", planted)}
}

// field gives a field of a struct, or nil.
func (c replicaCode) field(of, name string) types.Object {
	obj, _, _ := types.LookupFieldOrMethod(c.pkg.Scope().Lookup(of).Type(), true, c.pkg, name)
	if _, isField := obj.(*types.Var); !isField {
		return nil
	}
	return obj
}

// rowSets returns the field Sets of store.Rows.
func (c replicaCode) rowSets() types.Object {
	obj, _, _ := types.LookupFieldOrMethod(c.field("Fetched", "Rows").Type(), true, c.pkg, "Sets")
	return obj
}

// listedAs gives the names of a list in the map, such as "Uses: door, feeds."
func listedAs(label, text string) []string {
	_, list, _ := strings.Cut(text, "\n"+label+":")
	list, _, _ = strings.Cut(list, ".")
	return regexp.MustCompile(`\w+`).FindAllString(list, -1)
}

func (c replicaCode) faults(doc string) (faults []string) {
	for section := range strings.SplitSeq(doc, "\n# ") {
		for _, state := range listedAs("State", section) {
			faults = append(faults, c.faultsOfPart(state, section, listedAs("Common", doc))...)
		}
	}
	onlyIn := map[types.Object][]string{
		c.field("Output", "Fetches"): {"store_read.go", "input.go"},              // which resets an Output
		c.rowSets():                  {"store_read.go", "overlay.go", "stop.go"}, // these two only count
	}
	for id, obj := range c.uses {
		file := c.fileAt(id.Pos())
		if allowed := onlyIn[obj]; allowed != nil && !slices.Contains(allowed, file) {
			faults = append(faults, fmt.Sprintf("%s uses %s: read the store through store_read.go", file, id.Name))
		}
	}
	slices.Sort(faults)
	return slices.Compact(faults)
}

func (c replicaCode) faultsOfPart(state, section string, common []string) (faults []string) {
	report := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	prefix := strings.TrimSuffix(filesNamedIn(section)[0], ".go")
	entries := listedAs("Entry points", section)
	fields := listedAs("Uses", section)
	inside := func(pos token.Pos) bool { return hasFilePrefix(c.fileAt(pos), prefix) }
	for method := range c.pkg.Scope().Lookup("Machine").Type().(*types.Named).Methods() {
		if inside(method.Pos()) {
			report("%s declares Machine.%s: make it a method of %s", c.fileAt(method.Pos()), method.Name(), state)
		}
	}
	declared := c.fset.Position(c.field("Machine", state).Pos())
	used := map[string]bool{}
	for id, obj := range c.uses {
		switch at := c.fset.Position(id.Pos()); {
		case obj.Pkg() != c.pkg || obj.Exported(), at.Filename == declared.Filename && at.Line == declared.Line:
		case !inside(id.Pos()) && inside(obj.Pos()):
			_, isVariable := obj.(*types.Var) // a field is never an entry point
			used[id.Name] = true
			if isVariable || !slices.Contains(entries, id.Name) {
				report("%s uses %s, which is no entry point of %s", at.Filename, id.Name, state)
			}
		case inside(id.Pos()) && obj == c.field("Machine", id.Name) && id.Name != state &&
			!slices.Contains(common, id.Name):
			used[id.Name] = true
			if !slices.Contains(fields, id.Name) {
				report("%s uses Machine.%s, which is not listed for %s", at.Filename, id.Name, state)
			}
		}
	}
	for _, name := range slices.Concat(entries, fields) {
		if !used[name] {
			report("%s is listed for %s, and not used", name, state)
		}
	}
	return faults
}
