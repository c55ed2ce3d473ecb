package overview

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"

	"parley/core/chat"
)

// MailFailure is a failed email or a bounced address as parley and parleyd print it.
type MailFailure struct {
	State   string `json:"state"` // retrying, undelivered or bounced
	Kind    string `json:"kind"`
	Name    string `json:"name,omitempty"`
	Invite  string `json:"invite,omitempty"`
	Address string `json:"address,omitempty"`
	Reason  string `json:"reason,omitempty"`
	AgeMs   int64  `json:"age_ms"` // since Reason was recorded
}

var (
	mailKinds = map[chat.MailKind]string{chat.ConfirmMail: "confirmation", chat.ChangedMail: "address-change",
		chat.InviteMail: "invitation", chat.ResetMail: "password-reset", chat.MissedMail: "missed-messages"}
	mailStates = map[chat.MailFailureState]string{
		chat.MailRetrying: "retrying", chat.MailUndelivered: "undelivered", chat.MailStopped: "bounced"}
)

// MailFailures converts failed emails to their printable form.
func MailFailures(list []chat.MailFailure) []MailFailure {
	shown := []MailFailure{}
	for _, f := range list {
		shown = append(shown, MailFailure{cmp.Or(mailStates[f.State], "failed"), cmp.Or(mailKinds[f.Kind], "other"),
			f.Name, f.Invite, f.Address, f.Reason, time.Duration(f.AgeNs).Milliseconds()})
	}
	return shown
}

// String describes the failure on one line.
func (f MailFailure) String() string {
	line := fmt.Sprintf("%-11s  %-15s  %s", f.State, f.Kind, cmp.Or(f.Name, "invite "+f.Invite))
	if f.Address != "" {
		line += " <" + f.Address + ">"
	}
	if f.Reason != "" {
		line += fmt.Sprintf("  %v ago: %s", (time.Duration(f.AgeMs) * time.Millisecond).Round(time.Second), f.Reason)
	}
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, line)
}

// MailSummary returns the note that follows a list of failed emails. waiting counts the queued emails.
func MailSummary(listed int, isTruncated bool, waiting int) string {
	switch {
	case listed == 0:
		return fmt.Sprintf("no failed emails; %d in the queue", waiting)
	case isTruncated:
		return fmt.Sprintf("more addresses have bounced than can be listed; %d in the queue", waiting)
	}
	return fmt.Sprintf("%d in the queue", waiting)
}
