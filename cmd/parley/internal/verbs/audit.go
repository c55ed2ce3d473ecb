package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

func auditCommand(a *app.App) *cobra.Command {
	var resend, dismiss bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Compare this profile's message receipts with the cluster and list any messages
that are missing. Messages can go missing when a cluster is restored from a
backup or rolled back to an older copy.

The exit code is 1 if any message is missing.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			s.ComparesReceipts.Store(true)
			return audit(cmd.Context(), s, resend, dismiss)
		},
	}
	cmd.Flags().BoolVar(&resend, "resend", false, "resend each missing message once")
	cmd.Flags().BoolVar(&dismiss, "dismiss", false, "stop reporting the missing messages")
	cmd.MarkFlagsMutuallyExclusive("resend", "dismiss")
	return cmd
}

func audit(ctx context.Context, s *cluster.Session, resend, dismiss bool) error {
	f, err := s.CompareReceipts(ctx, s.Link)
	if err != nil {
		// After a restore, the old servers may be gone permanently or have new keys.
		if p := *problem.From(err); p.Exit == exit.NotApplied || p.Exit == exit.Protocol {
			p.Hint = "if the cluster was restored, first run parley join with a new invite. Otherwise: " + p.Hint
			return &p
		}
		return err
	}
	s.Note("%v", f)
	s.Warn("this warning will be repeated", s.Profile.SetAudited(f.Epoch))
	var failed error
	resent := cluster.ResentSeqs{}
	for _, r := range f.Missing {
		if resend {
			err = resendMessage(ctx, s, r, resent)
		} else {
			err = s.Show(lostMessageReceiptJSON(r), r.String())
		}
		r.Closed = true
		if err == nil && (resend || dismiss) {
			err = s.Profile.AppendReceipt(r)
		}
		if err != nil && problem.From(err).Class != "rejected" {
			return err
		}
		s.Warn("not sent again: "+r.String(), err)
		failed = cmp.Or(failed, err)
	}
	if len(f.Missing) > 0 && !resend && !dismiss {
		return &problem.Error{Exit: exit.No, Text: "some sent messages are missing from the servers", Hint: cluster.AuditHint}
	}
	return failed
}

// resendMessage resends a lost message. An idempotency key prevents a duplicate, even after a crash.
func resendMessage(ctx context.Context, s *cluster.Session, r profile.Receipt, resent cluster.ResentSeqs) error {
	if r.Body == "" {
		return &problem.Error{Exit: exit.No, Class: "rejected", Text: "the message was sent by an older version that did not save its text",
			Hint: "run parley audit --dismiss to ignore it"}
	}
	if r.Files > 0 {
		return &problem.Error{Exit: exit.No, Class: "rejected", Text: "attachments cannot be resent automatically",
			Hint: "send them again with parley send TO --file FILE; then run parley audit --dismiss"}
	}
	cmd, err := s.ResendCommand(ctx, r, resent)
	if err != nil {
		return err
	}
	// The idempotency key includes the message's chain checksum, because log positions are reused after a rollback.
	key := fmt.Sprintf("parley audit %d %d %s", r.Epoch, r.Pos, r.Chain)
	reply, err := s.Await(ctx, client.Request{Command: cmd, Key: key, Patient: true}, problem.Details{Name: r.To}, nil)
	// An earlier run sent the message and crashed. Its command differed because the thread or group DM was in another
	// state.
	if errors.Is(err, client.ErrKeyUsed) {
		return nil
	}
	if err == nil {
		resent[event.MessageID{Conversation: chat.ConversationID(r.Conversation), Seq: r.Seq}] = reply.Result.Seq
		s.ShowSent(cmd, reply)
	}
	return err
}

func lostMessageReceiptJSON(r profile.Receipt) render.ReceiptJSON {
	j := render.ReceiptJSON{V: 1, T: "receipt", State: "lost", Pos: r.Pos, Conv: r.To, Seq: r.Seq,
		Chain: r.Chain, Body: r.Body}
	if r.To != "" && !r.InRoom() {
		j.Conv = "@" + r.To
	}
	if r.Date != 0 {
		j.At = render.TimeJSON(r.Date)
	}
	return j.Placed(r.Thread, r.Placement)
}
