package overview

import "parley/core/chat"

// ResetFactorsHelp is the long help of user reset-factors.
const ResetFactorsHelp = `For somebody who has lost a phone and the recovery codes: remove NAME's authenticator app, passkeys and recovery
codes, and log NAME out everywhere. The password stays, and logs in alone. If the team requires a second factor, NAME
adds one at that login. This is recorded. Make sure that it is really NAME who asks.`

// FactorsReset follows the name when that is done.
const FactorsReset = "has no second factor now, and is logged out everywhere"

// factorsOf names the second factors of an account.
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
