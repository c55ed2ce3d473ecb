package hinttest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Program describes the command-line program under test, parley or parleyd.
type Program struct {
	Root *cobra.Command
	Top  string // repository root
	// Sources lists the program's source directories. A flag that a string there mentions without a command must be one
	// of this program's.
	Sources []string
	// Requires returns a command's required flags. If it is nil, no flags are required.
	Requires func(*cobra.Command) []string
}

var (
	// shellWord matches a separator and the following shell word, and stops before sentence punctuation.
	shellWord       = regexp.MustCompile(`^[ \n]((?:'[^']*'|"[^"]*"|\$\([^)]*\)|\{\w+\}|[,.:;]\S|[^\s,.:;)])+)`)
	argumentPattern = regexp.MustCompile(`^(\[?[A-Z][A-Z_]+|[A-Z]$|[%{'"#-]|n?\d|n%)`)
	shellEnd        = regexp.MustCompile(`^(\||&|\d?>|<|# |#$|\\$)`)
	bareFlag        = regexp.MustCompile(`(?:^|[\s(\[])--([a-z][a-z-]*)`)
	docPathPattern  = regexp.MustCompile(`\w+/[\w/-]+\.md`)

	// proseWords can follow the name of a program or command group in a sentence, and are not treated as subcommands.
	proseWords = strings.Fields(
		"alone and as asks command does goes has here is keeps move on or prints running runs says shows that to with",
	)
)

// Problems returns the invalid commands, flags and documentation paths in texts, and the number of commands that it
// checked.
func (p Program) Problems(texts []Text) (faults []string, commands int) {
	p.Root.InitDefaultHelpCmd()
	p.Root.InitDefaultCompletionCmd()
	p.Root.InitDefaultVersionFlag()
	inProse := regexp.MustCompile(`(?:^|[\s(])` + p.Root.Name() + `\b`)
	inShell := regexp.MustCompile(`(?:^\s*|[$|&;] +|\$\(|\w=\S+ |-u parley |ssh \S+ )` + p.Root.Name() + `\b`)
	for _, t := range texts {
		var found []string
		name := inShell
		if t.Form == Hint || t.Form == Help {
			name = inProse
			found = p.checkFlagsAndDocPaths(t)
		}
		for _, at := range name.FindAllStringIndex(t.Text, -1) {
			if words := wordsOf(t.Text[at[1]:]); len(words) > 0 && !isFormatLabel(t) {
				commands++
				found = append(found, p.checkCommand(words, t.Form)...)
			}
		}
		for _, fault := range found {
			faults = append(faults, t.Place+": "+fault)
		}
	}
	return faults, commands
}

// isFormatLabel reports whether a string is a file header or hash prefix, such as "parley diary 1", rather than a
// command.
func isFormatLabel(t Text) bool {
	return (strings.HasPrefix(t.Place, "realnet/") && strings.HasPrefix(t.Text, "parley ")) ||
		strings.HasPrefix(t.Text, "parley diary") || strings.HasPrefix(t.Text, "parley link\n")
}

// checkFlagsAndDocPaths checks that flags mentioned without a command, and paths of manual pages, exist.
func (p Program) checkFlagsAndDocPaths(t Text) (faults []string) {
	if !slices.ContainsFunc(p.Sources, func(dir string) bool { return strings.HasPrefix(t.Place, dir+"/") }) {
		return nil
	}
	for _, name := range docPathPattern.FindAllString(t.Text, -1) {
		if _, err := os.Stat(filepath.Join(p.Top, name)); err != nil {
			faults = append(faults, "there is no "+name)
		}
	}
	for _, m := range bareFlag.FindAllStringSubmatch(otherCommand.ReplaceAllString(t.Text, ""), -1) {
		if !hasFlag(p.Root, m[1]) {
			faults = append(faults, "no command has --"+m[1])
		}
	}
	return faults
}

// otherCommand matches a command together with its flags, so that they aren't checked as standalone flags. checkCommand
// covers those of parley and parleyd.
var otherCommand = regexp.MustCompile(`\b(parleyd?|parleysim|systemctl|jq|mmctl)( [a-z-]+){0,2}( (--[a-z-]+|[A-Z]\S*|%\S+|\{\S+|admin))+` +
	`|annotate --overwrite|debug -it POD( --\S+)+|sudo --preserve-env`) // commands of kubectl and sudo

func hasFlag(cmd *cobra.Command, name string) bool {
	return lookUpFlag(cmd, "--"+name) != nil ||
		slices.ContainsFunc(cmd.Commands(), func(c *cobra.Command) bool { return hasFlag(c, name) })
}

func lookUpFlag(cmd *cobra.Command, flag string) *pflag.Flag {
	cmd.InitDefaultHelpFlag()
	cmd.InheritedFlags() // merges inherited flags into cmd.Flags
	if name, long := strings.CutPrefix(flag, "--"); long {
		return cmd.Flags().Lookup(name)
	}
	return cmd.Flags().ShorthandLookup(flag[1:2])
}

// wordsOf returns the words of text up to the end of the sentence or shell command.
func wordsOf(text string) (words []string) {
	for {
		m := shellWord.FindStringSubmatch(text)
		if m == nil || shellEnd.MatchString(m[1]) {
			return words
		}
		words = append(words, m[1])
		text = text[len(m[0]):]
	}
}

// invocation is a command with the arguments and flags that a text passes to it.
type invocation struct {
	cmd         *cobra.Command
	args, flags []string
}

var flagWord = regexp.MustCompile(`^--?[a-z]`)

func (p Program) checkCommand(words []string, form Form) (faults []string) {
	c := invocation{cmd: p.Root}
	literal := form == Span || form == Line
	fault := func(format string, args ...any) []string {
		return []string{c.cmd.CommandPath() + " " + fmt.Sprintf(format, args...)}
	}
	isValue := func(w string) bool {
		isKeyword := w == "off" || w == "latest" || w == "by-date"
		return !flagWord.MatchString(w) && (literal || argumentPattern.MatchString(w) || isKeyword)
	}
	for ; len(words) > 0; words = words[1:] {
		w := strings.Trim(words[0], "[]")
		sub := slices.IndexFunc(c.cmd.Commands(), func(s *cobra.Command) bool { return s.Name() == w })
		isPattern := strings.HasPrefix(w, "%") || strings.Contains(w, "|")
		mayBeCommand := literal || (!argumentPattern.MatchString(w) && !slices.Contains(proseWords, w))
		switch {
		case w == "--":
			c.args = append(c.args, words[1:]...)
			words = words[:1]
		case flagWord.MatchString(w):
			name, _, valued := strings.Cut(strings.TrimSuffix(w, runtimeValue), "=")
			flag := lookUpFlag(c.cmd, name)
			if flag == nil {
				return fault("has no flag %s", name)
			}
			c.flags = append(c.flags, flag.Name)
			switch {
			case valued || flag.NoOptDefVal != "":
			case len(words) > 1 && isValue(words[1]):
				words = words[1:]
			case form == Hint || form == Line:
				return fault("lacks the value of %s", name)
			}
		case sub >= 0 && len(c.args) == 0:
			c.cmd = c.cmd.Commands()[sub]
		case strings.Contains(w, "…") || (isPattern && c.cmd.HasSubCommands()):
			return nil
		case c.cmd.HasSubCommands() && mayBeCommand && w != strings.ToUpper(w):
			return fault("has no command %q", w)
		case literal && w[0] == '#' && form == Line:
			return fault("has %s, which a shell takes for a comment", w)
		case literal || argumentPattern.MatchString(w) || c.acceptsArgument(w):
			c.args = append(c.args, w)
		default: // the command has ended, and the rest is prose
			words = words[:1]
		}
	}
	if lack := p.usageProblem(c, form); lack != "" {
		return fault("%s", lack)
	}
	return nil
}

// acceptsArgument reports whether a lower-case word is an argument rather than prose: one of the command's fixed
// choices, the whole list of choices, or the value that follows a choice.
func (c invocation) acceptsArgument(w string) bool {
	followsChoice := len(c.args) == 1 && slices.Contains(c.cmd.ValidArgs, c.args[0])
	return slices.Contains(c.cmd.ValidArgs, w) || slices.Contains(strings.Fields(c.cmd.Use)[1:], w) || followsChoice ||
		slices.Contains(strings.FieldsFunc(c.cmd.Use, func(r rune) bool { return r == ' ' || r == '|' })[1:], w)
}

// usageProblem describes the invalid or missing argument or flag that would stop c from running, or returns "".
func (p Program) usageProblem(c invocation, form Form) string {
	if len(c.cmd.ValidArgs) > 0 && len(c.args) > 0 && !argumentPattern.MatchString(c.args[0]) &&
		!slices.Contains(c.cmd.ValidArgs, c.args[0]) {
		return fmt.Sprintf("does not know %q", c.args[0])
	}
	isOnlyMentioned := form == Help || (form == Span && len(c.args) == 0)
	if slices.Contains(c.flags, "help") || isOnlyMentioned {
		return ""
	}
	given := len(c.args)
	if slices.Contains(c.flags, "room") {
		given++
	}
	if needed := neededArguments(c); given < len(needed) {
		return "lacks " + needed[given]
	}
	if p.Requires != nil {
		isGiven := func(flag string) bool { return slices.Contains(c.flags, flag) }
		for _, flag := range p.Requires(c.cmd) {
			if !slices.ContainsFunc(strings.Split(flag, "|"), isGiven) { // "a|b" requires either flag
				return "lacks --" + flag
			}
		}
	}
	return ""
}

// neededArguments returns the required arguments in a command's Use line: those before the first optional argument or
// flag.
func neededArguments(c invocation) (names []string) {
	for _, w := range strings.Fields(c.cmd.Use)[1:] {
		_, instead, _ := strings.Cut(w, "|--")
		isReplacedByFlag := slices.Contains(c.flags, instead) || (w == "TEXT…" && slices.Contains(c.flags, "lines"))
		if w[0] == '[' || w[0] == '-' || isReplacedByFlag {
			break
		}
		names = append(names, w)
	}
	return names
}
