package verbs

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/emojiname"
)

func reactCommand(a *app.App) *cobra.Command {
	var remove bool
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(3)),
		Long: `React to a message. NUMBER is the message number shown by parley history, or
"last". Adding the same reaction twice has no effect, so the command is safe to
retry.

EMOJI is an emoji or its name, such as tada, :tada:, +1 or :wave::skin-tone-4:.
You can also name a custom emoji, or an imported reaction that is already on the
message.`,
		Annotations: map[string]string{takesText: "CONV NUMBER"}, // so that -1 is an emoji, not a flag
		RunE: func(cmd *cobra.Command, list []string) error {
			m, err := parseMessage(list)
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, react(m, list[2], remove))
		},
	}
	cmd.Flags().BoolVar(&remove, "remove", false, "remove your reaction")
	return cmd
}

// handleReactLine handles \react and \unreact in line mode.
func handleReactLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	return runOnMessage(d, c, " EMOJI", func(m messageRef, words []string) cluster.Job {
		return react(m, words[0], c.Verb == "unreact")
	})
}

func react(m messageRef, word string, remove bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		emoji := render.Emoji(word)
		name := emojiname.Normalize(word)
		isName := emojiname.Check(name) == nil
		isSymbol := !strings.Contains(word, ":") && chat.ValidImportedEmoji(word) // such as ℹ, which is also a letter
		custom := emoji == "" || (emoji == word && isName && !isSymbol)
		// This is a custom emoji, or an imported reaction that other users can add to.
		if custom {
			emoji = ":" + name + ":"
		}
		if custom && !isName && !chat.ValidImportedEmoji(emoji) {
			return r, unknownEmoji(word)
		}
		in, seq, err := m.find(ctx, s)
		if err != nil {
			return r, err
		}
		reply, err := s.SubmitAndWait(ctx, chat.React{In: in, Seq: seq, Emoji: emoji, Remove: remove},
			problem.Details{Name: in.Name, Seq: seq})
		if custom && problem.HasCode(err, string(chat.BadEmoji)) {
			return r, unknownEmoji(word)
		}
		state := "reacted"
		text := "You reacted with %s to message %d in %s."
		if remove {
			state = "reaction removed"
			text = "Removed your %s reaction from message %d in %s."
		}
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index),
			Conv: format.Address(in.Name), Seq: seq, Emoji: emoji}
		return cluster.CommittedResult(reply, receipt, fmt.Sprintf(text, safe.Text(emoji), seq, s.Painter().Address(in.Name))),
			err
	}
}

func unknownEmoji(word string) error {
	similar := problem.Similar(strings.Trim(word, ":"), render.EmojiNames(""))
	return &problem.Error{Exit: exit.Data, Code: string(chat.BadEmoji), Class: problem.ClassName(session.Rejected),
		Text: "unknown emoji " + strconv.Quote(word),
		Hint: problem.DidYouMean("", similar, "pass the emoji itself or its name, such as :tada:")}
}
