package aged

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// table collects results column by column. It also logs each result, because a run can take an hour.
type table struct {
	log      io.Writer
	headings []string
	rows     []string
	columns  []map[string]string // each column's cells, by row name
}

func (t *table) addColumn(heading string) {
	t.headings = append(t.headings, heading)
	t.columns = append(t.columns, map[string]string{})
	fmt.Fprintln(t.log, heading)
}

// record sets a cell in the last column.
func (t *table) record(row, format string, args ...any) {
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	cell := fmt.Sprintf(format, args...)
	t.columns[len(t.columns)-1][row] = cell
	fmt.Fprintf(t.log, "  %s: %s\n", row, cell)
}

func (t *table) print(out io.Writer) {
	if len(t.rows) == 0 {
		return
	}
	fmt.Fprintf(out, "Messages, build | %s\n---%s\n", strings.Join(t.headings, " | "),
		strings.Repeat("|---:", len(t.headings)))
	for _, row := range t.rows {
		cells := []string{row}
		for _, column := range t.columns {
			cells = append(cells, cmp.Or(column[row], "-"))
		}
		fmt.Fprintln(out, strings.Join(cells, " | "))
	}
}
