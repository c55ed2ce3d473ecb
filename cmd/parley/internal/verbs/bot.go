package verbs

import (
	"context"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/trust"
)

// botVerbs are the command table's entries for bot accounts.
var botVerbs = []verb{
	{use: "bot", short: "Manage bot accounts and tokens (admin)", group: groupAdministration, command: parentCommand,
		line: `\bot WHAT [NAME]`, help: "manage bots: create, list, set, token, resume, revoke, command",
		section: linemode.ForAdministrators,
		words:   []string{"create", "list", "set", "token", "resume", "revoke", "command"}, typed: handleBotLine},
	{use: "bot create NAME", short: "Create a bot and print its token", command: createBotCommand,
		examples: []string{"parley bot create deploy", "parley bot create deploy --manifest manifest.json"}},
	{use: "bot list", short: "List bots, their token holders and their latest errors", command: listBotsCommand},
	{use: "bot set NAME SETTING VALUE", short: "Change a bot's setting, such as repeat-window",
		arguments: []argument{argPerson},
		command:   setBotCommand,
		examples:  []string{"parley bot set deploy backlog 1h", "parley bot set deploy edit-events on"}},
	{use: "bot token NAME", short: "Replace a bot's token and print the new token", arguments: []argument{argPerson},
		command: tokenCommand(replaceToken,
			`Replace a bot's token and print the new token. The old token stops working, and
the bot is signed out everywhere.`), examples: []string{"parley bot token deploy"}},
	{use: "bot resume NAME", short: "Resume a paused bot with its old token", arguments: []argument{argPerson},
		command: botCommand(resumeBot,
			`Resume a bot that was paused when the holder of its token lost access. Anyone
who knows the token can use it again, so we recommend parley bot token NAME
instead.`), examples: []string{"parley bot resume deploy"}},
	{use: "bot revoke NAME", short: "Revoke a bot's token and sign the bot out everywhere",
		arguments: []argument{argPerson}, command: tokenCommand(revokeToken,
			`Revoke a bot's token and sign the bot out everywhere. Its account, rooms and
messages are kept. To issue a new token, run parley bot token NAME.`),
		examples: []string{"parley bot revoke deploy"}},
}

type botJSON struct {
	V int    `json:"v"`
	T string `json:"t"` // always "bot"
	// State is "created", "token set", "revoked", "resumed", "set", or "pending" if it is not yet known whether the token is
	// valid.
	State string   `json:"state"`
	Name  string   `json:"name"`
	UID   chat.UID `json:"uid,omitempty"`
	Token string   `json:"token,omitempty"`
	Pos   uint64   `json:"pos,omitempty"`
}

func botCommand(job func(name string) cluster.Job, long string) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		return &cobra.Command{
			Args: args(cobra.ExactArgs(1)),
			Long: long,
			RunE: func(cmd *cobra.Command, list []string) error {
				return runSingle(cmd.Context(), a, withUserName(list[0], job))
			},
		}
	}
}

// tokenCommand creates a bot command that invalidates the bot's current token.
func tokenCommand(revoke func(name string) revoker, long string) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		var v revocation
		job := func(name string) cluster.Job { return v.job(name, revoke(name)) }
		return v.addTo(botCommand(job, long)(a), false)
	}
}

func listBotsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listBots) },
	}
}

func setBotCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(3)),
		Long: overview.BotSettingsHelp,
		RunE: func(cmd *cobra.Command, list []string) error {
			job, err := setBot(list[0], list[1], list[2])
			if err != nil {
				return problem.Usage("%v", err)
			}
			return runSingle(cmd.Context(), a, job)
		},
	}
}

func setBot(bot, setting, value string) (cluster.Job, error) {
	cmd, err := overview.ParseBotSetting(bot, setting, value)
	return withUserName(bot, func(name string) cluster.Job {
		cmd.Name = name
		return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			reply, err := administer(ctx, s, cmd, problem.Details{Name: name, Bot: true})
			set := botJSON{V: 1, T: "bot", State: "set", Name: name, UID: reply.Result.UID,
				Pos: uint64(reply.Pos.Index)}
			return cluster.CommittedResult(reply, set, overview.BotSettingMessage(cmd)), err
		}
	}), err
}

func handleBotLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	revokers := map[string]func(string) revoker{"token": replaceToken, "revoke": revokeToken}
	switch words, v := cutKeepFlags(c.Rest); {
	case len(words) == 2 && revokers[words[0]] != nil:
		return d.Run(withUserName(words[1], func(name string) cluster.Job { return v.job(name, revokers[words[0]](name)) }))
	case *v != revocation{}:
		// Only "token" and "revoke" accept flags, so fall through to the usage error.
	case len(words) == 2 && words[0] == "resume":
		return d.Run(withUserName(words[1], resumeBot))
	case len(words) == 0, len(words) == 1 && words[0] == "list":
		return d.Run(listBots)
	case len(words) == 2 && words[0] == "create":
		return d.Run(withUserName(words[1], createBot))
	case len(words) == 4 && words[0] == "create" && words[2] == "--manifest":
		return d.Run(withUserName(words[1], func(name string) cluster.Job { return createBotFrom(name, words[3]) }))
	case words[0] == "command":
		return handleBotCommandLine(d, c, words[1:])
	case len(words) == 4 && words[0] == "set":
		job, err := setBot(words[1], words[2], words[3])
		if err != nil {
			return d.Invalid(c.Line, err.Error())
		}
		return d.Run(job)
	}
	return d.Invalid(c.Line,
		`usage: \bot create NAME [--manifest FILE], \bot list, \bot command, \bot set NAME SETTING VALUE, \bot token NAME, \bot resume NAME or \bot revoke NAME`)
}

func listBots(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	r, err := listAccounts(ctx, s, true)
	if len(r.Lines) == 0 {
		r.Notes = []string{"There are no bots."}
	}
	return r, err
}

// addBotDetails appends a bot's details to the last line of a job's result. In a pipe they stay on that line, because
// scripts expect one line for each bot.
func addBotDetails(r *cluster.JobResult, a chat.Account, onScreen bool) {
	separator := ""
	if onScreen {
		separator = "\n"
	}
	for _, line := range overview.BotDetails(a) { // each is indented
		r.Lines[len(r.Lines)-1].Text += separator + safe.Text(line)
	}
}

func createBot(name string) cluster.Job {
	return issueToken(name, "created", func(hash chat.InviteHash) chat.Command {
		return chat.CreateBot{Name: name, Hash: hash}
	})
}

func replaceToken(name string) revoker {
	return func(keep chat.Keep) cluster.Job {
		return issueToken(name, "token set", func(hash chat.InviteHash) chat.Command {
			return chat.SetBotToken{Name: name, Hash: hash, Keep: keep}
		})
	}
}

// issueToken returns a job that generates a token, commits a command containing its hash, and prints the token.
func issueToken(name, state string, command func(chat.InviteHash) chat.Command) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		token, hash := trust.NewToken()
		reply, err := administer(ctx, s, command(hash), problem.Details{Name: name, Bot: true})
		made := botJSON{1, "bot", state, name, reply.Result.UID, token, uint64(reply.Pos.Index)}
		switch {
		case isOutcomeUnknown(err):
			made.State = "pending"
			made.Pos = 0
			r.Failed = err
			r.Notes = []string{"Save this token. It will work once the command is confirmed."}
		case err != nil:
			return r, err
		default:
			r.Notes = []string{overview.TokenNote(name)}
		}
		// The result's log position stays zero, because --quiet suppresses results that have one and the token must be
		// printed.
		r.Add(made, token)
		r.Stopped = reply.Stopped
		return r, nil
	}
}

func revokeToken(name string) revoker {
	return func(keep chat.Keep) cluster.Job {
		return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			reply, err := administer(ctx, s, chat.SetBotToken{Name: name, Keep: keep}, problem.Details{Name: name, Bot: true})
			revoked := botJSON{V: 1, T: "bot", State: "revoked", Name: name, UID: reply.Result.UID,
				Pos: uint64(reply.Pos.Index)}
			return cluster.CommittedResult(reply, revoked, "Revoked "+name+"'s token and signed the bot out everywhere."),
				err
		}
	}
}

func resumeBot(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		d := problem.Details{Name: name, Bot: true}
		page, err := directoryPage(ctx, s, replica.ListPeople{Only: name})
		if err != nil {
			return r, err
		}
		if len(page.List) == 0 || !page.List[0].Bot {
			return r, problem.Refusal(0, string(chat.NoSuchUser), d).Local()
		}
		reply, err := administer(ctx, s, chat.ResumeProgram{ID: page.List[0].UID}, d)
		resumed := botJSON{V: 1, T: "bot", State: "resumed", Name: name, UID: page.List[0].UID, Pos: uint64(reply.Pos.Index)}
		if err != nil {
			return r, err
		}
		return withListed(s, cluster.CommittedResult(reply, resumed, "Resumed the bot "+name+" with its old token."), name), nil
	}
}
