package admin

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/realnet/wire"
)

func newMailFailures(f *mailFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "failures --data DIR", Short: "List failed emails and bounced addresses", Args: cli.NoArgs,
		Long: `List the emails that are being retried or were not delivered in the last seven days, with the relay's
response, and the users whose address has bounced.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.listFailures(cmd.Context()) },
	}
	cli.JSONFlag(cmd.Flags(), &f.json)
	return cmd
}

func (f *mailFlags) listFailures(ctx context.Context) error {
	_, reply, err := cli.AskMail(ctx, f.data, &wire.MailRequest{ListFailures: true})
	if err != nil {
		return err
	}

	failures, err := wire.DecodeMailFailures(reply.GetFailures())
	if err != nil {
		return err
	}
	list := overview.MailFailures(failures.List)
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(
			map[string]any{"v": 1, "failures": list, "more": failures.More, "waiting": failures.Waiting})
	}
	for _, failure := range list {
		if _, err := fmt.Fprintln(f.io.Out, failure); err != nil {
			return err
		}
	}
	fmt.Fprintln(f.io.Err, overview.MailSummary(len(list), failures.More, failures.Waiting))
	return nil
}

func newMailResume(f *mailFlags) *cobra.Command {
	return &cobra.Command{
		Use: "resume --data DIR", Short: "Resume email to addresses that have bounced", Args: cli.NoArgs,
		Long: `Resume emails about missed messages for every user whose address has bounced. Users who have
unsubscribed stay unsubscribed, and an address that doesn't exist bounces again.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.data == "" {
				return cli.ErrNoData
			}
			if err := cli.SubmitOperatorCommand(cmd.Context(), f.data, chat.ResumeMail{}); err != nil {
				return err
			}
			_, err := fmt.Fprintln(f.io.Out, "Resumed email to the addresses that had bounced.")
			return err
		},
	}
}
