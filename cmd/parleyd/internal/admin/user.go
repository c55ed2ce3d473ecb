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

	"parley/cmd/internal/departure"
	"parley/cmd/internal/invites"
	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/realnet"
	"parley/realnet/trust"
)

type userFlags struct {
	io             cli.Stdio
	data, record   string
	json, yes      bool
	resetLifetime  trust.Lifetime
	rescueLifetime trust.Lifetime

	erases, deleted bool // --erase and --deleted of parleyd user delete
	confirmed       string

	offboardOptions departure.Options
}

// historyKinds maps subcommands to the operation kinds that --record writes for the linearizability checker.
var historyKinds = map[string]string{"passwd": lin.AdminReset, "suspend": lin.AdminSuspend, "resume": lin.AdminResume,
	"delete": lin.AdminDelete}

// UserCommand returns the parleyd user command.
func UserCommand(io cli.Stdio) *cobra.Command {
	f := &userFlags{io: io, resetLifetime: overview.ResetLife, rescueLifetime: trust.Lifetime(time.Hour)}
	user := &cobra.Command{
		Use: "user", Short: "List and manage accounts", Args: cli.NoArgs,
		Long: `List and manage accounts through any running server. Each command waits until its change takes
effect and is safe to retry. Administrators can do most of this from their own client (see
parley user --help).

Changing a role activates feature level 4, and most other changes activate level 5. After that,
older versions cannot participate in the cluster. logout, reset, delete --erase and the guest role
require level 7 (see parleyd upgrade).`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cli.DataFlag(user.PersistentFlags(), &f.data, cli.RunningServer)
	add := func(use, exampleArgs, short string, run func(context.Context, []string) error) *cobra.Command {
		cmd := &cobra.Command{Use: use + " --data DIR", Short: short}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if most := strings.Count(use, " "); len(args) > most ||
				len(args) < most-strings.Count(use, "[") || f.data == "" {
				return cli.Usage("it is parleyd user %s", cmd.Use)
			}
			// An erasure is recorded later, once the account's ID is known.
			if historyKinds[cmd.Name()] != "" && !f.erases {
				if err := recordOperator(cmd.Context(), f.record, f.data, historyKinds[cmd.Name()], args[0]); err != nil {
					return err
				}
			}
			return run(cmd.Context(), args)
		}
		cmd.Example = example("user", cmd, exampleArgs)
		if historyKinds[cmd.Name()] != "" {
			cmd.Flags().StringVar(&f.record, "record", "", recordUsage)
		}
		user.AddCommand(cmd)
		return cmd
	}
	cli.JSONFlag(add("list", "", "List all accounts", f.list).Flags(), &f.json)
	cli.JSONFlag(add("devices NAME", "ada", "List the devices on which a user is signed in", f.devices).Flags(),
		&f.json)
	logout := add("logout NAME [ID]", "ada", "Sign a user out of one or all devices without changing the password",
		f.logout)
	cli.JSONFlag(logout.Flags(), &f.json)
	logout.Flags().StringVar(&f.record, "record", "", recordUsage)
	rescue := add("rescue NAME", "ada --expires 15m", "Create a one-time sign-in link that bypasses SSO and 2FA",
		f.rescue)
	rescue.Long = rescueHelp
	cli.JSONFlag(rescue.Flags(), &f.json)
	rescue.Flags().Var(&f.rescueLifetime, "expires", "how long the link is valid, up to 1d")
	add("unlink NAME", "ada", "Unlink an account from its SSO identity and sign it out everywhere", f.unlink)
	add("remove-email NAME", "ada", "Remove a user's email address and cancel the links sent to it",
		func(ctx context.Context, args []string) error {
			return f.printState(cli.Operate(ctx, f.data, chat.RemoveEmail{Name: args[0]}), args[0], "has no email address")
		})
	reset := add("reset NAME", "ada --expires 2h", "Create a one-time password reset link", f.reset)
	cli.JSONFlag(reset.Flags(), &f.json)
	reset.Flags().Var(overview.ResetFlag{Lifetime: &f.resetLifetime}, "expires",
		"how long the link is valid, such as 2h; up to 7d, or 30d for an unclaimed imported account")
	passwd := add("passwd NAME", "ada",
		"Set a password from a prompt or standard input and sign the user out everywhere", f.passwd)
	factors := add("reset-factors NAME", "ada", "Reset a user's 2FA and sign them out everywhere", f.resetFactors)
	factors.Long = overview.ResetFactorsHelp
	factors.Flags().StringVar(&f.record, "record", "", recordUsage)
	for _, cmd := range []*cobra.Command{passwd, logout, factors} {
		addHoldFlag(cmd, io, &f.data)
	}
	role := add("role NAME admin|member|guest",
		"ada admin", "Make a user an administrator, a member or a guest", f.role)
	role.Flags().StringVar(&f.record, "record", "", recordUsage)
	add("suspend NAME", "eve", "Sign a user out everywhere and block new sign-ins",
		func(ctx context.Context, args []string) error {
			return f.applyChange(ctx, chat.Suspend{Name: args[0]}, departure.Suspension, args[0],
				"is suspended, and logged out everywhere")
		})
	add("resume NAME", "eve", "Allow a suspended user to sign in again", func(
		ctx context.Context, args []string,
	) error {
		return f.printState(cli.Operate(ctx, f.data, chat.Resume{Name: args[0]}), args[0], "can log in")
	})
	offboard := add("offboard NAME", "", "Suspend a departing user and transfer or revoke what they own", f.offboard)
	offboard.Long = departure.Help
	offboard.Example = "  parleyd user offboard lea --dry-run --data DIR\n  parleyd user offboard lea --to anna --data DIR"
	f.offboardOptions.AddFlags(offboard.Flags(), "transfer rooms and webhooks to `NAME`")
	cli.JSONFlag(offboard.Flags(), &f.json)
	offboard.Flags().StringVar(&f.record, "record", "", recordUsage)
	del := add("delete NAME", "eve", "Delete an account and optionally erase its messages", f.delete)
	del.Long = `Delete an account and free its name. The account's messages are kept by default.

Pass --erase to also erase its messages, reactions and files, even if the account has already been
deleted. Erasure cannot be undone, so you are asked to retype the name. In a script, pass the name
with --confirm; --yes is not enough.`
	del.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt")
	del.Flags().BoolVar(&f.erases, "erase", false, "also erase the account's messages, reactions and files")
	del.Flags().StringVar(&f.confirmed, "confirm", "", "with --erase: "+confirmUsage)
	del.Flags().BoolVar(&f.deleted, "deleted", false,
		"with --erase: select the most recently deleted, unerased account called NAME, even if the name has been reused")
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
		_, err = fmt.Fprintln(f.io.Out, name, cli.Reword(f.io.Out, state))
	}
	return err
}

func (f *userFlags) list(ctx context.Context, _ []string) error {
	accounts := []chat.Account{}
	for a, err := range realnet.ReadAccounts(ctx, f.data, "") {
		if err != nil {
			return cli.ExplainCallError(ctx, f.data, err)
		}
		accounts = append(accounts, a)
	}
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "accounts": accounts})
	}
	onScreen := cli.OnScreen(f.io)
	t := tabwriter.NewWriter(f.io.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NAME\tROLE\tSTATE\tDEVICES\tQUEUED\tREMARK")
	for _, a := range accounts {
		remark := overview.Remark(a, cli.Size(a.FileBytes).Rounded(), onScreen)
		if onScreen && a.Email != "" {
			remark = strings.TrimSuffix(a.Email+", "+remark, ", ")
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%d\t%d\t%s\n",
			a.Name, overview.Role(a), overview.State(a), a.Devices, a.Queued, remark)
	}
	return t.Flush()
}

// find looks up an account by name. The result has UID 0 if there is no such account.
func (f *userFlags) find(ctx context.Context, name string) (chat.Account, error) {
	for a, err := range realnet.ReadAccounts(ctx, f.data, strings.ToValidUTF8(name, "?")) {
		if err != nil || !strings.EqualFold(a.Name, name) {
			return chat.Account{}, cli.ExplainCallError(ctx, f.data, err)
		}
		return a, nil // the list starts at name, so only its first entry can match
	}
	return chat.Account{}, nil
}

func (f *userFlags) passwd(ctx context.Context, args []string) error {
	account, err := f.find(ctx, args[0])
	if account.UID == 0 { // fail before prompting for a password
		return cmp.Or(err, cli.ExplainRefused(&realnet.RefusedError{Code: chat.NoSuchUser}))
	}
	password, err := cli.NewPassword(ctx, f.io, args[0])
	if err != nil {
		return err
	}
	before, _ := readInvites(ctx, f.data) // optional: used only for a note
	err = cli.AskServer(ctx, f.data, func(ctx context.Context) error {
		return realnet.ResetPassword(ctx, f.data, args[0], password)
	})
	if err == nil && account.Admin {
		f.warnOfInvites(ctx, account.Name, before)
	}
	if err == nil && account.Email != "" {
		fmt.Fprintf(f.io.Err, "parleyd: also removed the address %s, in case someone else added it\n", account.Email)
	}
	return f.printState(err, args[0], "has the new password, and is logged out everywhere")
}

// warnOfInvites lists the invites that were revoked when their creator's password was reset. It also warns about any
// that remain valid, as they do below feature level 7.
func (f *userFlags) warnOfInvites(ctx context.Context, name string, before []chat.OpenInvite) {
	open, err := readInvites(ctx, f.data)
	if err != nil { // the password has been set regardless
		return
	}
	for _, text := range invites.EndedWithPassword(name, before, open) {
		fmt.Fprintln(f.io.Err, "parleyd:", text)
	}
	if slices.ContainsFunc(open, func(v chat.OpenInvite) bool { return v.By == name }) {
		fmt.Fprintf(f.io.Err,
			"parleyd: warning: the invites of %s stay open, because feature level 7 waits for parleyd upgrade. "+
				"To end them: %s\n", name, cli.DirOf(f.data).Command("parleyd user role "+name+" member"))
	}
}

func (f *userFlags) role(ctx context.Context, args []string) error {
	if !overview.IsRole(args[1]) {
		return cli.Usage("it is parleyd user role NAME admin|member|guest --data DIR")
	}
	if args[1] == "admin" {
		if err := f.confirmReusedName(ctx, args[0]); err != nil {
			return err
		}
	}
	set := chat.SetRole{Name: args[0], Admin: args[1] == "admin", Guest: args[1] == "guest"}
	if err := recordCall(ctx, f.record, f.data, transcribe.Command(set)); err != nil {
		return err
	}
	if set.Admin {
		return f.promoteToAdmin(ctx, set)
	}
	err := f.applyChange(ctx, set, departure.Demotion, args[0], "has the role "+args[1])
	if err == nil && set.Guest {
		cli.Note(f.io.Err, overview.GuestNote(args[0]))
	}
	return err
}

// promoteToAdmin makes a user an administrator. Below feature level Upkeep, the cluster doesn't resend open warnings to
// a new administrator, so the operator is asked to pass them on.
func (f *userFlags) promoteToAdmin(ctx context.Context, set chat.SetRole) error {
	if err := f.printState(cli.Operate(ctx, f.data, set), set.Name, "has the role admin"); err != nil {
		return err
	}
	own := status.AskOwn(ctx, f.data)
	if open := len(own.GetToldWarnings()); open > 0 && own.GetLevel() < uint32(chat.Upkeep) {
		fmt.Fprintf(f.io.Err,
			"parleyd: the cluster has %s, which it does not repeat for a new administrator. Tell %s what this shows: %s\n",
			overview.Count(open, "open warning"), set.Name, f.commandHint("status"))
	}
	return nil
}

// confirmReusedName warns if name previously belonged to a deleted account. At a terminal, it also asks for
// confirmation.
func (f *userFlags) confirmReusedName(ctx context.Context, name string) error {
	meant, err := f.find(ctx, name)
	if err != nil || meant.Recreated == 0 || meant.Admin {
		return err
	}
	f.warnOfReusedName(meant.Name, meant.Recreated)
	if _, typed := cli.TerminalOf(f.io); !typed || !cli.OnScreen(f.io) {
		return nil
	}
	answer, err := cli.PromptLine(ctx, f.io, "Make the new account an administrator? (y/n) ", false)
	if answer = strings.ToLower(strings.TrimSpace(answer)); err != nil || (answer != "y" && answer != "yes") {
		return cmp.Or(err, errors.New("not confirmed: nothing was changed"))
	}
	if present, err := f.find(ctx, name); present.UID != meant.UID {
		return cmp.Or(err, fmt.Errorf("%s was deleted meanwhile: nothing was changed", meant.Name))
	}
	return nil
}

func (f *userFlags) warnOfReusedName(name string, deletedMs int64) {
	fmt.Fprintf(f.io.Err, "parleyd: %s is a new account: an earlier one of that name was deleted on %s\n",
		name, time.UnixMilli(deletedMs).Format(time.DateOnly))
}

func (f *userFlags) delete(ctx context.Context, args []string) error {
	if f.erases {
		return f.erase(ctx, args[0])
	}
	if f.deleted || f.confirmed != "" {
		return cli.Usage("--confirm and --deleted need --erase: nothing was changed")
	}
	account, err := f.find(ctx, args[0])
	if account.UID != 0 {
		f.printNotes(f.consequenceNotes(ctx, args[0], departure.Deletion))
	}
	if account.UID != 0 && !f.yes {
		err = confirmDeletion(ctx, f.io, args[0])
	}
	if err != nil {
		return err
	}
	return f.printState(cli.Operate(ctx, f.data, chat.DeleteUser{Name: args[0], UID: account.UID}), args[0], "is deleted")
}

func confirmDeletion(ctx context.Context, io cli.Stdio, name string) error {
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage, errors.New("deleting an account cannot be undone"),
			"add --yes to confirm. For a reversible alternative, use parleyd user suspend NAME")
	}
	answer, err := cli.PromptLine(ctx, io, "This cannot be undone. Type the name to delete "+name+": ", false)
	if err == nil && !strings.EqualFold(strings.TrimSpace(answer), name) {
		err = errors.New("that is not the name: nothing was changed")
	}
	return err
}
