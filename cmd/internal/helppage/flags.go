package helppage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/testing/refpage"
)

// The help repeats a flag's description in every command that has the flag. The page describes a widely shared flag
// once, and each command names the flag and links to that description. A flag counts as shared only if its argument,
// default and text are identical.

// commonThreshold is the number of commands that must share a flag before it moves to "Common flags".
const commonThreshold = 10

// RelatedCommand names a top-level command that shares many flags with another one.
type RelatedCommand struct {
	Command string // links to Base for the flags that they share
	Base    string // describes those flags
}

// flagRow is a flag's name and its cells in a table, all in Markdown.
type flagRow struct {
	name, syntax, defaultValue, meaning string
}

// flagsOf returns the visible flags that c defines, excluding inherited ones.
func flagsOf(c *cobra.Command) (rows []flagRow) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		syntax := refpage.Code(strings.TrimSpace("--" + f.Name + " " + value))
		if f.Shorthand != "" {
			syntax = refpage.Code("-"+f.Shorthand) + ", " + syntax
		}
		if c.HasParent() && c.HasSubCommands() && c.PersistentFlags().Lookup(f.Name) != nil {
			usage += " (also applies to subcommands)"
		}
		rows = append(rows, flagRow{refpage.Code("--" + f.Name), syntax, refpage.Code(defaultOf(f)), refpage.Escape(usage)})
	})
	return rows
}

// defaultOf returns a flag's default, or "" for a zero value, as the help does.
func defaultOf(f *pflag.Flag) string {
	if slices.Contains([]string{"false", "0", "0s"}, f.DefValue) {
		return ""
	}
	return strings.Trim(f.DefValue, "[]")
}

// commonFlags returns the flags that at least commonThreshold of the commands and their subcommands share.
func commonFlags(commands []*cobra.Command) (common []flagRow) {
	uses := map[flagRow]int{}
	for queue := slices.Clone(commands); len(queue) > 0; queue = queue[1:] {
		for _, row := range flagsOf(queue[0]) {
			uses[row]++
			if uses[row] == commonThreshold {
				common = append(common, row)
			}
		}
		queue = append(queue, visibleCommands(queue[0])...)
	}
	// Commands refer to a common flag by name, so keep only its most frequent description.
	slices.SortStableFunc(common, func(a, b flagRow) int { return cmp.Or(cmp.Compare(a.name, b.name), uses[b]-uses[a]) })
	return slices.CompactFunc(common, func(a, b flagRow) bool { return a.name == b.name })
}

// checkFlags records a problem for each flag of c that has no help text.
func (p *pageWriter) checkFlags(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Usage == "" {
			p.problems = append(p.problems, fmt.Sprintf("--%s of %s has no text", f.Name, c.CommandPath()))
		}
	})
}

// writeFlags writes a table of the flags of c, followed by the names of those that are described elsewhere.
func (p *pageWriter) writeFlags(c *cobra.Command) {
	rows, common := splitShared(flagsOf(c), p.common)
	var shared string
	base := p.baseOf(c)
	if base != nil {
		rows, shared = splitShared(rows, flagsOf(base))
	}
	p.writeFlagTable(rows)
	if shared != "" {
		p.writeBlock("These flags are the same as for " + linkTo(base) + ": " + shared + ".")
	}
	if common != "" {
		p.writeBlock("[Common flags](#common-flags): " + common + ".")
	}
}

// baseOf returns the command that c is declared to share flags with, or nil.
func (p *pageWriter) baseOf(c *cobra.Command) *cobra.Command {
	for _, r := range p.related {
		if c.Parent() != c.Root() || c.Name() != r.Command {
			continue
		}
		for _, sibling := range visibleCommands(c.Root()) {
			if sibling.Name() == r.Base {
				return sibling
			}
		}
	}
	return nil
}

// splitShared returns the rows that aren't in elsewhere, and the comma-separated names of the rows that are.
func splitShared(rows, elsewhere []flagRow) (own []flagRow, shared string) {
	var names []string
	for _, row := range rows {
		if slices.Contains(elsewhere, row) {
			names = append(names, row.name)
		} else {
			own = append(own, row)
		}
	}
	return own, strings.Join(names, ", ")
}

func (p *pageWriter) writeFlagTable(rows []flagRow) {
	if len(rows) == 0 {
		return
	}
	table := [][]string{{"flag", "default", "meaning"}}
	for _, row := range rows {
		table = append(table, []string{row.syntax, row.defaultValue, row.meaning})
	}
	p.writeBlock(refpage.Table(table))
}
