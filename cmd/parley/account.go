package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/core/chat"
	hub "parley/core/feed"
	"parley/realnet"
)

func signupCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	c := contact{signup: true}
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			c.name = list[0]
			return logIn(cmd.Context(), a, c, pw)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().StringVar(&c.label, "label", "", "this device's name, shown to other devices: `TEXT` (default: the host's name)")
	return cmd
}

func loginCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	var c contact
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			c.name = list[0]
			return logIn(cmd.Context(), a, c, pw)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().StringVar(&c.label, "label", "", "this device's name, shown to other devices: `TEXT` (default: the host's name)")
	cmd.Flags().BoolVar(&c.takeover, "takeover", false, "end the login elsewhere")
	return cmd
}

// logIn is signup and login.
func logIn(ctx context.Context, a *app, c contact, pw *passwords) error {
	if !goodName(c.name) {
		return refusal(0, "E_BAD_NAME", details{name: c.name}).local()
	}
	s, err := openSeat(a)
	if err != nil {
		return err
	}
	defer s.close()
	if d := s.profile.device; d.known() && !d.Over && (c.signup || !sameName(d.Account, c.name)) {
		_, _, err := s.unfinished(ctx, c)
		return err
	}
	if err := s.confirmKey(ctx, c, pw.flag()); err != nil {
		return err
	}
	if c.password, err = pw.ifNeeded(ctx, s, "Password: ", c.signup); err != nil {
		return err
	}
	reply, err := s.enter(ctx, c)
	if p := (*problem)(nil); errors.As(err, &p) && p.code == "E_LOGGED_IN_ELSEWHERE" {
		p.hint += ". " + oneDevice
	}
	if err != nil {
		return err
	}
	state, text := "logged in", "Login successful!"
	if c.signup {
		state, text = "signed up", "Signup successful!"
	}
	queued := reply.Result.Queued
	if a.settings.json {
		me := chat.Identity{UID: reply.Result.UID, Cursor: reply.Result.Cursor, Queued: queued}
		if n, _, err := countWaiting(ctx, s, me); err == nil { // logged in is logged in
			queued = n
		}
	}
	a.told(s.account(state, queued), text)
	return nil
}

func logoutCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := openLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.close()
			was := s.account("logged out", 0)
			if err := s.logout(cmd.Context()); err != nil {
				return err
			}
			a.told(was, "Logout successful!")
			return nil
		},
	}
}

func whoamiCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := openLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.close()
			me, err := s.identity(cmd.Context())
			if err != nil {
				return err
			}
			waiting, more, err := countWaiting(cmd.Context(), s, me)
			if err != nil {
				return err
			}
			out := s.account("", waiting)
			out.Name, out.UID, out.Label = me.Name, uint64(me.UID), me.Label
			text := fmt.Sprintf("%s on %q, %s%d not received yet", safe(me.Name), safe(me.Label), more, waiting)
			if me.Admin {
				out.Role, text = "admin", text+", administrator"
			}
			return a.show(out, text)
		},
	}
}

// countWaiting counts what others sent and this device has not received. Its feed has one's own messages as well, so it is looked
// at, and nothing in it is acknowledged. A server shows so many events ahead; if there are more, all those count: "up to".
func countWaiting(ctx context.Context, s *seat, me chat.Identity) (n uint64, upTo string, err error) {
	if me.Queued == 0 {
		return 0, "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.settings.timeout)
	defer cancel()
	f, err := s.link.Watch(ctx, realnet.WatchFrom{After: me.Cursor, Rooms: true})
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

func passwdCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	var closeOthers bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Change the password. --password-stdin and --password-file take two lines: the present password,
then the new one.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := openLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.close()
			return changePassword(cmd.Context(), s, pw, closeOthers)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().BoolVar(&closeOthers, "close-others", false, "log out the account's other devices")
	return cmd
}

func changePassword(ctx context.Context, s *seat, pw *passwords, closeOthers bool) error {
	policy, err := s.policy(ctx)
	if err != nil {
		return err
	}
	if policy.OpenAuth {
		return &problem{exit: exitRefused, text: "this cluster has no passwords"}
	}
	present, err := pw.next(ctx, "Present password: ", false)
	if err != nil {
		return err
	}
	next, err := pw.new(ctx, "New password: ", policy)
	if err != nil {
		return err
	}
	if _, err := s.decide(ctx, chat.Passwd{CloseOthers: closeOthers}, details{}, present, next); err != nil {
		return err
	}
	s.told(s.account("password changed", 0), "Password changed.")
	return nil
}

func deleteCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	var yes bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := openLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.close()
			return deleteOwnAccount(cmd.Context(), s, pw, yes)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return cmd
}

func deleteOwnAccount(ctx context.Context, s *seat, pw *passwords, yes bool) error {
	if !yes {
		if err := confirmDelete(s); err != nil {
			return err
		}
	}
	password, err := pw.ifNeeded(ctx, s, "Password: ", false)
	if err != nil {
		return err
	}
	was := s.account("deleted", 0)
	_, gone, err := s.deleteAccount(ctx, password)
	if err != nil {
		return err
	}
	if gone {
		s.told(was, noUser)
	} else {
		s.told(was, accountDeleted)
	}
	return nil
}

func confirmDelete(s *seat) error {
	if !s.typedAt() {
		return &problem{exit: exitUsage, text: "cannot ask for confirmation without a terminal", hint: "parley delete-account --yes"}
	}
	fmt.Fprint(s.stderr, askDelete)
	if answer, _ := s.line(); answer != "y" {
		return &problem{exit: exitNo, text: "account deletion cancelled"}
	}
	return nil
}
