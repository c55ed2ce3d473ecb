package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/invites"
	"parley/linearizability/transcribe"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

type inviteFlags struct {
	data, historyFile    string
	emails, rooms        []string
	maxUses              int
	lifetime             trust.Lifetime
	admin, guest, noCode bool
}

// InviteCommand returns the parleyd invite command.
func InviteCommand(io cli.Stdio) *cobra.Command {
	f := inviteFlags{lifetime: trust.Lifetime(7 * 24 * time.Hour)}
	cmd := &cobra.Command{
		Use:   "invite --data DIR",
		Short: "Create an invite for a new user",
		Long: `Create an invite. If the web app uses HTTPS, the invite is a link to open in a browser.
Any invite also works with parley join. It contains a secret sign-up code, so share it privately.
The server in DIR must be running. Administrators can do the same with parley invite.`,
		Example: `  parleyd invite
  parleyd invite --uses 20 --expires 30d
  parleyd invite --guest --rooms=ops,launch
  parleyd invite --email ada@example.com`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("email") && f.data != "" {
				return f.sendEmail(cmd.Context(), io)
			}
			return f.run(cmd.Context(), io)
		},
	}
	fl := cmd.Flags()
	cli.DataFlag(fl, &f.data, cli.AnyServer)
	fl.IntVar(&f.maxUses, "uses", 1, "allow `N` people to sign up with this invite")
	fl.Var(&f.lifetime, "expires", "how long the invite is valid, such as 12h or 30d")
	fl.BoolVar(&f.admin, "admin", false, "make anyone who uses the invite an administrator")
	fl.BoolVar(&f.guest, "guest", false, "invite a guest, who sees only the rooms that they are added to")
	fl.StringSliceVar(&f.rooms, "rooms", nil, invites.RoomsUsage+" (public rooms only)")
	fl.BoolVar(&f.noCode, "no-code", false, "include only addresses and keys, for people who already have an account")
	fl.StringArrayVar(&f.emails, "email", nil,
		"email a single-use invite to each of these `ADDRESSES`, separated by commas, semicolons or lines")
	fl.StringVar(&f.historyFile, "record", "", recordUsage)
	cmd.AddCommand(newInviteServer(io), newInviteList(io), newInviteRevoke(io), newInviteResend(io))
	return cmd
}

func (f *inviteFlags) run(ctx context.Context, io cli.Stdio) error {
	if f.data == "" {
		return cli.ErrNoData
	}
	if f.maxUses < 1 || f.maxUses > chat.MaxInviteUses {
		return cli.Usage("--uses must be between 1 and %d", chat.MaxInviteUses)
	}
	if f.guest && (f.admin || f.noCode) {
		return cli.Usage("--guest cannot be combined with --admin or --no-code")
	}
	if len(f.rooms) > 0 && f.noCode {
		return cli.Usage("--rooms cannot be combined with --no-code")
	}
	keys, err := realnet.ReadKeys(f.data)
	if err != nil {
		return cli.ExplainDataError(f.data, err)
	}
	in := keys.Invitation(nil)
	if len(in.Keys) == 0 {
		return cli.Misconfigured(errors.New("this server has no key yet"),
			"to create one, run: "+cli.DirOf(f.data).StartCommand())
	}

	if !f.noCode {
		code, create := trust.NewInvite(f.maxUses, time.Duration(f.lifetime), f.admin)
		create.Guest = f.guest
		create.Rooms = f.roomList()
		if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(create)); err != nil {
			return err
		}
		if err := f.submit(ctx, create); err != nil {
			return err
		}
		in.Code = code
	}
	text := inviteText(ctx, keys, in)
	if _, err := fmt.Fprintln(io.Out, text); err != nil {
		return err
	}
	if in.Code != nil && cli.OnScreen(io) && !strings.HasPrefix(text, "https://") {
		printLocalLink(ctx, io, f.data, keys, in)
	}
	return nil
}

// printLocalLink prints an invite as a link to the web app of the server in dir, if that is served on loopback.
func printLocalLink(ctx context.Context, io cli.Stdio, dir string, keys trust.ClusterKeys, in trust.Invitation) {
	home, err := serverdir.LoadHome(dir)
	if err != nil { // the invite works without this link
		return
	}
	for _, m := range home.Servers() {
		if m.ID != home.ID {
			continue
		}
		if page := status.FirstWebURL(ctx, keys, []string{m.Address}, "http://", time.Second); page != "" {
			fmt.Fprintf(io.Err, "Paste that into parley join, or open this link in a browser on this machine:\n  %s\n",
				in.Link(page))
		}
	}
}

func (f *inviteFlags) roomList() string { return strings.Join(departure.RoomList(f.rooms), ",") }

// submit creates an invite, and explains what is wrong with its rooms.
func (f *inviteFlags) submit(ctx context.Context, invite chat.Command) error {
	did, err := cli.SubmitOperatorCommandResult(ctx, f.data, invite)
	switch {
	case did.Code == chat.NoSuchRoom:
		return cli.Fail(cli.ExitNo, fmt.Errorf("no public room named %.40q exists; no invite was created", did.Label),
			"an administrator can invite people to their own private rooms with parley invite --rooms=ROOMS")
	case did.Label == chat.InviteRoomsLabel:
		return cli.Usage("an invite can name at most %d rooms", chat.MaxInviteRooms)
	}
	return err
}

// sendEmail sends a single-use invite to each address given with --email. It sends none if an address is invalid.
func (f *inviteFlags) sendEmail(ctx context.Context, io cli.Stdio) error {
	addresses := invites.SplitAddresses(f.emails...)
	for _, address := range addresses {
		if _, err := parseEmail("--email", address); err != nil {
			return err
		}
	}
	switch {
	case len(addresses) == 0:
		return cli.Usage("--email requires at least one address")
	case f.maxUses != 1 || f.noCode || f.historyFile != "":
		return cli.Usage("--email cannot be combined with --uses, --no-code or --record")
	case f.guest && f.admin:
		return cli.Usage("--guest cannot be combined with --admin")
	}
	if err := cli.RequireMail(ctx, f.data); err != nil {
		return err
	}
	// A failure to read these lists only loses the warnings, and sending an invite reports its cause.
	known, _ := readInviteList(ctx, f.data)
	accounts, _ := readAccounts(ctx, f.data)
	for i, address := range addresses {
		invite := chat.MailInvite{Address: address, LifeNs: int64(f.lifetime), Admin: f.admin, Guest: f.guest,
			Rooms: f.roomList()}
		if err := f.submit(ctx, invite); err != nil {
			if i > 0 {
				fmt.Fprintln(io.Err, "Not yet invited:", strings.Join(addresses[i:], ", "))
			}
			return err
		}
		fmt.Fprintf(io.Out, "Sending an invite to %s.\n", address)
		for _, warning := range invites.KnownAddressWarnings(address, accounts, invites.All(known)) {
			fmt.Fprintln(io.Err, warning)
		}
	}
	return nil
}

func newInviteList(io cli.Stdio) *cobra.Command {
	var data string
	var asJSON, emailed bool
	cmd := &cobra.Command{
		Use: "list --data DIR", Short: "List the invites that are still valid", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := readInviteList(cmd.Context(), data)
			if err != nil {
				return err
			}
			open := invites.All(list)
			asTable := !asJSON && (emailed || cli.OnScreen(io))
			if emailed {
				open = invites.Emailed(list)
			}
			switch {
			case asJSON:
			case len(open) == 0 && emailed:
				fmt.Fprintln(io.Err, "There are no active emailed invites.")
			case len(open) == 0:
				fmt.Fprintln(io.Err, "There are no active invites.")
			case asTable:
				_, err := fmt.Fprintln(io.Out, strings.Join(invites.Table(open), "\n"))
				return err
			}
			return printInvites(io, open, asJSON, "invites", func(v chat.OpenInvite) string {
				return invites.Describe(v).String()
			})
		},
	}
	cmd.Flags().BoolVar(&emailed, "emailed", false, invites.EmailedUsage)
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cli.JSONFlag(cmd.Flags(), &asJSON)
	return cmd
}

func newInviteRevoke(io cli.Stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use: "revoke ID --data DIR", Short: "Revoke an invite",
		Long: `Revoke an invite, regardless of who created it. Pass an ID from parleyd invite list, the address it
was emailed to, or the invite itself. Accounts that were created with it are not affected.`,
		Example: "  parleyd invite revoke 3f9a1c2e",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.BadArguments(cmd)
			}
			revoked, err := revokeInvite(cmd.Context(), data, args[0])
			if err != nil {
				return err
			}
			return printInvites(io, revoked, asJSON, "revoked", invites.RevokedMessage)
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cli.JSONFlag(cmd.Flags(), &asJSON)
	return cmd
}

func newInviteResend(io cli.Stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use: "resend ID --data DIR", Short: "Email an invite again",
		Long: `Email an invite again. Pass an ID from parleyd invite list, or the address. The invite gets a new link
and ID, and is valid for its full lifetime again. The earlier link stops working.

To correct a mistyped address, revoke the invite and create another.`,
		Example: "  parleyd invite resend ada@example.com",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usage("invite resend requires one ID or email address")
			}
			replaced, err := resendInvite(cmd.Context(), data, args[0])
			if err != nil {
				return err
			}
			return printInvites(io, replaced, asJSON, "replaced", invites.ResentMessage)
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cli.JSONFlag(cmd.Flags(), &asJSON)
	return cmd
}

func readInvites(ctx context.Context, data string) ([]chat.OpenInvite, error) {
	list, err := readInviteList(ctx, data)
	return list.Open, err
}

func readInviteList(ctx context.Context, data string) (list replica.InviteList, err error) {
	if data == "" {
		return list, cli.ErrNoData
	}
	err = cli.AskServer(ctx, data, func(ctx context.Context) error {
		list, err = operator.ReadInviteList(ctx, data)
		return err
	})
	return list, err
}

func resendInvite(ctx context.Context, data, name string) ([]chat.OpenInvite, error) {
	list, err := readInviteList(ctx, data)
	if err != nil {
		return nil, err
	}
	meant, err := invites.FindEmailed(invites.All(list), name)
	if err != nil {
		return nil, cli.Fail(cli.ExitNo, err, "to see the emailed invites, run parleyd invite list --emailed")
	}
	if err := cli.RequireMail(ctx, data); err != nil {
		return nil, err
	}
	for _, v := range meant {
		if err := cli.SubmitOperatorCommand(ctx, data, chat.ResendInvite{Hash: v.Hash, Address: v.Address}); err != nil {
			return nil, err
		}
	}
	return meant, nil
}

func revokeInvite(ctx context.Context, data, name string) ([]chat.OpenInvite, error) {
	list, err := readInviteList(ctx, data)
	if err != nil {
		return nil, err
	}
	meant, err := invites.Find(invites.All(list), name)
	if err != nil {
		return nil, cli.Fail(cli.ExitNo, err, "to see the active invites, run parleyd invite list")
	}
	for _, v := range meant {
		if err := cli.SubmitOperatorCommand(ctx, data, chat.RevokeInvite{Hash: v.Hash}); err != nil {
			return nil, err
		}
	}
	return meant, nil
}

// printInvites prints one line per invite. With asJSON, it prints one object that lists the invites under key.
func printInvites(
	io cli.Stdio, open []chat.OpenInvite, asJSON bool, key string, line func(chat.OpenInvite) string,
) error {
	list := []invites.InviteJSON{}
	lines := ""
	for _, v := range open {
		list = append(list, invites.Describe(v))
		lines += line(v) + "\n"
	}
	if asJSON {
		return json.NewEncoder(io.Out).Encode(map[string]any{"v": 1, key: list})
	}
	_, err := fmt.Fprint(io.Out, lines)
	return err
}

// inviteText formats an invitation for sharing. The result is an HTTPS link if the invitation has a code and a server
// with a known key serves the web app over HTTPS.
func inviteText(ctx context.Context, keys trust.ClusterKeys, in trust.Invitation) string {
	public := cli.Invitation(keys, in.Code)
	if in.Code == nil {
		return public.String()
	}
	return public.Text(status.FirstWebURL(ctx, keys, in.Servers[:len(in.Keys)], "https://", 5*time.Second))
}
