package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file models webhooks and bots, which the code calls programs. Both are accounts that a command creates without a
// device. A bot is an active account and signs in like a user. A webhook is a label: an account that is never active
// and appears only as the author of messages.
//
// A post is an OpSend or RoomSend whose Dev names a token and whose Dseq represents its idempotency key. A webhook's
// post does not specify a room. A bot can also post other OpRoom commands, such as an edit, and user group commands.

// TokenPrefix is the prefix of every token name. No device name starts with it.
const TokenPrefix = "token-"

// RoomCreateHook is the kind of OpRoom that creates a webhook called Name, with the token in Body. The response has the
// webhook's UID and the Seq of the notice in the room.
const RoomCreateHook = "create-hook"

// Kinds of OpAdmin for webhooks and bots.
const (
	AdminRevokeHook = "revoke-hook" // revokes the webhook with UID; the room's owners may also send it
	// AdminCreateBot creates the bot Name with the token To. The response has a UID unless the bot already existed with
	// that token.
	AdminCreateBot = "create-bot"
	// AdminBotToken sets the token of the bot Name to To, which is empty to revoke it. Changing the token closes the
	// bot's devices.
	AdminBotToken = "bot-token"
)

const (
	codeNoSuchHook = "E_NO_SUCH_HOOK"
	codeIsBot      = "E_IS_BOT"
	codeNotBot     = "E_NOT_A_BOT"

	keptIdempotencyKeys = 1000 // number of keys that servers remember for each webhook or bot
)

// program is the part of an account's state that is specific to webhooks and bots.
type program struct {
	token uint32 // index of the token in the word table, or 0 if there is no token
	// For a webhook, room is the room that it posts to and maker is its creator. For a bot, maker is the user who holds
	// its token.
	room, maker int32
}

func (o *operation) createsHook() bool { return o.verb == RoomCreateHook }
func (o *operation) createsBot() bool {
	return o.adminKind() == AdminCreateBot || o.adminKind() == AdminImportBot
}

func (o *operation) givesToken() bool {
	return o.createsHook() || o.isKind(AdminCreateBot, AdminBotToken, AdminTakeHook)
}

// asksForAccount reports whether o creates an account, provided that it is neither rejected nor a retry.
func (o *operation) asksForAccount() bool {
	return o.op == opSignup || o.createsHook() || o.createsBot() || o.importsAccount()
}

// makesAccount reports whether the operation creates an account unless it is rejected. Unlike asksForAccount, it
// excludes acknowledged retries, whose responses have no uid.
func (o *operation) makesAccount() bool {
	return o.asksForAccount() && (o.op != opAdmin || !o.ok() || o.ans.UID != 0)
}

func (o *operation) makesLabel() bool { return o.createsHook() || o.adminKind() == AdminImportLabel }

// joinsGeneral reports whether the account that o creates joins #general, provided that it is not a guest.
func (o *operation) joinsGeneral() bool {
	return o.op == opSignup || o.adminKind() == AdminImportMember
}

// withoutDevice reports whether o involves accounts, names or messages that don't originate from a device: webhooks,
// bots, imports, scheduled items and user groups.
func (o *operation) withoutDevice() bool {
	isImport := o.importsAccount() || o.importsConversation()
	isProgram := o.posted || o.givesToken() || o.isKind(AdminRevokeHook, AdminOffboard)
	return isProgram || isImport || o.concernsItem() || o.concernsUserGroup()
}

// modelsProgram reports whether o was rejected with an error code for webhooks or bots that the model can verify. It
// doesn't know whether a message has blocks, which only bots may send.
func (o *operation) modelsProgram() bool {
	return o.code() == codeNoSuchHook || o.code() == codeIsBot || (o.code() == codeNotBot && !o.writesText())
}

func (sp *spec) isBot(acct int32) bool { return sp.signups[acct].createsBot() }

// makeAccount applies a command other than a sign-up that creates an account: for a bot, a webhook or an imported user.
func (sp *spec) makeAccount(s *state, st *step, p program) outcome {
	bearer := s.names[st.key]
	again := bearer != nobody && st.adminKind() == AdminCreateBot && sp.isBot(bearer) &&
		s.accounts[bearer].token == p.token
	switch {
	case !st.makesAccount() && (again || st.importsAccount()), again && st.unknown():
		return outcome{}
	case s.isTaken(st.key) && !st.makesLabel():
		return outcome{code: codeNameTaken}
	case !st.makesAccount() || (st.ok() && st.at != 0 && st.at != st.ans.UID):
		return outcome{code: "a new uid, which is its position"}
	}
	uid, fresh := sp.newUID(s, st)
	if !fresh {
		return outcome{code: "a uid of its own"}
	}
	a := account{life: dead, uid: uid, lease: nobody, program: p}
	if st.adminKind() == AdminImportGuest {
		a.role = guest
	}
	if !st.makesLabel() {
		a.life = alive
		a.epoch = 1
		s.setName(st.key, st.account)
	}
	s.setAccount(st.account, a)
	if st.joinsGeneral() {
		sp.joinAsNewcomer(s, st.account)
	}
	return outcome{account: st.account}
}

// createHook applies a RoomCreateHook from a caller who may manage the room.
func (x *roomStep) createHook() string {
	switch {
	case x.room.private && !x.isMember:
		return codeNoSuchRoom
	case x.isGuest():
		return codeNotAllowed
	}
	made := x.sp.makeAccount(x.s, x.st, program{x.st.body, x.room.no, x.me.account})
	x.concerned = made.account
	x.postMessage()
	return made.code
}

// hasValidToken reports whether an account's token is valid. A webhook stops working when its room is deleted, its
// label is erased, or its creator is deleted while suspended.
func (sp *spec) hasValidToken(s *state, acct int32) bool {
	a := &s.accounts[acct]
	if a.token == 0 || sp.isBot(acct) {
		return a.token != 0 && a.life == alive
	}
	maker := &s.accounts[a.maker]
	return !a.erased && !s.room(a.room).deleted && !(maker.suspended && maker.life == dead)
}

// managedWebhook returns the webhook that a step is allowed to change, or nobody. Any caller may succeed, because any
// caller may be an administrator. An owner of the room or an operator must succeed.
func (sp *spec) managedWebhook(s *state, st *step) int32 {
	hook := sp.hookByID(s, st)
	if hook == nobody || !sp.hasValidToken(s, hook) {
		return nobody
	}
	if m, _ := s.room(s.accounts[hook].room).member(s.devices[st.dev].account); st.code() == codeNoSuchHook &&
		!m.owner && !st.byOperator() {
		return nobody
	}
	return hook
}

func (sp *spec) revokeHook(s *state, st *step) outcome {
	hook := sp.managedWebhook(s, st)
	if hook == nobody {
		return outcome{code: codeNoSuchHook}
	}
	a := s.accounts[hook]
	a.token = 0
	s.setAccount(hook, a)
	return outcome{}
}

// hookByID returns the webhook with the call's uid, or nobody. It may return a webhook whose uid no response has
// revealed yet.
func (sp *spec) hookByID(s *state, st *step) int32 {
	isHook := func(acct int32) bool { return s.accounts[acct].life != unborn && sp.signups[acct].createsHook() }
	return sp.withUID(s, st, isHook)
}

// post applies a post by a webhook or bot. For the duration of a bot's post, the token acts as a device of the bot's
// account.
func (sp *spec) post(s *state, st *step) outcome {
	acct := int32(nobody)
	for i := range s.accounts {
		if a := &s.accounts[i]; a.token != 0 && st.in.words.at(a.token) == st.deviceName() && sp.hasValidToken(s, int32(i)) {
			acct = int32(i)
		}
	}
	if acct == nobody {
		return outcome{code: codeNoSuchHook}
	}
	a := s.accounts[acct]
	if !sp.isBot(acct) {
		return sp.postToHook(s, st, acct)
	}
	if a.suspended {
		return outcome{code: codeSuspended}
	}
	s.setDevice(st.dev, device{account: acct})
	defer s.setDevice(st.dev, device{})
	switch st.op {
	case opSend:
		return sp.send(s, st)
	case opAdmin:
		return sp.changeUserGroup(s, st)
	}
	return sp.inRoom(s, st)
}

func (sp *spec) postToHook(s *state, st *step, hook int32) outcome {
	a := s.accounts[hook]
	x := &roomStep{sp: sp, s: s, st: st, room: *s.room(a.room), me: member{account: hook}, concerned: nobody}
	switch {
	case s.accounts[a.maker].suspended:
		return outcome{code: codeSuspended}
	case !x.room.isActive(s):
		return outcome{code: codeNoSuchRoom}
	case st.op != opRoom:
		return outcome{code: "a message in the webhook's room"}
	}
	x.postMessage()
	s.setRoom(x.room)
	return outcome{room: x}
}

// foldPosts merges the posts that share a token and an idempotency key into one operation, which lasts from the first
// call to the first response. Retries whose response names a different message are collected in r.twice.
func (r *record) foldPosts() {
	type first struct {
		*operation
		no int // position among the token's keys
	}
	firsts := map[request]first{}
	keys := map[int32]int{}
	r.ops = slices.DeleteFunc(r.ops, func(o *operation) bool {
		if !o.posted || o.code() != "" {
			return false
		}
		f, known := firsts[o.request()]
		switch {
		case !known || keys[o.device]-f.no >= keptIdempotencyKeys/2: // leave a margin for reordered posts
			keys[o.device]++
			firsts[o.request()] = first{o, keys[o.device]}
			return false
		case o.ok() && f.ok() && !o.hasSameMessageAs(f.operation):
			r.twice = append(r.twice, [2]*operation{f.operation, o})
			return false
		case o.ok() && o.ret < f.ret:
			f.ans = o.ans
			f.ret = o.ret
			f.settled = o.settled
		}
		delete(r.process, f.operation) // the response may have gone to another process
		return true
	})
}

// hasSameMessageAs reports whether the responses to o and p identify the same message.
func (o *operation) hasSameMessageAs(p *operation) bool {
	return o.ans.Seq == p.ans.Seq && o.ans.Room == p.ans.Room && o.ans.conv == p.ans.conv
}

// onceForKey reports a violation if posts with the same token and idempotency key produced different messages.
func (ev *evidence) onceForKey(r *Report) {
	for _, pair := range ev.twice {
		a := pair[0]
		b := pair[1]
		illegal(r, RuleDuplicate, b.pos(), ids(a, b), "%s was answered %s, and its repeat %s",
			a.name(), a.answer(), b.answer())
	}
}

// tokenDevices iterates over the commands that may have issued a token, each with the device number under which the
// token's posts are recorded. It skips tokens without posts.
func (r *record) tokenDevices(yield func(*operation, int32) bool) {
	if !r.rooms.withoutDevice {
		return
	}
	numbers := map[string]int32{}
	for no, name := range r.devices {
		if strings.HasPrefix(name, TokenPrefix) {
			numbers[name] = int32(no)
		}
	}
	for _, o := range r.ops {
		if o.givesToken() && o.code() == "" {
			if no, posts := numbers[o.text()]; posts && !yield(o, no) {
				return
			}
		}
	}
}

// noteTokens records in ev.deviceUID which account owns each token, where only one account is possible.
func (ev *evidence) noteTokens() {
	doubted := map[int32]bool{}
	for o, device := range ev.tokenDevices {
		uids := []uint64{ev.deviceUID[device], o.uid}
		for _, made := range ev.ops {
			if !made.makesAccount() || made.code() != "" {
				continue
			}
			if made == o || (!o.makesAccount() && made.createsBot() && made.key == o.key) {
				doubted[device] = doubted[device] || !made.ok()
				if made.ok() {
					uids = append(uids, made.ans.UID)
				}
			}
		}
		uid := cmp.Or(uids...)
		if doubted[device] = doubted[device] ||
			slices.ContainsFunc(uids, func(u uint64) bool { return u != 0 && u != uid }); doubted[device] {
			uid = 0
		}
		ev.deviceUID[device] = uid
	}
}

// programDeed describes a webhook or bot command for failure reports. It returns "" for other commands.
func (o *operation) programDeed() string {
	switch kind := o.adminKind(); {
	case kind == AdminRevokeHook:
		return fmt.Sprintf("revokes webhook %d", o.uid)
	case kind == AdminTakeHook:
		return fmt.Sprintf("takes over webhook %d with %s", o.uid, cmp.Or(o.text(), "its token"))
	case kind == AdminCreateBot:
		return fmt.Sprintf("creates the bot %s with %s", o.userName(), o.text())
	case kind == AdminBotToken:
		return fmt.Sprintf("gives the bot %s %s", o.userName(), cmp.Or(o.text(), "no token"))
	}
	return ""
}
