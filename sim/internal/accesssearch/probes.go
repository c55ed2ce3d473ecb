package accesssearch

import (
	"fmt"
	"slices"

	"parley/core/chat"
)

// rights is a set of things that an account or a secret can do.
type rights uint16

const (
	mayEnter rights = 1 << iota // anything at all
	isMember
	isAdmin
	readsBystandersDMs
	firstRoom // each room has a bit

	allRights = ^rights(0)
)

// kind is a kind of secret, as a finding names it.
type kind string

const (
	device         kind = "a device"
	botDevice      kind = "a bot's device"
	singlePassword kind = "a single-use password"
	passkey        kind = "a passkey"
	address        kind = "an email address"
	botToken       kind = "a bot token"
	webhook        kind = "a webhook"
	invite         kind = "an invite"
	resetLink      kind = "a reset link"
	scheduled      kind = "a scheduled message"
)

// Kinds returns the kinds of secret that Result.Refused can list.
func Kinds() (names []string) {
	for _, k := range []kind{device, botDevice, singlePassword, passkey, address, botToken, webhook, invite, resetLink, scheduled} {
		names = append(names, string(k))
	}
	return names
}

// secret is anything that lets someone in or acts for them.
type secret struct {
	kind kind
	hash chat.InviteHash
	id   uint64 // of a passkey, webhook or scheduled message
	due  int64
	room int
	// user is the account that the secret opens or writes as. For an invite, it is the inviter, or nil for an operator.
	user      *user
	isEmailed bool // an invite that only its recipient has received

	holders []*session // the sessions that certainly have the secret
	mayKnow []*session // further sessions that the state has a reason to suspect
	// takenBy lists the bot tokens that have taken it over. It depends on whoever may know those, even later.
	takenBy []*secret
	parent  *secret // the bot token with which it was created

	power     rights // what it could do when it last worked
	works     bool
	bans      []ban
	isTrusted bool // someone has chosen to keep this bot token, knowing who has it

	stoppedAt  int   // the step at which it last stopped
	stoppedFor *user // whose temporary loss of access stopped it
	isTainted  bool  // it has been suspected again since it stopped
}

func (x *secret) String() string {
	return fmt.Sprintf("%s (%x) held by %v", x.kind, x.hash[6:8], x.holders)
}

func (x *secret) belongsToBot() bool { return x.kind == botToken || x.kind == botDevice }

func (x *secret) descendsFrom(token *secret) bool {
	return x.parent != nil && (x.parent == token || x.parent.descendsFrom(token))
}

// rightsOf returns the rights of an account. A suspension takes away only mayEnter.
func (s *search) rightsOf(state *chat.State, u *user) (r rights) {
	list := state.Accounts(u.name, 1)
	if len(list) == 0 || list[0].UID != u.uid {
		return 0
	}
	add := func(right rights, has bool) {
		if has {
			r |= right
		}
	}
	add(mayEnter, !list[0].Suspended && !u.isRejected)
	add(isMember, !list[0].Guest)
	add(isAdmin, list[0].Admin)
	_, _, hasDM := state.Conversation(u.uid, s.bystander.user.uid)
	add(readsBystandersDMs, hasDM && u.isBot)
	for i, room := range s.rooms {
		_, code := state.Describe(u.uid, room)
		add(firstRoom<<i, code == chat.OK)
	}
	return r
}

// prober tries secrets on a copy of the state.
type prober struct {
	*search
	copy  *chat.State
	stamp chat.Stamp
}

// apply applies a command of the leader, or of a new device if it has evidence.
func (p *prober) apply(cmd chat.Command, ev *chat.Evidence) *chat.Outcome {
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
func (p *prober) try(x *secret) (rights, bool) {
	state := p.copy
	switch x.kind {
	case device, botDevice:
		_, code := state.Access(chat.DeviceID(x.hash[:16]))
		if x.kind == botDevice {
			return p.rightsOf(state, x.user), code == chat.OK
		}
		return mayEnter, code == chat.OK
	case singlePassword:
		credential, _, _ := state.SinglePassword(x.user.name, p.stamp.Time)
		return mayEnter, credential == chat.TokenCredential(x.hash)
	case passkey:
		proof := &chat.Proof{Way: chat.ByPasskey, Account: x.user.uid, Version: x.id, Challenge: p.stamp.Index}
		return mayEnter, p.apply(chat.SignIn{Takeover: true}, &chat.Evidence{Proof: proof}).Opened
	case address:
		return mayEnter, len(state.Mail().ResetRequests(addressOf(x.hash))) > 0
	case botToken:
		_, code := state.BotOf(x.hash)
		return p.rightsOf(state, x.user), code == chat.OK
	case webhook:
		return mayEnter | firstRoom<<x.room, p.apply(chat.Post{Hash: x.hash, Body: "alert"}, nil).Message != nil
	case invite:
		newcomer := &user{name: fmt.Sprint("new", p.stamp.Index)}
		newcomer.uid = p.apply(chat.Signup{Name: newcomer.name}, &chat.Evidence{Hash: "any", Invite: x.hash}).Result.UID
		return p.rightsOf(state, newcomer), newcomer.uid != 0
	case resetLink:
		return mayEnter | isAdmin, state.HasReset(x.user.name, x.hash, p.stamp.Time)
	case scheduled:
		p.stamp.Date = x.due
		fire := chat.Fire{Account: x.user.uid, ID: chat.ScheduledID(x.id), Version: x.id, Due: x.due}
		return mayEnter, p.apply(fire, nil).Message != nil
	}
	panic("accesssearch: no probe for " + x.kind)
}

func addressOf(hash chat.InviteHash) string { return fmt.Sprintf("a%x@example.net", hash[:8]) }

// deliverNotices delivers the pending notices, and returns their recipients.
func (s *search) deliverNotices() []chat.UID {
	told := slices.Clone(s.state.Schedules().Untold())
	for len(s.state.Schedules().Untold()) > 0 {
		s.internal(chat.TellWriter{Account: s.state.Schedules().Untold()[0]})
	}
	return told
}
