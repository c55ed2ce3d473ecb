package transcribe

import (
	"parley/core/chat"
	lin "parley/linearizability"
)

// emailCommand converts the email commands. Histories never contain an email address.
func emailCommand(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.SetEmail:
		return otherCommand("set-email")
	case chat.ConfirmEmail:
		return otherCommand("confirm-email")
	case chat.RemoveEmail:
		return otherCommand("remove-email")
	case chat.SetEmailNotify:
		return otherCommand("set-email-notify")
	case chat.AnswerEmailOffer:
		return otherCommand("answer-email-offer")
	case chat.ResendInvite:
		return otherCommand("resend-invite")
	case chat.MailInvite:
		if c.Name == "" { // an invitation to an existing account is a reset link
			return Command(chat.CreateInvite{Guest: c.Guest, Rooms: c.Rooms})
		}
		return otherCommand("mail-invite")
	}
	// The checker has no rules for newer commands, so record only their names.
	if info := chat.InfoOf(cmd); info.From.Any(chat.FromClients) {
		return otherCommand(info.Name)
	}
	return lin.Event{}
}
