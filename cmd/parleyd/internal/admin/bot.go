package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/botsetup"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/overview"
	"parley/realnet/operator"
	"parley/realnet/trust"
)

type botFlags struct {
	io   cli.Stdio
	data string
	json bool
	keep departure.KeepFlags

	manifest string
	hint     string
}

// BotCommand returns the parleyd bot command.
func BotCommand(io cli.Stdio) *cobra.Command {
	f := &botFlags{io: io}
	bot := &cobra.Command{
		Use: "bot", Short: "Manage bot accounts and their tokens", Args: cli.NoArgs,
		Long: `Manage bot accounts through any running server. A bot signs in with a token instead of a password.
The token is a secret and is shown only once, when it is created.

Administrators can do the same with parley bot. To suspend or delete a bot, see parleyd user.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.DataFlag(bot.PersistentFlags(), &f.data, cli.RunningServer)
	cli.JSONFlag(bot.PersistentFlags(), &f.json)
	add := func(use, exampleArgs, short string, run func(ctx context.Context, name string) error) *cobra.Command {
		cmd := &cobra.Command{Use: use + " --data DIR", Short: short}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if len(args) != strings.Count(use, " ") || f.data == "" {
				return cli.BadArguments(cmd)
			}
			return run(cmd.Context(), strings.ToValidUTF8(strings.Join(args, ""), "?"))
		}
		cmd.Example = example("bot", cmd, exampleArgs)
		bot.AddCommand(cmd)
		return cmd
	}
	create := add("create NAME", "deploybot", "Create a bot and print its token", f.create)
	create.Long = create.Short + ".\n\n" + botsetup.ManifestHelp
	create.Flags().StringVar(&f.manifest, "manifest", "", botsetup.ManifestFlagHelp)
	bot.AddCommand(f.slashCommands())
	add("list", "", "List bots and their most recent errors", f.list)
	bot.AddCommand(&cobra.Command{
		Use: "set NAME SETTING VALUE --data DIR", Short: "Change a bot's setting, such as repeat-window",
		Long:    overview.BotSettingsHelp,
		Example: "  parleyd bot set deploybot repeat-window 2m",
		RunE:    f.set,
	})
	token := add("token NAME", "deploybot", "Create a new token for a bot and revoke the old one", f.rotateToken)
	revoke := add("revoke NAME", "deploybot", "Revoke a bot's token and sign the bot out everywhere", f.revoke)
	for _, cmd := range []*cobra.Command{token, revoke} {
		cmd.Long = cmd.Short + ".\n\n" + departure.RevocationHelp
		f.keep.Add(cmd.Flags(), false)
	}
	resume := add("resume NAME", "deploybot", "Let a paused bot use its token again", f.resume)
	resume.Long = `Let a paused bot use its token again. A bot is paused when the access of the person who received its
token is revoked. That person may still know the token, so we recommend parleyd bot token instead.`
	return bot
}

func (f *botFlags) create(ctx context.Context, name string) error {
	if f.manifest != "" {
		return f.createFromManifest(ctx, name)
	}
	token, hash := trust.NewToken()
	return f.submit(ctx, chat.CreateBot{Name: name, Hash: hash}, name, token, "")
}

func (f *botFlags) rotateToken(ctx context.Context, name string) error {
	token, hash := trust.NewToken()
	return f.replaceToken(ctx, chat.SetBotToken{Name: name, Hash: hash}, token, "")
}

func (f *botFlags) revoke(ctx context.Context, name string) error {
	return f.replaceToken(ctx, chat.SetBotToken{Name: name}, "", "Revoked the token of "+name+" and signed the bot out everywhere.")
}

// replaceToken is like submit, and also lists what stopped working when the old token was revoked.
func (f *botFlags) replaceToken(ctx context.Context, cmd chat.SetBotToken, token, done string) error {
	cmd.Keep = f.keep.Keep()
	did, stopped, err := changeAccess(ctx, f.data, cmd.Name, cmd)
	if err != nil {
		return explainBotError(err, did, cmd.Name)
	}
	defer printRevocationEffects(f.io, stopped)
	return f.print(botResult{1, cmd.Name, did.UID, token, stopped}, done)
}

func (f *botFlags) resume(ctx context.Context, name string) error {
	bot, err := findAccount(ctx, f.data, name)
	switch {
	case err != nil:
		return err
	case bot.UID == 0:
		return explainBotError(nil, chat.Result{Code: chat.NoSuchUser}, name)
	case !bot.Bot:
		return explainBotError(nil, chat.Result{Code: chat.NotBot}, name)
	case !bot.HasToken:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s has no token", bot.Name), "to issue one, run parleyd bot token "+bot.Name)
	}
	_, effects, err := changeAccess(ctx, f.data, bot.Name, chat.ResumeProgram{ID: bot.UID})
	if err != nil {
		return err
	}
	defer printRevocationEffects(f.io, effects)
	return f.print(botResult{1, bot.Name, bot.UID, "", effects}, bot.Name+" is no longer paused.")
}

func (f *botFlags) set(cmd *cobra.Command, args []string) error {
	if len(args) != 3 || f.data == "" {
		return cli.BadArguments(cmd)
	}
	set, err := overview.ParseBotSetting(strings.ToValidUTF8(args[0], "?"), args[1], args[2])
	if err != nil {
		return cli.Usage("%w", err)
	}
	return f.submit(cmd.Context(), set, set.Name, "", overview.BotSettingMessage(set))
}

// submit sends cmd to the cluster. It then prints the bot's new token, or the message done if there is no token.
func (f *botFlags) submit(ctx context.Context, cmd chat.Command, name, token, done string) error {
	did, err := cli.SubmitOperatorCommandResult(ctx, f.data, cmd)
	if err != nil {
		return explainBotError(err, did, name)
	}
	return f.print(botResult{V: 1, Name: name, UID: did.UID, Token: token}, done)
}

// botResult is the JSON output of a command that changes a bot.
type botResult struct {
	V       int                         `json:"v"`
	Name    string                      `json:"name"`
	UID     chat.UID                    `json:"uid"`
	Token   string                      `json:"token,omitempty"`
	Stopped departure.RevocationEffects `json:"stopped,omitzero"`
}

func (f *botFlags) print(r botResult, done string) (err error) {
	switch {
	case f.json:
		return json.NewEncoder(f.io.Out).Encode(r)
	case r.Token == "":
		_, err = fmt.Fprintln(f.io.Out, done)
		return err
	}
	fmt.Fprintln(f.io.Err, "parleyd:", overview.TokenNote(r.Name))
	_, err = fmt.Fprintln(f.io.Out, r.Token)
	return err
}

func explainBotError(err error, did chat.Result, name string) error {
	if did.Code == chat.NameTaken && did.Label == chat.DeletedNameLabel {
		return cli.Fail(cli.ExitNo, fmt.Errorf("the name %s belonged to a deleted account and is reserved", name),
			"choose another name, or run parleyd user release "+name)
	}
	switch did.Code {
	case chat.BadName:
		return cli.Fail(cli.ExitUsage, fmt.Errorf("%.40q is not a valid bot name", name),
			"use 1 to 32 ASCII letters, digits, '.', '_' or '-', starting with a letter or digit. "+
				"The names parley, system, channel, here and everyone are reserved")
	case chat.NameTaken:
		return cli.Fail(cli.ExitNo, fmt.Errorf("the name %s is taken", name),
			"choose another name. To replace an existing bot's token, run parleyd bot token "+name)
	case chat.NoSuchUser:
		return cli.Fail(cli.ExitNo, errors.New("no bot with that name exists"), "to see all bots, run parleyd bot list")
	case chat.NotBot:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s is a person, and only bots have tokens", name),
			"to see all bots, run parleyd bot list")
	}
	return err
}

func (f *botFlags) list(ctx context.Context, _ string) error {
	bots := []chat.Account{}
	for a, err := range operator.ReadAccounts(ctx, f.data, "") {
		if err != nil {
			return cli.ExplainCallError(ctx, f.data, err)
		}
		if a.Bot {
			bots = append(bots, a)
		}
	}
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "bots": bots})
	}
	if !cli.OnScreen(f.io) {
		for _, a := range bots {
			for _, detail := range overview.BotDetails(a) {
				fmt.Fprintf(f.io.Err, "%s: %s\n", a.Name, strings.TrimSpace(detail))
			}
		}
	}
	_, err := fmt.Fprint(f.io.Out, botTable(bots, cli.OnScreen(f.io)))
	return err
}

// botTable formats bots as a table. Without details, it has exactly one line per bot, which scripts rely on.
func botTable(bots []chat.Account, details bool) string {
	var table strings.Builder
	t := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NAME\tROLE\tSTATE\tTOKEN\tDEVICES\tQUEUED\tTOKEN GIVEN TO")
	for _, a := range bots {
		token := "no"
		holder := ""
		if a.HasToken {
			token = cli.Either(a.Paused == 0, "yes", "paused")
			holder = cmp.Or(a.TokenHolder, "not known")
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%d\t%d\t%s\n",
			a.Name, overview.Role(a), overview.State(a), token, a.Devices, a.Queued, holder)
	}
	_ = t.Flush() // writing to memory can't fail
	lines := strings.Split(table.String(), "\n")
	for i := 0; details && i < len(bots); i++ {
		for _, detail := range overview.BotDetails(bots[i]) {
			lines[1+i] += "\n" + detail
		}
	}
	return strings.Join(lines, "\n")
}
