package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/shell"
	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/textinput"
	"parley/core/chat"
	"parley/core/session"
	"parley/realnet/client"
)

func sendCommand(a *app.App) *cobra.Command {
	var o sending
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: `Send a message to alice or @alice. Several words are joined by spaces; - instead of them is all of
standard input. With --lines each line of standard input is a message: empty ones are left out, and
if it has to stop, it says at which line.

A room is '#ops', in quotes, or --room ops. There, @alice in the text mentions her.

Flags may stand anywhere. Behind -- everything is text, --json and -h as well.

Standard input is UTF-8, or UTF-16 with a byte-order mark; lines may end as on Windows.

Exit code 75 means that the message may or may not have been sent: parley outbox retry settles it.
Running send again would be another message, unless it has a key: with --id KEY the same command can
be run until it ends with 0, after a crash and at the same time as well. The message is sent once, and
each run prints its receipt. The profile remembers the last 1000 keys; a copy restored from a backup
does not know the later ones.`,
		Example: `  parley send bob hello there
  parley send '#ops' --reply 12 thanks @bob
  parley send bob - <letter.txt
  tail -f build.log | parley send bob --lines
  parley send bob --id backup-2026-12-21 backup is done
  parley send bob -- --json is a flag`,
		Annotations: map[string]string{takesText: "TO"},
		RunE: func(cmd *cobra.Command, list []string) error {
			o.to = strings.TrimPrefix(list[0], "@")
			if err := o.check(list[1:]); err != nil {
				return err
			}
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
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
			if err != nil {
				return err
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
	cmd.Flags().BoolVar(&o.lines, "lines", false, "each line of standard input is a message")
	cmd.Flags().Uint64Var(&o.reply, "reply", 0, "answer message `SEQ` of the conversation")
	cmd.Flags().StringVar(&o.id, "id", "", "send it once, however often this is run with the same `KEY`")
	cmd.Flags().StringVar(&o.wait, "wait", "applied", "wait until the message is applied")
	return cmd
}

// sending is what the flags of send say.
type sending struct {
	to    string
	lines bool
	reply uint64
	wait  string
	id    string
	uid   chat.UID // whom a person means by to; 0: whoever has the name
}

func (o *sending) check(rest []string) error {
	words := len(rest)
	switch {
	case o.wait != "applied":
		return problem.Usage("--wait %s: the only choice is applied", o.wait)
	case o.lines && o.id != "":
		return problem.Usage("--id is the key of one message, and --lines sends many")
	case len(o.id) > 200:
		return problem.Usage("--id: a key has at most 200 bytes")
	case o.lines && (words > 1 || words == 1 && rest[0] != "-"):
		return problem.Usage("--lines takes its text from standard input")
	case !o.lines && words == 0:
		return &problem.Error{Exit: exit.Usage, Text: "no text", Hint: "parley send TO TEXT, or - for standard input"}
	case words > 1 && rest[words-1] == "-":
		return &problem.Error{Exit: exit.Usage, Text: "- is standard input only if it stands alone",
			Hint: fmt.Sprintf("quote the text if the dash belongs to it: parley send %s %s", shell.Word(o.to), shell.Text(strings.Join(rest, " ")))}
	}
	return cluster.CheckConversation(o.to)
}

// messageText is the text that arguments stand for.
func messageText(a *app.App, rest []string) (string, error) {
	if len(rest) > 1 || rest[0] != "-" {
		return textinput.UnixLines(strings.Join(rest, " ")), nil
	}
	text, err := a.Input().All()
	if err != nil {
		return "", &problem.Error{Exit: exit.NoInput, Text: "read standard input: " + problem.Cause(err)}
	}
	return text, nil
}

func (o sending) command(body string) chat.Send {
	return chat.Send{To: o.to, ToUID: o.uid, Body: body, ReplyTo: o.reply}
}

func sendOne(ctx context.Context, s *cluster.Session, o sending, body string) error {
	if err := textinput.CheckBody(body); err != nil {
		return err
	}
	reply, err := s.Await(ctx, client.Request{Command: o.command(body), Key: o.id}, problem.Details{Name: o.to}, nil)
	if errors.Is(err, client.ErrKeyUsed) {
		return &problem.Error{Exit: exit.Data, Text: fmt.Sprintf("--id %s: another message was sent under this key", o.id),
			Hint: "a new message needs a new key; to send one again, repeat its recipient and text"}
	}
	if p := (*client.UnknownError)(nil); o.id != "" && errors.As(err, &p) && p.Code == string(session.Window) {
		return &problem.Error{Exit: exit.Unknown, Class: "unknown", Text: fmt.Sprintf("--id %s: nobody can say whether this message was sent: "+
			"its device was closed, or restored from a backup, before the answer came", o.id),
			Hint: fmt.Sprintf("parley history %s shows whether it is there; if not, send it under a new key", shell.Word(o.to))}
	}
	if err != nil {
		return err
	}
	s.ShowSent(o.to, body, reply)
	return nil
}
