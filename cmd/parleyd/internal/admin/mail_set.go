package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/auth/secretscope"
	"parley/internal/server/mailconfig"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// mailSetFlags holds the flags of parleyd mail set.
type mailSetFlags struct {
	*mailFlags
	flags                *pflag.FlagSet
	relay                chat.MailRelay
	options              mailconfig.Options
	tls, resets          string
	passwordFile, caFile string
	delay                time.Duration
}

const defaultMailDelay = 15 * time.Minute

func newMailSet(shared *mailFlags) *cobra.Command {
	f := &mailSetFlags{mailFlags: shared}
	cmd := &cobra.Command{
		Use:   "set --relay HOST:PORT --from ADDRESS --data DIR",
		Short: "Turn on email or change its configuration", Args: cli.NoArgs,
		Long: `Turn on email for the whole cluster after checking that this server can connect and authenticate to
the relay. To change the configuration later, pass only the flags that change.

The password is stored only in DIR, so also run this command with --password-file on every other
server. A server sends a password only to the relay that it was saved for.

Connections use TLS and verify the relay's certificate. The only exception is --tls none, for a
relay without a password at a loopback IP address. Every server then needs its own relay.`,
		Example: "  parleyd mail set --relay smtp.example.com:587 --from chat@example.com --user chat --password-file -\n" +
			"  parleyd mail set --password-file -\n  parleyd mail set --password-resets off",
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context()) },
	}
	f.flags = cmd.Flags()
	f.flags.StringVar(&f.relay.Server, "relay", "", "the SMTP relay's `HOST:PORT`")
	f.flags.StringVar(&f.relay.From, "from", "", "the sender's email `ADDRESS`")
	f.flags.StringVar(&f.tls, "tls", "",
		"the TLS `MODE`: starttls, implicit or none (default: implicit on port 465, otherwise starttls)")
	f.flags.StringVar(&f.options.User, "user", "", "the user `NAME` at the relay, or \"\" for no authentication")
	f.flags.StringVar(&f.passwordFile, "password-file", "", "read the password from `FILE` (- for standard input)")
	f.flags.StringVar(&f.caFile, "ca-file", "",
		"trust only the PEM certificates in `FILE`, or pass \"\" to use the system's roots")
	f.flags.StringVar(&f.relay.PublicURL, "url", "",
		"the web app's public `URL`, used in links (default: as reported by the servers)")
	f.flags.StringVar(&f.resets, "password-resets", "on", "whether users can reset their passwords by email: `on|off`")
	cli.DurationFlag(f.flags, &f.delay, "delay", defaultMailDelay,
		"how long a message stays unread before an email is sent; a user's emails are four times as far apart")
	f.addWaitFlag(f.flags)
	return cmd
}

func (f *mailSetFlags) run(ctx context.Context) error {
	if err := f.checkChoices(); err != nil {
		return err
	}
	if err := f.parseValues(); err != nil {
		return err
	}
	old, server, err := cli.AskMail(ctx, f.data, &wire.MailRequest{})
	if err != nil {
		return err
	}
	next, err := f.applyFlags(ctx, old)
	if err != nil {
		return err
	}
	password, err := f.readPassword(ctx, old, next, server.GetExternalPassword())
	if err != nil {
		return err
	}
	// Contact the relay only if the connection settings change, so that other settings can be changed while it is down.
	changesConnection := next.Server != old.Server || next.Options != old.Options || next.From != old.From
	if changesConnection || password != "" {
		if err := f.checkRelay(ctx, next, password); err != nil {
			return err
		}
	}
	if next != old {
		if err := f.storeRelay(ctx, next); err != nil {
			return err
		}
	}
	if old.IsOn() && next.Server != old.Server && mailconfig.OptionsOf(next).User != "" {
		fmt.Fprintf(f.io.Err, "Other servers send no email until they have the password for %s.\n", next.Server)
	}
	// Store the password last, because a failed command must keep the old one.
	if password != "" {
		if err := f.storePassword(password, next, server.GetExternalPassword()); err != nil {
			return fmt.Errorf("the relay is set, but this server has not stored the password: %w", err)
		}
	}
	if err := f.showChange(ctx, changesConnection, password != "" && !server.GetExternalPassword()); err != nil {
		return err
	}
	f.warnOfLocalLinks(next.PublicURL)
	return nil
}

// storePassword records that the password is for relay. It also saves the password, unless the server reads it from its
// own --mail-password-file.
func (f *mailSetFlags) storePassword(password string, relay chat.MailRelay, isExternal bool) error {
	if err := secretscope.For(f.data, mailconfig.PasswordFile).Allow(password, relay.Server); err != nil {
		return err
	}
	if isExternal {
		fmt.Fprintf(f.io.Err, "This server sends this password to %s once its --mail-password-file contains it.\n",
			relay.Server)
		return nil
	}
	return setup.ReplaceFile(filepath.Join(f.data, mailconfig.PasswordFile), []byte(password+"\n"))
}

// warnOfLocalLinks warns if emails link to an address that only this machine can open.
func (f *mailSetFlags) warnOfLocalLinks(publicURL string) {
	u, err := url.Parse(publicURL)
	if err != nil {
		return
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	ip := net.ParseIP(host)
	if ip.IsLoopback() || ip.IsUnspecified() || strings.HasSuffix("."+host, ".localhost") {
		fmt.Fprintf(f.io.Err, "\nwarning: emails will link to %s, which works only on this machine.\n"+
			"Set up HTTPS with parleyd domain set NAME, then run: %s\n",
			publicURL, cli.DirOf(f.data).Command("parleyd mail set --url URL"))
	}
}

func (f *mailSetFlags) checkChoices() error {
	f.tls = strings.ToLower(f.tls)
	f.options.User = strings.TrimSpace(f.options.User)
	switch {
	case f.flags.Changed("tls") && !slices.Contains([]string{mailconfig.StartTLS, mailconfig.ImplicitTLS, mailconfig.NoTLS}, f.tls):
		return cli.Usage("--tls must be starttls, implicit or none (for a local relay), not %q", f.tls)
	case f.resets != "on" && f.resets != "off":
		return cli.Usage("--password-resets must be on or off, not %q", f.resets)
	case f.delay < time.Second || f.delay > 24*time.Hour:
		return cli.Usage("--delay must be between 1s and 24h")
	case len(f.options.User) > 255 || strings.ContainsFunc(f.options.User, unicode.IsControl):
		return cli.Usage("--user must be one line of at most 255 bytes")
	}
	return f.checkWait()
}

func (f *mailSetFlags) parseValues() (err error) {
	if f.flags.Changed("relay") {
		if f.relay.Server, err = mailconfig.ParseServer(f.relay.Server); err != nil {
			return cli.Usage("--relay: %v", err)
		}
	}
	if f.flags.Changed("from") {
		if f.relay.From, err = parseEmail("--from", f.relay.From); err != nil {
			return err
		}
	}
	if f.relay.PublicURL != "" {
		if f.relay.PublicURL, err = openid.ParseOrigin(strings.TrimSpace(f.relay.PublicURL)); err != nil {
			return cli.Usage("--url: %v", err)
		}
	}
	if f.caFile != "" {
		f.options.CA, err = readFlagFile("--ca-file", f.caFile, f.io.In, mailconfig.ParseCA)
	}
	return err
}

// applyFlags returns the old configuration updated with the flags that were passed.
func (f *mailSetFlags) applyFlags(ctx context.Context, old chat.MailRelay) (chat.MailRelay, error) {
	next := old
	o := mailconfig.OptionsOf(old)
	setIfGiven(f.flags, "relay", &next.Server, f.relay.Server)
	setIfGiven(f.flags, "from", &next.From, f.relay.From)
	setIfGiven(f.flags, "url", &next.PublicURL, f.relay.PublicURL)
	setIfGiven(f.flags, "password-resets", &next.NoResets, f.resets == "off")
	setIfGiven(f.flags, "delay", &next.DelayNs, int64(f.delay))
	if next.Server != old.Server {
		o.ImplicitTLS = strings.HasSuffix(next.Server, ":465")
		o.NoTLS = false
	}
	setIfGiven(f.flags, "tls", &o.ImplicitTLS, f.tls == mailconfig.ImplicitTLS)
	setIfGiven(f.flags, "tls", &o.NoTLS, f.tls == mailconfig.NoTLS)
	setIfGiven(f.flags, "user", &o.User, f.options.User)
	setIfGiven(f.flags, "ca-file", &o.CA, f.options.CA)
	if o.NoTLS {
		if f.caFile != "" {
			return next, cli.Usage("--ca-file requires --tls starttls or implicit")
		}
		o.CA = ""
	}
	next.Options = o.String()
	if next.Server == "" || next.From == "" {
		return next, cli.Usage("turning on email requires --relay HOST:PORT and --from ADDRESS")
	}
	if next.PublicURL == "" {
		home, err := serverdir.LoadHome(f.data)
		if err != nil {
			return next, cli.ExplainDataError(f.data, err)
		}
		if next.PublicURL, err = findWebURL(ctx, f.data, home); err != nil {
			return next, cli.Fail(cli.ExitConfig, errors.New("emails link to the web app, but no server reports its URL"),
				"set up HTTPS with parleyd domain set NAME, or add --url https://NAME")
		}
	}
	if err := cmp.Or(next.Check(), mailconfig.CheckTLS(next)); err != nil {
		return next, cli.Usage("%v", err)
	}
	return next, nil
}

// readPassword returns the new SMTP password, or "" to keep the stored one. A new relay or user requires the password
// again, so that a typo doesn't send the stored password to the wrong host.
func (f *mailSetFlags) readPassword(ctx context.Context, old, next chat.MailRelay, isExternal bool) (string, error) {
	user := mailconfig.OptionsOf(next).User
	isNewLogin := user != "" && (next.Server != old.Server || user != mailconfig.OptionsOf(old).User)
	stdin := f.io.In
	switch _, typed := cli.TerminalOf(f.io); {
	case f.passwordFile == "" && isNewLogin && !isExternal:
		return "", cli.Usage("a new relay or user requires --password-file. If the relay needs no password, pass --user \"\"")
	case f.passwordFile == "":
		return "", nil
	case user == "":
		return "", cli.Usage("--password-file requires --user")
	case f.passwordFile == "-" && typed:
		line, err := cli.PromptLine(ctx, f.io, "SMTP password: ", true)
		if err != nil {
			return "", err
		}
		stdin = strings.NewReader(line)
	}
	return readFlagFile("--password-file", f.passwordFile, stdin, mailconfig.ParsePassword)
}

// readFlagFile parses a file, or stdin for "-". Its errors omit the path, which may be a secret passed by mistake.
func readFlagFile(flag, path string, stdin io.Reader, parse func(io.Reader) (string, error)) (string, error) {
	source := stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return "", cli.Usage("cannot read %s: %v", flag, errors.Unwrap(err))
		}
		defer file.Close()
		source = file
	}
	text, err := parse(source)
	if err != nil {
		return "", cli.Usage("cannot read %s: %v", flag, err)
	}
	return text, nil
}

func (f *mailSetFlags) checkRelay(ctx context.Context, relay chat.MailRelay, password string) error {
	reply, err := f.runTest(ctx,
		&wire.MailRequest{Check: chat.EncodeCommand(chat.SetMailRelay{Relay: relay}), Password: password})
	for _, trial := range reply.GetTrials() {
		if trial.GetProblem() != "" {
			return cli.Fail(cli.ExitNo, errors.New("nothing was changed: "+trial.GetProblem()), trial.GetHint())
		}
	}
	return err
}

func (f *mailSetFlags) showChange(ctx context.Context, changedConnection, storedPassword bool) error {
	if err := f.show(ctx); err != nil {
		return err
	}
	if storedPassword {
		fmt.Fprintln(f.io.Err,
			"\nThe password is stored on this server. Every other server needs it too: parleyd mail set --password-file FILE")
	}
	if changedConnection || storedPassword {
		fmt.Fprintln(f.io.Err, "To test all servers:", cli.DirOf(f.data).Command("parleyd mail test ADDRESS"))
	}
	return nil
}
