package restoreaccess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/sim/plan"
)

// simulation holds the live cluster, its backup, and all credentials and IDs that users have obtained from it.
type simulation struct {
	random *plan.Roll
	serial uint64
	trace  []string

	live, backup *cluster
	// undoesErasures is true if the operator lets the restore bring back deleted rooms and accounts.
	undoesErasures bool
	deletions      []deletion // the rooms that were deleted after the backup

	people       []*person
	rooms        []chat.ConversationID
	invites      []chat.InviteHash
	approvals    []chat.Token
	tokens       []token
	scheduled    []chat.Fire
	interactions []uint64
	firstMessage chat.Message // sent by the first user
}

// deletion is a deleted room, with the cluster just before the deletion.
type deletion struct {
	room   chat.ConversationID
	before *cluster
}

// token is the secret of a webhook in a room, or of the bot if room is 0.
type token struct {
	id   chat.UID
	room chat.ConversationID
	hash chat.InviteHash
}

const (
	botName   = "robot"
	groupName = "oncall"
	outsider  = "zed" // a user who is invited to rooms only by access attempts
	imported  = "ida"
)

var (
	keys      = []string{"age1" + strings.Repeat("q", 58), "age1" + strings.Repeat("p", 58)}
	locations = []string{"default", "/mnt/old", "/mnt/new"}

	// settingValues has the name of a setting, followed by the values that runs give it.
	settingValues = [][]string{
		{"registration", "open", "invite", "closed"}, {"login-policy", "multi", "multi", "exclusive"},
		{"second-factor", "optional", "optional", "required"}, {"company-sign-in", "optional", "required"},
		{"min-password", "0", "8", "16"}, {"hide-names", "off", "on"}, {"add-emoji", "members", "admins"},
		{"session-max", "off", "5d", "20d", "40d"}, {"session-idle", "off", "5d", "20d"},
		{"take-back", "day", "always"}, {"edit", "day", "always"}, {"max-body", "1000", "2000"},
		{"push", "on", "off"}, {"push-hosts", "none", "push.test", "push.test,other.test"},
		{"backup-recipient", "off", keys[0], keys[1], keys[0] + "," + keys[1]},
		append([]string{"backup-location"}, locations...), {"backup-off-site", "off", "on"},
	}
)

func pick[T any](w *simulation, list ...T) (chosen T) {
	if len(list) > 0 {
		chosen = list[w.random.UpTo(len(list))]
	}
	return chosen
}

func (w *simulation) oneIn(n int) bool { return w.random.UpTo(n) == 0 }

func newSimulation(roll *plan.Roll) *simulation {
	w := &simulation{random: roll}
	settings := chat.DefaultSettings()
	settings.MultiLogin = !w.oneIn(4)
	w.undoesErasures = w.oneIn(2)
	w.live = &cluster{state: chat.New(settings), stamp: chat.Stamp{Time: int64(day), Date: 1_800_000_000_000}}
	w.live.raiseLevel(pick(w, chat.Level12, chat.Level13, chat.NewestLevel, chat.NewestLevel))
	for _, name := range []string{"ada", "bob", "cy", "dee", "eve", outsider} {
		p := &person{name: name, devices: []chat.DeviceID{w.newDevice()}}
		w.live.sendWith(p.devices[0], chat.Signup{Name: name}, chat.Evidence{Hash: w.newPassword(p)})
		if name != outsider {
			w.people = append(w.people, p)
		}
	}
	ada := w.people[0]
	w.applyAs(ada, chat.Send{To: chat.General, Body: "hello"})
	w.firstMessage = *w.live.out.Message
	w.firstMessage.Body = ""
	w.applyAsOperator(chat.SetRole{Name: ada.name, Admin: true})
	w.tokens = []token{{hash: w.newHash()}}
	w.applyAs(ada, chat.CreateBot{Name: botName, Hash: w.tokens[0].hash})
	w.applyAsOperator(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: groupName, People: "bob,cy,dee"})
	w.applyAsOperator(chat.ImportAccount{Source: "U1", Name: imported, Role: chat.AsMember})
	w.people = append(w.people, &person{name: imported})
	for range 3 {
		w.createRoom(w.pickPerson())
	}
	return w
}

func (w *simulation) backUp() {
	w.live.state.Flush(nil)
	w.backup = w.live.clone()
	w.trace = append(w.trace, fmt.Sprintf("the backup is taken, at feature level %d", w.live.state.Level()))
}

// runActions runs n random actions. Each call omits some of the features, so that the others are exercised more.
func (w *simulation) runActions(n int) {
	topics := slices.DeleteFunc([]func(*person){
		w.useDevices, w.changePassword, w.useFactors, w.useSSO, w.useEmail, w.administer, w.changeSetting,
		w.useInvites, w.useRooms, w.useRooms, w.useWebhooks, w.useBot, w.changeBlocksOrGroup, w.schedule,
	}, func(func(*person)) bool { return w.oneIn(3) })
	topics = append(topics, w.changeSetting)
	for range n {
		pick(w, topics...)(w.pickPerson())
		if w.oneIn(60) {
			w.live.advanceTime(11 * time.Minute)
		} else if w.backup != nil && w.oneIn(60) {
			w.live.raiseLevel(min(w.live.state.Level()+1, chat.NewestLevel))
		}
	}
	w.live.state.Flush(nil)
}

func (w *simulation) pickPerson() *person { return pick(w, w.people...) }

func (w *simulation) newPassword(p *person) string {
	p.passwords = append(p.passwords, fmt.Sprint("password ", w.nextSerial()))
	return p.passwords[len(p.passwords)-1]
}

func (w *simulation) traceIf(succeeded bool, who string, what any) bool {
	if !succeeded {
		return false
	}
	text := fmt.Sprintf("%+v", what)
	if cmd, is := what.(chat.Command); is {
		text = " " + chat.InfoOf(cmd).Name + " " + strings.ReplaceAll(text, " 0 0 0 0", "") // shortens the hashes
	}
	w.trace = append(w.trace, fmt.Sprint(w.live.stamp.Index, " ", who, text))
	return true
}

func (w *simulation) applyAsOperator(cmd chat.Command) bool {
	return w.traceIf(w.live.applyAsOperator(cmd), "operator", cmd)
}

func (w *simulation) applyAs(p *person, cmd chat.Command) bool {
	return w.applyWithEvidence(p, cmd, chat.Evidence{})
}

func (w *simulation) applyWithEvidence(p *person, cmd chat.Command, ev chat.Evidence) bool {
	return w.traceIf(w.live.sendWith(w.device(p), cmd, ev), p.name, cmd)
}

// device returns the person's oldest device, after signing in if necessary. It returns zero if that fails.
func (w *simulation) device(p *person) chat.DeviceID {
	if i := slices.IndexFunc(p.devices, w.live.isSignedIn); i >= 0 {
		return p.devices[i]
	}
	return w.signIn(p)
}

// withAnyCredential calls use with the person's credentials, in a random rotation, until it succeeds.
func (w *simulation) withAnyCredential(p *person, action string, use func(credential) bool) bool {
	counter := w.live.stamp.Index
	list := p.credentials(counter)
	start := w.random.UpTo(len(list))
	for _, with := range slices.Concat(list[start:], list[:start]) {
		if use(with) {
			p.usedCounter = counter
			return w.traceIf(true, p.name, " "+action+" with "+with.kind)
		}
	}
	return false
}

func (w *simulation) signIn(p *person) chat.DeviceID {
	id := w.newDevice()
	if !w.withAnyCredential(p, "signs in", func(with credential) bool { return w.live.signIn(p.name, with, id) }) {
		return chat.DeviceID{}
	}
	p.devices = append(p.devices, id)
	return id
}

// reauthenticate authenticates the user again, which sensitive commands require.
func (w *simulation) reauthenticate(p *person) {
	device := w.device(p)
	w.withAnyCredential(p, "authenticates", func(with credential) bool {
		ev, isValid := with.evidence(w.live)
		return isValid && w.live.sendWith(device, chat.Prove{}, ev)
	})
}

func (w *simulation) useDevices(p *person) {
	switch w.random.UpTo(6) {
	case 0:
		w.applyAs(p, chat.Logout{})
	case 1:
		w.applyAs(p, chat.EndDevices{Device: pick(w, p.devices...), All: w.oneIn(2), Keep: pick(w, 0, chat.KeepAll)})
	case 2:
		w.reauthenticate(p)
		w.approvals = append(w.approvals, chat.Token(w.newHash()))
		w.applyAs(p, chat.ApproveDevice{Code: chat.ApprovalCodeOf(w.approvals[len(w.approvals)-1])})
	default:
		w.signIn(p)
	}
}

func (w *simulation) changePassword(p *person) {
	switch w.random.UpTo(5) {
	case 0:
		_, _, version, _ := w.live.state.Credential(p.name)
		w.applyWithEvidence(p, chat.Passwd{CloseOthers: w.oneIn(2), Keep: pick(w, 0, chat.KeepAll)},
			chat.Evidence{Version: version, Hash: w.newPassword(p)})
	case 1:
		w.applyAsOperator(chat.SetPassword{Name: p.name, Hash: w.newPassword(p)})
	case 2:
		id := w.newDevice()
		if w.traceIf(w.live.useReset(p.name, pick(w, p.resets...), id, w.newPassword(p), nil), p.name,
			" uses a reset link") {
			p.devices = append(p.devices, id)
		}
	default:
		p.resets = append(p.resets, w.newHash())
		w.applyAsOperator(chat.CreateReset{Name: p.name, Hash: p.resets[len(p.resets)-1],
			LifeNs: int64(pick(w, 10*time.Minute, day))})
	}
}

func (w *simulation) useFactors(p *person) {
	w.reauthenticate(p)
	switch w.random.UpTo(6) {
	case 0:
		w.applyAsOperator(chat.ResetFactors{Name: p.name})
	case 1:
		w.applyAs(p, chat.RemoveFactor{ID: pick(w, slices.Concat(p.apps, p.passkeys)...)})
	case 2:
	default:
		isPasskey := w.oneIn(2)
		proof := w.enrolment(w.live, isPasskey, !w.live.state.Auth().HasFactors(w.device(p)) || w.oneIn(3))
		if !w.applyWithEvidence(p, chat.AddFactor{}, chat.Evidence{Proof: proof}) {
			return
		} else if isPasskey {
			p.passkeys = append(p.passkeys, w.live.stamp.Index)
		} else {
			p.apps = append(p.apps, w.live.stamp.Index)
		}
		if codes := proof.Factor.Recovery; codes != "" {
			size := len(codes) / chat.RecoveryCodes
			p.recovery = append(p.recovery, codes[:size], codes[size:2*size])
		}
	}
}

func (w *simulation) useSSO(p *person) {
	provider := w.live.state.SSO().Provider()
	switch n := w.random.UpTo(10); {
	case provider.Issuer == "" || n == 0:
		w.applyAsOperator(chat.SetProvider{Provider: chat.Provider{
			Issuer: pick(w, issuers[0], issuers[0], issuers[0], issuers[0], issuers[1], ""), ClientID: "chat",
			Domains: pick(w, nil, []string{"a.test"}, []string{"a.test", "b.test"}, []string{"a.test", "b.test"}),
			Groups:  pick(w, nil, []string{"staff"}), Everybody: w.oneIn(4),
		}})
	case n == 1:
		w.applyAsOperator(chat.Unlink{Name: p.name})
	case n == 2:
		address := claimsOf(imported).Address
		w.applyAsOperator(chat.SetClaimAddress{Account: w.live.uid(imported), Address: pick(w, address, address, "")})
	case n == 3:
		w.applyAsOperator(chat.Set{Name: "company-sign-in", Value: "required"})
	default:
		w.reauthenticate(p)
		ev, _ := w.live.ssoEvidence(provider.Issuer, p.name)
		w.applyWithEvidence(p, chat.LinkProvider{}, ev)
	}
}

func (w *simulation) useEmail(p *person) {
	switch n := w.random.UpTo(10); {
	case !w.live.state.Mail().Relay().IsOn() || n == 0:
		relay := chat.MailRelay{Server: pick(w, "old.test:25", "old.test:25", "new.test:25"), From: "chat@a.test",
			PublicURL: "https://chat.test", NoResets: w.oneIn(3)}
		w.applyAsOperator(chat.SetMailRelay{Relay: pick(w, relay, relay, relay, chat.MailRelay{})})
	case n == 1:
		w.applyAs(p, chat.RemoveEmail{})
	case n == 2:
		w.applyAs(p, chat.SetEmailNotify{On: w.oneIn(3)})
	case n == 3:
		w.applyAs(w.pickPerson(), chat.Send{To: p.name, Body: "are you there?"})
	default:
		w.reauthenticate(p)
		address := fmt.Sprint(p.name, w.nextSerial(), "@a.test")
		link := chat.MailLink{Hash: w.newHash()}
		if w.applyAs(p, chat.SetEmail{Address: address, Link: link}) && w.applyAs(p, chat.ConfirmEmail{Hash: link.Hash}) {
			p.addresses = append(p.addresses, address)
		}
	}
}

func (w *simulation) administer(p *person) {
	uid := w.live.uid(p.name)
	switch w.random.UpTo(12) {
	case 0:
		w.applyAsOperator(chat.Suspend{Name: p.name})
	case 1:
		w.applyAsOperator(chat.Offboard{Name: p.name, UID: uid, To: w.pickPerson().name, KeepHooks: w.oneIn(3),
			KeepTokens: w.oneIn(2), Refuse: pick(w, "", claimsOf(unknownIdentities[0]).Address)})
	case 2:
		if w.backup != nil {
			w.applyAsOperator(chat.DeleteUser{Name: p.name, UID: uid})
		}
	case 3:
		w.applyAsOperator(chat.SetRole{Name: p.name, Guest: true,
			Rooms: pick(w, "", w.live.state.RoomName(pick(w, w.rooms...)))})
	case 4, 5, 6, 7:
		w.applyAsOperator(chat.SetRole{Name: p.name, Admin: w.oneIn(2)})
	default:
		w.applyAsOperator(chat.Resume{Name: p.name})
	}
}

func (w *simulation) changeSetting(*person) {
	if w.oneIn(10) {
		room := pick(w, 0, pick(w, w.rooms...))
		w.applyAsOperator(chat.SetRetention{Cluster: room == 0, Room: room,
			Seconds: int64(pick(w, 0, 30*day, 90*day) / time.Second)})
		return
	}
	values := pick(w, settingValues...)
	w.applyAsOperator(chat.Set{Name: values[0], Value: pick(w, values[1:]...)})
}

func (w *simulation) useInvites(p *person) {
	switch w.random.UpTo(5) {
	case 0:
		w.applyAsOperator(chat.RevokeInvite{Hash: pick(w, w.invites...)})
	case 1, 2:
		w.traceIf(w.signUp(w.live, pick(w, w.invites...)), "a newcomer", " signs up")
	default:
		invite := chat.CreateInvite{Hash: w.newHash(), Uses: uint64(1 + w.random.UpTo(3)), Admin: w.oneIn(4),
			LifeNs: int64(pick(w, 10*time.Minute, day, day)), Rooms: pick(w, "", w.live.state.RoomName(pick(w, w.rooms...)))}
		if w.applyAs(pick(w, p, w.people[0]), invite) || w.applyAsOperator(invite) {
			w.invites = append(w.invites, invite.Hash)
		}
	}
}

// signUp creates an account with a password and 2FA.
func (w *simulation) signUp(c *cluster, invite chat.InviteHash) bool {
	return c.sendWith(w.newDevice(), chat.Signup{Name: fmt.Sprint("new", w.nextSerial())},
		chat.Evidence{Hash: "new", Invite: invite, Proof: w.enrolment(c, false, true)})
}

func (w *simulation) createRoom(p *person) {
	create := chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: fmt.Sprint("#room", w.nextSerial())},
		Private: !w.oneIn(3)}
	if w.applyAs(p, create) {
		w.rooms = append(w.rooms, w.live.out.Result.Conversation)
		for range 3 {
			w.applyAs(p, chat.ChangeRoom{Op: chat.InviteMember, Room: create.Room, User: w.pickPerson().name})
		}
	}
}

// pickRoom returns a room and, if it has one, one of its owners. Otherwise it returns somebody else.
func (w *simulation) pickRoom() (chat.Where, *person) {
	room := chat.Where{ID: pick(w, w.rooms...)}
	for _, p := range w.people {
		if sum, _ := w.live.state.Find(w.live.uid(p.name), room); sum.Owner {
			return room, p
		}
	}
	return room, w.pickPerson()
}

func (w *simulation) useRooms(p *person) {
	room, owner := w.pickRoom()
	change := func(op chat.RoomOp) chat.Command {
		return chat.ChangeRoom{Op: op, Room: room, User: pick(w, p.name, p.name, p.name, botName), Owner: !w.oneIn(3)}
	}
	configure := func(op chat.ConfigureOp) chat.Command { return chat.ConfigureRoom{Op: op, Room: room} }
	switch n := w.random.UpTo(30); {
	case n == 0 && len(w.rooms) < 5:
		w.createRoom(p)
	case n == 1:
		w.applyAs(owner, change(chat.ArchiveRoom))
	case n < 4 && w.backup != nil:
		before := w.live.clone()
		if w.applyAsOperator(chat.DeleteRoom{Room: room.ID, Name: w.live.state.RoomName(room.ID)}) &&
			w.live.out.Name != "" {
			w.deletions = append(w.deletions, deletion{room.ID, before})
		}
	case n < 8:
		w.applyAs(p, change(pick(w, chat.JoinRoom, chat.LeaveRoom)))
	default:
		w.applyAs(owner, pick(w, change(chat.InviteMember), change(chat.InviteMember), change(chat.RemoveMember),
			change(chat.SetMemberRole), configure(chat.ShareHistory), configure(chat.HideHistory),
			configure(chat.UnarchiveRoom), chat.Command(chat.SetRoomOption{Room: room, Option: chat.OwnersOnly, On: w.oneIn(2)})))
	}
}

func (w *simulation) useWebhooks(*person) {
	room, owner := w.pickRoom()
	old := pick(w, w.tokens...)
	hash := w.newHash()
	switch w.random.UpTo(6) {
	case 0:
		w.applyAs(w.people[0], chat.RevokeHook{ID: old.id})
	case 1:
		if w.applyAs(pick(w, owner, w.people[0]), chat.TakeHook{ID: old.id, Hash: pick(w, hash, chat.InviteHash{})}) {
			w.tokens = append(w.tokens, token{old.id, old.room, hash})
		}
	case 2, 3:
		w.applyAsOperator(chat.ResumeProgram{ID: old.id})
	default:
		if w.applyAs(owner, chat.CreateHook{Room: room, Name: "alerts", Hash: hash}) {
			w.tokens = append(w.tokens, token{w.live.out.Result.UID, room.ID, hash})
		}
	}
}

func (w *simulation) useBot(p *person) {
	switch w.random.UpTo(8) {
	case 0:
		if hash := w.newHash(); w.applyAs(pick(w, p, w.people[0]), chat.SetBotToken{Name: botName, Hash: hash}) {
			w.tokens = append(w.tokens, token{hash: hash})
		}
	case 1:
		w.applyAsOperator(chat.ResumeProgram{ID: w.live.uid(botName)})
	case 2, 3, 4:
		w.applyAsOperator(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: botName}, Remove: w.oneIn(3)})
	default:
		if w.applyAs(p, w.live.slashCommand()) && w.backup == nil {
			w.interactions = append(w.interactions, w.live.out.Result.Cursor)
		}
	}
}

func (c *cluster) slashCommand() chat.Command {
	return chat.Interact{In: chat.Where{Name: botName}, Command: "/deploy", Date: c.stamp.Date}
}

func (w *simulation) changeBlocksOrGroup(p *person) {
	other := w.pickPerson().name
	if w.oneIn(2) {
		w.applyAs(p, pick[chat.Command](w, chat.Block{Name: other}, chat.Unblock{Name: other}))
		return
	}
	w.applyAsOperator(chat.ChangeUserGroup{Name: groupName, People: other, MembersManage: w.oneIn(2),
		Op: pick(w, chat.SetUserGroupManagers, chat.AddToUserGroup, chat.RemoveFromUserGroup)})
}

func (w *simulation) schedule(p *person) {
	if w.oneIn(3) {
		w.applyAs(p, chat.ManageScheduled{ID: pick(w, w.scheduled...).ID,
			Op: pick(w, chat.CancelScheduled, chat.SendScheduledNow)})
		return
	}
	due := w.live.stamp.Date + day.Milliseconds()
	if w.applyAs(p, chat.Schedule{Kind: chat.ScheduledMessage, Due: due, To: p.name, Body: "later"}) {
		id := w.live.stamp.Index
		w.scheduled = append(w.scheduled, chat.Fire{Account: w.live.uid(p.name), ID: chat.ScheduledID(id), Version: id, Due: due})
	}
}
