package verbs

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/textinput"
	"parley/cmd/parley/internal/when"
)

// A script cannot correct a line that is rejected, so its lines fall back to the legacy time grammar of release 0.6. A
// TIME argument without message text needs no fallback, because the current grammar accepts every legacy time.

// grammar selects which set of words a TIME argument may contain: the current one, or that of release 0.6.
type grammar uint8

const (
	currentGrammar grammar = iota
	legacyGrammar
)

func (g grammar) cut(line string) (at, text string) {
	if g == legacyGrammar {
		return when.CutLegacy(line)
	}
	return when.Cut(line)
}

func (g grammar) checkEnd(at, text string) error {
	if g == legacyGrammar {
		return when.CheckLegacyEnd(at)
	}
	return when.CheckEnd(at, text)
}

// parse parses a time phrase with the current or the legacy grammar, whichever was selected for this argument.
func (t typedTime) parse(text string, now time.Time) (when.Time, error) {
	if t.grammar == legacyGrammar {
		return when.ParseLegacy(text, now)
	}
	return when.ParseChange(text, now, t.previousRepeat)
}

// timedText is one way to split a line into a TIME and a text.
type timedText struct {
	at   typedTime
	text string
}

// chooseScriptSplit chooses how to split a script's line into a time and a text: with the current grammar or the legacy
// one. It returns the split to try first, with the other as its fallback if that may be needed. The legacy split is
// preferred if the current one consumes words of the text that don't affect the time.
func chooseScriptSplit(current, legacy timedText, isCurrentValid, isLegacyValid bool) timedText {
	// "" and "-" are placeholders, not literal text.
	losesWords := !slices.Contains([]string{legacy.text, "", "-"}, current.text)
	switch {
	case !isLegacyValid || legacy.at.splitErr != nil || !legacy.at.isTime(legacy.at.text):
		return current
	case !isCurrentValid, losesWords && when.AddsNothing(current.at.text, legacy.at.text, format.Now()):
		return legacy
	}
	current.at.fallback = &legacy
	return current
}

// withLegacyFallback runs the job for one way of splitting a line into a time and a text. If that is rejected as
// invalid, it runs the job for the legacy split. The decision waits until now because it depends on the time zone, and
// on when an idempotency key was first used.
func withLegacyFallback(split timedText, jobFor func(timedText) cluster.Job) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := jobFor(split)(ctx, s)
		if split.at.fallback == nil || !isInvalidInput(err) {
			return r, err
		}
		if second, secondErr := jobFor(*split.at.fallback)(ctx, s); !isInvalidInput(secondErr) {
			return second, secondErr
		}
		return r, err
	}
}

// isInvalidInput reports whether a command was rejected as invalid, which means that it had no effect.
func isInvalidInput(err error) bool {
	return err != nil && slices.Contains([]int{exit.Usage, exit.Data, exit.Config}, problem.From(err).Exit)
}

// splitInLineMode splits a line into a time and a text. It uses the current grammar at a terminal, and may fall back to
// the legacy grammar for a script.
func splitInLineMode(
	d *linemode.Dialogue, line string, split func(grammar, string) (typedTime, string), needsText bool,
) (typedTime, string) {
	if d.AtTerminal() {
		return split(currentGrammar, line)
	}
	var current, legacy timedText
	current.at, current.text = split(currentGrammar, line)
	legacy.at, legacy.text = split(legacyGrammar, line)
	isValid := func(t timedText) bool {
		return t.at.text != "" && (!needsText || textinput.CheckBody(t.text) == nil)
	}
	first := chooseScriptSplit(current, legacy, isValid(current), isValid(legacy))
	return first.at, first.text
}

// parseScriptArguments is like parseArguments, but falls back to the legacy grammar for scripts.
func (o *scheduleRequest) parseScriptArguments(cmd *cobra.Command, list []string) (words []string) {
	legacy := *o
	legacy.at.grammar = legacyGrammar
	legacyWords := legacy.parseArguments(list, cmd.Flags().Changed("at"))
	words = o.parseArguments(list, cmd.Flags().Changed("at"))
	isValid := func(o scheduleRequest, words []string) bool {
		if isStdin(words) && (o.at.splitErr != nil || !o.at.isTime(o.at.text)) { // decide before reading the input
			return false
		}
		o.Body = joinWords(words)
		return cmp.Or(o.checkArguments(cmd, words), o.check(!cmd.Flags().Changed("about"))) == nil
	}
	o.at = chooseScriptSplit(timedText{o.at, joinWords(words)}, timedText{legacy.at, joinWords(legacyWords)},
		isValid(*o, words), isValid(legacy, legacyWords)).at
	switch {
	case o.at.grammar == legacyGrammar:
		return legacyWords
	case isStdin(legacyWords):
		// The legacy split would read its text from standard input, so it can't serve as a fallback.
		o.at.fallback = nil
	}
	return words
}

func joinWords(words []string) string { return textinput.UnixLines(strings.Join(words, " ")) }

// allowLegacyText switches to the legacy time grammar if the text after a script's --at starts with a word that only
// the current grammar treats as part of the time.
func (t *typedTime) allowLegacyText(words []string) {
	legacy := *t
	legacy.grammar = legacyGrammar
	if t.checkQuoted(words) != nil && legacy.checkQuoted(words) == nil && legacy.isTime(t.text) {
		*t = legacy
	}
}
