package chat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

// missing names the fields that a table must still set.
func missing(t *table) (fields []string) {
	need := func(name string, needed, there bool) {
		if needed && !there {
			fields = append(fields, name)
		}
	}
	plain := t.Hot && t.fast == nil
	fast := t.fast != nil
	need("forget", true, t.forget != nil)
	need("restore", true, t.restore != 0)
	need("salvage", !plain, t.salvage != nil)
	need("rows", t.Hot, t.rows != nil)
	need("check", t.Hot, t.check != nil)
	need("rowAt", plain, t.rowAt != nil)
	need("loadRow", plain, t.loadRow != nil)
	need("flush, load and clone", fast, fast && t.fast.flush != nil && t.fast.load != nil && t.fast.clone != nil)
	return fields
}

// Every table that the package declares is listed, and says what is done with its rows.
func TestTablesAreComplete(t *testing.T) {
	var listed []string
	for i, table := range tables {
		listed = append(listed, table.Name)
		if fields := missing(table); fields != nil {
			t.Errorf("table %s does not set %s", table.Name, strings.Join(fields, ", "))
		}
		if first := i <= slices.Index(tables, feedState); table.Later == first {
			t.Errorf("table %s: Later is %t. A new table is marked Later, and comes last", table.Name, table.Later)
		}
	}
	declared := declaredTables(t)
	for _, name := range declared {
		if !slices.Contains(listed, name) {
			t.Errorf("table %s is not in the list in tables.go", name)
		}
	}
	if len(declared) < len(listed) {
		t.Errorf("the source has only the tables %v of %v", declared, listed)
	}
	bare := &table{Table: &row.Table{Hot: true}}
	equal(t, "what a bare table lacks", strings.Join(missing(bare), " "), "forget restore rows check rowAt loadRow")
}

func declaredTables(t *testing.T) (names []string) {
	literal := regexp.MustCompile(`&row\.Table\{[^}]*?Name:\s*"(\w+)"`)
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range literal.FindAllSubmatch(source, -1) {
			names = append(names, string(m[1]))
		}
	}
	return names
}
