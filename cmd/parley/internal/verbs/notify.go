package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// This file shows an account's notification settings, which apply to all its devices, and changes the per-conversation
// levels. pause.go changes the account-wide settings.

// notifyVerbs are the command table's entries for notifications.
var notifyVerbs = []verb{
	{use: "notifications [CONV [LEVEL]]", short: "Show or change notification settings", group: groupNotifications,
		arguments: []argument{argConversation, argWord}, words: render.NotifyLevels, command: notificationsCommand,
		line:    `\notifications [WHAT]`,
		help:    "show settings, or set this conversation to everything, mentions, nothing or default",
		section: linemode.ForNotifications, typed: handleNotificationsLine,
		examples: []string{"parley notifications", "parley notifications '#ops' everything"}},
	{use: "mute CONV", short: "Turn off notifications for a conversation", group: groupNotifications,
		arguments: []argument{argConversation}, command: muteCommand(mute, muteHelp),
		line: `\mute [#ROOM|@NAME]`, help: "mute the current or named conversation", section: linemode.ForNotifications,
		typed: muteLineHandler(mute), examples: []string{"parley mute '#ops'"}},
	{use: "unmute CONV", short: "Turn notifications for a conversation back on", group: groupNotifications,
		arguments: []argument{argConversation}, command: muteCommand(unmute, unmuteHelp),
		line: `\unmute [#ROOM|@NAME]`, help: "unmute the conversation", section: linemode.ForNotifications,
		typed: muteLineHandler(unmute), examples: []string{"parley unmute '#ops'"}},
	notifySettingVerb(parsePause, pauseHelp, verb{
		use: "pause [TIME]", short: "Pause all notifications (do not disturb)",
		words: []string{"30m", "1h", "2h", "1d"},
		line:  `\pause [TIME]`, help: `pause for 30m, 2h or 1d, or until \resume`,
		examples: []string{"parley pause 2h"}}),
	notifySettingVerb(parseResume, "", verb{
		use: "resume", short: "Resume paused notifications",
		line: `\resume`, help: "resume notifications"}),
	notifySettingVerb(parseQuiet, quietHelp, verb{
		use: "quiet [[FROM-TO] [DAYS] [ZONE]|off]", short: "Set quiet hours and days",
		words: []string{"22:00-07:00", "off"},
		line:  `\quiet [FROM-TO|off]`, help: "set quiet hours: 22:00-07:00 [sat,sun] [ZONE]",
		examples: []string{
			"parley quiet 22:00-07:00",
			"parley quiet 22:00-07:00 sat,sun Europe/Berlin",
			"parley quiet off",
		}}),
	notifySettingVerb(parsePreviews, "", verb{
		use: "previews [on|off]", short: "Show or hide message text in notifications", words: []string{"on", "off"},
		line: `\previews [on|off]`, help: "show or hide message text in notifications",
		examples: []string{"parley previews off"}}),
	notifySettingVerb(parseKeywords, keywordsHelp, verb{
		use: "keywords [add|remove WORD…|off]", short: "Be notified about words in your rooms",
		words: []string{"add", "remove", "off"},
		line:  `\keywords [add WORD…]`, help: "show, add or remove words that count as mentions",
		examples: []string{"parley keywords add outage 'on call'", "parley keywords remove outage"}}),
}

// notifyLevelJSON is the JSON output for one conversation's notification level.
type notifyLevelJSON struct {
	V        int    `json:"v"`
	T        string `json:"t"`
	Conv     string `json:"conv"`
	Level    string `json:"level"`
	Notifies string `json:"notifies"`      // Level, with "default" resolved
	Pos      uint64 `json:"pos,omitempty"` // log position, if the level was changed
}

func levelObject(c chat.Summary, level chat.NotifyLevel) notifyLevelJSON {
	return notifyLevelJSON{V: 1, T: "notify_level", Conv: format.Address(c.FullName()), Level: render.NotifyLevel(level),
		Notifies: render.NotifyLevel(effectiveLevel(c, level))}
}

// effectiveLevel resolves the default level for a conversation. It returns other levels unchanged.
func effectiveLevel(c chat.Summary, level chat.NotifyLevel) chat.NotifyLevel {
	switch {
	case level != chat.NotifyDefault:
		return level
	case level.Notifies(chat.Reasons{InRoom: chat.IsRoom(c.Name)}):
		return chat.NotifyEverything
	}
	return chat.NotifyMentions
}

func levelSentence(p render.Painter, c chat.Summary, level chat.NotifyLevel) string {
	text := "is muted"
	switch effectiveLevel(c, level) {
	case chat.NotifyEverything:
		text = "notifies you of every message"
	case chat.NotifyMentions:
		text = "notifies you of mentions, and of threads that you follow"
	}
	if level == chat.NotifyDefault {
		text += " (the default)"
	}
	return p.Address(c.FullName()) + " " + text + "."
}

func parseLevel(word string) (chat.NotifyLevel, bool) {
	i := slices.Index(render.NotifyLevels, strings.ToLower(word))
	return chat.NotifyLevel(i), i >= 0
}

func notificationsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MaximumNArgs(2)),
		Long: `Show all notification settings, or the level for one conversation. Pass a LEVEL
to change what you are notified about:

  everything   all messages, except replies in threads you do not follow
  mentions     mentions, and replies in threads you follow
  nothing      no messages; the same as parley mute CONV
  default      everything in DMs and group DMs, mentions in rooms

These settings are stored in your account. They apply to the web app, push
notifications and line mode.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			job, err := notificationsJob(list)
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, job)
		},
	}
}

// handleNotificationsLine handles \notifications. A notification level without a conversation applies to the current
// conversation.
func handleNotificationsLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	if name, _ := cutConversation(words); name == "" && len(words) == 1 {
		words = []string{d.Conversation(), words[0]}
	}
	switch {
	case len(words) > 2:
		return d.Invalid(c.Line, `usage: \notifications #ROOM LEVEL, or \notifications @NAME LEVEL`)
	case len(words) == 2 && words[0] == "":
		return d.Invalid(c.Line, noConversationHint)
	}
	job, err := notificationsJob(words)
	if err != nil {
		return d.Refuse(err)
	}
	return d.Run(job)
}

// notificationsJob returns a job that lists all notification settings (no words), shows a conversation's notification
// level (one word) or changes it (two words).
func notificationsJob(words []string) (cluster.Job, error) {
	if len(words) == 0 {
		return listNotifications, nil
	}
	last := words[len(words)-1]
	level, isLevel := parseLevel(last)
	switch {
	case len(words) == 1 && isLevel:
		return nil, verbUsageError("notifications",
			"name a conversation before %q; if you meant the user, write @%[1]s", last)
	case len(words) == 1:
		return chooseLevel(words[0], nil), nil
	case !isLevel:
		return nil, verbUsageError("notifications",
			"%.40q is not a notification level: choose everything, mentions, nothing or default", last)
	}
	return chooseLevel(words[0], func(chat.NotifyLevel) chat.NotifyLevel { return level }), nil
}

// verbUsageError returns a usage error for a verb's arguments. Line mode doesn't show the --help hint, so the text
// itself must say what is valid.
func verbUsageError(verb, format string, args ...any) error {
	return &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf(format, args...), Hint: "for usage, run parley " + verb + " --help"}
}

// levelChoice computes a conversation's new notification level from its current level.
type levelChoice func(present chat.NotifyLevel) chat.NotifyLevel

func mute(chat.NotifyLevel) chat.NotifyLevel { return chat.NotifyNothing }

// unmute restores the default level if the conversation is muted, and otherwise keeps its level.
func unmute(present chat.NotifyLevel) chat.NotifyLevel {
	if present == chat.NotifyNothing {
		return chat.NotifyDefault
	}
	return present
}

const muteHelp = `Turn off all notifications for a conversation on all your devices, including
mentions. You still receive its messages.

Use parley unmute CONV to restore the default level, and parley notifications to
see which conversations are muted.`

const unmuteHelp = `Turn notifications for a conversation back on. A muted conversation returns to
the default level on all your devices.`

func muteCommand(choose levelChoice, help string) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		return &cobra.Command{
			Args: args(cobra.ExactArgs(1)),
			Long: help,
			RunE: func(cmd *cobra.Command, list []string) error {
				return runSingle(cmd.Context(), a, chooseLevel(list[0], choose))
			},
		}
	}
}

func muteLineHandler(choose levelChoice) func(*linemode.Dialogue, linemode.Call) []linemode.Action {
	return func(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
		switch name := cmp.Or(strings.TrimSpace(c.Rest), d.Conversation()); {
		case name == "":
			return d.Invalid(c.Line, noConversationHint)
		case strings.Contains(name, " "):
			return d.Invalid(c.Line, `only #ROOM or @NAME may follow; \pause TIME stops all notifications for a time`)
		default:
			return d.Run(chooseLevel(name, choose))
		}
	}
}

func queryNotifyState(ctx context.Context, s *cluster.Session) (*replica.NotifyState, error) {
	reply, err := s.Query(ctx, replica.ShowNotify{}, problem.Details{})
	return requireList(reply.Notify, err)
}

// chooseLevel returns a job that changes a conversation's notification level, unless choose is nil, and prints it.
func chooseLevel(typed string, choose levelChoice) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		name := format.Bare(typed)
		if err := cluster.CheckRecipient(name); err != nil {
			return r, err
		}
		state, err := queryNotifyState(ctx, s)
		if err != nil {
			return r, err
		}
		list, err := listUnread(ctx, s, name)
		if err != nil {
			return r, err
		}
		c := list[0]
		level := cluster.NotifyRulesOf(state).Level(c.ID)
		if choose != nil {
			level = choose(level)
			reply, err := s.SubmitAndWait(ctx, chat.SetNotifyLevel{In: chat.ParseWhere(name), Level: level},
				problem.Details{Name: name, Notify: true})
			if err != nil {
				return r, err
			}
			r.Pos = uint64(reply.Pos.Index)
		}
		object := levelObject(c, level)
		object.Pos = r.Pos
		r.Add(object, levelSentence(s.Painter(), c, level))
		return r, nil
	}
}

// listNotifications shows the account's settings, followed by each conversation with a non-default level.
func listNotifications(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	state, err := queryNotifyState(ctx, s)
	if err != nil {
		return r, err
	}
	rules := cluster.NotifyRulesOf(state)
	now := time.Now()
	var chosen []chat.Summary
	if len(state.Levels) > 0 {
		if chosen, err = s.Conversations(ctx); err != nil {
			return r, err
		}
	}
	chosen = slices.DeleteFunc(chosen, func(c chat.Summary) bool { return rules.Level(c.ID) == chat.NotifyDefault })
	slices.SortFunc(chosen, func(a, b chat.Summary) int { return strings.Compare(a.Name, b.Name) })

	object := settingsObject(s, state, now)
	settings := [][]string{
		{"paused:", cmp.Or(describePause(state.Settings, now), "no")},
		{"quiet hours:", cmp.Or(describeQuietHours(state.Settings), "off")},
		{"previews:", onOff(object.Previews)},
		{"line mode:", object.LineMode + ` (for this device; change it with \notify in line mode)`},
		{"default:", "all messages in DMs and group DMs, and mentions in rooms"},
	}
	if len(object.Keywords) > 0 {
		settings = append(settings, []string{"keywords:", safe.Text(strings.Join(object.Keywords, ", "))})
	}
	r.Add(object, strings.Join(overview.Table(settings), "\n"))
	var rows [][]string
	for _, c := range chosen {
		rows = append(rows, []string{s.Painter().Address(c.FullName()), render.NotifyLevel(rules.Level(c.ID))})
	}
	for i, line := range overview.Table(rows) {
		r.Add(levelObject(chosen[i], rules.Level(chosen[i].ID)), line)
	}
	if object.Push != "on" && !s.Settings.JSON {
		r.Notes = []string{"Push notifications are turned off for this cluster. You are notified only while Parley is open."}
	}
	return r, nil
}
