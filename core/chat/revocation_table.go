package chat

// This table decides what stops when access ends, from feature level 14 on. A row applies only to the credentials that
// the distrusted party knows (revocation_knowers.go), and revocation_plan.go carries it out. The manual's table is generated from it.

// CredentialKind is a kind of thing that lets someone in or acts for them.
type CredentialKind uint8

// The kinds of credential. Rows and clients refer to them by number, so only append. Each needs a cell in every row of
// revocationTable.
const (
	DeviceCredential CredentialKind = iota
	PasskeyCredential
	AddressCredential
	BotCredential
	HookCredential
	InviteCredential
	ResetCredential
	ScheduledCredential
	AccountCredential // the password of another account, see revocation_knowers.go

	credentialKinds
)

// kindSet is a set of kinds of credential.
type kindSet uint16

func kindsOf(kinds ...CredentialKind) (set kindSet) {
	for _, k := range kinds {
		set |= 1 << k
	}
	return set
}

func (set kindSet) has(k CredentialKind) bool { return set&(1<<k) != 0 }

const (
	allKinds     kindSet = 1<<credentialKinds - 1
	programKinds kindSet = 1<<BotCredential | 1<<HookCredential
	linkKinds    kindSet = 1<<InviteCredential | 1<<ResetCredential
)

// RevocationEvent is a way in which access ends.
type RevocationEvent uint8

// The events. Rows and clients refer to them by number, so only append.
const (
	OnDeparture   RevocationEvent = iota // offboarding, deletion, or removal at the identity provider
	OnSignOut                            // someone signs out another device
	OnNewPassword                        // a password or bot token is replaced, or an SSO identity is unlinked
	OnReset                              // a reset link is used
	OnRoomLoss                           // an account can no longer read a room
	OnDemotion                           // an account loses the administrator role
	OnGuestRole                          // a member becomes a guest
	OnSuspension
	OnSSODoubt   // the identity provider rejects a user without a clear reason
	OnSSOOverdue // unconfirmed-max has passed since then
	onBotStop    // any of the above has stopped the bot token with which the credential was created

	revocationEvents
)

// verdict is what an event does to a credential that the distrusted party knows.
type verdict uint8

const (
	continues verdict = iota + 1
	listed            // continues, and the person is shown it
	blocked           // stays as it is, but doesn't work while its account can't sign in
	paused
	revoked
	narrowed // an invite loses the room
	optedOut // in no row: the caller has chosen to keep it
)

// revocationRule is a row of revocationTable.
type revocationRule struct {
	verdicts [credentialKinds]verdict
	reason   PauseReason
	keepable kindSet // what the caller may choose to keep
	// isAccountWide is set if the account itself is distrusted, instead of some of its devices. The row then also
	// covers whatever the account holds, and the invites that it could have seen.
	isAccountWide bool
}

type verdicts = [credentialKinds]verdict

var revocationTable = [revocationEvents]revocationRule{
	//                       device   passkey  address  bot     webhook invite   reset    scheduled account
	OnSignOut:     {verdicts{revoked, revoked, revoked, paused, paused, revoked, revoked, paused, listed}, PausedByRevocation, allKinds, false},
	OnNewPassword: {verdicts{revoked, revoked, revoked, paused, paused, revoked, revoked, paused, listed}, PausedByRevocation, allKinds &^ linkKinds, false},
	OnReset:       {verdicts{revoked, revoked, revoked, paused, listed, revoked, revoked, listed, listed}, PausedByRevocation, 1 << AddressCredential, false},

	OnRoomLoss: {verdicts{continues, continues, continues, paused, paused, narrowed, continues, continues, continues}, PausedByDeparture, 0, true},
	OnDemotion: {verdicts{continues, continues, continues, paused, paused, revoked, revoked, continues, continues}, PausedByDeparture, 0, true},

	OnGuestRole:  {verdicts{continues, continues, continues, paused, paused, revoked, revoked, continues, continues}, PausedByDeparture, 0, true},
	OnSuspension: {verdicts{revoked, blocked, blocked, paused, paused, revoked, revoked, blocked, listed}, PausedBySuspension, programKinds, true},
	OnDeparture:  {verdicts{revoked, blocked, blocked, revoked, paused, revoked, revoked, blocked, listed}, PausedByDeparture, programKinds, true},

	OnSSODoubt:   {verdicts{revoked, continues, continues, paused, listed, revoked, revoked, blocked, continues}, PausedBySuspension, 1 << InviteCredential, true},
	OnSSOOverdue: {verdicts{continues, continues, continues, continues, paused, continues, continues, blocked, continues}, PausedBySuspension, 0, true},

	onBotStop: {verdicts{blocked, continues, continues, paused, paused, revoked, revoked, blocked, listed}, 0, 0, false},
}
