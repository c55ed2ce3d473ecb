package mailer

import (
	"slices"
	"time"

	"parley/core/chat"
)

// A misconfigured relay can reject every recipient in the same words that it uses for an unknown one, so no single
// response distinguishes the two. The leader instead weighs the recipients that the relay has refused since it last
// accepted an email. An address that its owner has confirmed weighs most, whereas a new one is often just mistyped.

// rejectedRecipients lists the distinct recipients that were refused since the start of the last accepted attempt, oldest first.
type rejectedRecipients []rejectedRecipient

type rejectedRecipient struct {
	recipient string // an address, or a domain
	letter    chat.LetterID
	outcome   Outcome
	weight    int
	at        time.Duration
}

const (
	// suspectWeight is the total weight at which the relay is suspected of refusing everyone.
	suspectWeight = 6
	// maxRefusals bounds the list. It is more than enough to reach suspectWeight, even if concurrent attempts are ignored.
	maxRefusals = 4 * MaxInFlight
)

func (l *rejectedRecipients) add(now time.Duration, r *request, outcome Outcome) {
	next := rejectedRecipient{recipient: r.to, letter: r.letter, outcome: outcome, weight: 2, at: now}
	switch {
	case r.kind != chat.InviteMail && r.kind != chat.ConfirmMail:
		next.weight = 3
	case outcome == Deferred:
		next.recipient = domainOf(r.to) // a whole list of invitations can share a mistyped domain
		next.weight = 1
	case outcome == Bounced:
		next.weight = 1
	}
	isKnown := slices.ContainsFunc(*l, func(old rejectedRecipient) bool { return old.recipient == next.recipient })
	if !isKnown && len(*l) < maxRefusals {
		*l = append(*l, next)
	}
}

// since returns the refusals that were received at or after a time.
func (l rejectedRecipients) since(t time.Duration) rejectedRecipients {
	for len(l) > 0 && l[0].at < t {
		l = l[1:]
	}
	return l
}

// areSuspect reports whether the refusals are more likely to be caused by the relay than by their recipients.
func (l rejectedRecipients) areSuspect() bool {
	total := 0
	for _, r := range l {
		total += r.weight
	}
	return total >= suspectWeight
}

// permanent returns the refusals that the relay did not mark as temporary.
func (l rejectedRecipients) permanent() rejectedRecipients {
	return slices.DeleteFunc(slices.Clone(l), func(r rejectedRecipient) bool { return r.outcome == Deferred })
}
