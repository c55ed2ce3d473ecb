package verbs

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/botsetup"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// interactionVerbs are the command table's entries for bots' buttons, slash commands and forms.
var interactionVerbs = []verb{
	{use: "click CONV NUMBER BUTTON", short: "Click a button on a bot's message", group: groupMessages,
		arguments: oneMessage, command: clickCommand,
		line: `\click N BUTTON`, help: "click a button, by its number or label", section: linemode.InConversation,
		typed: handleClickLine,
		examples: []string{"parley click '#ops' 12 1", "parley click '#ops' 12 Approve --yes",
			"parley click '#ops' 12 Status --value Resolved"}},
	{use: "slash CONV /COMMAND [TEXT…]", short: "Send a slash command to a bot", group: groupMessages,
		arguments: []argument{argConversation, argText}, command: slashCommand,
		line: `\slash [/NAME TEXT]`, help: "list bots' commands, or send one; /NAME also works",
		section: linemode.InConversation, typed: handleSlashLine,
		examples: []string{"parley slash '#ops' /deploy api v2"}},
	{use: "form [ID]", short: "Fill in a bot's form", group: groupMessages, command: formCommand,
		line: `\form [ID]`, help: "fill in a bot's form", section: linemode.Anywhere, typed: handleFormLine,
		examples: []string{"parley form", "parley form p12 --set 'Title=Disk full' --set Severity=High --submit"}},
	{use: "private [CONV]", short: "List bots' private replies and open forms", group: groupMessages,
		arguments: []argument{argConversation}, command: privateCommand,
		line: `\private [dismiss ID]`, help: "list what only you can see, or remove one item", section: linemode.Anywhere,
		typed:    handlePrivateLine,
		examples: []string{"parley private", "parley private '#ops'", "parley private --dismiss p12"}},
	{use: "bot command", short: "Manage bots' slash commands", command: parentCommand},
	{use: "bot command add BOT /COMMAND [DESCRIPTION…]", short: "Register a slash command for a bot",
		arguments: []argument{argPerson}, command: addSlashCommand,
		examples: []string{"parley bot command add deploy /deploy Deploy a service --hint '[service]'"}},
	{use: "bot command remove /COMMAND", short: "Remove a slash command", command: removeSlashCommand,
		examples: []string{"parley bot command remove /deploy"}},
	{use: "bot command list", short: "List the slash commands of all bots (anyone)", command: listSlashCommand},
}

func slashCommand(a *app.App) *cobra.Command {
	var thread messageFlag
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(2)),
		Long: `Send a slash command to the bot that it is registered for. The other members of
the conversation see it only if the bot answers in public. parley bot command
list shows the commands. At a terminal, a private reply is printed and a form is
opened if the bot responds within --wait.

A command that does not reach the bot within a minute is dropped, even if it is
still in the outbox.`,
		Annotations: map[string]string{takesText: "CONV /COMMAND"},
	}
	run := addWaitFlag(cmd, a)
	cmd.RunE = func(_ *cobra.Command, list []string) error {
		at := time.Now()
		return run(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			name := format.Bare(list[0])
			root, err := thread.resolve(ctx, s, name, "")
			if err != nil {
				return cluster.JobResult{}, err
			}
			return sendSlash(name, root, list[1], strings.Join(list[2:], " "), at)(ctx, s)
		})
	}
	cmd.Flags().Var(&thread, "thread", "send it in the thread of message `NUMBER` (or last)")
	return cmd
}

// handleSlashLine handles \slash in line mode, and a bot's command that was typed directly.
func handleSlashLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	name, text := linemode.CutWord(strings.TrimSpace(c.Rest))
	switch {
	case name == "":
		return d.Run(listSlash)
	case d.Conversation() == "":
		return d.Invalid(c.Line, noConversationHint)
	}
	return d.Run(sendSlash(d.Conversation(), d.Thread(), name, strings.TrimSpace(text), d.TypedAt()))
}

func sendSlash(conversation string, root uint64, name, text string, at time.Time) cluster.Job {
	return withValidAddress(conversation, func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		c := chat.Interact{In: chat.ParseWhere(s.WholeName(conversation)), Thread: root,
			Command: botsetup.CommandName(name), Text: text}
		if err := (chat.SlashCommand{Name: c.Command}).Check(); err != nil {
			return cluster.JobResult{}, problem.Usage("%v", err)
		}
		reply, err := s.Interact(ctx, c, at, problem.Details{Name: c.In.Name, Command: c.Command})
		result := interactionJSON{V: 1, T: "interaction", State: "sent", Pos: uint64(reply.Pos.Index),
			Conv: format.Address(c.In.Name), Bot: reply.Result.Label, Command: c.Command}
		return cluster.CommittedResult(reply, result, "Sent "+c.Command+" to "+safe.Text(result.Bot)+"."), err
	})
}

// slashJSON is a slash command in a list, or with a state what happened to it.
type slashJSON struct {
	V     int    `json:"v"`
	T     string `json:"t"`               // always "command"
	State string `json:"state,omitempty"` // "added" or "removed"
	botsetup.CommandJSON
	Pos uint64 `json:"pos,omitempty"`
}

func listSlashCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listSlash) },
	}
}

func querySlash(ctx context.Context, s *cluster.Session) ([]chat.SlashCommand, error) {
	reply, err := s.Ask(ctx, replica.ListSlashCommands{})
	list, err := requireList(reply.SlashCommands, err)
	if err != nil {
		return nil, err
	}
	return list.Commands, nil
}

func listSlash(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	commands, err := querySlash(ctx, s)
	for i, line := range botsetup.CommandTable(commands) {
		r.Add(slashJSON{V: 1, T: "command", CommandJSON: botsetup.CommandJSON(commands[i])}, line)
	}
	if len(commands) == 0 {
		r.Notes = []string{botsetup.NoCommands}
	}
	return r, err
}

func addSlashCommand(a *app.App) *cobra.Command {
	var hint string
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(2)),
		Long: botsetup.AddCommandHelp,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, addSlash(list, hint))
		},
	}
	cmd.Flags().StringVar(&hint, "hint", "", botsetup.HintFlagHelp)
	return cmd
}

// addSlash registers a command. words holds the bot's name, the command's name and its description.
func addSlash(words []string, hint string) cluster.Job {
	return withUserName(words[0], func(bot string) cluster.Job {
		return setSlash(chat.SetSlashCommand{Command: chat.SlashCommand{Name: botsetup.CommandName(words[1]),
			Description: strings.Join(words[2:], " "), Hint: hint, Bot: bot}})
	})
}

func removeSlashCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, removeSlash(list[0]))
		},
	}
}

func removeSlash(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		name := botsetup.CommandName(name)
		commands, err := querySlash(ctx, s)
		if err != nil {
			return cluster.JobResult{}, err
		}
		i := slices.IndexFunc(commands, func(c chat.SlashCommand) bool { return c.Name == name })
		if i < 0 {
			return cluster.JobResult{}, problem.Refusal(0, string(chat.NoSuchCommand), problem.Details{Command: name}).Local()
		}
		return setSlash(chat.SetSlashCommand{Command: commands[i], Remove: true})(ctx, s)
	}
}

func setSlash(c chat.SetSlashCommand) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		if err := c.Command.Check(); err != nil {
			return cluster.JobResult{}, problem.Usage("%v", err)
		}
		reply, err := administer(ctx, s, c, problem.Details{Name: c.Command.Bot, Bot: true, Command: c.Command.Name})
		result := slashJSON{1, "command", "added", botsetup.CommandJSON(c.Command), uint64(reply.Pos.Index)}
		if c.Remove {
			result.State = "removed"
		}
		r := cluster.CommittedResult(reply, result, botsetup.ChangeMessage(c))
		if !c.Remove {
			r.Notes = builtInNotes(c.Command.Name)
		}
		return r, err
	}
}

// builtInNotes warns if a client has its own command with the name of a bot's command.
func builtInNotes(name string) []string {
	notes := botsetup.WebAppNotes(name)
	if tuiVerbs().Has(name[1:]) {
		notes = append(notes, name+" is a built-in command of the terminal clients. There, type /slash "+name+" to reach the bot.")
	}
	return notes
}

// handleBotCommandLine handles the words after "\bot command".
func handleBotCommandLine(d *linemode.Dialogue, c linemode.Call, words []string) []linemode.Action {
	switch {
	case len(words) == 0, len(words) == 1 && words[0] == "list":
		return d.Run(listSlash)
	case len(words) == 2 && words[0] == "remove":
		return d.Run(removeSlash(words[1]))
	case len(words) >= 3 && words[0] == "add":
		var hint string
		if i := slices.Index(words, "--hint"); i >= 3 {
			hint = strings.Join(words[i+1:], " ")
			words = words[:i]
		}
		return d.Run(addSlash(words[1:], hint))
	}
	return d.Invalid(c.Line,
		`usage: \bot command add BOT /NAME [DESCRIPTION] [--hint TEXT], \bot command list or \bot command remove /NAME`)
}
