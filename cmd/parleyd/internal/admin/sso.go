package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/terminal/overview"
	"parley/realnet/operator"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// ssoFlags holds the flags that the parleyd sso commands share.
type ssoFlags struct {
	io                    cli.Stdio
	data                  string
	json, yes, resetLinks bool
}

// SSOCommand returns the parleyd sso command.
func SSOCommand(io cli.Stdio) *cobra.Command {
	f := &ssoFlags{io: io}
	sso := &cobra.Command{
		Use: "sso --data DIR", Short: "Show or configure single sign-on (SSO)", Args: cli.NoArgs,
		Long: `Show the OpenID Connect provider used for single sign-on (SSO), such as Google, Entra or Keycloak.
For setup instructions, see docs/admin/sso.md.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.show(cmd.Context()) },
	}
	var removal bool
	test := &cobra.Command{
		Use: "test --data DIR", Short: "Test an SSO sign-in and show whether its claims grant access", Args: cli.NoArgs,
		Long: `Test SSO without creating or changing an account. The command prints a URL. Open it in any browser,
sign in, and paste the URL that you are redirected to. The server in DIR then validates the sign-in,
shows its claims, refreshes it once, and tries an invalid token. The exit code is 1 unless the user
would be granted access.

With --removal, sign in as a test user. The command then waits while you remove that user at the
provider, and also exits with 1 if Parley would not detect the removal.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.test(cmd.Context(), removal) },
	}
	test.Flags().BoolVar(&removal, "removal", false, "also check that Parley detects the removal of a test user")
	off := &cobra.Command{
		Use: "off --data DIR", Short: "Turn off SSO", Args: cli.NoArgs,
		Long: `Turn off SSO. The command first lists the users who have no other authentication method, and then
prints a password reset link for each. Nobody is signed out.

If you configure the same issuer again later, accounts remain linked unless they have set a password
in the meantime.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.disable(cmd.Context()) },
	}
	off.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt")
	off.Flags().BoolVar(&f.resetLinks, "reset-links", false,
		"print new reset links even if SSO is already off")
	cli.DataFlag(sso.PersistentFlags(), &f.data, cli.RunningServer)
	cli.JSONFlag(sso.Flags(), &f.json)
	sso.AddCommand(newSSOSet(f), test, off)
	return sso
}

func askProvider(ctx context.Context, data string, request *wire.ProviderRequest) (*wire.ProviderReply, error) {
	if data == "" {
		return nil, cli.ErrNoData
	}
	reply, err := operator.QuerySSO(ctx, data, request)
	if reply.GetProblem() != "" {
		return reply, cli.Fail(cli.ExitNo, errors.New(reply.GetProblem()),
			"nothing was changed. For common causes, see docs/admin/sso.md")
	}
	return reply, cli.ExplainCallError(ctx, data, err)
}

// readProvider returns the current identity provider, and the users who have no other authentication method.
func readProvider(ctx context.Context, data string) (p chat.Provider, lockedOut []string, err error) {
	reply, err := askProvider(ctx, data, &wire.ProviderRequest{})
	if err != nil {
		return p, nil, err
	}
	cmd, err := chat.DecodeCommand(reply.GetProvider())
	set, _ := cmd.(chat.SetProvider)
	return set.Provider, reply.GetLockedOut(), err
}

const ssoIsOff = "SSO is off"

func refreshInterval(p chat.Provider) string { return shortDuration(time.Duration(p.RefreshNs())) }

// shortDuration formats d without trailing zero units, such as 1h instead of 1h0m0s.
func shortDuration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

func (f *ssoFlags) show(ctx context.Context) error {
	p, _, err := readProvider(ctx, f.data)
	o := openid.OptionsOf(p)
	switch claim := cmp.Or(o.GroupsClaim, "groups"); {
	case err != nil:
	case f.json:
		err = json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "issuer": p.Issuer, "client_id": p.ClientID,
			"name": p.Name, "url": o.Page,
			"domains": append([]string{}, p.Domains...), "groups": append([]string{}, p.Groups...),
			"everybody": p.Everybody, "groups_claim": claim,
			"scopes": append([]string{}, o.Scopes...), "refresh_every_ms": time.Duration(p.RefreshNs()).Milliseconds()})
	case p.Issuer == "":
		_, err = fmt.Fprintln(f.io.Out, ssoIsOff)
	default:
		_, err = fmt.Fprintf(f.io.Out,
			"issuer:        %s\nclient ID:     %s\nredirect URI:  %s\nlogout URI:    %s\nadmits:        %s\nchecked every: %v\n",
			p.Issuer, p.ClientID, o.Page+openid.RedirectPath, o.Page+openid.LogoutPath, describeAdmission(p, claim),
			refreshInterval(p))
	}
	return err
}

func describeAdmission(p chat.Provider, groupsClaim string) string {
	if p.Everybody {
		return "anyone who can sign in at the provider"
	}
	text := "people with an invite"
	if len(p.Domains) > 0 {
		text += "; the domain " + strings.Join(p.Domains, " or ")
	}
	if len(p.Groups) > 0 {
		text += "; " + strings.Join(p.Groups, " or ") + " in the claim " + groupsClaim
	}
	return text
}

func (f *ssoFlags) disable(ctx context.Context) error {
	p, lockedOut, err := readProvider(ctx, f.data)
	if err != nil {
		return err
	}
	if p.Issuer != "" {
		if err := f.printRemovedUsers(ctx); err != nil {
			return err
		}
		if err := f.warnOfPasswords(ctx); err != nil {
			return err
		}
		if err := f.confirmLockOut(
			ctx, p, lockedOut,
			"to continue and print a password reset link for each user, run parleyd sso off --yes",
		); err != nil {
			return err
		}
		if err := cli.SubmitOperatorCommand(ctx, f.data, chat.SetProvider{}); err != nil {
			return err
		}
	}
	cli.Note(f.io.Err, ssoIsOff+cli.Either(p.Issuer == "" && len(lockedOut) == 0, "",
		". Users who are suspended or were signed out by the provider don't get a reset link."))
	// Read the list again, because users may have signed in while the prompt was waiting.
	if _, lockedOut, err = readProvider(ctx, f.data); err != nil || len(lockedOut) == 0 {
		return err
	}
	if p.Issuer == "" && !f.resetLinks { // new links would replace those that were already handed out
		cli.Note(f.io.Err, "To create reset links for users who can no longer sign in: "+
			cli.DirOf(f.data).Command("parleyd sso off --reset-links"))
		return nil
	}
	return f.printResetLinks(ctx, lockedOut, openid.OptionsOf(p).Page)
}

// printRemovedUsers lists the users whom the identity provider has signed out. They get no reset link, because they may
// have left the company. The operator needs the list because a mistyped access rule has the same effect.
func (f *ssoFlags) printRemovedUsers(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	var names []string
	for a, err := range operator.ReadAccounts(ctx, f.data, "") {
		if err != nil {
			return cli.ExplainCallError(ctx, f.data, err)
		}
		if a.Removed && !a.Suspended {
			names = append(names, a.Name)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(f.io.Err,
			"These users were signed out by the provider, so they get no reset link: %s\nIf any of them still needs access, run this afterwards: %s\n",
			strings.Join(names, ", "), cli.DirOf(f.data).Command("parleyd user reset NAME"))
	}
	return nil
}

// confirmLockOut lists the users who can sign in only through the given identity provider, and returns an error unless
// the operator confirms.
func (f *ssoFlags) confirmLockOut(ctx context.Context, p chat.Provider, lockedOut []string, hint string) error {
	if len(lockedOut) == 0 {
		return nil
	}
	fmt.Fprintf(f.io.Err, "Without %s, these users stay signed in, but cannot sign in again: %s\n",
		p.Issuer, strings.Join(lockedOut, ", "))
	if f.yes || f.askYesNo(ctx, "Continue?") {
		return nil
	}
	return cli.Fail(cli.ExitUsage, errors.New("this change requires confirmation; nothing was changed"), hint)
}

// askYesNo asks a yes/no question at the terminal. It returns false if standard input is not a terminal.
func (f *ssoFlags) askYesNo(ctx context.Context, question string) bool {
	if _, typed := cli.TerminalOf(f.io); !typed {
		return false
	}
	answer, _ := cli.PromptLine(ctx, f.io, question+" [y/N] ", false)
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

func (f *ssoFlags) printResetLinks(ctx context.Context, names []string, page string) error {
	link, err := linkFormatter(ctx, f.data, page)
	if err != nil {
		return err
	}
	fmt.Fprintf(f.io.Err,
		"Each link works once and expires in %v. Share it privately, because anyone who has it can take over the account.\n",
		cli.FormatDuration(time.Duration(overview.DefaultResetLifetime)))
	for _, name := range names {
		code, create := trust.NewReset(name, time.Duration(overview.DefaultResetLifetime))
		switch err = cli.SubmitOperatorCommand(ctx, f.data, create); {
		case cli.RejectionCode(err) != chat.OK:
			_, err = fmt.Fprintf(f.io.Err, "parleyd: cannot create a link for %s: %v\n", name, err)
		case err == nil:
			_, err = fmt.Fprintf(f.io.Out, "%s\t%s\n", name, link(name, code))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
