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
type pageWriter struct {
	strings.Builder
	problems []string
}

// Write returns a program's command reference in Markdown. faults lists the commands and flags that have no help text.
func Write(root *cobra.Command) (markdown string, faults []string) {
	var p pageWriter
	root.InitDefaultVersionFlag()
	root.InitDefaultCompletionCmd()
	commands := slices.DeleteFunc(visibleCommands(root), (*cobra.Command).IsAdditionalHelpTopicCommand)

	p.writeBlock("## Overview")
	p.writeOverview(root, commands)
	p.writeBlock("## Global flags")
	p.writeFlags(root)
	for _, topic := range visibleCommands(root) {
		if topic.IsAdditionalHelpTopicCommand() {
			name := strings.ReplaceAll(topic.Name(), "-", " ")
			p.writeBlock("## " + strings.ToUpper(name[:1]) + name[1:])
			p.writeHelpText(topic.Long)
		}
	}
	p.writeBlock("## Commands")
	for _, c := range commands {
		p.writeCommand(c)
	}
	return p.String(), p.problems
}

// visibleCommands returns the subcommands that aren't hidden.
func visibleCommands(parent *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(c *cobra.Command) bool { return c.Hidden })
}

func (p *pageWriter) writeBlock(markdown string) {
	p.WriteString(strings.TrimRight(markdown, "\n") + "\n\n")
}

// writeOverview writes one table of commands for each help group.
func (p *pageWriter) writeOverview(root *cobra.Command, commands []*cobra.Command) {
	for _, group := range append(slices.Clone(root.Groups()), &cobra.Group{Title: "Other:"}) {
		if len(root.Groups()) > 0 {
			p.writeBlock("**" + strings.TrimSuffix(group.Title, ":") + "**")
		}
		p.writeLinks(slices.DeleteFunc(slices.Clone(commands), func(c *cobra.Command) bool { return c.GroupID != group.ID }))
	}
}

func (p *pageWriter) writeLinks(commands []*cobra.Command) {
	rows := [][]string{{"command", "what it does"}}
	for _, c := range commands {
		rows = append(rows, []string{fmt.Sprintf("[%s](#%s)", c.CommandPath(),
			strings.ReplaceAll(c.CommandPath(), " ", "-")), refpage.Escape(c.Short)})
	}
	p.writeBlock(refpage.Table(rows))
}

// writeCommand writes the section for c, followed by those for its subcommands.
func (p *pageWriter) writeCommand(c *cobra.Command) {
	if c.Short == "" {
		p.problems = append(p.problems, c.CommandPath()+" has no text")
	}
	p.writeBlock("### " + c.CommandPath())
	p.writeBlock("    " + c.Parent().CommandPath() + " " + c.Use)
	// Omit Short if Long starts with the same word, because it would repeat the sentence.
	if firstWord, _, _ := strings.Cut(c.Short, " "); !strings.HasPrefix(c.Long, firstWord+" ") {
		p.writeBlock(refpage.Escape(c.Short) + ".")
	}
	// Cobra's per-shell help varies between cobra versions and adds little.
	if c.Name() == "completion" {
		p.writeBlock(
			"Pass the name of your shell: bash, fish, powershell or zsh. Add `--help` for installation instructions.",
		)
		return
	}
	p.writeHelpText(c.Long)
	if len(c.Aliases) > 0 {
		p.writeBlock("Aliases: `" + strings.Join(c.Aliases, "`, `") + "`.")
	}
	if c.Example != "" {
		p.writeBlock("For example:")
		p.writeHelpText(c.Example)
	}
	p.writeFlags(c)
	if subcommands := visibleCommands(c); len(subcommands) > 0 {
		p.writeLinks(subcommands)
		for _, sub := range subcommands {
			p.writeCommand(sub)
		}
	}
}

// writeFlags writes a table of the flags that c defines, excluding inherited ones.
func (p *pageWriter) writeFlags(c *cobra.Command) {
	rows := [][]string{{"flag", "default", "meaning"}}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		if f.Usage == "" {
			p.problems = append(p.problems, fmt.Sprintf("--%s of %s has no text", f.Name, c.CommandPath()))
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
		p.writeBlock(refpage.Table(rows))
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
var preformattedLine = regexp.MustCompile(`^ |^\S+  |   `)

// writeHelpText converts help text to Markdown. Preformatted lines become code blocks, and the others become
// paragraphs.
func (p *pageWriter) writeHelpText(help string) {
	var lines strings.Builder
	inCode := false
	for line := range strings.Lines(help) {
		if line != "\n" && preformattedLine.MatchString(line) != inCode {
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
		p.writeBlock(text)
	}
}
