// Package admin implements the commands that manage a running cluster's accounts, invites, rooms, settings, membership
// and feature level.
package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/overview"
	lin "parley/linearizability"
	"parley/realnet/operator"
	"parley/realnet/trust"
)

type userFlags struct {
	io                cli.Stdio
	data, historyFile string
	json, yes         bool
	resetLifetime     trust.Lifetime
	rescueLifetime    trust.Lifetime

	erases, deleted bool // --erase and --deleted of parleyd user delete
	confirmedName   string

	offboardOptions departure.Options
	keep            departure.KeepFlags
	rooms           []string // --rooms of parleyd user role; nil if it was not passed
}

// historyKinds maps subcommands to the operation kinds that --record writes for the linearizability checker.
var historyKinds = map[string]string{"passwd": lin.AdminReset, "suspend": lin.AdminSuspend, "resume": lin.AdminResume,
	"delete": lin.AdminDelete}

// UserCommand returns the parleyd user command.
func UserCommand(io cli.Stdio) *cobra.Command {
	f := &userFlags{io: io, resetLifetime: overview.DefaultResetLifetime, rescueLifetime: trust.Lifetime(time.Hour)}
	user := &cobra.Command{
		Use: "user", Short: "List and manage accounts", Args: cli.NoArgs,
		Long: `List and manage accounts through any running server. Each command waits until its change takes
effect and is safe to retry. Administrators can do most of this from their own client (see
parley user --help).`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.DataFlag(user.PersistentFlags(), &f.data, cli.RunningServer)
	add := func(use, exampleArgs, short string, run func(context.Context, []string) error) *cobra.Command {
		cmd := &cobra.Command{Use: use + " --data DIR", Short: short}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if most := strings.Count(use, " "); len(args) > most ||
				len(args) < most-strings.Count(use, "[") || f.data == "" {
				return cli.BadArguments(cmd)
			}
			// An erasure is recorded later, once the account's ID is known.
			if historyKinds[cmd.Name()] != "" && !f.erases {
				if err := recordOperator(cmd.Context(), f.historyFile, f.data, historyKinds[cmd.Name()], args[0]); err != nil {
					return err
				}
			}
			return run(cmd.Context(), args)
		}
		cmd.Example = example("user", cmd, exampleArgs)
		if historyKinds[cmd.Name()] != "" {
			cmd.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
		}
		user.AddCommand(cmd)
		return cmd
	}
	cli.JSONFlag(add("list", "", "List all accounts", f.list).Flags(), &f.json)
	cli.JSONFlag(add("devices NAME", "ada", "List the devices on which a user is signed in", f.listDevices).Flags(),
		&f.json)
	logout := add("logout NAME [ID]", "ada", "Sign a user out of one or all devices without changing the password",
		f.logout)
	cli.JSONFlag(logout.Flags(), &f.json)
	logout.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	rescue := add("rescue NAME", "ada --expires 15m", "Create a one-time sign-in link that bypasses SSO and 2FA",
		f.createRescueLink)
	rescue.Long = rescueHelp
	cli.JSONFlag(rescue.Flags(), &f.json)
	rescue.Flags().Var(&f.rescueLifetime, "expires", "how long the link is valid, up to 1d")
	unlink := add("unlink NAME", "ada", "Unlink an account from its SSO identity and sign it out everywhere", f.unlink)
	add("remove-email NAME", "ada", "Remove a user's email address and cancel the links sent to it",
		func(ctx context.Context, args []string) error {
			return f.printState(cli.SubmitOperatorCommand(ctx, f.data, chat.RemoveEmail{Name: args[0]}), args[0], "no longer has an email address.")
		})
	reset := add("reset NAME", "ada --expires 2h", "Create a one-time password reset link", f.createResetLink)
	cli.JSONFlag(reset.Flags(), &f.json)
	reset.Flags().Var(overview.ResetFlag{Lifetime: &f.resetLifetime}, "expires",
		"how long the link is valid, such as 2h; up to 7d, or 30d for an unclaimed imported account")
	passwd := add("passwd NAME", "ada",
		"Set a password from a prompt or standard input and sign the user out everywhere", f.passwd)
	factors := add("reset-factors NAME", "ada", "Reset a user's 2FA and sign them out everywhere", f.resetFactors)
	factors.Long = overview.ResetFactorsHelp
	factors.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	for _, cmd := range []*cobra.Command{passwd, logout, factors} {
		cmd.Long = cmp.Or(cmd.Long, cmd.Short+".") + "\n\n" + departure.RevocationHelp
		f.keep.Add(cmd.Flags(), cmd != passwd)
	}
	role := add("role NAME admin|member|guest",
		"ada admin", "Make a user an administrator, a member or a guest", f.setRole)
	role.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	role.Long = role.Short + ".\n\n" + departure.GuestHelp
	role.Flags().StringSliceVar(&f.rooms, "rooms", nil, departure.RoomsUsage)
	suspend := add("suspend NAME", "eve", "Sign a user out everywhere and block new sign-ins", f.suspend)
	suspend.Long = `Sign a user out everywhere and block new sign-ins. Their webhooks and the bots whose tokens they
received are paused until you run parleyd user resume. The shared invites that they could know are
revoked, and the command shows how to replace each of them.`
	resume := add("resume NAME", "eve", "Allow a suspended user to sign in again", f.resume)
	offboard := add("offboard NAME", "", "Suspend a departing user and transfer or revoke what they own", f.offboard)
	offboard.Long = departure.Help
	offboard.Example = "  parleyd user offboard lea --dry-run --data DIR\n  parleyd user offboard lea --to anna --data DIR"
	f.offboardOptions.AddFlags(offboard.Flags(), "transfer rooms and webhooks to `NAME`")
	cli.JSONFlag(offboard.Flags(), &f.json)
	offboard.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	release := add("release NAME", "lea", "Allow a deleted account's name to be used again", f.releaseName)
	release.Long = `Allow a deleted account's name to be used again. Unless registration is open, the name is reserved
so that no one else receives messages meant for that account.`
	del := add("delete NAME", "eve", "Delete an account and optionally erase its messages", f.delete)
	del.Long = `Delete an account. Its messages are kept by default. Its webhooks are paused, and the bot tokens that
it received and the shared invites that it could know are revoked. Unless registration is open, its
name stays reserved until you run parleyd user release.

Pass --erase to also erase its messages, reactions and files, even if the account has already been
deleted. Erasure cannot be undone, so you are asked to retype the name. In a script, pass the name
with --confirm; --yes is not enough. If both a current and a deleted account have had the name,
you must confirm with NAME:ID.`
	del.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt")
	del.Flags().BoolVar(&f.erases, "erase", false, "also erase the account's messages, reactions and files")
	del.Flags().StringVar(&f.confirmedName, "confirm", "", "with --erase: "+confirmUsage)
	del.Flags().BoolVar(&f.deleted, "deleted", false,
		"with --erase: select the most recently deleted, unerased account called NAME, even if the name has been reused")
	for _, cmd := range []*cobra.Command{unlink, passwd, factors, role, suspend, resume, release, del} {
		cli.JSONFlag(cmd.Flags(), &f.json)
	}
	return user
}

// example returns a help example that runs cmd, a subcommand of parent, with args. It returns "" if args is empty.
func example(parent string, cmd *cobra.Command, args string) string {
	if args == "" {
		return ""
	}
	return fmt.Sprintf("  parleyd %s %s %s", parent, cmd.Name(), args)
}

// printState prints an account's new state if err is nil, and otherwise returns err.
func (f *userFlags) printState(err error, name, state string) error {
	if err == nil {
		_, err = fmt.Fprintln(f.io.Out, name, state)
	}
	return err
}

// printChange prints an account's new state, and what has been paused, held or revoked with its access.
func (f *userFlags) printChange(name, state string, stopped departure.RevocationEffects) error {
	defer printRevocationEffects(f.io, stopped)
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(withRevocationEffects(map[string]any{"v": 1, "name": name}, stopped))
	}
	return f.printState(nil, name, state)
}

// readAccounts returns all accounts. The list is never nil, so that JSON shows an empty one as [].
func readAccounts(ctx context.Context, data string) ([]chat.Account, error) {
	accounts := []chat.Account{}
	for a, err := range operator.ReadAccounts(ctx, data, "") {
		if err != nil {
			return accounts, cli.ExplainCallError(ctx, data, err)
		}
		accounts = append(accounts, a)
	}
	return accounts, nil
}

func (f *userFlags) list(ctx context.Context, _ []string) error {
	accounts, err := readAccounts(ctx, f.data)
	if err != nil {
		return err
	}
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "accounts": accounts})
	}

	t := tabwriter.NewWriter(f.io.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NAME\tROLE\tSTATE\tDEVICES\tQUEUED\tREMARK")
	for _, a := range accounts {
		remark := overview.AccountDetails(a, cli.Size(a.FileBytes).Rounded(), true)
		if a.Email != "" {
			remark = strings.TrimSuffix(a.Email+", "+remark, ", ")
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%d\t%d\t%s\n",
			a.Name, overview.Role(a), overview.State(a), a.Devices, a.Queued, remark)
	}
	return t.Flush()
}

func (f *userFlags) find(ctx context.Context, name string) (chat.Account, error) {
	return findAccount(ctx, f.data, name)
}

// findAccount looks up an account by name. The result has UID 0 if there is no such account.
func findAccount(ctx context.Context, data, name string) (chat.Account, error) {
	for a, err := range operator.ReadAccounts(ctx, data, strings.ToValidUTF8(name, "?")) {
		if err != nil || !strings.EqualFold(a.Name, name) {
			return chat.Account{}, cli.ExplainCallError(ctx, data, err)
		}
		return a, nil // the list starts at name, so only its first entry can match
	}
	return chat.Account{}, nil
}

func (f *userFlags) passwd(ctx context.Context, args []string) error {
	account, err := f.find(ctx, args[0])
	if account.UID == 0 { // fail before prompting for a password
		return cmp.Or(err, cli.ExplainRejection(&operator.RejectedError{Code: chat.NoSuchUser}))
	}
	password, err := cli.NewPassword(ctx, f.io, args[0])
	if err != nil {
		return err
	}
	var stopped *chat.StopList
	reset := chat.ResetPassword{Name: args[0], Keep: f.keep.Keep()}
	err = cli.AskServer(ctx, f.data, func(ctx context.Context) (err error) {
		stopped, err = operator.ResetPasswordWith(ctx, f.data, reset, password)
		return err
	})
	if err != nil {
		return err
	}
	return f.printChange(args[0], "has a new password and has been signed out everywhere.",
		revocationEffectsOf(stopped, f.data, account.Name))
}

func (f *userFlags) suspend(ctx context.Context, args []string) error {
	notes := f.consequenceNotes(ctx, f.belongingsOrNil(ctx, args[0]), departure.Suspension)
	_, stopped, err := changeAccess(ctx, f.data, args[0], chat.Suspend{Name: args[0]})
	if err != nil {
		return err
	}
	defer f.printNotes(notes)
	return f.printChange(args[0], "is suspended and has been signed out everywhere.", stopped)
}

// resume ends a suspension, and names whatever stays paused for another reason.
func (f *userFlags) resume(ctx context.Context, args []string) error {
	_, stopped, err := changeAccess(ctx, f.data, args[0], chat.Resume{Name: args[0]})
	if err != nil {
		return err
	}
	return f.printChange(args[0], "can sign in again.", stopped)
}

func (f *userFlags) releaseName(ctx context.Context, args []string) error {
	name := strings.ToValidUTF8(args[0], "?")
	switch did, err := cli.SubmitOperatorCommandResult(ctx, f.data, chat.ReleaseName{Name: name}); {
	case did.Code == chat.NameTaken:
		return cli.Fail(cli.ExitNo, fmt.Errorf("the name %s belongs to an existing account", name),
			"only the name of a deleted account can be released")
	case did.Code == chat.NoSuchUser:
		return cli.Fail(cli.ExitNo, fmt.Errorf("no deleted account had the name %.40q", name), "check the spelling")
	case err != nil:
		return err
	}
	return f.printChange(name, "can now be used as the name of a new account.", departure.RevocationEffects{})
}

func (f *userFlags) warnOfReusedName(name string, deletedMs int64) {
	fmt.Fprintf(f.io.Err, "parleyd: %s is a new account; an earlier account with that name was deleted on %s\n",
		name, time.UnixMilli(deletedMs).Format(time.DateOnly))
}

func (f *userFlags) delete(ctx context.Context, args []string) error {
	if f.erases {
		return f.erase(ctx, args[0])
	}
	if f.deleted || f.confirmedName != "" {
		return cli.Usage("--confirm and --deleted require --erase; nothing was changed")
	}
	account, err := f.find(ctx, args[0])
	if err != nil {
		return err
	}
	if account.UID != 0 {
		f.printNotes(f.consequenceNotes(ctx, f.belongingsOrNil(ctx, args[0]), departure.Deletion))
	}
	if account.UID != 0 && !f.yes {
		err = confirmDeletion(ctx, f.io, args[0])
	}
	if err != nil {
		return err
	}
	_, stopped, err := changeAccess(ctx, f.data, args[0], chat.DeleteUser{Name: args[0], UID: account.UID})
	if err != nil {
		return err
	}
	return f.finishDeletion(ctx, stopped, args[0], "has been deleted.")
}

// finishDeletion reports the deletion of an account, and says if its name stays reserved.
func (f *userFlags) finishDeletion(ctx context.Context, stopped departure.RevocationEffects, name, state string) error {
	err := f.printChange(name, state, stopped)
	settings, _ := cli.ReadSettings(ctx, f.data) // optional: used only for a note
	if slices.ContainsFunc(settings, func(s chat.Setting) bool { return s.Name == "registration" && s.Value != "open" }) {
		f.printNotes([]string{overview.NameReservedNote(name, f.commandHint)})
	}
	return err
}

func confirmDeletion(ctx context.Context, io cli.Stdio, name string) error {
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage, errors.New("deleting an account cannot be undone, so it requires confirmation"),
			"add --yes to confirm. For a reversible alternative, use parleyd user suspend NAME")
	}
	answer, err := cli.PromptLine(ctx, io, "This cannot be undone. Type the name to delete "+name+": ", false)
	if err == nil && !strings.EqualFold(strings.TrimSpace(answer), name) {
		err = errors.New("the name doesn't match; nothing was changed")
	}
	return err
}
