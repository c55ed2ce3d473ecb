package overview

import "parley/core/chat"

// ResetFactorsHelp is the long help of user reset-factors.
const ResetFactorsHelp = `Reset two-factor authentication (2FA) for a user who has lost both their phone
and their recovery codes. Verify that the request really comes from that user.

This removes their authenticator app, passkeys and recovery codes, and signs them
out everywhere. They can then sign in with just their existing password. If the
team requires 2FA, they set it up again at that sign-in. The reset is recorded in
the audit log.`

// factorsOf lists an account's 2FA methods.
func factorsOf(a chat.Account) string {
	switch {
	case a.App && a.Passkeys > 0:
		return "authenticator app, passkey"
	case a.App:
		return "authenticator app"
	case a.Passkeys > 0:
		return "passkey"
	}
	return ""
}
