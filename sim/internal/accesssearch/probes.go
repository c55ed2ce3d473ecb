package accesssearch

import (
	"fmt"
	"slices"

	"parley/core/chat"
)

// rights is a set of things that an account or a secret can do.
type rights uint16

const (
	maySignIn rights = 1 << iota // the basic right to use the cluster at all
	isMember
	isAdmin
	readsNeutralAdminDMs
	firstRoomBit // each room has a bit

	allRights = ^rights(0)
)

// secretKind is a kind of secret, worded as it appears in a Finding.
type secretKind string

const (
	device         secretKind = "a device"
	botDevice      secretKind = "a bot's device"
	singlePassword secretKind = "a single-use password"
	passkey        secretKind = "a passkey"
	address        secretKind = "an email address"
	botToken       secretKind = "a bot token"
	webhook        secretKind = "a webhook"
	invite         secretKind = "an invite"
	resetLink      secretKind = "a reset link"
	scheduled      secretKind = "a scheduled message"
)

// SecretKinds returns the kinds of secret that Result.RejectedKinds can list.
func SecretKinds() (names []string) {
	for _, k := range []secretKind{device, botDevice, singlePassword, passkey, address, botToken, webhook, invite,
		resetLink, scheduled} {
		names = append(names, string(k))
	}
	return names
}

// secret is anything that signs a user in or acts on their behalf, such as a device, a token or a scheduled message.
type secret struct {
	kind secretKind
	hash chat.InviteHash
	id   uint64 // of a passkey, webhook or scheduled message
	due  int64
	room int
	// user is the account that the secret signs in to or posts as. For an invite, it is the inviter, or nil for an
	// operator.
	user      *user
	isEmailed bool // an invite that only its recipient has received

	holders         []*session // the sessions that certainly have the secret
	possibleHolders []*session // further sessions that may have it, as far as the chat state can tell
	// takenOverBy lists the tokens of the bots that have taken this secret over. Whoever may know those tokens, now or
	// later, may also know this secret.
	takenOverBy []*secret
	parent      *secret // the bot token with which it was created

	grantedRights rights // the rights that it granted when it last worked
	works         bool
	restrictions  []restriction
	isTrusted     bool // someone has chosen to keep this bot token, knowing who has it

	stoppedAt        int   // the step at which it last stopped
	stoppedByUser    *user // the user whose temporary loss of access stopped it
	isSuspectedAgain bool  // there has been another reason to stop it since it stopped
}

func (x *secret) String() string {
	return fmt.Sprintf("%s (%x) held by %v", x.kind, x.hash[6:8], x.holders)
}

func (x *secret) belongsToBot() bool { return x.kind == botToken || x.kind == botDevice }

func (x *secret) descendsFrom(token *secret) bool {
	return x.parent != nil && (x.parent == token || x.parent.descendsFrom(token))
}

// rightsOf returns the rights of an account. A suspension takes away only maySignIn.
func (s *search) rightsOf(state *chat.State, u *user) (r rights) {
	list := state.Admin().Accounts(u.name, 1)
	if len(list) == 0 || list[0].UID != u.uid {
		return 0
	}
	add := func(right rights, has bool) {
		if has {
			r |= right
		}
	}
	add(maySignIn, !list[0].Suspended && !u.isRejected)
	add(isMember, !list[0].Guest)
	add(isAdmin, list[0].Admin)
	_, _, hasDM := state.Conversation(u.uid, s.neutralAdmin.user.uid)
	add(readsNeutralAdminDMs, hasDM && u.isBot)
	for i, room := range s.rooms {
		_, code := state.Describe(u.uid, room)
		add(firstRoomBit<<i, code == chat.OK)
	}
	return r
}

// secretProber tries secrets on a copy of the state.
type secretProber struct {
	*search
	copy  *chat.State
	stamp chat.Stamp
}

// apply applies a command of the leader, or of a new device if it has evidence.
func (p *secretProber) apply(cmd chat.Command, ev *chat.Evidence) *chat.Outcome {
	out := new(chat.Outcome)
	p.stamp.Index++
	if ev == nil {
		p.copy.ApplyInternal(p.stamp, cmd, out)
	} else {
		p.copy.Apply(p.stamp, p.newSession(nil).id, cmd, *ev, out)
	}
	return out
}

// try uses a secret. It returns what the secret can do, and whether it works.
func (p *secretProber) try(x *secret) (rights, bool) {
	state := p.copy
	switch x.kind {
	case device, botDevice:
		_, code := state.Access(chat.DeviceID(x.hash[:16]))
		if x.kind == botDevice {
			return p.rightsOf(state, x.user), code == chat.OK
		}
		return maySignIn, code == chat.OK
	case singlePassword:
		credential, _, _ := state.Auth().SingleUsePassword(x.user.name, p.stamp.Time)
		return maySignIn, credential == chat.TokenCredential(x.hash)
	case passkey:
		proof := &chat.Proof{Way: chat.ByPasskey, Account: x.user.uid, Version: x.id, Challenge: p.stamp.Index}
		return maySignIn, p.apply(chat.SignIn{Takeover: true}, &chat.Evidence{Proof: proof}).Opened
	case address:
		return maySignIn, len(state.Mail().ResetRequests(addressOf(x.hash))) > 0
	case botToken:
		_, code := state.Bots().ByToken(x.hash)
		return p.rightsOf(state, x.user), code == chat.OK
	case webhook:
		return maySignIn | firstRoomBit<<x.room, p.apply(chat.Post{Hash: x.hash, Body: "alert"}, nil).Message != nil
	case invite:
		newcomer := &user{name: fmt.Sprint("new", p.stamp.Index)}
		newcomer.uid = p.apply(chat.Signup{Name: newcomer.name}, &chat.Evidence{Hash: "any", Invite: x.hash}).Result.UID
		return p.rightsOf(state, newcomer), newcomer.uid != 0
	case resetLink:
		return maySignIn | isAdmin, state.Auth().HasReset(x.user.name, x.hash, p.stamp.Time)
	case scheduled:
		p.stamp.Date = x.due
		fire := chat.Fire{Account: x.user.uid, ID: chat.ScheduledID(x.id), Version: x.id, Due: x.due}
		return maySignIn, p.apply(fire, nil).Message != nil
	}
	panic("accesssearch: no probe for " + x.kind)
}

func addressOf(hash chat.InviteHash) string { return fmt.Sprintf("a%x@example.net", hash[:8]) }

// deliverNotices delivers the pending notices, and returns their recipients.
func (s *search) deliverNotices() []chat.UID {
	notified := slices.Clone(s.state.Schedules().Untold())
	for len(s.state.Schedules().Untold()) > 0 {
		s.applyAsLeader(chat.TellWriter{Account: s.state.Schedules().Untold()[0]})
	}
	return notified
}
