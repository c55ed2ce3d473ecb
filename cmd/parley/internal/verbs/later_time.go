package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/shell"
	"parley/internal/text/when"
)

// This file converts a TIME argument to an instant, choosing the time zone and the reference time for relative phrases.

const timeHelp = `TIME is an RFC 3339 timestamp or a phrase such as "in 20 minutes", "14:30",
"tomorrow morning", "this friday 2pm" or "1 March 9:00". A day without a time
means 9:00. The local time zone is used unless you set TZ, pass --zone or end
the time with a zone, as in "friday 2pm Europe/Lisbon".`

// typedTime is an unparsed TIME argument and the context needed to parse it.
type typedTime struct {
	text      string
	zone      string // value of --zone
	mayRepeat bool
	separator separator
	// splitErr is set if the boundary between the time and the message text is ambiguous. It is a *when.Error that
	// explains why.
	splitErr error
	// previousRepeat is the existing recurrence of the reminder being changed.
	previousRepeat chat.Repeat
}

// separator records how the end of a TIME was distinguished from the text that follows it.
type separator uint8

const (
	separateArg separator = iota // the TIME is its own argument, or no text follows
	sepInferred
	sepDashes
)

// cutTime splits a line into its TIME and its text.
func cutTime(line string) (t typedTime, text string) {
	t.text, text = when.Cut(line)
	first, _, _ := strings.Cut(line, "\n")
	switch {
	case slices.Contains(strings.Split(first, " "), "--"):
		t.separator = sepDashes
	case text != "":
		t.separator = sepInferred
		t.splitErr = when.CheckEnd(t.text, text)
	}
	return t, text
}

// splitReminder is like cutTime, but for a reminder, whose TIME may also follow the text.
func splitReminder(line string) (t typedTime, text string) {
	t, _ = cutTime(line)
	t.text, text, t.splitErr = when.Split(line, format.Now())
	isTimeFirst := t.separator == sepInferred && strings.HasPrefix(strings.TrimSpace(line), t.text)
	if rest, hasTo := strings.CutPrefix(strings.TrimLeft(text, " "), "to "); hasTo && isTimeFirst {
		text = strings.TrimLeft(rest, " ") // as in "tomorrow to call Bob"
	}
	t.mayRepeat = true
	return t, text
}

// amPmVariants returns the TIME with "am" and with "pm" if it is ambiguous, and nil otherwise.
func (t typedTime) amPmVariants() []string {
	if t.splitErr != nil {
		return nil
	}
	return when.Interpretations(strings.TrimSpace(t.text), format.Now())
}

// askHalf asks the user at a terminal whether a time such as "friday at 4:30" is am or pm. It doesn't ask if the
// command has an idempotency key, because every run must submit the same command.
func (t *typedTime) askHalf(ctx context.Context, a *app.App, key string) error {
	readings := t.amPmVariants()
	if readings == nil || key != "" || !a.CanAsk() {
		return nil
	}
	answer, err := a.Prompt(ctx, fmt.Sprintf("Do you mean %q or %q? (am/pm) ", readings[0], readings[1]))
	switch answer = strings.ToLower(answer); {
	case err != nil:
		return err
	case answer == "am", answer == "a":
		t.text = readings[0]
	case answer == "pm", answer == "p":
		t.text = readings[1]
	default:
		return &problem.Error{Exit: exit.No, Text: "cancelled; nothing was changed", Hint: "answer am or pm"}
	}
	return nil
}

// confirmAmPm asks a line-mode user whether an ambiguous time such as "at 4:30" means pm. It is a yes/no question,
// because line mode supports no other kind.
func (t *typedTime) confirmAmPm(d *linemode.Dialogue, then func(*linemode.Dialogue) []linemode.Action) []linemode.Action {
	readings := t.amPmVariants()
	if readings == nil {
		return then(d)
	}
	return d.Warn(func(context.Context, *cluster.Session) (cluster.Plan, error) { // only called at a terminal
		t.text = readings[1]
		return cluster.Plan{Question: fmt.Sprintf("Do you mean %q?", readings[1]),
			Warning: []string{fmt.Sprintf("for the early morning, answer no and write %q", readings[0])}}, nil
	}, then)
}

func (t *typedTime) zoneFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.zone, "zone", "", "time `ZONE`, such as Europe/Berlin (default: the local zone)")
}

// localZone returns this machine's time zone, or time.Local if its name is unknown. On error, it returns UTC.
func localZone(getenv func(string) string) (*time.Location, error) {
	tz := getenv("TZ")
	now := format.Now()
	zone, known := cluster.LoadZone(machineZone(tz, "/etc"))
	_, noFile := os.Stat(strings.TrimPrefix(tz, ":"))
	switch abbreviation, _ := now.Zone(); {
	case known && (tz != "" || sameOffsets(zone, now)):
		return zone, nil
	case tz != "" && noFile != nil:
		// Package time would silently fall back to UTC.
		return time.UTC, problem.BadConfig(zoneHint,
			"unknown time zone %.60q in TZ", tz)
	case abbreviation == "UTC":
		return time.UTC, nil
	}
	return now.Location(), nil
}

const zoneHint = "set TZ to a name such as Europe/Berlin; single commands also take --zone"

// sameOffsets reports whether zone has the same UTC offset as now's location in each of the next 12 months.
func sameOffsets(zone *time.Location, now time.Time) bool {
	for month := range 12 {
		t := now.AddDate(0, month, 0)
		if cluster.OffsetMin(zone, t) != cluster.OffsetMin(t.Location(), t) {
			return false
		}
	}
	return true
}

// location returns the zone selected by --zone, or else the local zone. On error, it returns UTC.
func (t typedTime) location(s *cluster.Session) (*time.Location, error) {
	if t.zone == "" {
		return localZone(s.Getenv)
	}
	zone, known := cluster.LoadZone(t.zone)
	if !known {
		return time.UTC, &problem.Error{Exit: exit.Usage,
			Text: fmt.Sprintf("--zone: unknown time zone %.60q", t.zone),
			Hint: "use a name such as Europe/Berlin, America/New_York or UTC"}
	}
	return zone, nil
}

func (t typedTime) parse(text string, now time.Time) (when.Time, error) {
	return when.ParseChange(text, now, t.previousRepeat)
}

// read parses the TIME relative to now.
func (t typedTime) read(ctx context.Context, s *cluster.Session, now time.Time) (when.Time, error) {
	zone, noZone := t.location(s)
	if noZone != nil && (t.zone != "" || needsZone(t.text, now)) {
		return when.Time{}, noZone
	}
	due, err := t.parse(t.text, now.In(zone))
	refusal, isRefused := errors.AsType[*when.Error](cmp.Or(err, t.splitErr))
	switch _, isNamed := cluster.LoadZone(due.Every.Zone); {
	case isRefused:
		return due, t.explainError(refusal)
	case !due.Repeats():
		return due, nil
	case !t.mayRepeat:
		return due, badTime("only reminders can repeat; use a single date and time",
			`write a time such as "tomorrow 9:00"`)
	case isNamed:
		return due, nil
	}
	// Try the zone of the account's quiet hours. If the query fails, the zone's name stays unknown.
	rules, _ := s.NotifyRules(ctx)
	if named, known := cluster.LoadZone(rules.Zone); known && sameOffsets(named, now.In(zone)) {
		return t.parse(t.text, now.In(named))
	}
	return due, problem.BadConfig(zoneHint,
		"recurring reminders need a time zone, and this machine's zone could not be detected")
}

// needsZone reports whether the instant that text denotes depends on the time zone. "in 20 minutes" does not.
func needsZone(text string, now time.Time) bool {
	here, err := when.Parse(text, now.UTC())
	there, _ := when.Parse(text, now.In(time.FixedZone("", 60)))
	return err != nil || !here.At.Equal(there.At)
}

func (t typedTime) explainError(refusal *when.Error) error {
	hint := "write a time such as " + refusal.Example
	switch {
	case refusal.Cause == when.Past:
	case t.separator == sepInferred:
		hint += ". To separate the time from the text, write TIME -- TEXT"
	case t.separator == sepDashes:
		hint = "everything before the first -- is read as the time; " + hint
	}
	if refusal.Cause == when.Unknown && t.separator == sepInferred && !strings.ContainsAny(t.text, " 0123456789") {
		// The parser only tried the first word of the text.
		return badTime(`no time found; add one, such as "in 20 minutes"`, hint)
	}
	return badTime(refusal.Msg, hint)
}

func badTime(text, hint string) error {
	return &problem.Error{Exit: exit.Data, Code: string(chat.BadTime), Text: text, Hint: hint}
}

// checkQuoted rejects the value of --at if the following arguments continue the time. Otherwise, "--at tomorrow 14:00
// hello" would send "14:00 hello" at 9:00.
func (t typedTime) checkQuoted(words []string) error {
	if t.text == "" || len(words) < 2 {
		return nil
	}
	more := unquotedPrefix(words[:len(words)-1])
	whole, _ := when.Cut(t.text + " " + strings.Join(more, " "))
	// The last word can show that the one before it is text, as in --at 9:00 Central station.
	withLast, _ := when.Cut(t.text + " " + strings.Join(unquotedPrefix(words), " "))
	if min(len(whole), len(withLast)) <= len(t.text) || !t.isTime(whole) {
		return nil
	}
	return &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("ambiguous time: --at is %q, but the words after it may be part of the time", t.text),
		Hint: fmt.Sprintf("use --at %s, or put the message text in quotes if you meant %q", shell.Text(whole), t.text)}
}

// isTime reports whether text is a valid time, even if it is in the past.
func (t typedTime) isTime(text string) bool {
	_, err := t.parse(text, format.Now())
	refusal, isRefused := errors.AsType[*when.Error](err)
	return !isRefused || refusal.Cause == when.Past
}

// unquotedPrefix returns the arguments before the first one that must have been quoted in the shell.
func unquotedPrefix(list []string) []string {
	if i := slices.IndexFunc(list, func(word string) bool { return len(strings.Fields(word)) != 1 }); i >= 0 {
		return list[:i]
	}
	return list
}

// readOnce parses the time for a command with an optional idempotency key. Every run with the same key must submit the
// same command, so "in 20 minutes" is relative to the first run. Call done after submitting the command. Until then,
// other runs with the key block.
func (t typedTime) readOnce(
	ctx context.Context, s *cluster.Session, key string,
) (due when.Time, done func(), err error) {
	if key == "" {
		due, err = t.read(ctx, s, time.Now())
		return due, func() {}, err
	}
	// The NUL prefix keeps this record separate from the key's upload record, since no argument can contain a NUL.
	record, err := s.Profile.OpenUploadRecord(ctx, "\x00"+key)
	if err != nil {
		return due, func() {}, err
	}
	done = func() { _ = record.Close() } // the record is already saved or not needed
	taken, err := s.HasKey(key)
	if err == nil && !taken {
		record.TypedAt = time.Now().UnixMilli()
		err = saveRecord(record)
	}
	if err != nil {
		return due, done, err
	}
	due, err = t.read(ctx, s, time.UnixMilli(cmp.Or(record.TypedAt, time.Now().UnixMilli())))
	return due, done, err
}
