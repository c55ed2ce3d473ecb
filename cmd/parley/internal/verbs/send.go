package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/shell"
	"parley/internal/terminal/textinput"
	"parley/internal/text/when"
	"parley/realnet/client"
)

func sendCommand(a *app.App) *cobra.Command {
	o := sending{replyFlag: messageFlag{allowsZero: true}}
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: `Send a message to a user (alice or @alice), a room ('#ops' in quotes, or --room
ops) or a group DM (ada,bob). The remaining arguments are joined with spaces.
Flags can appear anywhere, but everything after -- is treated as text, including
--json and -h.

Mentions: in a room, @alice mentions a user, @oncall a user group, and @channel
all members. You can also use a display name such as @João, except with --id or
in standard input, which is sent unchanged. You are warned about mentions that
reach no one. At a terminal, you are asked to confirm @channel in a large room.

Threads: --thread NUMBER replies in a thread. NUMBER can be the first message of
the thread or any reply.

Attachments: pass --file FILE up to 10 times. The text is then optional. To
attach standard input, use --file - with --name. If a server fails, the upload
continues on another server. Location metadata is removed from photos and
videos, unless you pass --keep-location to send the original bytes.

Piped text: pass - as the text to send all of standard input as one message, or
--lines to send each non-empty line separately. If --lines fails partway, it
reports the line number. Input must be UTF-8, or UTF-16 with a byte-order mark,
and can use Windows line endings. Colour codes are not removed and appear as
text.

Scheduling: --at TIME sends the message later, and no one else sees it until
then. Use parley later to view, change or cancel it.

` + timeHelp + `

Retries: exit code 75 means that the message may or may not have been sent. Run
parley outbox retry to resolve it, because running send again would create a
second message.

With --id KEY, you can safely repeat the same command until it exits with 0,
even concurrently or after a crash. The message is sent once, and every run
prints its receipt. Attachments are not uploaded again and must be unchanged.
The profile remembers the last 1000 keys, but a profile restored from a backup
is missing the keys used since that backup.`,
		Annotations: map[string]string{takesText: "TO"},
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			if err := checkRecipientArguments(list); err != nil {
				return err
			}
			o.to = format.Bare(list[0])
			o.later = cmd.Flags().Changed("at")
			if err := o.check(list[1:]); err != nil {
				return err
			}
			if err := o.at.askHalf(cmd.Context(), a, o.id); err != nil {
				return err
			}
			files, err := outgoingFiles(o.paths, o.name, o.keepLocation)
			if err != nil {
				return err
			}
			if len(files) > 0 {
				cmd.SetContext(withProgress(cmd.Context(), a))
			}
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			defer func() { suggestRecipient(cmd.Context(), s, o.to, err) }()
			o.to = s.WholeName(o.to)
			if err := o.checkTime(cmd.Context(), s); err != nil {
				return err
			}
			if o.thread, err = o.threadFlag.resolve(cmd.Context(), s, o.to, o.id); err != nil {
				return err
			}
			if o.reply, err = o.replyFlag.resolve(cmd.Context(), s, o.to, o.id); err != nil {
				return err
			}
			meant, err := confirmRecipient(cmd.Context(), s, o.to)
			if err != nil {
				return err
			}
			if o.id == "" { // a later run with the same key must give the same command, with or without a terminal
				o.uid = meant.UID
			}
			if o.lines {
				return sendLines(cmd.Context(), s, o)
			}
			body, err := messageText(a, list[1:])
			body = checkNames(cmd.Context(), s, o, body, isStdin(list[1:]))
			if err == nil && !isStdin(list[1:]) { // else standard input has ended, and nobody could answer
				err = confirmReach(cmd.Context(), s, o.to, body)
			}
			if err != nil {
				return err
			}
			if len(files) > 0 {
				return sendFiles(cmd.Context(), s, o, body, files)
			}
			return sendOne(cmd.Context(), s, o, body)
		},
	}
	help := cmd.HelpFunc()
	cmd.SetHelpFunc(func(cmd *cobra.Command, list []string) {
		help(cmd, list)
		if cmd.Flags().NArg() > 0 {
			a.Note("nothing was sent; parley send %s -- -h sends the text -h", shell.Word(cmd.Flags().Arg(0)))
		}
	})
	cmd.Flags().BoolVar(&o.lines, "lines", false, "send each line of standard input as a separate message")
	cmd.Flags().Var(&o.replyFlag, "reply", "quote and reply to message `NUMBER` (or last)")
	cmd.Flags().Var(&o.threadFlag, "thread", "reply in the thread of message `NUMBER` (or last)")
	cmd.Flags().BoolVar(&o.also, "also", false, "with --thread, also show the reply in the conversation")
	cmd.Flags().StringArrayVar(&o.paths, "file", nil, "attach a `FILE`, or - for standard input")
	cmd.Flags().StringVar(&o.name, "name", "", "file `NAME` to show for standard input or a single attachment")
	addKeepLocationFlag(cmd, &o.keepLocation)
	cmd.Flags().StringVar(&o.id, "id", "", "idempotency `KEY`: retries with the same key send only one message")
	cmd.Flags().StringVar(&o.at.text, "at", "", "schedule the message for `TIME`")
	o.at.zoneFlag(cmd)
	cmd.Flags().StringVar(&o.wait, "wait", "applied", "`WHAT` to wait for; only applied is supported")
	return cmd
}

// suggestRecipient changes the hint of err for a person who writes to a user group.
func suggestRecipient(ctx context.Context, s *cluster.Session, name string, err error) {
	if !format.ValidName(name) || !problem.HasCode(err, string(chat.NoSuchUser)) {
		return
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	if s.SuggestRoom(ctx, name, err) {
		return
	}
	refusal := problem.From(err)
	if _, err := findUserGroup(ctx, s, name); err == nil {
		refusal.Hint = fmt.Sprintf("it is a user group: write @%s in a message to a room", name)
	}
}

// sending is what the flags of send say.
type sending struct {
	to    string
	lines bool
	reply uint64
	wait  string
	id    string
	uid   chat.UID // whom a person means by to; 0: whoever has the name

	thread uint64
	also   bool

	threadFlag, replyFlag messageFlag // resolved to thread and reply

	paths []string
	name  string
	files []event.File // once they are uploaded

	keepLocation bool

	later bool // --at is given, if only with an empty text
	at    typedTime
}

func (o *sending) check(rest []string) error {
	words := len(rest)
	switch {
	case o.wait != "applied":
		return problem.Usage(`invalid value %s for --wait: only "applied" is supported`, o.wait)
	case o.threadFlag.isSet() && o.replyFlag.isSet():
		return problem.Usage("use either --reply to quote a message or --thread to reply in a thread, not both")
	case o.also && !o.threadFlag.isSet():
		return problem.Usage("--also requires --thread")
	case o.keepLocation && len(o.paths) == 0:
		return problem.Usage("--keep-location requires --file")
	case o.at.zone != "" && !o.later:
		return problem.Usage("--zone requires --at")
	case o.lines && o.later:
		return problem.Usage("--at cannot be combined with --lines")
	case o.lines && o.id != "":
		return problem.Usage("--id cannot be combined with --lines")
	case len(o.id) > 200:
		return problem.Usage("--id can be at most 200 bytes long")
	case o.lines && (words > 1 || words == 1 && rest[0] != "-"):
		return problem.Usage("--lines reads standard input, so don't pass any text as arguments")
	case o.lines && len(o.paths) > 0:
		return problem.Usage("--file cannot be combined with --lines")
	case isStdin(rest) && slices.Contains(o.paths, "-"):
		return problem.Usage("standard input cannot provide both the message text and a file")
	case !o.lines && words == 0 && len(o.paths) == 0:
		return &problem.Error{Exit: exit.Usage, Text: "the message text is missing", Hint: "run parley send TO TEXT, or parley send TO - to read the text from standard input"}
	case words > 1 && rest[words-1] == "-":
		return &problem.Error{Exit: exit.Usage, Text: "to read standard input, - must be the only text argument",
			Hint: fmt.Sprintf("quote the text if the dash belongs to it: parley send %s %s", shell.Word(o.to), shell.Text(strings.Join(rest, " ")))}
	}
	return cmp.Or(o.at.checkQuoted(rest), cluster.CheckRecipient(o.to))
}

// checkTime refuses a wrong time before standard input is read, or a file is uploaded.
func (o *sending) checkTime(ctx context.Context, s *cluster.Session) error {
	if !o.later {
		return nil
	}
	_, done, err := o.at.readOnce(ctx, s, o.id)
	done()
	return err
}

func isStdin(rest []string) bool { return len(rest) == 1 && rest[0] == "-" }

func joinWords(words []string) string { return textinput.UnixLines(strings.Join(words, " ")) }

// messageText is the text that arguments stand for.
func messageText(a *app.App, rest []string) (string, error) {
	if !isStdin(rest) {
		return joinWords(rest), nil
	}
	text, err := a.Input().All()
	if err != nil {
		return "", &problem.Error{Exit: exit.NoInput, Text: "cannot read standard input: " + problem.Cause(err)}
	}
	return text, nil
}

func (o sending) command(body string) chat.Send {
	cmd := chat.Send{To: o.to, ToUID: o.uid, Body: body, ReplyTo: o.reply}
	if o.also {
		cmd.ReplyTo, cmd.Placement = o.thread, chat.InBoth
	} else if o.thread != 0 {
		cmd.ReplyTo, cmd.Placement = o.thread, chat.InThread
	}
	return cluster.Attach(cmd, o.files)
}

func sendOne(ctx context.Context, s *cluster.Session, o sending, body string) error {
	if err := textinput.CheckBody(body); err != nil {
		return explainTooLarge(ctx, s, body, err)
	}
	var due when.Time
	if o.later {
		read, done, err := o.at.readOnce(ctx, s, o.id)
		defer done()
		if err != nil {
			return err
		}
		due = read
	}
	var c chat.Command
	await := func(root uint64) (replica.Reply, error) {
		o.thread = root
		c = o.command(body)
		if o.later {
			c = withTime(scheduledSend(o.command(body)), due)
		}
		reply, err := s.Await(ctx, client.Request{Command: c, Key: o.id}, problem.Details{Name: o.to}, nil)
		return reply, explainTooLarge(ctx, s, body, err)
	}
	_, reply, err := cluster.InThread(o.thread, await)
	if errors.Is(err, client.ErrKeyUsed) && o.thread != 0 { // an earlier run may have sent it to the root of that reply
		root, unread := rootOf(ctx, s, o)
		if unread != nil {
			return &problem.Error{Exit: exit.Unknown, Class: "unknown", Hint: "run the command again",
				Text: fmt.Sprintf("--id %s was used before, and its message could not be compared with this one: %v", o.id, unread)}
		}
		reply, err = await(root)
	}
	if scheduled, ok := c.(chat.Schedule); ok {
		if err == nil {
			s.ShowLine(s.NewlyScheduled(scheduled, reply, due.At.Location(), o.files...))
		}
		return explainKey(o.id, "parley later", err)
	}
	if err != nil {
		return explainKey(o.id, fmt.Sprintf("parley history %s", shell.Word(o.to)), err)
	}
	s.ShowSent(o.command(body), reply, o.files...)
	return nil
}

// explainKey gives an error its words if it is about a key, which may be empty. list is the command that would show the message.
func explainKey(key, list string, err error) error {
	if errors.Is(err, client.ErrKeyUsed) {
		return keyUsed(key)
	}
	if p := (*client.UnknownError)(nil); key != "" && errors.As(err, &p) && p.Code == string(session.Window) {
		return &problem.Error{Exit: exit.Unknown, Class: "unknown", Hint: list + " shows whether it is there; if not, send it under a new key",
			Text: fmt.Sprintf("--id %s: the message may or may not have been sent, because its device was signed out or restored from a backup first", key)}
	}
	return err
}

func keyUsed(key string) error {
	return &problem.Error{Exit: exit.Data, Code: problem.KeyReused,
		Text: fmt.Sprintf("--id %s was already used for a different message", key),
		Hint: "use a new key for a new message; a retry must have the same recipient, text and files"}
}

// rootOf looks up the first message of the thread that --thread names. If there is no such message, the send says so.
func rootOf(ctx context.Context, s *cluster.Session, o sending) (uint64, error) {
	e, err := s.MessageToAnswer(ctx, o.to, o.thread)
	if problem.HasCode(err, string(chat.NoSuchMessage)) {
		err = nil
	}
	return cmp.Or(e.Root(), o.thread), err
}
