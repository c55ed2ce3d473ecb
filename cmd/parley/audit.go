package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/realnet"
)

func auditCommand(a *app) *cobra.Command {
	var resend, dismiss bool
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Compare this profile's receipts with the cluster, and print each message that is not there any more.
That happens when a cluster is restored from a backup. The exit code is 1 if one is missing.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := openLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.close()
			s.audits.Store(true)
			return audit(cmd.Context(), s, resend, dismiss)
		},
	}
	cmd.Flags().BoolVar(&resend, "resend", false, "send the missing messages again, each once")
	cmd.Flags().BoolVar(&dismiss, "dismiss", false, "do not report the missing messages any more")
	cmd.MarkFlagsMutuallyExclusive("resend", "dismiss")
	return cmd
}

func audit(ctx context.Context, s *seat, resend, dismiss bool) error {
	f, err := s.compareReceipts(ctx, s.link)
	if err != nil {
		return err
	}
	s.note("%v", f)
	s.warn("this warning will be repeated", s.profile.setAudited(f.epoch))
	var failed error
	for _, r := range f.missing {
		if resend {
			err = resendMessage(ctx, s, r)
		} else {
			err = s.show(lostShape(r), r.String())
		}
		if r.Closed = true; err == nil && (resend || dismiss) {
			err = s.profile.appendReceipt(r)
		}
		if err != nil && asProblem(err).class != "rejected" {
			return err
		}
		s.warn("not sent again: "+r.String(), err)
		failed = cmp.Or(failed, err)
	}
	if len(f.missing) > 0 && !resend && !dismiss {
		return &problem{exit: exitNo, text: "acknowledged messages are missing", hint: auditHint}
	}
	return failed
}

// resendMessage sends a message again, to the account or room that it was for. Its key makes that happen once, even after a crash.
func resendMessage(ctx context.Context, s *seat, r receipt) error {
	if r.Body == "" {
		return &problem{exit: exitNo, class: "rejected", text: "the version that sent it kept no text", hint: "parley audit --dismiss forgets it"}
	}
	cmd := chat.Send{To: r.To, ToUID: chat.UID(r.Members[0]), Body: r.Body}
	if r.inRoom() {
		cmd.ToUID = chat.UID(r.Conversation)
	} else if r.Members[0] == r.From {
		cmd.ToUID = chat.UID(r.Members[1])
	}
	key := fmt.Sprintf("parley audit %d %d", r.Epoch, r.Pos)
	reply, err := s.await(ctx, realnet.Request{Command: cmd, Key: key, Patient: true}, details{name: r.To}, nil)
	if err == nil {
		s.sent(r.To, r.Body, reply)
	}
	return err
}

func lostShape(r receipt) jsonReceipt {
	j := jsonReceipt{V: 1, T: "receipt", State: "lost", Pos: r.Pos, Conv: r.To, Seq: r.Seq, Chain: r.Chain, Body: r.Body}
	if r.To != "" && !r.inRoom() {
		j.Conv = "@" + r.To
	}
	if r.Date != 0 {
		j.At = jsonTime(r.Date)
	}
	return j
}
