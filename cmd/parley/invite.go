package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/session"
	"parley/realnet"
)

func inviteCommand(a *app) *cobra.Command {
	var uses int
	var admin, noCode bool
	life := realnet.Lifetime(7 * 24 * time.Hour)
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Print an invite for parley join. It holds the servers' addresses and keys, and a secret code that lets
somebody sign up. Only administrators can make one.

Anybody can print one with --no-code. It only says where the cluster is: for your own next device, or
where anybody may sign up.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := openLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.close()
			in, page, err := invitation(cmd.Context(), s)
			if err != nil {
				return err
			}
			if noCode {
				return s.show(jsonInvite{V: 1, T: "invite", Invite: in.String()}, safe(in.String()))
			}
			code, create := realnet.NewInvite(uses, time.Duration(life), admin)
			if _, err := administer(cmd.Context(), s, create, details{}); err != nil {
				return err
			}
			in.Code = code
			s.note("uses: %d, within %v. Pass it on in private; parley join asks for it", uses, life)
			return s.show(jsonInvite{1, "invite", in.Text(page), uses, time.Duration(life).Milliseconds(), admin}, safe(in.Text(page)))
		},
	}
	cmd.Flags().IntVar(&uses, "uses", 1, "`N` people can sign up with it")
	cmd.Flags().Var(&life, "expires", "it ends after this time, such as 12h or 30d")
	cmd.Flags().BoolVar(&admin, "admin", false, "whoever uses it becomes an administrator")
	cmd.Flags().BoolVar(&noCode, "no-code", false, "only addresses and keys")
	for _, flag := range []string{"uses", "expires", "admin"} {
		cmd.MarkFlagsMutuallyExclusive("no-code", flag)
	}
	return cmd
}

// invitation says where the cluster and its page are, as a server tells it.
func invitation(ctx context.Context, s *seat) (in realnet.Invitation, page string, err error) {
	if err := allKnowBlocks(ctx, s); err != nil { // a server without blocks has no TLS either, and an invite demands it
		return in, "", err
	}
	server, err := s.firstOf(ctx, s.link)
	keys := realnet.ClusterKeys{Servers: map[string]realnet.Key{}}
	for _, m := range server.Members {
		keys.Servers[m.Address] = m.Key
	}
	if in = keys.Invitation(nil); err == nil && len(in.Keys) == 0 {
		err = refusal(session.NotApplied, "E_OLDER_SERVER", details{why: errOlder(nodeName(server.Node))})
	}
	return in, server.Page, err
}

func joinCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	var c contact
	var login bool
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Sign up with an invite. The profile remembers the servers and their keys, so no command needs an
address again. Without an argument, join asks for the invite or reads one line of standard input.
That is safer: others on this machine can see a command line.

In a profile that is logged in, an invite without a code replaces addresses and keys, and the login stays.`,
		Example: "  parley join\n  parley join --name bot --password-file FILE < invite.txt",
		RunE: func(cmd *cobra.Command, list []string) error {
			in, err := readInvitation(cmd.Context(), a, list)
			if err != nil {
				return err
			}
			if c.signup = !login; c.signup {
				c.invite = in.Code
			}
			return joinCluster(cmd.Context(), a, in, c, pw)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().StringVar(&c.name, "name", "", "the account's `NAME` (default: ask)")
	cmd.Flags().BoolVar(&login, "login", false, "log in to an account that exists")
	cmd.Flags().StringVar(&c.label, "label", "", "this device's name, shown to other devices: `TEXT` (default: the host's name)")
	return cmd
}

// readInvitation takes the argument, or else the first line that is not empty.
func readInvitation(ctx context.Context, a *app, arguments []string) (in realnet.Invitation, err error) {
	text := strings.Join(arguments, "")
	for err == nil && (text == "" || text == "-") {
		text, err = a.prompt(ctx, "Invite: ")
	}
	if err != nil {
		return in, err
	}
	if chat.IsRoom(text) {
		return in, &problem{exit: exitData, text: text + " is a room, not an invite", hint: "parley room join '" + text + "'"}
	}
	if in, err = realnet.ResolveInvitation(ctx, text); err != nil {
		return in, &problem{exit: exitData, text: err.Error(), hint: "it is the one line that parley invite or parleyd init has printed"}
	}
	return in, nil
}

// joinCluster points the profile at the cluster of an invitation, if that answers, and then signs up or logs in.
func joinCluster(ctx context.Context, a *app, in realnet.Invitation, c contact, pw *passwords) error {
	s, err := openSeat(a)
	if err != nil {
		return err
	}
	defer s.close()
	d := s.profile.device
	loggedIn := d.known() && !d.Over
	switch {
	case loggedIn && (in.Code != nil || c.name != ""):
		return alreadyLoggedIn(d)
	case loggedIn && a.typedAt() && slices.ContainsFunc(in.Keys, func(k realnet.Key) bool { return !a.keyring.Keys().Has(k) }):
		fmt.Fprintf(a.stderr, "This profile is logged in as %q, and does not know all of these servers. They will be shown that login.\n"+
			"For another cluster, use another --profile. ", d.Account)
		if err := a.confirm(ctx, "Has your cluster moved there?"); err != nil {
			return err
		}
	case !loggedIn && c.name == "" && !a.typedAt():
		return &problem{exit: exitUsage, text: "a name is needed, and there is no terminal to ask for it", hint: "parley join --name NAME"}
	}
	if given := a.settings.given; given != "" && given != fromMemory && given != "--server" {
		a.note("%s names servers, too: other commands take those, and not the ones of the invite", given)
	}
	a.settings.servers, a.settings.given, a.settings.insecure = in.Servers, "the invite", false
	a.trust(in.ClusterKeys())
	server, err := a.anyServer(ctx)
	if err != nil {
		return err
	}
	if err := a.keepServers(true, nil); err != nil {
		return fmt.Errorf("remember the servers: %w", err)
	}
	if loggedIn {
		return a.show(s.account("moved", 0), fmt.Sprintf("%s now uses cluster %s at %s.", safe(d.Account), safe(server.Cluster), safe(strings.Join(in.Servers, ", "))))
	}
	for c.name == "" {
		if c.name, err = a.prompt(ctx, "Name: "); err != nil {
			return err
		}
	}
	return logIn(ctx, a, c, pw)
}
