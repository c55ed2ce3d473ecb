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

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/trust"
)

type botFlags struct {
	io   cli.Stdio
	data string
	json bool
}

// BotCommand returns the parleyd bot command.
func BotCommand(io cli.Stdio) *cobra.Command {
	f := &botFlags{io: io}
	bot := &cobra.Command{
		Use: "bot", Short: "Manage bot accounts and their tokens", Args: cli.NoArgs,
		Long: `Manage bot accounts through any running server. A bot signs in with a token instead of a password.
The token is a secret and is shown only once, when it is created.

Administrators can do the same with parley bot. To suspend or delete a bot, see parleyd user. Bots
require feature level 7 (see parleyd upgrade).`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.DataFlag(bot.PersistentFlags(), &f.data, cli.RunningServer)
	cli.JSONFlag(bot.PersistentFlags(), &f.json)
	add := func(use, exampleArgs, short string, run func(ctx context.Context, name string) error) *cobra.Command {
		cmd := &cobra.Command{Use: use + " --data DIR", Short: short}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if len(args) != strings.Count(use, " ") || f.data == "" {
				return cli.Usage("it is parleyd bot %s", cmd.Use)
			}
			return run(cmd.Context(), strings.ToValidUTF8(strings.Join(args, ""), "?"))
		}
		cmd.Example = example("bot", cmd, exampleArgs)
		bot.AddCommand(cmd)
		return cmd
	}
	add("create NAME", "deploybot", "Create a bot and print its token", f.create)
	add("list", "", "List bots and their most recent errors", f.list)
	bot.AddCommand(&cobra.Command{
		Use: "set NAME SETTING VALUE --data DIR", Short: "Change a bot's setting, such as repeat-window",
		Long:    overview.BotSettingsHelp,
		Example: "  parleyd bot set deploybot repeat-window 2m",
		RunE:    f.set,
	})
	token := add("token NAME", "deploybot", "Create a new token for a bot and revoke the old one", f.token)
	revoke := add("revoke NAME", "deploybot", "Revoke a bot's token and sign the bot out everywhere", f.revoke)
	addHoldFlag(token, io, &f.data)
	addHoldFlag(revoke, io, &f.data)
	return bot
}

func (f *botFlags) create(ctx context.Context, name string) error {
	token, hash := trust.NewToken()
	return f.submit(ctx, chat.CreateBot{Name: name, Hash: hash}, name, token, "")
}

func (f *botFlags) token(ctx context.Context, name string) error {
	token, hash := trust.NewToken()
	return f.submit(ctx, chat.SetBotToken{Name: name, Hash: hash}, name, token, "")
}

func (f *botFlags) revoke(ctx context.Context, name string) error {
	return f.submit(ctx, chat.SetBotToken{Name: name}, name, "", name+" has no token, and is logged out everywhere")
}

func (f *botFlags) set(cmd *cobra.Command, args []string) error {
	if len(args) != 3 || f.data == "" {
		return cli.Usage("it is parleyd bot %s", cmd.Use)
	}
	set, err := overview.ParseBotSetting(strings.ToValidUTF8(args[0], "?"), args[1], args[2])
	if err != nil {
		return cli.Usage("%w", err)
	}
	err = f.submit(cmd.Context(), set, set.Name, "", overview.BotSettingIs(set))
	if legacy, isLegacy := strings.CutPrefix(args[1], "legacy-"); err != nil && isLegacy && set.Value == 0 {
		if level := status.AskOwn(cmd.Context(), f.data).GetLevel(); level != 0 && level < uint32(chat.Everyday) {
			return cli.Fail(cli.ExitNo, err,
				"to turn it off for all bots now, restart every server with --no-legacy "+legacy)
		}
	}
	return err
}

// submit sends cmd to the cluster. It then prints the bot's new token, or the message done if there is no token.
func (f *botFlags) submit(ctx context.Context, cmd chat.Command, name, token, done string) error {
	did, err := cli.OperateFor(ctx, f.data, cmd)
	switch {
	case err != nil:
		return explainBotError(err, did.Code, name)
	case f.json:
		return json.NewEncoder(f.io.Out).Encode(struct {
			V     int      `json:"v"`
			Name  string   `json:"name"`
			UID   chat.UID `json:"uid"`
			Token string   `json:"token,omitempty"`
		}{1, name, did.UID, token})
	case token == "":
		_, err = cli.Println(f.io.Out, done)
		return err
	}
	fmt.Fprintln(f.io.Err, "parleyd:", cli.Reword(f.io.Err, overview.TokenNote(name)))
	_, err = fmt.Fprintln(f.io.Out, token)
	return err
}

func explainBotError(err error, code chat.Code, name string) error {
	switch code {
	case chat.BadName:
		return cli.Usage(
			"%.40q cannot be a bot's name: that is 1 to 32 ASCII letters, digits, '.', '_' or '-', begins with a letter or digit, and is not parley or system", name,
		)
	case chat.NameTaken:
		return cli.Fail(cli.ExitNo, fmt.Errorf("the name %s is taken", name),
			"choose another name. To replace an existing bot's token, run parleyd bot token "+name)
	case chat.NoSuchUser:
		return cli.Fail(cli.ExitNo, errors.New("no bot has that name"), "to see all bots, run parleyd bot list")
	case chat.NotBot:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s is a person, and has no token", name),
			"to see all bots, run parleyd bot list")
	}
	return err
}

func (f *botFlags) list(ctx context.Context, _ string) error {
	bots := []chat.Account{}
	for a, err := range realnet.ReadAccounts(ctx, f.data, "") {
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
			token = "yes"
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
