package mailer

import (
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/part"
)

// Host is the interface through which the mailer reads the replica's state, proposes entries and sends emails.
type Host interface {
	part.Host

	// MayPropose reports whether this replica believes that it is the leader, and may propose entries.
	MayPropose() bool
	// HoldsLease reports whether a majority has recently confirmed this leader. If not, the host requests a
	// confirmation and later calls Wake.
	HoldsLease() bool
	// Applied returns the position of the last applied entry.
	Applied() uint64

	// IsSilent reports whether an account has paused its notifications or is in quiet hours. It also returns true if
	// the clock has to be read first.
	IsSilent(chat.UID) bool
	// EndLocalTimes requests a reading of the wall clock if an earlier call to IsSilent needed one. The host calls Wake
	// when the reading arrives.
	EndLocalTimes()

	// Send passes a request to the shell, which responds with a MailDone.
	Send(Mail)
}

// Mail asks the I/O layer for one attempt to deliver an email through the SMTP relay.
type Mail struct {
	ID    uint64
	Relay chat.MailRelay
	Team  string // the team's name; may be empty
	chat.Letter
}

// MailDone is the result of a Mail.
type MailDone struct {
	ID      uint64 // 0 for an operator's test email
	Outcome Outcome
	Why     string // explains a failure, and never contains the recipient
}

// Outcome is the result of a delivery attempt.
type Outcome uint8

// The outcomes of an attempt to deliver an email. Package replica documents each one.
const (
	Accepted Outcome = iota + 1
	Bounced
	Dropped
	Deferred
	Failed
	Rejected
	Throttled
	Unrecognized
	Unconfirmed
)

// Status describes the queue, and the attempts that this replica has made since it started.
type Status struct {
	On          bool
	Unconfirmed bool // the cluster was restored, and sends nothing until chat.ConfirmRestore
	Waiting     int  // number of queued emails

	Accepted, Bounced, Failed uint64

	// FailingFor is the time from the first to the last failure since the relay last accepted an email, and Failure is
	// the last reason. FailingFor is zero while the failures can be explained by their recipients.
	FailingFor time.Duration
	Failure    string
	// RejectsEveryone is true if the relay has permanently rejected several recipients in a row.
	RejectsEveryone bool
}
