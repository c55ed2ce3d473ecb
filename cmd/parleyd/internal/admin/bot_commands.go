package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/botsetup"
	"parley/realnet/operator"
	"parley/realnet/trust"
)

// slashCommands returns "parleyd bot command", which manages a bot's slash commands.
func (f *botFlags) slashCommands() *cobra.Command {
	parent := &cobra.Command{Use: "command", Short: "Manage bots' slash commands", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	add := &cobra.Command{Use: "add BOT /COMMAND [DESCRIPTION…] --data DIR", Short: "Register a slash command for a bot",
		Long: botsetup.AddCommandHelp, RunE: f.addCommand,
		Example: "  parleyd bot command add deploybot /deploy Deploy a service --hint '[service]'"}
	add.Flags().StringVar(&f.hint, "hint", "", botsetup.HintFlagHelp)
	parent.AddCommand(add,
		&cobra.Command{Use: "remove /COMMAND --data DIR", Short: "Remove a slash command", RunE: f.removeCommand,
			Example: "  parleyd bot command remove /deploy"},
		&cobra.Command{Use: "list --data DIR", Short: "List the slash commands of all bots", RunE: f.listCommands})
	return parent
}

func (f *botFlags) readCommands(ctx context.Context) ([]chat.SlashCommand, error) {
	commands, err := operator.ReadSlashCommands(ctx, f.data)
	if err != nil {
		return nil, cli.ExplainCallError(ctx, f.data, err)
	}
	return commands, nil
}

func (f *botFlags) addCommand(cmd *cobra.Command, args []string) error {
	if len(args) < 2 || f.data == "" {
		return cli.BadArguments(cmd)
	}
	c := chat.SlashCommand{Name: botsetup.CommandName(args[1]), Description: strings.Join(args[2:], " "), Hint: f.hint,
		Bot: strings.ToValidUTF8(args[0], "?")}
	if err := c.Check(); err != nil {
		return cli.Usage("%w", err)
	}
	if err := f.setCommand(cmd.Context(), chat.SetSlashCommand{Command: c}); err != nil {
		return err
	}
	f.printNotes(botsetup.WebAppNotes(c.Name))
	return nil
}

func (f *botFlags) removeCommand(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || f.data == "" {
		return cli.BadArguments(cmd)
	}
	commands, err := f.readCommands(cmd.Context())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(commands, func(c chat.SlashCommand) bool { return c.Name == botsetup.CommandName(args[0]) })
	if i < 0 {
		return cli.Fail(cli.ExitNo, fmt.Errorf("no bot has the command %.40q", args[0]), listCommandsHint)
	}
	return f.setCommand(cmd.Context(), chat.SetSlashCommand{Command: commands[i], Remove: true})
}

const listCommandsHint = "to see all commands, run parleyd bot command list"

func (f *botFlags) setCommand(ctx context.Context, c chat.SetSlashCommand) error {
	did, err := cli.SubmitOperatorCommandResult(ctx, f.data, c)
	switch {
	case did.Code == chat.NameTaken:
		return cli.Fail(cli.ExitNo, fmt.Errorf("another bot has the command %s", c.Command.Name), listCommandsHint)
	case did.Code == chat.TooManyCommands:
		return cli.Fail(cli.ExitNo, errors.New("the cluster has too many slash commands"), "remove one first")
	case did.Code == chat.NotBot:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s is not a bot", c.Command.Bot), "to see all bots, run parleyd bot list")
	case err != nil:
		return explainBotError(err, did, c.Command.Bot)
	case f.json:
		return json.NewEncoder(f.io.Out).Encode(struct {
			V int `json:"v"`
			botsetup.CommandJSON
		}{1, botsetup.CommandJSON(c.Command)})
	}
	_, err = fmt.Fprintln(f.io.Out, botsetup.ChangeMessage(c))
	return err
}

func (f *botFlags) listCommands(cmd *cobra.Command, args []string) error {
	if len(args) != 0 || f.data == "" {
		return cli.BadArguments(cmd)
	}
	commands, err := f.readCommands(cmd.Context())
	switch {
	case err != nil:
		return err
	case f.json:
		list := make([]botsetup.CommandJSON, len(commands))
		for i, c := range commands {
			list[i] = botsetup.CommandJSON(c)
		}
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "commands": list})
	case len(commands) == 0:
		f.printNotes([]string{botsetup.NoCommands})
		return nil
	}
	_, err = fmt.Fprintln(f.io.Out, strings.Join(botsetup.CommandTable(commands), "\n"))
	return err
}

// createFromManifest creates a bot with the events and commands of a Slack app. It checks what it can beforehand, and
// prints the token before the later steps, so that a failure doesn't lose it.
func (f *botFlags) createFromManifest(ctx context.Context, name string) error {
	manifest, err := botsetup.ReadManifest(f.manifest)
	if err != nil {
		return cli.Usage("%w", err)
	}
	registered, err := f.readCommands(ctx)
	if err != nil {
		return err
	}
	if err := manifest.CheckAgainst(registered); err != nil {
		return cli.Fail(cli.ExitNo, err, "change the manifest, or remove a command with parleyd bot command remove /COMMAND")
	}
	token, hash := trust.NewToken()
	if err := f.submit(ctx, chat.CreateBot{Name: name, Hash: hash}, name, token, ""); err != nil {
		return err
	}
	done, err := manifest.Apply(name, func(c chat.Command) error { return cli.SubmitOperatorCommand(ctx, f.data, c) })
	f.printNotes(append(done, manifest.Notes...))
	for _, c := range manifest.Commands {
		f.printNotes(botsetup.WebAppNotes(c.Name))
	}
	return err
}

func (f *botFlags) printNotes(notes []string) {
	for _, text := range notes {
		fmt.Fprintln(f.io.Err, "parleyd:", text)
	}
}
