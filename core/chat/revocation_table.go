package chat

// This table decides which credentials are paused or revoked when someone loses access, from feature level 14 on. A row
// applies only to the credentials that the distrusted account or device knows (revocation_knowers.go), and
// revocation_plan.go executes it. The manual's table is generated from it.

// CredentialKind classifies the things that give a user access or act on a user's behalf, such as devices, tokens and
// invites.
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

// credentialKindSet is a set of kinds of credential.
type credentialKindSet uint16

func kindsOf(kinds ...CredentialKind) (set credentialKindSet) {
	for _, k := range kinds {
		set |= 1 << k
	}
	return set
}

func (set credentialKindSet) has(k CredentialKind) bool { return set&(1<<k) != 0 }

const (
	allKinds         credentialKindSet = 1<<credentialKinds - 1
	integrationKinds credentialKindSet = 1<<BotCredential | 1<<HookCredential
	linkKinds        credentialKindSet = 1<<InviteCredential | 1<<ResetCredential
)

// RevocationEvent is an event that takes access away, such as a sign-out or a suspension.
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
	OnSSOOverdue // the user has not signed in within unconfirmed-max of OnSSODoubt
	onBotStop    // another event has paused or revoked the bot token that created the credential

	revocationEvents
)

// revocationAction is what happens to a credential when someone who knows it loses access.
type revocationAction uint8

const (
	continues revocationAction = iota + 1
	listed                     // keeps working, but is listed in the response
	blocked                    // stays as it is, but doesn't work while its account can't sign in
	paused
	revoked
	narrowed // one room is removed from an invite
	optedOut // the caller has chosen to keep it; not used in revocationTable
)

// revocationRule is a row of revocationTable.
type revocationRule struct {
	actions     [credentialKinds]revocationAction
	reason      PauseReason
	optOutKinds credentialKindSet // the kinds of credential that the caller may choose to keep
	// isAccountWide is set if the account itself is distrusted, instead of some of its devices. The row then also
	// covers whatever the account holds, and the invites that it could have seen.
	isAccountWide bool
}

type revocationActions = [credentialKinds]revocationAction

var revocationTable = [revocationEvents]revocationRule{
	//                       device   passkey  address  bot     webhook invite   reset    scheduled account
	OnSignOut:     {revocationActions{revoked, revoked, revoked, paused, paused, revoked, revoked, paused, listed}, PausedByRevocation, allKinds, false},
	OnNewPassword: {revocationActions{revoked, revoked, revoked, paused, paused, revoked, revoked, paused, listed}, PausedByRevocation, allKinds &^ linkKinds, false},
	OnReset:       {revocationActions{revoked, revoked, revoked, paused, listed, revoked, revoked, listed, listed}, PausedByRevocation, 1 << AddressCredential, false},

	OnRoomLoss: {revocationActions{continues, continues, continues, paused, paused, narrowed, continues, continues, continues}, PausedByDeparture, 0, true},
	OnDemotion: {revocationActions{continues, continues, continues, paused, paused, revoked, revoked, continues, continues}, PausedByDeparture, 0, true},

	OnGuestRole:  {revocationActions{continues, continues, continues, paused, paused, revoked, revoked, continues, continues}, PausedByDeparture, 0, true},
	OnSuspension: {revocationActions{revoked, blocked, blocked, paused, paused, revoked, revoked, blocked, listed}, PausedBySuspension, integrationKinds, true},
	OnDeparture:  {revocationActions{revoked, blocked, blocked, revoked, paused, revoked, revoked, blocked, listed}, PausedByDeparture, integrationKinds, true},

	OnSSODoubt:   {revocationActions{revoked, continues, continues, paused, listed, revoked, revoked, blocked, continues}, PausedBySuspension, 1 << InviteCredential, true},
	OnSSOOverdue: {revocationActions{continues, continues, continues, continues, paused, continues, continues, blocked, continues}, PausedBySuspension, 0, true},

	onBotStop: {revocationActions{blocked, continues, continues, paused, paused, revoked, revoked, blocked, listed}, 0, 0, false},
}
