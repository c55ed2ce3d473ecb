package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The specification of webhooks and bots. Both are accounts that a command makes without a device. A bot lives, and
// logs in as people do. A webhook is a label: an account that never lives, and only stands as the author of messages.
//
// A post is an OpSend or a RoomSend whose Dev names a token, and whose Dseq stands for its idempotency key. A webhook's
// post names no room. A bot's may also be another command of OpRoom, such as an edit, or one for a user group.

// TokenPrefix begins the name of a token. No device has such a name.
const TokenPrefix = "token-"

// RoomCreateHook is a kind of OpRoom: Name, and Body, the token → UID of the webhook, Seq of the notice.
const RoomCreateHook = "create-hook"

// More kinds of OpAdmin.
const (
	AdminRevokeHook = "revoke-hook" // UID; the room's owners may give it too
	AdminCreateBot  = "create-bot"  // Name, and To, the token → UID, unless the bot was there with that token
	AdminBotToken   = "bot-token"   // Name, and To, the new token or none. A change closes the bot's devices
)

const (
	codeNoSuchHook = "E_NO_SUCH_HOOK"
	codeIsBot      = "E_IS_BOT"
	codeNotBot     = "E_NOT_A_BOT"

	keptKeys = 1000 // the servers remember so many keys of a program
)

// A program is what the state knows of a webhook or a bot.
type program struct {
	token       uint32 // number of the word; 0: it has none
	room, maker int32  // of a webhook. A bot's maker is who got its token
}

func (o *operation) createsHook() bool { return o.verb == RoomCreateHook }
func (o *operation) createsBot() bool {
	return o.adminKind() == AdminCreateBot || o.adminKind() == AdminImportBot
}

func (o *operation) givesToken() bool {
	return o.createsHook() || o.isKind(AdminCreateBot, AdminBotToken, AdminTakeHook)
}

// asksForAccount says that o makes an account, unless it is refused or a repeat.
func (o *operation) asksForAccount() bool {
	return o.op == opSignup || o.createsHook() || o.createsBot() || o.importsAccount()
}

// makesAccount leaves out the repeats: their answers have no uid.
func (o *operation) makesAccount() bool {
	return o.asksForAccount() && (o.op != opAdmin || !o.ok() || o.ans.UID != 0)
}

func (o *operation) makesLabel() bool { return o.createsHook() || o.adminKind() == AdminImportLabel }

// joinsGeneral says that the account which o makes is put into #general, unless it is a guest.
func (o *operation) joinsGeneral() bool {
	return o.op == opSignup || o.adminKind() == AdminImportMember
}

// withoutDevice says that o is about accounts, names or messages that no device has made or holds.
func (o *operation) withoutDevice() bool {
	isImport := o.importsAccount() || o.importsConversation()
	isProgram := o.posted || o.givesToken() || o.isKind(AdminRevokeHook, AdminOffboard)
	return isProgram || isImport || o.concernsItem() || o.concernsUserGroup()
}

// modelsProgram says that o was refused with a code about programs. The specification knows when it is.
func (o *operation) modelsProgram() bool {
	return o.code() == codeNoSuchHook || o.code() == codeIsBot || o.code() == codeNotBot
}

func (sp *spec) isBot(acct int32) bool { return sp.signups[acct].createsBot() }

// makeAccount executes a command that asksForAccount, other than a signup.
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

// createHook executes a manager's RoomCreateHook.
func (x *roomStep) createHook() string {
	switch {
	case x.room.private && !x.isMember:
		return codeNoSuchRoom
	case x.isGuest():
		return codeNotAllowed
	}
	made := x.sp.makeAccount(x.s, x.st, program{x.st.body, x.room.no, x.me.account})
	x.concerned = made.account
	x.say()
	return made.code
}

// works says that an account's token is good. A webhook ends with its room, with the erasure of its label, and with a
// maker that is deleted while it is suspended.
func (sp *spec) works(s *state, acct int32) bool {
	a := &s.accounts[acct]
	if a.token == 0 || sp.isBot(acct) {
		return a.token != 0 && a.life == alive
	}
	maker := &s.accounts[a.maker]
	return !a.erased && !s.room(a.room).deleted && !(maker.suspended && maker.life == dead)
}

// managedHook is the webhook that a step may change, or nobody. Anybody may succeed, who may be an administrator. An
// owner of the room must.
func (sp *spec) managedHook(s *state, st *step) int32 {
	hook := sp.hookByID(s, st)
	if hook == nobody || !sp.works(s, hook) {
		return nobody
	}
	if m, _ := s.room(s.accounts[hook].room).member(s.devices[st.dev].account); st.code() == codeNoSuchHook &&
		!m.owner && !st.byOperator() {
		return nobody
	}
	return hook
}

func (sp *spec) revokeHook(s *state, st *step) outcome {
	hook := sp.managedHook(s, st)
	if hook == nobody {
		return outcome{code: codeNoSuchHook}
	}
	a := s.accounts[hook]
	a.token = 0
	s.setAccount(hook, a)
	return outcome{}
}

// hookByID is the webhook with the uid of a call, or nobody. It may be one whose uid no answer has shown.
func (sp *spec) hookByID(s *state, st *step) int32 {
	isHook := func(acct int32) bool { return s.accounts[acct].life != unborn && sp.signups[acct].createsHook() }
	return sp.withUID(s, st, isHook)
}

// post executes a post. While it does, the token stands for its account as a device would.
func (sp *spec) post(s *state, st *step) outcome {
	acct := int32(nobody)
	for i := range s.accounts {
		if a := &s.accounts[i]; a.token != 0 && st.in.words.at(a.token) == st.deviceName() && sp.works(s, int32(i)) {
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
	case !x.room.isLive(s):
		return outcome{code: codeNoSuchRoom}
	case st.op != opRoom:
		return outcome{code: "a message in the webhook's room"}
	}
	x.say()
	s.setRoom(x.room)
	return outcome{room: x}
}

// foldPosts makes one operation of the posts with one token and key: it begins with the first, and ends with the first
// answer. Of those that were answered with another message, it keeps a list.
func (r *record) foldPosts() {
	type first struct {
		*operation
		no int // among the token's keys
	}
	firsts := map[request]first{}
	keys := map[int32]int{}
	r.ops = slices.DeleteFunc(r.ops, func(o *operation) bool {
		if !o.posted || o.code() != "" {
			return false
		}
		f, known := firsts[o.request()]
		switch {
		case !known || keys[o.device]-f.no >= keptKeys/2: // with room for those that overtake each other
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
		delete(r.process, f.operation) // it may have been answered to another
		return true
	})
}

// hasSameMessageAs says that the answers to o and p name the same message.
func (o *operation) hasSameMessageAs(p *operation) bool {
	return o.ans.Seq == p.ans.Seq && o.ans.Room == p.ans.Room && o.ans.conv == p.ans.conv
}

// onceForKey: posts with one token and key are one message.
func (ev *evidence) onceForKey(r *Report) {
	for _, pair := range ev.twice {
		a := pair[0]
		b := pair[1]
		illegal(r, RuleDuplicate, b.pos(), ids(a, b), "%s was answered %s, and its repeat %s",
			a.name(), a.answer(), b.answer())
	}
}

// tokenDevices gives for each command that may have given a token the device of the token's posts, if there are any.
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

// noteTokens learns whose each token is, where only one answer is possible.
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

// programDeed is adminDeed for webhooks and bots, or empty.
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
