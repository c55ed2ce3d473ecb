package verbs

import (
	"context"

	"github.com/spf13/cobra"

	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
)

type emailFailureJSON struct {
	V int    `json:"v"`
	T string `json:"t"`
	overview.MailFailure
}

func emailFailuresCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: noArgs,
		Long: `List the emails that are being retried or were not delivered in the last seven
days, with the mail server's response, and the users whose address has bounced.
Only administrators can use this command.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listEmailFailures) },
	}
}

func listEmailFailures(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	reply, err := s.Query(ctx, replica.ListMailFailures{}, problem.Details{})
	if err != nil {
		return r, err
	}
	if reply.MailFailures == nil {
		return r, &problem.Error{Exit: exit.Protocol, Text: "the server's response is missing the list of failed emails"}
	}
	failures := reply.MailFailures
	for _, f := range overview.MailFailures(failures.List) {
		r.Add(emailFailureJSON{1, "email_failure", f}, f.String())
	}
	r.Notes = []string{overview.MailSummary(len(failures.List), failures.More, failures.Waiting)}
	return r, nil
}
