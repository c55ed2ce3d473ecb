// Package helppage generates the pages in docs/reference for parley and parleyd from their help text, and reports
// anything that the help leaves undocumented. Only tests import it.
package helppage

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/refpage"
)

// page is a reference while it is written.
type page struct {
	strings.Builder
	faults []string
}

// Write gives the reference of a program in Markdown. Its faults are the commands and flags that have no text.
func Write(root *cobra.Command) (markdown string, faults []string) {
	var p page
	root.InitDefaultVersionFlag()
	root.InitDefaultCompletionCmd()
	commands := slices.DeleteFunc(shown(root), (*cobra.Command).IsAdditionalHelpTopicCommand)

	p.block("## Overview")
	p.overview(root, commands)
	p.block("## Global flags")
	p.flags(root)
	for _, topic := range shown(root) {
		if topic.IsAdditionalHelpTopicCommand() {
			name := strings.ReplaceAll(topic.Name(), "-", " ")
			p.block("## " + strings.ToUpper(name[:1]) + name[1:])
			p.text(topic.Long)
		}
	}
	p.block("## Commands")
	for _, c := range commands {
		p.command(c)
	}
	return p.String(), p.faults
}

// shown gives the subcommands that the help lists.
func shown(parent *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(c *cobra.Command) bool { return c.Hidden })
}

func (p *page) block(markdown string) { p.WriteString(strings.TrimRight(markdown, "\n") + "\n\n") }

// overview has a table of commands for each group of the help.
func (p *page) overview(root *cobra.Command, commands []*cobra.Command) {
	for _, group := range append(slices.Clone(root.Groups()), &cobra.Group{Title: "Other:"}) {
		if len(root.Groups()) > 0 {
			p.block("**" + strings.TrimSuffix(group.Title, ":") + "**")
		}
		p.links(slices.DeleteFunc(slices.Clone(commands), func(c *cobra.Command) bool { return c.GroupID != group.ID }))
	}
}

func (p *page) links(commands []*cobra.Command) {
	rows := [][]string{{"command", "what it does"}}
	for _, c := range commands {
		rows = append(rows, []string{fmt.Sprintf("[%s](#%s)", c.CommandPath(),
			strings.ReplaceAll(c.CommandPath(), " ", "-")), refpage.Escape(c.Short)})
	}
	p.block(refpage.Table(rows))
}

// command writes the section of c, and those of its subcommands.
func (p *page) command(c *cobra.Command) {
	if c.Short == "" {
		p.faults = append(p.faults, c.CommandPath()+" has no text")
	}
	p.block("### " + c.CommandPath())
	p.block("    " + c.Parent().CommandPath() + " " + c.Use)
	// else Long says the same
	if firstWord, _, _ := strings.Cut(c.Short, " "); !strings.HasPrefix(c.Long, firstWord+" ") {
		p.block(refpage.Escape(c.Short) + ".")
	}
	if c.Name() == "completion" { // cobra's texts for the shells depend on the version of cobra, and say little
		p.block(
			"Pass the name of your shell: bash, fish, powershell or zsh. Add `--help` for installation instructions.",
		)
		return
	}
	p.text(c.Long)
	if len(c.Aliases) > 0 {
		p.block("Aliases: `" + strings.Join(c.Aliases, "`, `") + "`.")
	}
	if c.Example != "" {
		p.block("For example:")
		p.text(c.Example)
	}
	p.flags(c)
	if subcommands := shown(c); len(subcommands) > 0 {
		p.links(subcommands)
		for _, sub := range subcommands {
			p.command(sub)
		}
	}
}

// flags writes the table of the flags that c defines itself.
func (p *page) flags(c *cobra.Command) {
	rows := [][]string{{"flag", "default", "meaning"}}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		if f.Usage == "" {
			p.faults = append(p.faults, fmt.Sprintf("--%s of %s has no text", f.Name, c.CommandPath()))
		}
		value, usage := pflag.UnquoteUsage(f)
		name := refpage.Code(strings.TrimSpace("--" + f.Name + " " + value))
		if f.Shorthand != "" {
			name = refpage.Code("-"+f.Shorthand) + ", " + name
		}
		if c.HasParent() && c.HasSubCommands() && c.PersistentFlags().Lookup(f.Name) != nil {
			usage += " (also applies to subcommands)"
		}
		rows = append(rows, []string{name, refpage.Code(defaultOf(f)), refpage.Escape(usage)})
	})
	if len(rows) > 1 {
		p.block(refpage.Table(rows))
	}
}

// defaultOf is empty for a zero value, as in the help.
func defaultOf(f *pflag.Flag) string {
	if slices.Contains([]string{"false", "0", "0s"}, f.DefValue) {
		return ""
	}
	return strings.Trim(f.DefValue, "[]")
}

// aligned matches a line of a help text that is indented, or has columns.
var aligned = regexp.MustCompile(`^ |^\S+  |   `)

// text writes a help text. Aligned lines stay as they are, in a block of code, and the others become paragraphs.
func (p *page) text(help string) {
	var lines strings.Builder
	inCode := false
	for line := range strings.Lines(help) {
		if line != "\n" && aligned.MatchString(line) != inCode {
			inCode = !inCode
			lines.WriteString("\n")
		}
		if inCode && line != "\n" {
			lines.WriteString("    " + line)
		} else {
			lines.WriteString(refpage.Escape(line))
		}
	}
	if text := strings.Trim(strings.ReplaceAll(lines.String(), "\n\n\n", "\n\n"), "\n"); text != "" {
		p.block(text)
	}
}
