package verbs

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// This file implements the prompts for 2FA codes and browser authentication in one-shot commands. Line mode has its own
// prompts.

// codeFlag declares --code. A 2FA code is safe on a command line, because it works only once and only with the
// password.
func codeFlag(cmd *cobra.Command, p *cluster.Proof) {
	cmd.Flags().StringVar(&p.Code, "code", "",
		"`CODE` from your authenticator app, or a recovery code (default: prompt if required)")
}

func browserFlag(cmd *cobra.Command, p *cluster.Proof) {
	cmd.Flags().BoolVar(&p.Browser, "browser", false,
		"authenticate in a browser with SSO or a passkey instead of a password")
}

func proofFlags(cmd *cobra.Command, p *cluster.Proof) {
	codeFlag(cmd, p)
	browserFlag(cmd, p)
	cmd.MarkFlagsMutuallyExclusive("code", "browser")
}

// orBrowser prompts for the account's current password, unless the user authenticates in a browser.
func (p *passwords) orBrowser(ctx context.Context, s *cluster.Session, proof *cluster.Proof) (string, error) {
	policy, err := s.Policy(ctx)
	if err != nil || policy.OpenAuth || proof.Browser {
		return "", err
	}
	if proof.Browser = s.Link != nil && isLinked(ctx, s, policy); proof.Browser {
		return "", nil
	}
	offered := cluster.OffersBrowser(policy) && p.flag() == "" && s.StdinIsTerminal()
	if offered {
		s.Note(cluster.BrowserOffer)
	}
	password, err := p.next(ctx, "Password: ", false)
	proof.Browser = offered && password == ""
	return password, err
}

// withCodes runs an authentication attempt. While it fails for lack of a valid 2FA code and standard input is a
// terminal, withCodes prompts for a code, stores it in the login parameters and retries.
func withCodes(ctx context.Context, s *cluster.Session, c *cluster.Login, try func() error) error {
	for {
		err := try()
		if err == nil || !s.StdinIsTerminal() {
			return err
		}
		q := s.NextQuestion(ctx, *c, err)
		if q == nil {
			return err
		}
		if c.Proof, err = askCode(ctx, s, q); err != nil {
			return err
		}
	}
}

func askCode(ctx context.Context, s *cluster.Session, q *cluster.CodeQuestion) (cluster.Proof, error) {
	for _, line := range slices.Concat(q.QR, q.Text) {
		fmt.Fprintln(s.Stderr, line)
	}
	line, err := s.Prompt(ctx, render.AskCode)
	proof, goOn := q.Answer(line)
	if err == nil && !goOn {
		err = &problem.Error{Exit: exit.Refused, Text: "no code entered; nothing was changed"}
	}
	return proof, err
}

// reauthenticator holds the flags of a command that requires recent authentication.
type reauthenticator struct {
	passwords
	proof cluster.Proof
}

// reauthCommand creates a command that takes n arguments and requires recent authentication.
func reauthCommand(
	a *app.App, n int, long string,
	job func(context.Context, *cluster.Session, *reauthenticator, []string) (cluster.JobResult, error),
) *cobra.Command {
	p := &reauthenticator{passwords: passwords{app: a}}
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(n)),
		Long: long + "\n\nYou are prompted for your password and 2FA code unless you have authenticated\non this device in the last ten minutes.",
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a,
				func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
					return job(ctx, s, p, list)
				})
		},
	}
	p.flags(cmd.Flags())
	proofFlags(cmd, &p.proof)
	return cmd
}

// retryWithReauth calls do. If the cluster requires recent authentication, it reauthenticates and calls do again.
func (p *reauthenticator) retryWithReauth(ctx context.Context, s *cluster.Session, do func() error) error {
	if err := do(); !problem.HasCode(err, string(chat.ProofNeeded)) {
		return err
	}
	if p.flag() == "" { // explain the prompt that follows
		s.Note("Confirm your identity to continue, %s.", s.Profile.Device.Account)
	}
	c := cluster.Login{Proof: p.proof}
	password, err := p.orBrowser(ctx, s, &c.Proof)
	if err == nil {
		err = withCodes(ctx, s, &c, func() error { return s.Reauthenticate(ctx, password, c.Proof) })
	}
	if err != nil {
		return err
	}
	return do()
}

// withSecondFactor calls do, which submits a command together with the password. If the account uses 2FA and this
// device hasn't used it recently, withSecondFactor reauthenticates with a code and calls do again.
func withSecondFactor(ctx context.Context, s *cluster.Session, password string, p cluster.Proof, do func() error) error {
	if err := do(); !problem.HasCode(err, string(chat.ProofNeeded)) {
		return err
	}
	c := cluster.Login{Proof: p}
	if err := withCodes(ctx, s, &c, func() error { return s.Reauthenticate(ctx, password, c.Proof) }); err != nil {
		return err
	}
	return do()
}

// remind warns the user if the account is missing an SSO link or 2FA that the team has made mandatory since the user
// signed in.
func remind(s *cluster.Session, me chat.Identity) {
	switch {
	case me.MustLink:
		s.Note("This team requires SSO. Link your account in the web app, or you won't be able to sign in again.")
	case me.MustEnrol:
		s.Note("This team requires 2FA. Run parley factor add to set it up.")
	}
}
