package chat

import (
	"fmt"
	"strings"

	"parley/core/chat/internal/codec"
)

// A webhook is a token that can post to one room. It is paused when the access of someone who knows its URL
// ends (see revocation_pause.go).

// The errors for webhooks.
const (
	// NoSuchHook means that the webhook does not exist, is revoked, or belongs to a room that the caller
	// does not manage.
	// Rejected: run `parley hook list ROOM` to list the room's webhooks.
	NoSuchHook Code = "E_NO_SUCH_HOOK"
	// TooManyHooks means that the room or account has too many webhooks. `Result.Label` identifies the limit.
	// Rejected: revoke a webhook first.
	TooManyHooks Code = "E_TOO_MANY_HOOKS"
)

const (
	maxRoomHooks = 20
	// maxOwnHooks limits the webhooks that one account is responsible for. Revoked webhooks count too, because their
	// author accounts are permanent.
	maxOwnHooks = 1000
)

// CreateHook creates a webhook that posts to a room under Name, using the token with this hash. The caller must manage
// the room. Result.UID is the webhook's ID.
type CreateHook struct {
	Room Where
	Name string
	Hash InviteHash
}

const hookNotice = "added the webhook "

func (c CreateHook) info() Info {
	return Info{Kind: 58, Name: "createhook", Level: Teams, From: FromAccounts, Rate: Writing, In: c.Room,
		Bytes: len(hookNotice) + len(c.Name)}
}

func (c CreateHook) fields(v *codec.Visitor) Command {
	c.Room.fields(v)
	v.Text(&c.Name)
	v.Array(c.Hash[:])
	return c
}

func (c CreateHook) apply(s *State, x execution) {
	r := s.rooms.find(c.Room)
	caller := x.caller()
	if x.out.Result = s.bots.refuseHook(r, caller, c); x.out.Result.Code != OK {
		return
	}
	p := s.bots.register(s.bots.addPlaceholderAuthor(x.at, strings.Clone(c.Name)))
	p.room = r.thread.id
	p.responsible = caller.uid
	p.date = x.at.Date
	s.bots.setToken(p, c.Hash)
	s.revocations.recordCreator(x, p.credential())
	s.postToRoom(x.at, r, caller, Message{Notice: true, Body: hookNotice + c.Name}, x.out)
	x.out.Result.UID = p.account.uid
	if !r.ownedBy(caller) {
		x.out.Name = c.Name + " of " + r.name
	}
}

// audit returns the audit log text if the caller could create the webhook only as an administrator, and otherwise "".
func (CreateHook) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "made the webhook " + out.Name
}

func tooManyHooks(limit string, most int) Result {
	return Result{Code: TooManyHooks, Label: fmt.Sprintf("%s=%d", limit, most)}
}

func (bs *Bots) reachedHookLimit(a *account) bool {
	return count(bs.all, func(p *integration) bool { return p.room != 0 && p.responsible == a.uid }) >= bs.s.sizes.OwnHooks
}

func (bs *Bots) refuseHook(r *room, caller *account, c CreateHook) Result {
	s := bs.s
	switch {
	case r == nil || r.archived || !r.readableBy(caller):
		return Result{Code: NoSuchRoom}
	case !s.rooms.isManager(caller, r) && r.member(caller) == nil:
		return Result{Code: NotMember}
	case !s.rooms.isManager(caller, r) || caller.isGuest():
		return Result{Code: NotAllowed}
	case !validName(c.Name):
		return Result{Code: BadName}
	case !bs.isTokenAvailable(c.Hash):
		return Result{Code: BadToken}
	case count(bs.all, r.hasHook) >= s.sizes.RoomHooks:
		return tooManyHooks("room-hooks", s.sizes.RoomHooks)
	case bs.reachedHookLimit(caller):
		return tooManyHooks("own-hooks", s.sizes.OwnHooks)
	}
	return Result{}
}

func (p *integration) isHook() bool { return p.room != 0 && p.hasToken() }

func (r *room) hasHook(p *integration) bool { return p.room == r.thread.id && p.hasToken() }

// RevokeHook revokes a webhook. Its messages remain. The caller must manage the webhook.
type RevokeHook struct{ ID UID }

func (RevokeHook) info() Info {
	return Info{Kind: 59, Name: "revokehook", Level: Teams, From: FromAccounts, Rate: Unlimited, WhenDiskIsShort: true}
}

func (c RevokeHook) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	return c
}

func (c RevokeHook) apply(s *State, x execution) {
	p := s.bots.findManagedHook(x.caller(), c.ID)
	caller := x.caller()
	if p == nil {
		x.out.Result.Code = NoSuchHook
		return
	}
	s.bots.revokePermanently(p.account)
	x.out.Result = Result{UID: c.ID, Conversation: p.room}
	if r := s.rooms.byID(p.room); !r.ownedBy(caller) {
		x.out.Name = p.account.name + " of " + r.name
	}
}

// audit returns the audit log text if the caller could revoke the webhook only as an administrator, and otherwise "".
func (RevokeHook) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "revoked the webhook " + out.Name
}

// findManagedHook returns a webhook if the account may manage it, and otherwise nil.
func (bs *Bots) findManagedHook(a *account, id UID) *integration {
	if p := bs.find(id); p != nil && p.isHook() && bs.managesHook(a, p) {
		return p
	}
	return nil
}

// managesHook reports whether an account is an administrator or owns a webhook's room. From feature level 13
// on, the responsible user manages it too while able to read the room, so that a successor can get a new URL.
func (bs *Bots) managesHook(a *account, hook *integration) bool {
	r := bs.s.rooms.byID(hook.room)
	isHolder := bs.s.level >= levelRevocation && hook.isHeldBy(a) && r.readableBy(a)
	return a.admin || r.ownedBy(a) || isHolder
}

// TakeHook makes the caller the holder of a webhook. With a new token, the webhook no longer depends on those who knew
// the old one. The caller must be allowed to revoke it and must not be a guest. A new token lets the caller post to the
// room, so replacing the token in a private room requires membership. The command ends a pause.
type TakeHook struct {
	ID   UID
	Hash InviteHash // hash of a new token; zero keeps the current token
}

func (TakeHook) info() Info {
	return Info{Kind: 141, Name: "takehook", Level: Upkeep, From: FromAccounts, Rate: Writing, WhenDiskIsShort: true}
}

func (c TakeHook) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	v.Array(c.Hash[:])
	return c
}

func (c TakeHook) apply(s *State, x execution) {
	caller := x.caller()
	renews := c.Hash != InviteHash{}
	switch p := s.bots.findManagedHook(caller, c.ID); {
	case p == nil:
		x.out.Result.Code = NoSuchHook
	case caller.isGuest(), renews && !s.rooms.byID(p.room).readableBy(caller):
		x.out.Result.Code = NotAllowed
	case renews && c.Hash != p.hash && !s.bots.isTokenAvailable(c.Hash):
		x.out.Result.Code = BadToken
	case p.responsible != caller.uid && s.bots.reachedHookLimit(caller):
		x.out.Result = tooManyHooks("own-hooks", s.sizes.OwnHooks)
	default:
		s.revocations.takeOver(x, p, c.Hash)
		x.out.Result = Result{UID: c.ID, Conversation: p.room}
		if r := s.rooms.byID(p.room); !r.ownedBy(caller) {
			x.out.Name = p.account.name + " of " + r.name
		}
	}
}

// audit returns the audit log text if the caller could take over the webhook only as an administrator, and otherwise
// "".
func (c TakeHook) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case c.Hash != InviteHash{}:
		return "took over the webhook " + out.Name + ", with a new URL"
	}
	return "took over the webhook " + out.Name
}

// SetHookOption changes a webhook's setting. The only one was BotLegacyMentions, so the command succeeds only in stored
// logs (see WithoutRemovedOption). The caller must manage the webhook, and must not be a guest.
type SetHookOption struct {
	ID     UID
	Option BotOption
	Value  uint64
}

func (SetHookOption) info() Info {
	return Info{Kind: 146, Name: "sethookoption", Level: Level11, From: FromAccounts, Rate: Writing}
}

func (c SetHookOption) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	v.Byte(&c.Option)
	v.Number(&c.Value)
	return c
}

func (c SetHookOption) apply(s *State, x execution) {
	switch p := s.bots.findManagedHook(x.caller(), c.ID); {
	case p == nil:
		x.out.Result.Code = NoSuchHook
	case x.caller().isGuest():
		x.out.Result.Code = NotAllowed
	case !p.hasOption(c.Option) || c.Value > c.Option.Max():
		x.out.Result.Code = BadSetting
	default:
		x.out.Result = Result{UID: c.ID, Conversation: p.room}
		changed := s.bots.extraOptions.storeOption(s, botOptionValue{c.ID, c.Option, c.Value})
		if r := s.rooms.byID(p.room); changed && !r.ownedBy(x.caller()) {
			x.out.Name = p.account.name + " of " + r.name
		}
	}
}

// audit returns the audit log text if the caller could change the webhook only as an administrator, and otherwise "".
func (c SetHookOption) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	name, value := SetBotOption{Option: c.Option, Value: c.Value}.NameAndValue()
	return fmt.Sprintf("changed the webhook %s: %s is %s", out.Name, name, value)
}

func (bs *Bots) revokeHooks(ends func(*integration) bool) {
	for _, p := range bs.all {
		if p.isHook() && ends(p) {
			bs.s.revocations.recordIntegrationChange(p, StopRevoked, false)
			bs.revokePermanently(p.account)
		}
	}
}

// Hook describes a webhook to room owners and administrators.
type Hook struct {
	ID       UID
	Name     string
	Room     ConversationID
	RoomName string
	Maker    string // display name of the responsible user
	Date     int64
	LastDate int64 // date of the last post; 0 if none

	// Posts are rejected while either of these is set.
	MakerSuspended bool
	RoomArchived   bool

	Paused PauseReason // posts are rejected unless this is 0

	Refusal BotRefusal // the most recent rejected post; zero if none
}

func (bs *Bots) describeHook(p *integration) Hook {
	s := bs.s
	r := s.rooms.byID(p.room)
	maker := s.byUID(p.responsible)
	return Hook{
		ID: p.account.uid, Name: p.account.name, Room: p.room, RoomName: r.name, Maker: maker.shownName(),
		Date: p.date, LastDate: p.lastDate, RoomArchived: r.archived, Paused: s.revocations.pauseOf(p.account.uid),
		MakerSuspended: maker.suspended && s.revocations.pauseOf(p.account.uid) != 0,
		Refusal:        bs.record(p.account.uid).lastError,
	}
}

// Hooks lists the webhooks of a room that an account manages, oldest first. With the zero Where, it lists all webhooks
// for an administrator.
func (bs *Bots) Hooks(uid UID, w Where) (list []Hook, code Code) {
	a := bs.s.byUID(uid)
	r := bs.s.rooms.find(w)
	switch all := w == (Where{}); {
	case all && !a.admin:
		return nil, NotAdmin
	case all:
	case r == nil || r.isGroupDM() || (!a.admin && !r.readableBy(a)):
		return nil, NoSuchRoom
	}
	for _, p := range bs.all {
		if p.isHook() && (r == nil || r.hasHook(p)) && bs.managesHook(a, p) {
			list = append(list, bs.describeHook(p))
		}
	}
	if list == nil && !a.admin && !r.ownedBy(a) {
		return nil, NotAllowed
	}
	return list, OK
}
