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
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// This file implements stars, closed conversations and saved messages. These preferences are stored in the account, so
// the web app shares them.

// preferenceVerbs are the command table's entries for sidebar preferences and saved messages.
var preferenceVerbs = []verb{
	conversationVerb(star, verb{use: "star CONV", short: "Star a conversation to keep it at the top of the sidebar",
		line: `\star [#ROOM|@NAME]`, help: "star the current or named conversation",
		examples: []string{"parley star '#ops'"}}),
	conversationVerb(unstar, verb{use: "unstar CONV", short: "Remove the star from a conversation",
		line: `\unstar [#ROOM|@NAME]`, help: "remove the star", examples: []string{"parley unstar '#ops'"}}),
	listVerb(listStars, verb{use: "stars", short: "List starred conversations",
		line: `\stars`, help: "list starred conversations"}),
	conversationVerb(closeConversation, verb{use: "close CONV", short: "Hide a DM or group DM until its next message",
		line: `\close [@NAME]`, help: "hide a DM or group DM until its next message",
		examples: []string{"parley close bob"}}),
	conversationVerb(reopen, verb{use: "reopen CONV", short: "Show a closed conversation in the sidebar again",
		line: `\reopen [@NAME]`, help: "show a closed conversation again", examples: []string{"parley reopen bob"}}),
	listVerb(listClosed, verb{use: "closed", short: "List closed conversations",
		line: `\closed`, help: "list closed conversations"}),
	{use: "only-unread [on|off]", short: "Show only unread conversations in the sidebar", group: groupList,
		arguments: []argument{argWord}, words: []string{"on", "off"}, command: onlyUnreadCommand,
		line: `\only-unread [on|off]`, help: "show only unread conversations", section: linemode.ForList,
		typed: handleUnreadFilterCommand, examples: []string{"parley only-unread on"}},
	{use: "save CONV NUMBER", short: "Save a message for later", group: groupList, arguments: oneMessage,
		command: messageCommand(saveMessage), line: `\save N`, help: "save message N for later",
		section: linemode.ForList,
		typed:   handleSaveLine, examples: []string{"parley save '#ops' 12"}},
	{use: "unsave CONV NUMBER", short: "Remove a message from your saved messages", group: groupList,
		arguments: oneMessage,
		command:   messageCommand(unsaveMessage), line: `\unsave N`, help: "remove message N from your saved messages",
		section: linemode.ForList,
		typed:   handleSaveLine, examples: []string{"parley unsave '#ops' 12"}},
	{use: "saved", short: "List saved messages, most recently saved first", group: groupList, command: savedCommand,
		line: `\saved`, help: "list saved messages", section: linemode.ForList, typed: handleSavedLine},
}

// conversationVerb fills in the table entry of a command that takes one conversation. In line mode, the argument
// defaults to the current conversation.
func conversationVerb(job func(name string) cluster.Job, v verb) verb {
	v.group = groupList
	v.section = linemode.ForList
	v.arguments = []argument{argConversation}
	v.command = func(a *app.App) *cobra.Command {
		return &cobra.Command{Args: args(cobra.ExactArgs(1)), RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, job(format.Bare(list[0])))
		}}
	}
	v.typed = func(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
		switch name := cmp.Or(strings.TrimSpace(c.Rest), d.Conversation()); {
		case name == "":
			return d.Invalid(c.Line, noConversationHint)
		case strings.Contains(name, " "):
			return d.Invalid(c.Line, "it is "+v.line)
		default:
			return d.Run(job(format.Bare(name)))
		}
	}
	return v
}

// listVerb fills in the table entry of a command that takes no arguments.
func listVerb(job cluster.Job, v verb) verb {
	v.group = groupList
	v.section = linemode.ForList
	v.command = func(a *app.App) *cobra.Command {
		return &cobra.Command{Args: args(cobra.NoArgs), RunE: func(cmd *cobra.Command, _ []string) error {
			return runSingle(cmd.Context(), a, job)
		}}
	}
	v.typed = func(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
		if strings.TrimSpace(c.Rest) != "" {
			return d.Invalid(c.Line, "nothing may follow "+v.line)
		}
		return d.Run(job)
	}
	return v
}

func star(name string) cluster.Job {
	return setPreference(name, "starred", "Starred %s.", func(c *chat.Summary) chat.SetChoice {
		return attention.Star(c, true)
	})
}

func unstar(name string) cluster.Job {
	return setPreference(name, "unstarred", "Unstarred %s.", func(c *chat.Summary) chat.SetChoice {
		return attention.Star(c, false)
	})
}

func closeConversation(name string) cluster.Job {
	if chat.IsRoom(name) {
		return func(context.Context, *cluster.Session) (cluster.JobResult, error) {
			return cluster.JobResult{}, &problem.Error{Exit: exit.Usage, Hint: "parley mute CONV",
				Text: "only DMs and group DMs can be closed; mute or leave a room instead"}
		}
	}
	const text = "Closed %s. It will reappear when there is a new message."
	return setPreference(name, "closed", text, func(c *chat.Summary) chat.SetChoice { return attention.Close(c, true) })
}

func reopen(name string) cluster.Job {
	return setPreference(name, "reopened", "%s is back in your sidebar.", func(c *chat.Summary) chat.SetChoice {
		return attention.Close(c, false)
	})
}

// setPreference returns a job that changes a preference for one of the account's conversations. text is the
// confirmation message, with a %s for the conversation's address.
func setPreference(name, state, text string, choice func(*chat.Summary) chat.SetChoice) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		if err := cluster.CheckConversation(name); err != nil {
			return r, err
		}
		list, err := listUnread(ctx, s, name)
		if err != nil {
			return r, err
		}
		c := &list[0]
		address := format.Address(c.FullName())
		if c.ID == 0 {
			return r, &problem.Error{Exit: exit.Data, Code: string(chat.NoSuchMessage), Hint: "run parley send TO TEXT to start one",
				Text: "you have no conversation with " + address + " yet"}
		}
		reply, err := s.SetPreference(ctx, choice(c))
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index), Conv: address}
		r = cluster.CommittedResult(reply, receipt, fmt.Sprintf(text, s.Painter().Address(c.FullName())))
		if state == "closed" && unreadFor(*c) > 0 {
			r.Notes = []string{"It stays in the sidebar until you have read it."}
		}
		return r, err
	}
}

// conversationPrefsJSON is the JSON output for a starred or closed conversation.
type conversationPrefsJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"` // always "conversation"
	Conv    string `json:"conv"`
	Starred bool   `json:"starred"`
	Closed  bool   `json:"closed"`
}

func listStars(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	return listByPreference(ctx, s, "You have no starred conversations.", func(c conversationPrefsJSON) bool { return c.Starred })
}

func listClosed(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	return listByPreference(ctx, s, "You have no closed conversations.", func(c conversationPrefsJSON) bool { return c.Closed })
}

func listByPreference(
	ctx context.Context, s *cluster.Session, none string, fits func(conversationPrefsJSON) bool,
) (r cluster.JobResult, _ error) {
	choices, err := s.Preferences(ctx)
	if err != nil {
		return r, err
	}
	list, err := s.Conversations(ctx)
	slices.SortFunc(list, func(a, b chat.Summary) int { return strings.Compare(a.Name, b.Name) })
	for _, c := range list {
		object := conversationPrefsJSON{1, "conversation", format.Address(c.FullName()), choices.Starred(c.ID), choices.Closed(&c)}
		if fits(object) {
			r.Add(object, s.Painter().Address(c.FullName()))
		}
	}
	if len(r.Lines) == 0 {
		r.Notes = []string{none}
	}
	return r, err
}

// onlyUnreadJSON is the JSON output that says whether the sidebar hides conversations with no unread messages.
type onlyUnreadJSON struct {
	V   int    `json:"v"`
	T   string `json:"t"` // always "only_unread"
	On  bool   `json:"on"`
	Pos uint64 `json:"pos,omitempty"` // log position, if the setting was changed
}

func onlyUnreadCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `When this setting is on, the sidebar in the terminal UI and the web app shows
only conversations that need your attention, conversations with a draft, and the
open conversation. Omit the argument to show the current setting.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			job, err := onlyUnread(strings.Join(list, ""))
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, job)
		},
	}
}

func handleUnreadFilterCommand(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	job, err := onlyUnread(strings.TrimSpace(c.Rest))
	if err != nil {
		return d.Refuse(err)
	}
	return d.Run(job)
}

func onlyUnread(word string) (cluster.Job, error) {
	if word != "" && word != "on" && word != "off" {
		return nil, verbUsageError("only-unread", "only-unread must be on or off, not %.40q", word)
	}
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		choices := attention.Preferences{OnlyUnread: word == "on"}
		var reply replica.Reply
		if word == "" {
			choices, err = s.Preferences(ctx)
		} else {
			reply, err = s.SetPreference(ctx, attention.OnlyUnread(choices.OnlyUnread))
		}
		text := "Your sidebar shows all conversations."
		if choices.OnlyUnread {
			text = "Your sidebar shows only unread conversations."
		}
		return cluster.CommittedResult(reply, onlyUnreadJSON{1, "only_unread", choices.OnlyUnread, uint64(reply.Pos.Index)}, text),
			err
	}, nil
}

func saveMessage(m messageRef) cluster.Job   { return setSaved(m, true) }
func unsaveMessage(m messageRef) cluster.Job { return setSaved(m, false) }

// handleSaveLine handles \save and \unsave in line mode.
func handleSaveLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	return runOnMessage(d, c, "", func(m messageRef, _ []string) cluster.Job { return setSaved(m, c.Verb == "save") })
}

// setSaved returns a job that saves or unsaves a message. It checks that a message exists before saving it, because
// servers don't validate sequence numbers in preferences.
func setSaved(m messageRef, saved bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		_, seq, err := m.find(ctx, s)
		if err != nil {
			return r, err
		}
		c, err := s.Summary(ctx, m.name)
		if err != nil {
			return r, err
		}
		id := event.MessageID{Conversation: c.ID, Seq: seq}
		found := c.ID != 0
		if found && saved {
			var e event.Event
			e, err = s.Message(ctx, id)
			found = e.Seq != 0 && !e.Unsent()
		}
		if err != nil {
			return r, err
		}
		if !found {
			return r,
				problem.Refusal(0, string(chat.NoSuchMessage), problem.Details{Name: c.FullName(), Seq: seq}).Local()
		}
		reply, err := s.SetPreference(ctx, attention.Save(id, saved))
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: "saved", Pos: uint64(reply.Pos.Index), Seq: seq}
		receipt.Conv = format.Address(c.FullName())
		text := "Saved message %d in %s for later."
		if !saved {
			receipt.State = "unsaved"
			text = "Removed message %d in %s from your saved messages."
		}
		return cluster.CommittedResult(reply, receipt, fmt.Sprintf(text, seq, s.Painter().Address(c.FullName()))), err
	}
}

func savedCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `List the messages you have saved, here or in the web app. Saving does not copy a
message, so you always see its current text. A message disappears from the list
if it is deleted or erased, or if you lose access to it.`,
	}
	return withLimit(0, cmd, func(cmd *cobra.Command, _ []string, limit int) error {
		return runSingle(cmd.Context(), a, listSaved(limit))
	})
}

func handleSavedLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	if strings.TrimSpace(c.Rest) != "" {
		return d.Invalid(c.Line, `\saved lists your saved messages, and \save N saves one`)
	}
	return d.Run(listSaved(0))
}

func listSaved(limit int) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := s.SavedMessages(ctx, limit)
		r.AddMessages(s.Painter(), list)
		if len(list) == 0 {
			r.Notes = []string{"You have no saved messages."}
		}
		return r, err
	}
}
