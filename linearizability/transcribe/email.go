package transcribe

import (
	"parley/core/chat"
	lin "parley/linearizability"
)

// emailCommand converts the email commands. Histories never contain an email address.
func email(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.SetEmail:
		return other("set-email")
	case chat.ConfirmEmail:
		return other("confirm-email")
	case chat.RemoveEmail:
		return other("remove-email")
	case chat.SetEmailNotify:
		return other("set-email-notify")
	case chat.MailInvite:
		if c.Guest { // the checker must know that a later sign-up may create a guest
			return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminInviteGuest}
		}
		return other("mail-invite")
	}
	return lin.Event{}
}
