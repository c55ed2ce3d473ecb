package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// interactionJSON is the result of a click or a slash command.
type interactionJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"`     // always "interaction"
	State   string `json:"state"` // "sent", or "repeated" if the same click had already been counted
	Pos     uint64 `json:"pos"`
	Conv    string `json:"conv"`
	Bot     string `json:"bot"`
	Seq     uint64 `json:"seq,omitempty"`
	Button  int    `json:"button,omitempty"`
	URL     string `json:"url,omitempty"`
	Command string `json:"command,omitempty"`
}

func clickCommand(a *app.App) *cobra.Command {
	var k click
	var given cluster.Consent
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(3)),
		Long: `Click a button on a bot's message. NUMBER is the message number shown by parley
history, or "last". BUTTON is the button's number or its label.

You are asked to confirm if the bot requests that, or if it has edited the message
and you don't pass --version. Clicking the same button again within a minute
counts once. A click that does not reach the bot within a minute is dropped, even
if it is still in the outbox.`,
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			at := time.Now()
			if k.message, err = parseMessage(list); err != nil {
				return err
			}
			k.which = list[2]
			return runSingle(cmd.Context(), a, func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
				p, err := confirmed(ctx, s, k.plan, given)
				if err != nil {
					return cluster.JobResult{}, err
				}
				if len(p.Warning) > 0 && !given.Yes { // the user has only just confirmed it
					at = time.Now()
				}
				return k.send(at)(ctx, s)
			})
		},
	}
	cmd.Flags().BoolVar(&given.Yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().Uint64Var(&k.version, "version", 0, "click only if the message still has this `VERSION`, as shown by --json")
	return cmd
}

// handleClickLine handles \click in line mode. The message's number is required, because the latest message can change
// while the user types.
func handleClickLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\click N BUTTON, where BUTTON is a button's number or label`
	var k click
	words, given := cutConsent(c.Rest)
	if i := slices.Index(words, "--version"); i >= 0 && i+1 < len(words) {
		if k.version, _ = strconv.ParseUint(words[i+1], 10, 64); k.version == 0 {
			return d.Invalid(c.Line, how)
		}
		words = slices.Delete(words, i, i+2)
	}
	if len(words) > 2 {
		k.message.name, words = cutConversation(words)
	}
	if k.message.name == "" {
		k.message = messageRef{name: d.Conversation(), root: d.Thread()}
	}
	switch {
	case k.message.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(words) == 0:
		return d.Run(listNumberedMessages(d, how))
	}
	var err error
	if k.message.seq, err = parseSeq(strings.Replace(words[0], ".", "last", 1)); err != nil || len(words) < 2 {
		return d.Invalid(c.Line, how)
	}
	k.which = strings.Join(words[1:], " ")
	return d.Confirm(k.plan, given, func(d *linemode.Dialogue) []linemode.Action { return d.Run(k.send(d.TypedAt())) })
}

// click is a click on a button.
type click struct {
	message messageRef
	which   string // the button's number or label
	version uint64 // the version of the message that the user saw, or 0 if that is unknown

	// plan sets these fields.
	found  event.Event
	button event.Button
}

// plan finds the button. It asks for confirmation if the bot wants that, or if the user may have seen another message
// or an earlier version of it.
func (k *click) plan(ctx context.Context, s *cluster.Session) (p cluster.Plan, _ error) {
	in, seq, err := k.message.find(ctx, s)
	if err != nil {
		return p, err
	}
	if k.found, err = s.MessageToAnswer(ctx, s.WholeName(k.message.name), seq); err != nil {
		return p, err
	}
	e := &k.found
	details := problem.Details{Name: in.Name, Seq: seq}
	if k.version != 0 && k.version != e.Version {
		return p, problem.Refusal(0, string(chat.MessageChanged), details).Local()
	}
	if k.button, err = findButton(e.Buttons, k.which, details); err != nil {
		return p, err
	}
	asks := k.button.Confirm != event.Confirmation{}
	mayHaveChanged := k.version == 0 && e.Edited
	if mayHaveChanged || (k.version == 0 && k.message.seq == cluster.LastMessage) {
		p.Warning = strings.Split(s.Painter().HistoryLine(e), "\n")
	}
	if asks {
		question := cmp.Or(k.button.Confirm.Title, "Are you sure?") + " " + k.button.Confirm.Text
		p.Warning = append(p.Warning, safe.Text(e.Author()+" asks: "+strings.Join(strings.Fields(question), " ")))
	}
	p.Question = "Click " + render.ButtonText(k.button) + "?"
	p.Scripted = !asks && !mayHaveChanged
	return p, nil
}

// findButton returns the button with the given number, or else the only one with that label.
func findButton(buttons []event.Button, which string, d problem.Details) (event.Button, error) {
	n, err := strconv.Atoi(which)
	fit := slices.DeleteFunc(slices.Clone(buttons), func(b event.Button) bool {
		if err == nil {
			return b.N != n
		}
		return !strings.EqualFold(b.Label, which)
	})
	p := problem.Refusal(0, string(chat.NoSuchButton), d).Local()
	switch {
	case len(buttons) == 0:
		p.Text = fmt.Sprintf("message %d has no buttons", d.Seq)
	case len(fit) > 1:
		p.Text = fmt.Sprintf("message %d has %d buttons with that label", d.Seq, len(fit))
		p.Hint = "use the button's number"
	case len(fit) == 1 && fit[0].Unavailable:
		p.Text = "Parley does not support this kind of control"
		p.Hint = ""
	case len(fit) == 1:
		return fit[0], nil
	}
	return event.Button{}, p
}

// send returns the job that sends the planned click, which the user gave at the given time.
func (k *click) send(at time.Time) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		e := &k.found
		c := chat.Interact{In: chat.Where{ID: e.Conversation}, Seq: e.Seq, Version: e.Version, Button: uint64(k.button.N - 1)}
		reply, err := s.Interact(ctx, c, at, problem.Details{Name: e.Peer(), Seq: e.Seq})
		result := interactionJSON{V: 1, T: "interaction", State: "sent", Pos: uint64(reply.Pos.Index),
			Conv: format.Address(e.Peer()), Bot: reply.Result.Label, Seq: e.Seq, Button: k.button.N, URL: k.button.URL}
		text := "Sent %s to %s."
		if !reply.Result.Sent {
			result.State = "repeated"
			text = "Already sent %s to %s."
		}
		text = fmt.Sprintf(text, render.ButtonText(k.button), safe.Text(result.Bot))
		if k.button.URL != "" {
			text += " Its link is " + safe.Text(k.button.URL)
		}
		return cluster.CommittedResult(reply, result, text), err
	}
}
