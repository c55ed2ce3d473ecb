package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	hub "parley/core/feed"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

func signupCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	c := cluster.Login{Signup: true}
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Create an account and sign in. A username can contain up to 32 ASCII letters,
digits, '.', '_' and '-'.

At a terminal, you can pass your full name instead, in any writing system. It
becomes your display name, and signup suggests a username.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			c.Name = list[0]
			return logIn(cmd.Context(), a, c, pw)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().StringVar(&c.Label, "label", "", "`TEXT` that identifies this device in your device list (default: the hostname)")
	return cmd
}

func loginCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	var c cluster.Login
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Sign in to an existing account. NAME is your account name or your confirmed email
address. If the account uses two-factor authentication (2FA), you are also
prompted for a code. Bots use their token as the password.

With --browser, you do not need NAME. The command prints a URL and a code: open
the URL, sign in and enter the code to approve this terminal. If your team uses
SSO or passkeys, this is the default when you omit NAME.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) == 0 && !c.Browser && pw.flag()+c.Code == "" {
				server, _ := a.AnyServer(cmd.Context()) // if none answers, the error below asks for a name
				c.Browser = cluster.OffersBrowser(server.Policy)
			}
			if len(list) == 0 && !c.Browser {
				return &problem.Error{Exit: exit.Usage, Text: "missing argument NAME\nusage: parley login NAME", Hint: helpHint(cmd)}
			}
			c.Name = strings.Join(list, "")
			return logIn(cmd.Context(), a, c, pw)
		},
	}
	proofFlags(cmd, &c.Proof)
	pw.flags(cmd.Flags())
	cmd.Flags().StringVar(&c.Label, "label", "", "`TEXT` that identifies this device in your device list (default: the hostname)")
	cmd.Flags().BoolVar(&c.Takeover, "takeover", false,
		"sign out another device that is using the account; at the device limit, sign out the least recently used device")
	return cmd
}

// logIn is signup, login and reset.
func logIn(ctx context.Context, a *app.App, c cluster.Login, pw *passwords) error {
	c, err := checkLoginName(a, c, pw)
	if err != nil {
		return err
	}
	s, err := cluster.Open(a)
	if err != nil {
		return err
	}
	defer s.Close()
	if d := s.Profile.Device; d.Known() && !d.Over && !c.IsFor(d.Account) {
		_, _, err := s.PrepareLogin(ctx, c)
		return err
	}
	if err := s.ConfirmKey(ctx, c, pw.flag()); err != nil {
		return err
	}
	if c.DisplayName != "" {
		if c.Name, err = chooseAccountName(ctx, a, c); err != nil {
			return err
		}
	}
	if c.Password, err = loginPassword(ctx, s, &c, pw); err != nil {
		return err
	}
	var reply replica.Reply
	err = withCodes(ctx, s, &c, func() (err error) {
		reply, err = logInOrRename(ctx, s, &c)
		return err
	})
	if p := (*problem.Error)(nil); errors.As(err, &p) && p.Code == "E_LOGGED_IN_ELSEWHERE" {
		p.Hint = strings.Replace(p.Hint, " --takeover", " --takeover"+pw.flag(), 1) + ". " + linemode.OneDevice
	} else if p != nil && p.Code == "E_TOO_MANY_DEVICES" && !c.Takeover {
		p.Hint = "run parley login " + c.Name + " --takeover" + pw.flag() + " to sign out the least recently used device, or " + p.Hint
	}
	if err != nil {
		return err
	}
	state, text := "logged in", "Login successful!"
	if c.Signup {
		state, text = "signed up", "Signup successful!"
	} else if c.Claims {
		text = "Welcome, " + safe.Text(c.Name) + ". Your password is set and you are signed in."
	} else if c.Reset {
		text = render.ResetDone
	}
	queued := reply.Result.Queued
	if a.Settings.JSON {
		me := chat.Identity{UID: reply.Result.UID, Cursor: reply.Result.Cursor, Queued: queued}
		if n, _, err := countWaiting(ctx, s, me); err == nil { // logged in is logged in
			queued = n
		}
	}
	a.ShowDone(s.AccountObject(state, queued), text)
	if c.Enrolment != nil {
		fmt.Fprintf(a.Stderr, "%s\n%s\n", render.RecoveryNote, strings.Join(c.Enrolment.Recovery, "\n"))
	}
	if c.Name == "" {
		a.Note("signed in as %s", safe.Text(s.Profile.Device.Account))
	}
	s.TellUnsent()
	if c.Signup && c.Invite != nil && !a.Settings.JSON { // only an invite makes a new account a guest
		noteAll(s, guestNotes(ctx, s))
		noteAll(s, firstRunNotes(ctx, s))
	}
	if c.Claims || (c.Signup && c.Invite != nil) || c.OwnEmail != "" {
		answerEmailOffer(ctx, s, c.OwnEmail)
	}
	if c.Reset && !c.Claims {
		return reviewAfterReset(ctx, s, reply.Stopped)
	}
	return nil
}

// firstRunNotes tells the administrator of a team that has no name yet what to do next.
func firstRunNotes(ctx context.Context, s *cluster.Session) []string {
	if !s.App.CanAsk() {
		return nil
	}
	me, _ := s.Identity(ctx) // on failure, give no advice
	if policy, err := s.Policy(ctx); err != nil || !me.Admin || policy.TeamName != "" {
		return nil
	}
	return []string{"You are an administrator. Name your team with " + s.Complete("parley settings team-name NAME") +
		", and invite a colleague with " + s.Complete("parley invite") + "."}
}

func loginPassword(ctx context.Context, s *cluster.Session, c *cluster.Login, pw *passwords) (string, error) {
	switch {
	case c.Rescue:
		return "", nil
	case c.Claims:
		return pw.ifNeeded(ctx, s, "Choose a password for "+c.Name+": ", true)
	case c.Reset:
		return pw.ifNeeded(ctx, s, "New password for "+c.Name+": ", true)
	case c.Signup:
		return pw.ifNeeded(ctx, s, "Password: ", true)
	}
	return pw.orBrowser(ctx, s, &c.Proof)
}

func logoutCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			was := s.AccountObject("logged out", 0)
			if err := s.Logout(cmd.Context()); err != nil {
				return err
			}
			a.ShowDone(was, "Logout successful!")
			return nil
		},
	}
}

func whoamiCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			me, err := s.Identity(cmd.Context())
			if err != nil {
				return err
			}
			waiting, more, err := countWaiting(cmd.Context(), s, me)
			if err != nil {
				return err
			}
			out := s.AccountObject("", waiting)
			out.Name, out.UID, out.Label = me.Name, uint64(me.UID), me.Label
			if me.Admin {
				out.Role = "admin"
			} else if me.Guest {
				out.Role = "guest"
			}
			out.Bot = me.Bot
			remind(s, me)
			return a.Show(out, describeIdentity(me, waiting, more))
		},
	}
}

// countWaiting counts what others sent and this device has not received. Its feed has one's own messages as well, so it is looked
// at, and nothing in it is acknowledged. A server shows so many events ahead; if there are more, all those count: "up to".
func countWaiting(ctx context.Context, s *cluster.Session, me chat.Identity) (n uint64, upTo string, err error) {
	if me.Queued == 0 {
		return 0, "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Timeout)
	defer cancel()
	f, err := s.Link.Watch(ctx, client.WatchFrom{After: me.Cursor, Level: chat.NewestLevel})
	if err != nil {
		return 0, "", err
	}
	defer f.Close()
	if n = me.Queued; n > hub.Window {
		upTo = "up to "
	}
	for range min(me.Queued, hub.Window) {
		p, err := f.Next(ctx)
		if err != nil {
			return 0, "", err
		}
		switch m := p.Message; {
		case p.Event.Kind == chat.CatchUpEvent && p.Room != "":
			n, upTo = n+p.Event.To-p.Event.From, "up to "
		case m == nil, p.Event.Kind == chat.EditEvent, m.Author == me.UID && (p.Room != "" || p.Members[0] != p.Members[1]):
			n-- // nobody sent it, or it is one's own: so is what a direct catch-up names
		}
	}
	return n, upTo, nil
}

// isLinked says that the account is known to use the company's sign-in.
func isLinked(ctx context.Context, s *cluster.Session, policy client.ServerPolicy) bool {
	if policy.SignInPage == "" {
		return false
	}
	me, _ := s.Identity(ctx) // what follows meets the same error
	return me.Linked
}

func deleteCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	var yes, erase bool
	var proof cluster.Proof
	var name string
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Permanently delete your account. Your messages are kept by default.

Pass --erase to also erase your profile, messages, reactions and files for
everyone. You must type your username to confirm this, or pass it with --confirm
in a script. SSO accounts have no password, so you confirm the deletion in a
browser. If your account uses 2FA, you may also need a code.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if name != "" && !erase {
				return problem.Usage("--confirm requires --erase")
			}
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			if erase {
				_, err = confirmed(cmd.Context(), s, planOwnErasure, cluster.Consent{Name: name})
			} else if noteAll(s, consequences(cmd.Context(), s, s.Profile.Device.Account, departure.Deletion)); !yes {
				err = confirmDelete(s)
			}
			if err != nil {
				return err
			}
			return deleteOwnAccount(cmd.Context(), s, pw, erase, proof)
		},
	}
	proofFlags(cmd, &proof)
	pw.flags(cmd.Flags())
	cmd.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt; with --erase, use --confirm instead")
	cmd.Flags().BoolVar(&erase, "erase", false, "also erase your profile, messages, reactions and files")
	cmd.Flags().StringVar(&name, "confirm", "", "confirm --erase without a prompt by passing your account `NAME`")
	return cmd
}

func deleteOwnAccount(ctx context.Context, s *cluster.Session, pw *passwords, erase bool, proof cluster.Proof) error {
	password, err := pw.orBrowser(ctx, s, &proof)
	if err != nil {
		return err
	}
	was := s.AccountObject("deleted", 0)
	var gone bool
	err = withSecondFactor(ctx, s, password, proof, func() (err error) {
		_, gone, err = s.DeleteAccount(ctx, erase, password, proof.Browser)
		return err
	})
	if err != nil {
		return err
	}
	if erase {
		s.DropAccount(chat.UID(was.UID), nil)
	}
	switch {
	case gone:
		s.ShowDone(was, render.NoUser)
	case erase:
		was.State = "erased"
		s.ShowDone(was, render.AccountErased)
	default:
		s.ShowDone(was, render.AccountDeleted)
	}
	return nil
}

func confirmDelete(s *cluster.Session) error {
	if !s.StdinIsTerminal() {
		return &problem.Error{Exit: exit.Usage, Text: "cannot ask for confirmation without a terminal", Hint: "run parley delete-account --yes to skip the confirmation"}
	}
	fmt.Fprint(s.Stderr, render.AskDelete)
	if answer, _ := s.ReadLine(); answer != "y" {
		return &problem.Error{Exit: exit.No, Text: "account deletion cancelled"}
	}
	return nil
}
