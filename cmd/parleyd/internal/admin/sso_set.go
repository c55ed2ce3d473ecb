package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/auth/secretscope"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// ssoSetFlags holds the flags of parleyd sso set.
type ssoSetFlags struct {
	*ssoFlags
	flags              *pflag.FlagSet
	provider           chat.Provider
	options            openid.Options
	secretFile, scopes string
	refreshEvery       time.Duration
	movedFrom          string
}

func newSSOSet(shared *ssoFlags) *cobra.Command {
	f := &ssoSetFlags{ssoFlags: shared}
	cmd := &cobra.Command{
		Use:   "set --issuer URL --client-id ID --client-secret-file FILE --data DIR",
		Short: "Turn on SSO or change its configuration", Args: cli.NoArgs,
		Long: `Turn on SSO for the whole cluster after checking that the provider works. To change the
configuration later, pass only the flags that change. The client secret is stored only in DIR, so
also run this command with --client-secret-file on every other server.

Unless you allow a domain or group, new users need an invite. A new list of domains or groups
replaces the previous list, and "" clears it.`,
		Example: "  parleyd sso set --issuer https://id.example.com --client-id parley --client-secret-file secret.txt --allow-domain example.com\n" +
			"  parleyd sso set --client-secret-file secret.txt",
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context()) },
	}
	f.flags = cmd.Flags()
	f.flags.StringVar(&f.provider.Issuer, "issuer", "", "the issuer `URL`, exactly as the provider reports it")
	f.flags.StringVar(&f.movedFrom, "moved-from", "",
		"the provider's previous issuer `URL`, to keep accounts linked")
	f.flags.StringVar(&f.provider.ClientID, "client-id", "", "Parley's client `ID` at the provider")
	f.flags.StringVar(&f.secretFile, "client-secret-file", "",
		"read the client secret from `FILE` (- for standard input)")
	f.flags.StringVar(&f.provider.Name, "name", "", "the provider `NAME` to show on the sign-in button")
	f.flags.StringVar(&f.options.Page, "url", "", "the web app's public `URL` (default: as reported by the servers)")
	f.flags.StringSliceVar(&f.provider.Domains, "allow-domain", nil,
		"allow users with a verified email address in `DOMAIN` (repeatable)")
	f.flags.StringArrayVar(&f.provider.Groups, "allow-group", nil, "allow members of `GROUP` (repeatable)")
	f.flags.BoolVar(&f.provider.Everybody, "allow-everybody", false,
		"allow anyone who can sign in at the provider; removing users is more reliable with --allow-group")
	f.flags.StringVar(&f.options.GroupsClaim, "groups-claim", "groups",
		"the `CLAIM` that lists a user's groups, such as roles or realm_access.roles")
	f.flags.StringVar(&f.scopes, "scopes", "",
		"the `LIST` of scopes to request (default: openid, email and profile, plus offline_access and groups if offered)")
	cli.DurationFlag(f.flags, &f.refreshEvery, "refresh-every", time.Hour,
		"how often to recheck each user's access with the provider")
	f.flags.BoolVar(&f.yes, "yes", false,
		"skip the confirmation prompt, even if a new issuer or stricter rules would lock users out")
	return cmd
}

func (f *ssoSetFlags) run(ctx context.Context) error {
	if err := f.normalize(); err != nil {
		return err
	}
	old, lockedOut, err := readProvider(ctx, f.data)
	if err != nil {
		return err
	}
	secret, err := f.readSecret(ctx)
	if err != nil {
		return err
	}
	p, err := f.applyFlags(ctx, old, secret)
	if err != nil {
		return err
	}
	set := chat.SetProvider{Provider: p}
	// Contact the provider only if the client changes, so that other settings can be changed while it is down.
	if changesClient(old, p) {
		if _, err := askProvider(
			ctx, f.data, &wire.ProviderRequest{Check: chat.EncodeCommand(set), Secret: secret},
		); err != nil {
			return err
		}
	}
	if err := f.apply(ctx, old, p, lockedOut); err != nil {
		return err
	}
	// Store the secret last, because a failed command must keep the old one.
	if secret != "" {
		if err := f.storeSecret(secret, p.Issuer); err != nil {
			return fmt.Errorf("the provider is set, but this server has not stored the client secret: %w", err)
		}
	}
	return f.showChange(ctx, old, p, secret != "")
}

func (f *ssoSetFlags) storeSecret(secret, issuer string) error {
	if err := secretscope.For(f.data, openid.SecretFile).Allow(secret, issuer); err != nil {
		return err
	}
	return setup.ReplaceFile(filepath.Join(f.data, openid.SecretFile), []byte(secret+"\n"))
}

// changesClient reports whether next uses a different issuer, client ID or client secret than old.
func changesClient(old, next chat.Provider) bool {
	return next.Issuer != old.Issuer || next.ClientID != old.ClientID ||
		openid.OptionsOf(next).SecretMark != openid.OptionsOf(old).SecretMark
}

// confirmChange asks for confirmation if a new issuer or stricter access rules may lock users out.
func (f *ssoSetFlags) confirmChange(ctx context.Context, old, next chat.Provider, lockedOut []string) error {
	replacesIssuer := old.Issuer != "" && next.Issuer != old.Issuer
	if replacesIssuer {
		return f.confirmLockOut(ctx, old, lockedOut,
			"add --yes to continue. Each user then links their account again, with a link from parleyd user reset NAME")
	}
	mayLockOut := next.Issuer == old.Issuer && len(lockedOut) > 0 && admitsFewerUsers(old, next)
	if !mayLockOut {
		return nil
	}
	fmt.Fprintf(f.io.Err,
		"The new rules may allow fewer users. Anyone who no longer matches is signed out and loses their invites within %s.\n",
		refreshInterval(next))
	if f.yes || f.askYesNo(ctx, "Continue?") {
		return nil
	}
	return cli.Fail(cli.ExitUsage, errors.New("this change requires confirmation; nothing was changed"),
		"a new list replaces the current one, which parleyd sso shows. Add --yes to continue")
}

// showChange prints the new configuration and the operator's remaining steps.
func (f *ssoSetFlags) showChange(ctx context.Context, old, next chat.Provider, storedSecret bool) error {
	if err := f.show(ctx); err != nil {
		return err
	}
	admittedBefore := next.Issuer == old.Issuer && admitsWithoutInvite(old)
	if admitsWithoutInvite(next) && !admittedBefore {
		warnOfSecondAccounts(ctx, f.io.Err, f.data)
	}
	f.warnOfFlags(next)
	if storedSecret {
		fmt.Fprintln(f.io.Err, "\nThis server has stored the client secret.")
	}
	if changesClient(old, next) {
		fmt.Fprintf(f.io.Err, "On each other server, run parleyd sso set --client-secret-file FILE\nThen test it: %s\n",
			cli.DirOf(f.data).Command("parleyd sso test"))
	}
	return nil
}

// admitsFewerUsers reports whether an existing user could pass the old access rules but fail the new ones. If there are
// no rules, all existing users pass.
func admitsFewerUsers(old, next chat.Provider) bool {
	drops := func(old, next []string) bool {
		return slices.ContainsFunc(old, func(s string) bool { return !slices.Contains(next, s) })
	}
	was := openid.OptionsOf(old)
	is := openid.OptionsOf(next)
	hasRules := len(next.Domains)+len(next.Groups) > 0
	hadRules := len(old.Domains)+len(old.Groups) > 0
	dropsRule := drops(old.Domains, next.Domains) || drops(old.Groups, next.Groups)
	readsOtherClaims := (len(old.Groups) > 0 && was.GroupsClaim != is.GroupsClaim) ||
		!slices.Equal(was.Scopes, is.Scopes)
	return hasRules && (!hadRules || dropsRule || readsOtherClaims)
}

// normalize cleans up and validates the flags that can be checked without a server.
func (f *ssoSetFlags) normalize() (err error) {
	pasted := []*string{&f.provider.Issuer, &f.provider.ClientID, &f.provider.Name, &f.options.Page,
		&f.options.GroupsClaim}
	for _, text := range pasted {
		*text = strings.TrimSpace(*text)
	}
	if err := openid.CheckIssuer(f.provider.Issuer); err != nil && f.flags.Changed("issuer") {
		return cli.Usage("--issuer: %v", err)
	}
	if f.options.Page != "" {
		if f.options.Page, err = openid.ParseOrigin(f.options.Page); err != nil {
			return cli.Usage("--url: %v", err)
		}
	}
	if f.refreshEvery < time.Second || f.refreshEvery > 24*time.Hour {
		return cli.Usage("--refresh-every must be between 1s and 24h")
	}
	if f.options.Scopes = strings.Fields(strings.ReplaceAll(f.scopes, ",", " ")); f.scopes != "" &&
		!slices.Contains(f.options.Scopes, "openid") {
		return cli.Usage("--scopes must include openid")
	}
	for i, typed := range f.provider.Domains {
		domain := strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(typed), "@"), "."))
		f.provider.Domains[i] = domain
		if strings.ContainsAny(domain, "@*/: ") || slices.Contains(strings.Split(domain, "."), "") {
			return cli.Usage("--allow-domain must be a full domain such as example.com, not %q", typed)
		}
	}
	for i, typed := range f.provider.Groups {
		f.provider.Groups[i] = strings.TrimSpace(typed)
	}
	f.provider.Groups = slices.DeleteFunc(f.provider.Groups, func(group string) bool { return group == "" })
	return nil
}

// readSecret reads the client secret from --client-secret-file. It returns "" if that flag was not passed.
func (f *ssoSetFlags) readSecret(ctx context.Context) (secret string, err error) {
	source := f.io.In
	switch _, typed := cli.TerminalOf(f.io); {
	case f.secretFile == "":
		return "", nil
	case f.secretFile == "-" && typed:
		if secret, err = cli.PromptLine(ctx, f.io, "Client secret: ", true); err != nil {
			return "", err
		}
		source = strings.NewReader(secret)
	}
	return readFlagFile("--client-secret-file", f.secretFile, source, openid.ParseSecret)
}

func setIfGiven[T any](flags *pflag.FlagSet, name string, field *T, value T) {
	if flags.Changed(name) {
		*field = value
	}
}

// applyFlags returns the old configuration updated with the flags that were passed.
func (f *ssoSetFlags) applyFlags(ctx context.Context, old chat.Provider, secret string) (chat.Provider, error) {
	p := old
	o := openid.OptionsOf(old)
	setIfGiven(f.flags, "issuer", &p.Issuer, f.provider.Issuer)
	setIfGiven(f.flags, "client-id", &p.ClientID, f.provider.ClientID)
	setIfGiven(f.flags, "name", &p.Name, f.provider.Name)
	setIfGiven(f.flags, "allow-domain", &p.Domains, f.provider.Domains)
	setIfGiven(f.flags, "allow-group", &p.Groups, f.provider.Groups)
	setIfGiven(f.flags, "allow-everybody", &p.Everybody, f.provider.Everybody)
	setIfGiven(f.flags, "refresh-every", &p.RefreshSec, int64(f.refreshEvery/time.Second))
	setIfGiven(f.flags, "url", &o.Page, f.options.Page)
	setIfGiven(f.flags, "groups-claim", &o.GroupsClaim, f.options.GroupsClaim)
	setIfGiven(f.flags, "scopes", &o.Scopes, f.options.Scopes)
	if secret != "" {
		o.SecretMark = openid.Fingerprint(secret)
	}
	isNewClient := p.Issuer != old.Issuer || p.ClientID != old.ClientID
	switch {
	case p.Issuer == "" || p.ClientID == "" || (secret == "" && isNewClient):
		return p, cli.Usage("a new provider or client requires --issuer, --client-id and --client-secret-file")
	case p.Everybody && len(p.Domains)+len(p.Groups) > 0:
		return p, cli.Usage(
			"--allow-domain and --allow-group have no effect while everybody is allowed. Pass --allow-everybody=false, or --allow-domain \"\" --allow-group \"\"",
		)
	case p.Everybody && openid.IsPublic(p.Issuer):
		return p, cli.Usage("anyone can create an account at %s, so use --allow-domain instead of --allow-everybody",
			p.Issuer)
	}
	home, err := serverdir.LoadHome(f.data)
	if err != nil {
		return p, cli.ExplainDataError(f.data, err)
	}
	if o.Page == "" {
		if o.Page, err = findWebURL(ctx, f.data, home); err != nil {
			return p, cli.Fail(cli.ExitConfig,
				errors.New("SSO requires the web app's URL, but no server reports one"),
				"set up HTTPS with parleyd domain set NAME, or pass --url https://NAME")
		}
	}
	p.Options = o.String()
	p.Epoch = home.Epoch
	p.Version = 0
	if err := p.Check(); err != nil {
		return p, cli.Usage("%v", err)
	}
	return p, nil
}

// findWebURL asks the servers for the web app's URL. It prefers an HTTPS URL, which other machines can open, and falls
// back to this server's own.
func findWebURL(ctx context.Context, data string, home *serverdir.Home) (string, error) {
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return "", err
	}
	page := status.FirstWebURL(ctx, keys, []string{home.Address(home.ID)}, "http", 5*time.Second)
	if !strings.HasPrefix(page, "https://") {
		page = cmp.Or(status.FirstWebURL(ctx, keys, status.AddressesOf(home), "https://", 5*time.Second), page)
	}
	return openid.ParseOrigin(page)
}
