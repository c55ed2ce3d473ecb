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
	"parley/internal/terminal/botform"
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
	ID      string `json:"id,omitempty"` // of a private reply, instead of Seq
	URL     string `json:"url,omitempty"`
	Command string `json:"command,omitempty"`
}

func clickCommand(a *app.App) *cobra.Command {
	var k click
	var given cluster.Consent
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(3)),
		Long: `Click a button on a bot's message. NUMBER is the message number shown by parley
history, the ID of a private reply such as p12, or "last". BUTTON is the button's
number or its label.

If BUTTON is a menu, you are asked for your choice unless you pass --value. Your
choices are also sent with later clicks on that message.

You are asked to confirm if the bot requests that, or if it has edited the message
and you don't pass --version. Clicking the same button again within a minute
counts once. A click that does not reach the bot within a minute is dropped, even
if it is still in the outbox.`,
	}
	run := addWaitFlag(cmd, a)
	cmd.RunE = func(_ *cobra.Command, list []string) (err error) {
		at := time.Now()
		if k.item = event.ParsePrivateRef(list[1]); k.item != 0 {
			k.message.name = format.Bare(list[0])
		} else if k.message, err = parseMessage(list); err != nil {
			return err
		}
		k.which = list[2]
		return run(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			p, err := confirmed(ctx, s, k.plan, given)
			if err != nil {
				return cluster.JobResult{}, err
			}
			if len(p.Warning) > 0 && !given.Yes { // the user has only just confirmed it
				at = time.Now()
			}
			return k.send(promptTerminal(a), at)(ctx, s)
		})
	}
	cmd.Flags().StringArrayVar(&k.values, "value", nil, "choose this `VALUE` in a menu (repeatable)")
	cmd.Flags().BoolVar(&given.Yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().Uint64Var(&k.version, "version", 0, "click only if the message still has this `VERSION`, as shown by --json")
	return cmd
}

// handleClickLine handles \click in line mode. The message's number is required, because the latest message can change
// while the user types.
func handleClickLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const how = `\click N BUTTON, where BUTTON is a button's number or label; a menu also takes --value CHOICE`
	var k click
	words, given := cutConsent(c.Rest)
	if i := slices.Index(words, "--version"); i >= 0 && i+1 < len(words) {
		if k.version, _ = strconv.ParseUint(words[i+1], 10, 64); k.version == 0 {
			return d.Invalid(c.Line, how)
		}
		words = slices.Delete(words, i, i+2)
	}
	if i := slices.Index(words, "--value"); i >= 0 {
		k.values = []string{strings.Join(words[i+1:], " ")}
		words = words[:i]
	}
	if len(words) > 2 {
		k.message.name, words = cutConversation(words)
	}
	if len(words) > 0 {
		k.item = event.ParsePrivateRef(words[0])
	}
	if k.message.name == "" && k.item == 0 {
		k.message = messageRef{name: d.Conversation(), root: d.Thread()}
	}
	switch {
	case k.item != 0:
	case k.message.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case len(words) == 0:
		return d.Run(listNumberedMessages(d, how))
	}
	var err error
	if k.item == 0 {
		k.message.seq, err = parseSeq(strings.Replace(words[0], ".", "last", 1))
	}
	if err != nil || len(words) < 2 {
		return d.Invalid(c.Line, how)
	}
	k.which = strings.Join(words[1:], " ")
	return d.Confirm(k.plan, given, func(d *linemode.Dialogue) []linemode.Action {
		at := d.TypedAt()
		return d.RunAsking(func(t *botform.Terminal) cluster.Job { return k.send(t, at) })
	})
}

// click is a click on a button.
type click struct {
	message messageRef
	item    uint64   // the private reply, instead of message.seq
	values  []string // the choice in a menu
	which   string   // the button's number or label
	version uint64   // the version of the message that the user saw, or 0 if that is unknown

	// plan sets these fields.
	found  event.Event // for a private reply, only what a click needs
	shown  string      // the message as the user sees it
	button event.Button
}

// find sets found and shown. "last" also means a private reply with buttons, if that follows the last message.
func (k *click) find(ctx context.Context, s *cluster.Session) error {
	var items []event.Private
	var err error
	if k.message.seq == cluster.LastMessage {
		if items, err = privateIn(ctx, s, k.message.name); err != nil {
			return err
		}
	}
	var seq uint64
	if k.item == 0 {
		if _, seq, err = k.message.find(ctx, s); err != nil && len(items) == 0 {
			return err
		}
	}
	for _, item := range slices.Backward(items) {
		isLast := k.item == 0 && item.Thread == k.message.root && item.After >= seq && len(item.Buttons()) > 0
		if item.Kind == chat.PrivateReply && (item.ID == k.item || isLast) {
			k.item = item.ID
			k.shown = s.Painter().PrivateHistoryLine(&item)
			k.found = event.Event{Me: uint64(s.Profile.Device.UID), From: uint64(item.Bot), Date: item.Date,
				Names: [2]string{item.In, item.BotName}, Buttons: event.ButtonsOf(item.Buttons()),
				Version: item.Version, Edited: item.Version != item.ID}
			return nil
		}
	}
	if k.item != 0 {
		return problem.Refusal(0, string(chat.ItemGone), problem.Details{}).Local()
	}
	if err == nil {
		k.found, err = s.MessageToAnswer(ctx, s.WholeName(k.message.name), seq)
		k.shown = s.Painter().HistoryLine(&k.found)
	}
	return err
}

// plan finds the button. It asks for confirmation if the bot wants that, or if the user may have seen another message
// or an earlier version of it.
func (k *click) plan(ctx context.Context, s *cluster.Session) (p cluster.Plan, err error) {
	isLast := k.item == 0 && k.message.seq == cluster.LastMessage
	if err := k.find(ctx, s); err != nil {
		return p, err
	}
	e := &k.found
	details := problem.Details{Name: e.Peer(), Seq: e.Seq}
	if k.version != 0 && k.version != e.Version {
		return p, problem.Refusal(0, string(chat.MessageChanged), details).Local()
	}
	if k.button, err = k.findButton(details); err != nil {
		return p, err
	}
	asks := k.button.Confirm != event.Confirmation{}
	mayHaveChanged := k.version == 0 && e.Edited
	if mayHaveChanged || (k.version == 0 && isLast) {
		p.Warning = strings.Split(k.shown, "\n")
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
func (k *click) findButton(d problem.Details) (event.Button, error) {
	buttons := k.found.Buttons
	n, err := strconv.Atoi(k.which)
	fit := slices.DeleteFunc(slices.Clone(buttons), func(b event.Button) bool {
		if err == nil {
			return b.N != n
		}
		return !strings.EqualFold(b.Label, k.which)
	})
	p := problem.Refusal(0, string(chat.NoSuchButton), d).Local()
	message := fmt.Sprint("message ", d.Seq)
	if k.item != 0 {
		message = "the private reply " + event.PrivateRef(k.item)
		p.Text = message + " has no such button"
		p.Hint = "run parley private to see its buttons"
	}
	switch {
	case len(buttons) == 0:
		p.Text = message + " has no buttons"
	case len(fit) > 1:
		p.Text = fmt.Sprintf("%s has %d buttons with that label", message, len(fit))
		p.Hint = "use the button's number"
	case len(fit) == 1 && fit[0].Unavailable:
		p.Text = "Parley does not support this kind of control"
		p.Hint = ""
	case len(fit) == 1 && fit[0].Input == nil && len(k.values) > 0:
		p = problem.Usage("--value needs a menu, but %s is a button", render.ButtonText(fit[0]))
	case len(fit) == 1:
		return fit[0], nil
	}
	return event.Button{}, p
}

// choose returns the choices in the message's menus, including the clicked one.
func (k *click) choose(ctx context.Context, s *cluster.Session, t *botform.Terminal) (*botform.Menus, error) {
	var controls []chat.Button
	for _, b := range k.found.Buttons {
		controls = append(controls, b.Source)
	}
	menus := botform.OpenMenus(s, t, k.found.Version, k.found.Date, controls)
	if k.button.Input == nil {
		return menus, nil
	}
	return menus, menus.Choose(ctx, k.button.N-1, k.values)
}

// send returns the job that sends the planned click, which the user gave at the given time.
func (k *click) send(t *botform.Terminal, at time.Time) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		e := &k.found
		menus, err := k.choose(ctx, s, t)
		if err != nil {
			return cluster.JobResult{}, err
		}
		if k.button.Input != nil && len(k.values) == 0 { // the user has only just chosen
			at = time.Now()
		}
		c := chat.Interact{In: chat.Where{ID: e.Conversation}, Seq: e.Seq, Item: k.item, Version: e.Version,
			Button: uint64(k.button.N - 1), Values: menus.Values()}
		reply, err := s.Interact(ctx, c, at, problem.Details{Name: e.Peer(), Seq: e.Seq})
		result := interactionJSON{V: 1, T: "interaction", State: "sent", Pos: uint64(reply.Pos.Index),
			Conv: format.Address(e.Peer()), Bot: reply.Result.Label, Seq: e.Seq, Button: k.button.N, URL: k.button.URL}
		if k.item != 0 {
			result.ID = event.PrivateRef(k.item)
		}
		text := "Sent %s to %s."
		if !reply.Result.Sent {
			result.State = "repeated"
			text = "Already sent %s to %s."
		}
		text = fmt.Sprintf(text, render.ButtonText(k.button), safe.Text(result.Bot))
		if choices := menus.Describe(); choices != "" {
			text += " " + choices + "."
		}
		if err == nil {
			menus.Save()
		}
		if k.button.URL != "" {
			text += " Its link is " + safe.Text(k.button.URL)
		}
		return cluster.CommittedResult(reply, result, text), err
	}
}
