// Package helppage generates the pages in docs/reference for parley and parleyd from their help text, and reports
// anything that the help leaves undocumented. Only tests import it.
package helppage

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/testing/refpage"
)

// pageWriter accumulates a reference page and the problems found while writing it.
type pageWriter struct {
	strings.Builder
	problems []string
	common   []flagRow // described once, under "Common flags"
	related  []RelatedCommand
}

// Write returns a program's command reference in Markdown. faults lists the commands and flags that have no help text.
func Write(root *cobra.Command, related ...RelatedCommand) (markdown string, faults []string) {
	root.InitDefaultVersionFlag()
	root.InitDefaultCompletionCmd()
	commands := slices.DeleteFunc(visibleCommands(root), (*cobra.Command).IsAdditionalHelpTopicCommand)
	p := pageWriter{common: commonFlags(commands), related: related}

	p.writeBlock("## Overview")
	p.writeOverview(root, commands)
	p.writeBlock("## Global flags")
	p.writeFlagTable(flagsOf(root))
	p.checkFlags(root)
	if len(p.common) > 0 {
		p.writeBlock("## Common flags")
		p.writeBlock("Many commands accept these flags. Each command's section says which ones.")
		p.writeFlagTable(p.common)
	}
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
		rows = append(rows, []string{linkTo(c), refpage.Escape(c.Short)})
	}
	p.writeBlock(refpage.Table(rows))
}

// linkTo returns a Markdown link to the section for c.
func linkTo(c *cobra.Command) string {
	return fmt.Sprintf("[%s](#%s)", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-"))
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
	p.checkFlags(c)
	if subcommands := visibleCommands(c); len(subcommands) > 0 {
		p.writeLinks(subcommands)
		for _, sub := range subcommands {
			p.writeCommand(sub)
		}
	}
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
