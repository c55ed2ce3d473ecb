package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
	"parley/realnet/trust"
)

func inviteCommand(a *app.App) *cobra.Command {
	var uses int
	var admin, guest, noCode bool
	var addresses, rooms []string
	life := trust.Lifetime(7 * 24 * time.Hour)
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Create an invite for use with parley join. An invite contains the server
addresses, their keys and a secret sign-up code. Only administrators can create
one. With --guest, the new user sees only the rooms they are added to and the
people in those rooms, but can always write to you. You are told when a guest
signs up.

With --rooms, the new user joins up to 20 rooms. You must be a member of the
private ones, and still be one when the invite is used.

With --email, each address is sent its own single-use invite, and no invite is
printed.

Anyone can use --no-code to print just the connection details. This is useful
for setting up another device, or when sign-up is open to everyone.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if guest && (admin || noCode) {
				return &problem.Error{Exit: exit.Usage, Text: "--guest cannot be combined with --admin or --no-code",
					Hint: helpHint(cmd)}
			}
			roomList := strings.Join(departure.RoomList(rooms), ",")
			if cmd.Flags().Changed("email") {
				if noCode || cmd.Flags().Changed("uses") {
					return problem.Usage("--email cannot be combined with --uses or --no-code")
				}
				invite := chat.MailInvite{LifeNs: int64(life), Admin: admin, Guest: guest, Rooms: roomList}
				list := invites.SplitAddresses(addresses...)
				if len(list) == 0 {
					return problem.Usage("--email requires at least one address")
				}
				return runSingle(cmd.Context(), a, emailInvites(invite, list...))
			}
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			in, page, err := fetchInvitation(cmd.Context(), s)
			if err != nil {
				return err
			}
			if noCode {
				return s.Show(render.InviteJSON{V: 1, T: "invite", Invite: in.String()}, safe.Text(in.String()))
			}
			code, create := trust.NewInvite(uses, time.Duration(life), admin)
			create.Guest = guest
			create.Rooms = roomList
			if _, err := administer(cmd.Context(), s, create, problem.Details{Invite: true}); err != nil {
				return err
			}
			in.Code = code
			s.Note("%s", overview.InviteNote(uses, life))
			if guest && roomList == "" {
				s.Note("Guests start with no rooms unless you pass --rooms. Add them later with parley room invite ROOM NAME.")
			}
			made := render.InviteJSON{V: 1, T: "invite", Invite: in.Text(page), Uses: uses,
				ExpiresMs: time.Duration(life).Milliseconds(), Admin: admin}
			return s.Show(newInviteJSON{made, create.Hash.ID(), guest}, safe.Text(in.Text(page)))
		},
	}
	cmd.Flags().IntVar(&uses, "uses", 1, "allow `N` people to sign up with this invite")
	cmd.Flags().Var(&life, "expires", "how long the invite is valid, such as 12h or 30d")
	cmd.Flags().BoolVar(&admin, "admin", false, "make the invited users administrators")
	cmd.Flags().BoolVar(&guest, "guest", false, "make the invited users guests")
	cmd.Flags().StringSliceVar(&rooms, "rooms", nil, invites.RoomsUsage)
	cmd.Flags().BoolVar(&noCode, "no-code", false, "print only server addresses and keys, with no sign-up code")
	cmd.Flags().StringArrayVar(&addresses, "email", nil, "email invites to these `ADDRESSES`, separated by commas, semicolons or lines")
	for _, flag := range []string{"uses", "expires", "admin", "rooms"} {
		cmd.MarkFlagsMutuallyExclusive("no-code", flag)
	}
	return cmd
}

// newInviteJSON is the JSON output for a new invite, including the ID needed to revoke it.
type newInviteJSON struct {
	render.InviteJSON
	ID    string `json:"id"`
	Guest bool   `json:"guest,omitempty"`
}

// openInviteJSON is the JSON output for an invite that is active, or was just revoked or replaced.
type openInviteJSON struct {
	V     int    `json:"v"`
	T     string `json:"t"`
	State string `json:"state"`
	invites.InviteJSON
}

func listInvitesCommand(a *app.App) *cobra.Command {
	var emailed bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `List all active invites, without their secret codes. Only administrators can use
this command.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listInvites(emailed)) },
	}
	cmd.Flags().BoolVar(&emailed, "emailed", false, invites.EmailedUsage)
	return cmd
}

func revokeInviteCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Revoke an invite, regardless of who created it. Pass an ID from
parley invite list, the address it was emailed to, or the invite itself.
Accounts already created with the invite are not affected. Only administrators
can use this command.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, revokeInvite(list[0]))
		},
	}
}

func resendInviteCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Email an invite again. Pass an ID from parley invite list, or the address. The
invite gets a new link and ID, and is valid for its full lifetime again. The
earlier link stops working. Only administrators can use this command.

To correct a mistyped address, revoke the invite and create another.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, resendInvite(list[0]))
		},
	}
}

func fetchInviteList(ctx context.Context, s *cluster.Session) (list replica.InviteList, _ error) {
	reply, err := s.Query(ctx, replica.ListInvites{}, problem.Details{})
	if err != nil {
		return list, err
	}
	if reply.Invites == nil {
		return list, &problem.Error{Exit: exit.Protocol, Text: "the server's response is missing the list of invites"}
	}
	return *reply.Invites, nil
}

func listInvites(emailed bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := fetchInviteList(ctx, s)
		open := invites.All(list)
		if emailed {
			open = invites.Emailed(list)
		}
		switch {
		case len(open) == 0 && emailed:
			r.Notes = []string{"There are no active emailed invites."}
		case len(open) == 0:
			r.Notes = []string{"There are no open invites."}
		case !s.Settings.JSON && (emailed || s.Painter().HumanReadable):
			for _, line := range invites.Table(open) {
				r.Add(nil, safe.Text(line))
			}
		default:
			for _, v := range open {
				listed := invites.Describe(v)
				r.Add(openInviteJSON{1, "invite", "open", listed}, safe.Text(listed.String()))
			}
		}
		return r, err
	}
}

func noSuchInvite(err error) error {
	return &problem.Error{Exit: exit.NoSuch, Code: string(chat.NoSuchInvite), Text: err.Error(),
		Hint: "run parley invite list to see the open invites"}
}

func revokeInvite(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := fetchInviteList(ctx, s)
		if err != nil {
			return r, err
		}
		meant, err := invites.Find(invites.All(list), name)
		if err != nil {
			return r, noSuchInvite(err)
		}
		for _, v := range meant {
			reply, err := s.SubmitAndWait(ctx, chat.RevokeInvite{Hash: v.Hash}, problem.Details{})
			if err != nil {
				return r, err
			}
			listed := invites.Describe(v)
			r.Pos = uint64(reply.Pos.Index)
			r.Add(openInviteJSON{1, "invite", "revoked", listed}, safe.Text(invites.RevokedMessage(v)))
		}
		return r, nil
	}
}

func resendInvite(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := fetchInviteList(ctx, s)
		if err != nil {
			return r, err
		}
		meant, err := invites.FindEmailed(invites.All(list), name)
		if err != nil {
			return r, noSuchInvite(err)
		}
		for _, v := range meant {
			reply, err := s.SubmitAndWait(ctx, chat.ResendInvite{Hash: v.Hash, Address: v.Address}, problem.Details{})
			if err != nil {
				r.Failed = err
				break
			}
			r.Pos = uint64(reply.Pos.Index)
			r.Add(openInviteJSON{1, "invite", "replaced", invites.Describe(v)}, safe.Text(invites.ResentMessage(v)))
		}
		return r, nil
	}
}

// fetchInvitation asks a server for the cluster's addresses and keys, and for the web app's URL.
func fetchInvitation(ctx context.Context, s *cluster.Session) (in trust.Invitation, page string, err error) {
	server, err := s.AnyServerOf(ctx, s.Link)
	keys := trust.ClusterKeys{Servers: map[string]trust.Key{}}
	for _, m := range server.Members {
		keys.Servers[m.Address] = m.Key
	}
	in = keys.Invitation(nil)
	return in, server.Page, err
}

func joinCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	var c cluster.Login
	var login bool
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Sign up with an invite. Your profile saves the server addresses and keys, so
later commands do not need them.

If you omit INVITE, the command prompts for it or reads it from standard input.
We recommend this, because other users of this machine can see command-line
arguments.

A personal invite lets you claim an imported account: you choose a password and
are then signed in.

If the invite was emailed, you are asked whether its address is your own. If it
is, it becomes your account's address and can reset your password. A script can
answer yes with --confirm-email.

If you are already signed in, an invite without a sign-up code updates the saved
addresses and keys without signing you out.`,

		Annotations: map[string]string{ownServers: "the invite names them"},
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			if cmd.Flags().Changed("confirm-email") {
				if login || c.Browser {
					return problem.Usage("--confirm-email cannot be combined with --login or --browser")
				}
				if c.OwnEmail, err = parseAddress(c.OwnEmail); err != nil {
					return err
				}
			}
			text, err := linkText(cmd.Context(), a, strings.Join(list, ""), "Invite: ")
			if err != nil {
				return err
			}
			if strings.Contains(text, "/reset#") { // personal invites are reset links
				c.Claims = true
				if c.Browser {
					return problem.Usage("--browser cannot be used with a personal invite; open the invite in a browser instead")
				}
				return useResetLink(cmd.Context(), a, text, c, pw)
			}
			in, err := readInvitation(cmd.Context(), text)
			if err != nil {
				return err
			}
			if c.Signup = !login && !c.Browser; c.Signup {
				c.Invite = in.Code
			}
			return joinCluster(cmd.Context(), a, in, c, pw)
		},
	}
	pw.flags(cmd.Flags())
	proofFlags(cmd, &c.Proof)
	cmd.Flags().StringVar(&c.Name, "name", "",
		"account `NAME`; at a terminal, this can be your full name (default: prompt)")
	cmd.Flags().StringVar(&c.OwnEmail, "confirm-email", "",
		"if the invite was emailed to `ADDRESS`, confirm it as your own")
	cmd.Flags().BoolVar(&login, "login", false, "sign in to an existing account")
	cmd.Flags().StringVar(&c.Label, "label", "",
		"`TEXT` that identifies this device in your device list (default: the hostname)")
	return cmd
}

// linkText returns an invite or reset link from the argument, or else from standard input.
func linkText(ctx context.Context, a *app.App, argument, prompt string) (string, error) {
	if argument != "" && argument != "-" {
		return argument, nil
	}
	return a.PromptToken(ctx, prompt)
}

func readInvitation(ctx context.Context, text string) (in trust.Invitation, err error) {
	if chat.IsRoom(text) {
		return in, &problem.Error{Exit: exit.Data, Text: text + " is a room, not an invite",
			Hint: "parley room join " + shell.Word(text)}
	}
	if in, err = trust.ResolveInvitation(ctx, text); err != nil {
		return in, problem.BadLink(err, "paste the whole line printed by parley invite or parleyd init")
	}
	return in, nil
}

// joinCluster checks that the invitation's cluster responds, saves its servers in the profile, and then signs up or
// signs in.
func joinCluster(ctx context.Context, a *app.App, in trust.Invitation, c cluster.Login, pw *passwords) error {
	s, err := cluster.Open(a)
	if err != nil {
		return err
	}
	defer s.Close()
	d := s.Profile.Device
	loggedIn := d.Known() && !d.Over
	switch {
	case loggedIn && (in.Code != nil || c.Name != ""):
		return cluster.AlreadyLoggedIn(d)
	case loggedIn && a.StdinIsTerminal() && slices.ContainsFunc(in.Keys, func(k trust.Key) bool {
		return !a.Keyring.Keys().Has(k)
	}):
		fmt.Fprintf(a.Stderr,
			"This profile is signed in as %q, and some of these servers are new to it. They will receive its credentials.\n"+
				"For another cluster, use another --profile. ", d.Account)
		if err := a.Confirm(ctx, "Has your cluster moved there?"); err != nil {
			return err
		}
	case !loggedIn && c.Name == "" && !c.Browser && !a.StdinIsTerminal():
		return &problem.Error{Exit: exit.Usage, Text: "cannot ask for a name without a terminal",
			Hint: "add --name NAME"}
	}
	if given := a.Settings.ServersFrom; given != "" && given != app.FromLastLogin && given != "--server" {
		a.Note("Other commands will use the servers in %s instead of those in the invite.", given)
	}
	a.Settings.Servers = in.Servers
	a.Settings.Fallbacks = nil
	a.Settings.ServersFrom = "the invite"
	a.Settings.Insecure = false
	a.Trust(in.ClusterKeys())
	server, err := a.AnyServer(ctx)
	if err != nil {
		return problem.InviteUnreachable(err, in.Servers)
	}
	if a.Settings.Record != "" {
		if err := a.StartRecording(ctx); err != nil {
			return err
		}
	}
	if err := a.SaveServers(true, nil); err != nil {
		return fmt.Errorf("remember the servers: %w", err)
	}
	if loggedIn {
		return a.Show(s.AccountObject("moved", 0), fmt.Sprintf("%s now uses cluster %s at %s.",
			safe.Text(d.Account), safe.Text(server.Cluster), safe.Text(strings.Join(in.Servers, ", "))))
	}
	if err := refuseDeadLink(ctx, s, server, c); err != nil {
		return err
	}
	for c.Name == "" && !c.Browser {
		if c.Name, err = a.Prompt(ctx, "Name: "); err != nil {
			return err
		}
	}
	return logIn(ctx, a, c, pw)
}
