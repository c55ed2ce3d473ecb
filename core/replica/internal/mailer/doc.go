// Package mailer hands the chat's emails to an SMTP relay.
//
// # Problem
//
// Sending an email cannot be made atomic with a log entry, and a relay can be slow or unavailable for hours.
// Nevertheless, a failover must not lose an email, and an email must not report a message that has since been read or
// erased. docs/internals/rules/email.md specifies which emails are sent.
//
// # Mechanism
//
// The queue is part of the replicated state. While it has work, the leader scans it once a second. A scan commits the
// results since the previous scan, opens a batch for each account whose missed messages are due, and lists the emails
// to attempt. Between scans, the leader works through that list with at most MaxInFlight requests at a time.
//
// A failure can concern the relay or only one email, and the relay's response is no more than a hint. When the relay
// throttles or fails, the whole queue slows down (pace.go). When it refuses one email, only that email backs off
// (results.go). When it refuses one recipient after another, its rejections are not believed until it has accepted an
// email again (refusals.go), and even a bounce that is believed is retested later (refusals.go). results.go also
// commits the results and the reasons that administrators see.
//
// # Safety
//
// An email leaves the queue only through a chat.Mailed entry, which is proposed after the relay's final response. A new
// leader can therefore repeat an email but cannot lose it. The email's identity is a log position, so every attempt
// has the same Message-ID.
//
// The list contains only identities. Each attempt reads its recipient and content from the current state, under the
// leadership lease that package notify describes. A restored cluster sends nothing until an operator confirms it.
package mailer
