package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/text/when"
)

// This file implements "parley remind" and its line-mode equivalents.

const remindHelp = `Set a reminder for TIME. It arrives as a message from "parley" and notifies you
like a DM. If you put '#ROOM' or @NAME first, the text is sent to that
conversation under your name. Use parley later to view and change your
reminders.

` + timeHelp + `

For a recurring reminder, use "every day 9:00", "every mon-thu 10:00",
"every other tuesday", "every 3 weeks on friday", "every month on the 31st" or
"every year on 1 March". Add "starting 8 March" to choose the first date.
Recurring reminders follow daylight saving time in their time zone.

The time can come before or after the text: "in 2 hours water the plants" or
"me to water the plants in 2 hours". If the command starts with a time,
everything after that time is the text, except a leading "to". If the text could
be mistaken for a part of the time, write TIME -- TEXT.`

func remindCommand(a *app.App) *cobra.Command {
	o := &scheduleRequest{Schedule: chat.Schedule{Kind: chat.Reminder}}
	var about, number string
	cmd := &cobra.Command{
		Args: args(func(cmd *cobra.Command, list []string) error {
			if cmd.Flags().Changed("at") { // a reminder about a message needs no text
				return nil
			}
			return cobra.MinimumNArgs(1)(cmd, list)
		}),
		Long:        remindHelp,
		Annotations: map[string]string{takesText: "TIME", keepsDashes: "yes"},
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			if err := checkRecipientArguments(list); err != nil {
				return err
			}
			words := o.parseArguments(list, cmd.Flags().Changed("at"))
			if err := o.checkArguments(cmd, words); err != nil {
				return err
			}
			if err := o.at.askHalf(cmd.Context(), a, o.key); err != nil {
				return err
			}
			var m messageRef
			if cmd.Flags().Changed("about") {
				if m, err = parseMessage([]string{about, number}); err != nil {
					return err
				}
			}
			o.Body, err = messageText(a, words)
			if err = cmp.Or(err, o.check(m.name == "")); err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, o.remind(m, !isStdin(words)))
		},
	}
	cmd.Flags().StringVar(&o.at.text, "at", "", "reminder `TIME`, as an alternative to the argument")
	cmd.Flags().StringVar(&about, "about", "", "set a reminder about a message in `CONV`; the text is then optional")
	cmd.Flags().StringVar(&number, "message", "", "message `NUMBER` for --about, or last")
	cmd.Flags().StringVar(&o.key, "id", "", "idempotency `KEY`: retries with the same key create only one reminder")
	o.at.zoneFlag(cmd)
	return cmd
}

// parseArguments parses [me|#ROOM|@NAME] and the TIME, and returns the words of the text. hasTime means that --at
// supplied the time.
func (o *scheduleRequest) parseArguments(list []string, hasTime bool) (words []string) {
	o.at.mayRepeat = true
	o.To, list = cutConversation(list)
	if len(list) > 0 && list[0] == "me" && o.To == "" {
		list = list[1:]
	}
	dashes := slices.Index(list, "--")
	switch {
	case dashes > 0 && !hasTime:
		o.at.text = strings.Join(list[:dashes], " ")
		o.at.separator = sepDashes
		return list[dashes+1:]
	case dashes >= 0:
		list = slices.Concat(list[:dashes], list[dashes+1:])
	}
	if hasTime || len(list) == 0 {
		return list
	}
	var at typedTime
	if len(list) == 1 { // the whole reminder is one quoted argument
		var text string
		if at, text = splitReminder(strings.TrimPrefix(list[0], "me ")); text != "" {
			words = []string{text}
		}
	} else {
		at, words = splitArguments(list)
		if len(words) > 1 && words[0] == "to" {
			words = words[1:]
		}
	}
	o.at.text = at.text
	o.at.separator = at.separator
	o.at.splitErr = at.splitErr
	return words
}

// splitArguments finds the TIME at the start or end of an argument list. A quoted argument is never split.
func splitArguments(list []string) (at typedTime, words []string) {
	unquoted := unquotedPrefix(list)
	first, _ := when.Cut(strings.Join(unquoted, " "))
	n := max(1, len(strings.Fields(first)))
	at.text = strings.Join(list[:n], " ")
	if len(unquoted) > 0 && n < len(list) {
		at.separator = sepInferred
		at.splitErr = when.CheckEnd(at.text, strings.Join(unquoted[min(n, len(unquoted)):], " "))
	}
	hasQuotes := len(unquoted) < len(list)
	isFirst := hasQuotes && (at.isTime(at.text) || at.amPmVariants() != nil)
	if at.text == "" || isFirst {
		return at, list[n:]
	}
	line := strings.Join(list, " ")
	rest := list
	if rest[0] == "to" {
		rest = rest[1:]
	}
	// Restore the quotes that the shell removed, because they mark where the text ends.
	if len(strings.Fields(rest[0])) > 1 {
		line = `"` + rest[0] + `" ` + strings.Join(rest[1:], " ")
	}
	found, text := splitReminder(line)
	if found.text == first {
		at.splitErr = found.splitErr
		return at, list[n:]
	}
	for i := len(list) - 1; i > 0; i-- {
		if strings.Join(list[i:], " ") == found.text {
			return found, []string{text}
		}
		if len(strings.Fields(list[i])) > 1 {
			break
		}
	}
	return at, list[n:]
}

// checkArguments returns a usage error if the arguments are invalid. words is the reminder's text.
func (o *scheduleRequest) checkArguments(cmd *cobra.Command, words []string) error {
	switch isAbout := cmd.Flags().Changed("about"); {
	case isAbout != cmd.Flags().Changed("message"):
		return problem.Usage("--about and --message must be used together")
	case isAbout && o.To != "":
		return problem.Usage("you can only set a reminder about a message for yourself")
	case len(o.key) > 200:
		return problem.Usage("--id can be at most 200 bytes long")
	case o.at.text == "list" && len(words) == 0:
		return &problem.Error{Exit: exit.Usage, Text: "remind cannot list reminders",
			Hint: "run parley later to see your reminders"}
	case o.at.text == "", !isAbout && len(words) == 0:
		return wrongArguments(cmd, "a reminder needs a time and a text")
	case cmd.Flags().Changed("at"):
		return o.at.checkQuoted(words)
	case o.To == "" && o.at.isNameBeforeTime(words):
		return &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("%q is not a time", o.at.text),
			Hint: fmt.Sprintf("to remind a person or a room, write @%[1]s or '#%[1]s'", o.at.text)}
	}
	return nil
}

// isNameBeforeTime reports whether the user put a bare name before the TIME, as if for "parley send".
func (t typedTime) isNameBeforeTime(rest []string) bool {
	next, _ := when.Cut(strings.Join(rest, " "))
	return format.ValidName(t.text) && !t.isTime(t.text) && !t.isTime(t.text+" "+next) && t.isTime(next)
}

// remind returns the job that creates a reminder, optionally about a message. If isTyped is set, the job resolves
// names in the text and prompts for any confirmation at a terminal.
func (o *scheduleRequest) remind(about messageRef, isTyped bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		if o.To != "" {
			o.To = s.WholeName(o.To)
		}
		if about.name != "" {
			if o.About, o.AboutSeq, err = about.findOnce(ctx, s, o.key); err != nil {
				return r, err
			}
		}
		// With an idempotency key, every run must submit the same command, so names are not resolved.
		if isTyped && o.key == "" {
			p, err := o.resolveAndWarn(ctx, s)
			if err == nil && p.Question != "" && s.CanAsk() {
				err = s.Confirm(ctx, p.Question)
			}
			if err != nil {
				return r, err
			}
		}
		return o.job(ctx, s)
	}
}

// handleRemindLine handles \remind [me|#ROOM|@NAME] TIME TEXT, or TEXT TIME. Without a name, the reminder is for the
// user, regardless of the current conversation.
func handleRemindLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	o := &scheduleRequest{Schedule: chat.Schedule{Kind: chat.Reminder}}
	if err := d.CheckRecipients(c.Rest); err != nil {
		return d.Refuse(err)
	}
	to, rest := cutRecipient(c.Rest)
	if to != "" {
		o.To = d.ResolveName(to)
	} else {
		rest = strings.TrimPrefix(strings.TrimLeft(rest, " "), "me ")
	}
	o.at, o.Body = splitReminder(rest)
	if o.at.text == "" || o.Body == "" {
		return d.Invalid(c.Line,
			`usage: \remind [#ROOM] TIME TEXT, for example \remind in 20 minutes call Bob`)
	}
	if err := o.check(true); err != nil {
		return d.Refuse(err)
	}
	return o.confirm(d, func(d *linemode.Dialogue) []linemode.Action { return d.Run(o.job) })
}

// handleRemindAboutLine handles \remind-about [#ROOM|@NAME] N TIME [TEXT], which sets a reminder about message N.
func handleRemindAboutLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\remind-about N TIME [TEXT] reminds you of message N; . is the last one`
	name, rest := cutRecipient(c.Rest)
	number, rest := linemode.CutWord(strings.TrimLeft(rest, " "))
	m, _, isNumber := parseTypedMessage(d, []string{number}, 0)
	if name != "" {
		m = messageRef{name: name, seq: m.seq}
	}
	o := &scheduleRequest{Schedule: chat.Schedule{Kind: chat.Reminder}}
	o.at, o.Body = splitReminder(rest)
	switch err := o.check(false); {
	case m.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case strings.TrimSpace(c.Rest) == "":
		return d.Run(listNumberedMessages(d, how))
	case !isNumber || o.at.text == "":
		return d.Invalid(c.Line, how)
	case err != nil:
		return d.Refuse(err)
	}
	return o.at.confirmAmPm(d, func(d *linemode.Dialogue) []linemode.Action { return d.Run(o.remind(m, false)) })
}
