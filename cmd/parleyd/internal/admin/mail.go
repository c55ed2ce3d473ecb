package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/server/mailconfig"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// mailFlags holds the flags that the parleyd mail commands share.
type mailFlags struct {
	io   cli.Stdio
	data string
	json bool
	wait time.Duration
}

// MailCommand returns the parleyd mail command.
func MailCommand(io cli.Stdio) *cobra.Command {
	f := &mailFlags{io: io}
	mail := &cobra.Command{
		Use: "mail --data DIR", Short: "Show or configure the SMTP relay for email", Args: cli.NoArgs,
		Long: `Show the SMTP relay that sends invitations, password resets and emails about missed messages. For
setup instructions, see docs/operating/email.md.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.show(cmd.Context()) },
	}
	test := &cobra.Command{
		Use: "test ADDRESS --data DIR", Short: "Send a test email from every server",
		Long: `Send a test email from every server, because any of them can become the leader. The exit code is 1
unless the relay accepts all of the emails.`,
		Example: "  parleyd mail test ada@example.com",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.BadArguments(cmd)
			}
			return f.test(cmd.Context(), args[0])
		},
	}
	off := &cobra.Command{
		Use: "off --data DIR", Short: "Turn off email", Args: cli.NoArgs,
		Long: `Remove the relay configuration and discard any queued emails. Users' addresses and the servers'
password files are kept.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.disable(cmd.Context()) },
	}
	cli.DataFlag(mail.PersistentFlags(), &f.data, cli.RunningServer)
	cli.JSONFlag(mail.Flags(), &f.json)
	cli.JSONFlag(test.Flags(), &f.json)
	f.addWaitFlag(test.Flags())
	mail.AddCommand(newMailSet(f), test, newMailFailures(f), newMailResume(f), off)
	return mail
}

func (f *mailFlags) show(ctx context.Context) error {
	relay, reply, err := cli.AskMail(ctx, f.data, &wire.MailRequest{})
	o := mailconfig.OptionsOf(relay)
	mode := o.TLSMode()
	delay := cmp.Or(time.Duration(relay.DelayNs), defaultMailDelay)
	switch {
	case err != nil:
	case f.json:
		err = json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "relay": relay.Server, "tls": mode,
			"private_ca": o.CA != "", "user": o.User, "from": relay.From, "url": relay.PublicURL,
			"password_resets": relay.IsOn() && !relay.NoResets, "delay_ms": delay.Milliseconds(),
			"unconfirmed": reply.GetUnconfirmed()})
	case !relay.IsOn():
		_, err = fmt.Fprintln(f.io.Out, "Email is off.")
	default:
		_, err = fmt.Fprintf(f.io.Out, `relay:           %s
TLS:             %s
user:            %s
from:            %s
links:           %s
password resets: %s
missed messages: after %s
`, relay.Server, mode+cli.Either(o.CA != "", ", with a private CA", ""), cmp.Or(o.User, "none"), relay.From,
			relay.PublicURL, cli.Either(relay.NoResets, "off", "on"), shortDuration(delay))
		if reply.GetUnconfirmed() {
			fmt.Fprintln(f.io.Err, "parleyd:", cli.ErrMailUnconfirmed)
		}
	}
	return err
}

// mailTestResult is one server's part of parleyd mail test --json.
type mailTestResult struct {
	Server   string `json:"server"`
	Accepted bool   `json:"accepted"`
	Problem  string `json:"problem,omitempty"`
	Hint     string `json:"hint,omitempty"`
}

func (f *mailFlags) test(ctx context.Context, address string) error {
	address, err := parseEmail("recipient", address)
	if err = cmp.Or(err, f.checkWait()); err != nil {
		return err
	}
	if err := cli.RequireMail(ctx, f.data); err != nil {
		return err
	}
	reply, err := f.runTest(ctx, &wire.MailRequest{TestTo: address})
	if err != nil {
		return err
	}
	var results []mailTestResult
	var failed []string
	for _, trial := range reply.GetTrials() {
		server := serverdir.NodeName(raft.ID(trial.GetServer()))
		results = append(results, mailTestResult{server, trial.GetProblem() == "", trial.GetProblem(), trial.GetHint()})
		if trial.GetProblem() != "" {
			failed = append(failed, server)
		}
	}
	if err := f.printTest(results); err != nil || len(failed) == 0 {
		return err
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the test failed on %s", strings.Join(failed, ", ")),
		"for common causes, see docs/operating/email.md")
}

func (f *mailFlags) printTest(results []mailTestResult) error {
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "servers": results})
	}
	for _, r := range results {
		fmt.Fprintf(f.io.Out, "%s: %s\n", r.Server, cmp.Or(r.Problem, "the relay accepted the email"))
		if r.Hint != "" {
			fmt.Fprintln(f.io.Out, "    hint:", r.Hint)
		}
	}
	return nil
}

func (f *mailFlags) disable(ctx context.Context) error {
	relay, _, err := cli.AskMail(ctx, f.data, &wire.MailRequest{})
	if relay.IsOn() {
		// Keep the setting that disables password resets by email, so that turning email on again doesn't re-enable
		// them.
		err = f.storeRelay(ctx, chat.MailRelay{NoResets: relay.NoResets})
	}
	if err != nil {
		return err
	}
	return f.show(ctx)
}

func (f *mailFlags) storeRelay(ctx context.Context, relay chat.MailRelay) error {
	home, err := serverdir.LoadHome(f.data)
	if err != nil {
		return cli.ExplainDataError(f.data, err)
	}
	return cli.SubmitOperatorCommand(ctx, f.data, chat.SetMailRelay{Relay: relay, Epoch: home.Epoch})
}

// parseEmail validates the value of the named flag or argument.
func parseEmail(name, value string) (string, error) {
	address := strings.TrimSpace(value)
	if err := chat.CheckEmail(address); err != nil {
		return "", cli.Usage("%s: %v", name, err)
	}
	return address, nil
}
