package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// answerEmailOffer runs after a user has joined with an invite. If the invite was emailed, it asks whether the address
// is the user's own. A script answers with --confirm-email, whose value is own. Without a yes, the address is erased.
// A failure is only a warning, because the account exists.
func answerEmailOffer(ctx context.Context, s *cluster.Session, own string) {
	email := fetchEmailOffer(ctx, s)
	accept := own != "" && strings.EqualFold(own, email.Offered)
	switch {
	case own != "" && !accept:
		s.Warn("your email address was not confirmed", errors.New("the invite was not emailed to "+own))
		s.Note("to add an address, run parley email set ADDRESS")
	case own == "" && email.Offered != "" && s.CanAsk():
		var err error
		if accept, err = askIfOwnAddress(ctx, s, email); err != nil {
			return // the offer expires
		}
	}
	if email.Offered == "" {
		return
	}
	if !accept {
		brief, cancel := s.Briefly(ctx)
		defer cancel()
		_, _ = s.SubmitAndWait(brief, chat.AnswerEmailOffer{}, problem.Details{}) // on failure, the offer expires
		if own == "" && s.CanAsk() {
			s.Note("The address was not saved. To add your own, run parley email set ADDRESS")
		}
		return
	}
	if _, err := s.SubmitAndWait(ctx, chat.AnswerEmailOffer{Accept: true}, problem.Details{}); err != nil {
		if problem.HasCode(err, string(chat.NoSuchConfirmation)) {
			err = errors.New("the question has expired")
		}
		s.Warn("your email address was not confirmed", err)
		s.Note("to add it, run parley email set ADDRESS")
		return
	}
	s.Note("Your email address is now %s.", safe.Text(email.Offered))
}

// fetchEmailOffer returns the zero value if the cluster has no email or doesn't respond promptly.
func fetchEmailOffer(ctx context.Context, s *cluster.Session) (email replica.EmailState) {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	if policy, _ := s.Policy(ctx); policy.Mail {
		email, _ = s.Email(ctx)
	}
	return email
}

// askIfOwnAddress has no default answer, so that a stray Enter decides nothing.
func askIfOwnAddress(ctx context.Context, s *cluster.Session, email replica.EmailState) (bool, error) {
	use := "Parley will email you there about missed messages."
	if email.Resets {
		use = "Anyone who can read its email will be able to reset your password."
	}
	fmt.Fprintf(s.Stderr, "\nThis invite was emailed to %s.\nIf that address is yours, you can add it to your account.\n%s\n"+
		"Answer no if someone forwarded the invite to you.\n", safe.Text(email.Offered), use)
	for {
		answer, err := s.Prompt(ctx, "Is this your own email address? (y/n) ")
		switch answer = strings.ToLower(answer); {
		case err != nil, answer == "n", answer == "no":
			return false, err
		case answer == "y", answer == "yes":
			return true, nil
		}
	}
}
