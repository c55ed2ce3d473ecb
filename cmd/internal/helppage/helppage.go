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

// pageWriter accumulates a reference page and the problems found while writing it.
type page struct {
	strings.Builder
	faults []string
}

// Write returns a program's command reference in Markdown. faults lists the commands and flags that have no help text.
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

// visibleCommands returns the subcommands that aren't hidden.
func shown(parent *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(c *cobra.Command) bool { return c.Hidden })
}

func (p *page) block(markdown string) { p.WriteString(strings.TrimRight(markdown, "\n") + "\n\n") }

// writeOverview writes one table of commands for each help group.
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

// writeCommand writes the section for c, followed by those for its subcommands.
func (p *page) command(c *cobra.Command) {
	if c.Short == "" {
		p.faults = append(p.faults, c.CommandPath()+" has no text")
	}
	p.block("### " + c.CommandPath())
	p.block("    " + c.Parent().CommandPath() + " " + c.Use)
	// Omit Short if Long starts with the same word, because it would repeat the sentence.
	if firstWord, _, _ := strings.Cut(c.Short, " "); !strings.HasPrefix(c.Long, firstWord+" ") {
		p.block(refpage.Escape(c.Short) + ".")
	}
	// Cobra's per-shell help varies between cobra versions and adds little.
	if c.Name() == "completion" {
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

// writeFlags writes a table of the flags that c defines, excluding inherited ones.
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

// defaultOf returns a flag's default, or "" for a zero value, as the help does.
func defaultOf(f *pflag.Flag) string {
	if slices.Contains([]string{"false", "0", "0s"}, f.DefValue) {
		return ""
	}
	return strings.Trim(f.DefValue, "[]")
}

// preformattedLine matches a line of help text that is indented or has columns.
var aligned = regexp.MustCompile(`^ |^\S+  |   `)

// writeHelpText converts help text to Markdown. Preformatted lines become code blocks, and the others become
// paragraphs.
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
