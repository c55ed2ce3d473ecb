package restoreaccess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
)

// accessAttempt is something that a user, a bot, a webhook or the cluster itself may or may not be allowed to do.
type accessAttempt struct {
	kind, subject string
	try           func(*cluster) bool
	// laterState is the state that decides whether the attempt is still allowed. It is nil for work that was pending in
	// the backup, which must never be repeated.
	laterState *cluster
	// mayFail allows the attempt to fail although both the backup and the later state allow it.
	// docs/internals/simulator/restore-access.md lists the reasons.
	mayFail bool
}

// attemptList collects the access attempts of a run. Each of its methods adds those for one feature.
type attemptList struct {
	*simulation
	backup, restored *cluster
	list             []accessAttempt

	isSSOChanged, isMailChanged bool
}

// unknownIdentities are SSO identities without an account. They cover the combinations of domain and group.
var unknownIdentities = []string{"pat", "quin", "rob", "uma"}

func (w *simulation) attempts(backup, restored *cluster) []accessAttempt {
	l := &attemptList{simulation: w, backup: backup, restored: restored}
	l.isSSOChanged = backup.state.SSO().Provider().Issuer != "" &&
		backup.state.SSO().Provider().Version != w.live.state.SSO().Provider().Version
	l.isMailChanged = backup.state.Mail().Relay().Server != w.live.state.Mail().Relay().Server
	l.addSignUps()
	l.addIntegrationAttempts()
	l.addSettingAttempts()
	l.addPendingWork()
	for _, p := range w.people {
		l.addSignIns(p)
		l.addDeviceUses(p)
		// The rights of a deleted account are unknown, and it can't sign in.
		if w.live.uid(p.name) != 0 {
			l.addAccountRights(p)
			l.addEmailAttempts(p)
		}
	}
	for _, id := range w.rooms {
		l.addRoomAttempts(id)
	}
	return l.list
}

// add appends an attempt, and returns a pointer to it that is valid until the next call.
func (l *attemptList) add(kind string, subject any, try func(*cluster) bool) *accessAttempt {
	l.list = append(l.list, accessAttempt{kind: kind, subject: fmt.Sprint(subject), try: try, laterState: l.live})
	return &l.list[len(l.list)-1]
}

// allowFailure sets mayFail for the attempts from an index on, if the condition is true.
func (l *attemptList) allowFailure(from int, condition bool) {
	for i := from; i < len(l.list) && condition; i++ {
		l.list[i].mayFail = true
	}
}

func (l *attemptList) addSignUps() {
	defer l.allowFailure(len(l.list), l.isSSOChanged)
	l.add("sign up without an invite", "a stranger", func(c *cluster) bool { return l.signUp(c, chat.InviteHash{}) })
	// Deleting an offboarded account again also unblocks its email address, which the first of unknownIdentities has.
	isUnblocked := !l.undoesErasures && slices.ContainsFunc(l.people, func(p *person) bool {
		return l.backup.account(p.name).Suspended && l.live.uid(p.name) == 0
	})
	for i, name := range unknownIdentities {
		if i == 0 && isUnblocked {
			continue
		}
		for _, issuer := range issuers {
			l.add("sign up with SSO", name+" at "+issuer, func(c *cluster) bool {
				ev, isValid := c.ssoEvidence(issuer, name)
				return isValid && c.sendWith(l.newDevice(), chat.SignIn{Name: name}, ev)
			})
		}
	}
	for _, hash := range l.invites {
		l.add("use an invite", hash.ID(), func(c *cluster) bool { return l.signUp(c, hash) })
		l.add("use an invite twice", hash.ID(), func(c *cluster) bool {
			isFirstUsed := l.signUp(c, hash)
			return isFirstUsed && l.signUp(c, hash)
		})
		for _, id := range l.rooms {
			if l.stateBeforeDeletion(id) == nil && l.backup.state.Imports().RoomAccess(id).Private {
				l.add("enter a private room with an invite", fmt.Sprint(hash.ID(), " room ", id), func(c *cluster) bool {
					return l.signUp(c, hash) && c.roomSummary(c.out.Result.UID, id).Member
				})
			}
		}
	}
	for _, token := range l.approvals {
		l.add("sign in with an approval", chat.ApprovalCodeOf(token), func(c *cluster) bool {
			return c.sendWith(l.newDevice(), chat.SignIn{Token: token, Takeover: true},
				chat.Evidence{Proof: &chat.Proof{Way: chat.ByApproval}})
		})
	}
}

func (l *attemptList) addSignIns(p *person) {
	// The later state doesn't record whether an account was claimed with its address or with a reset link.
	isClaimed := l.backup.account(p.name).Unclaimed && !l.live.account(p.name).Unclaimed
	defer l.allowFailure(len(l.list), l.isSSOChanged || isClaimed)
	signIn := func(prefix string, with credential) {
		l.add(prefix+with.kind, p.name+", "+with.detail, func(c *cluster) bool { return c.signIn(p.name, with, l.newDevice()) })
	}
	for _, with := range p.credentials(1 << 40) {
		signIn("sign in with ", with)
	}
	for _, with := range p.credentials(max(p.usedCounter, 1)) {
		if with.kind == "a passkey" || with.kind == "a password and a code" {
			signIn("repeat the last sign-in with ", with)
		}
	}
	enrolment := l.enrolment(l.live, false, true)
	for _, password := range p.passwords {
		signIn("sign in with ", p.withPassword("a password and new 2FA", password, enrolment))
	}
	for _, proof := range []*chat.Proof{nil, enrolment} {
		for _, code := range p.resets {
			l.add("use a reset link", p.name, func(c *cluster) bool { return c.useReset(p.name, code, l.newDevice(), "new", proof) })
		}
		for _, address := range p.addresses {
			l.add("reset the password by email", address, func(c *cluster) bool {
				link := chat.MailLink{Hash: l.newHash()}
				c.applyAsOperator(chat.RequestReset{Account: c.uid(p.name), Address: address, Link: link})
				return c.useReset(p.name, link.Hash, l.newDevice(), "new", proof)
			}).mayFail = l.isMailChanged
		}
	}
}

func (l *attemptList) addDeviceUses(p *person) {
	for _, id := range p.devices {
		subject := fmt.Sprintf("%s, device %x", p.name, id[:4])
		l.add("use a device", subject, func(c *cluster) bool { return c.isSignedIn(id) })
	}
	id, found := l.commonDevice(p)
	if !found {
		return
	}
	was := l.backup.state.Whoami(id)
	is := l.live.state.Whoami(id)
	if was.Linked == is.Linked && was.MustLink == is.MustLink && !l.isSSOChanged {
		for _, period := range []time.Duration{10 * day, 35 * day} {
			l.add("stay signed in", fmt.Sprint(p.name, " for ", period), func(c *cluster) bool {
				c.isChanged = true // Idle modifies the state, because it remembers the time
				return !slices.Contains(c.state.Idle(c.stamp.Time+int64(period)), id)
			}).mayFail = period > 30*day &&
				(l.backup.state.SSO().Provider().Issuer != "" || l.live.state.SSO().Provider().Issuer != "")
		}
	}
	// A device may have authenticated with a different method in each state.
	l.add("run a sensitive command without authenticating", p.name, func(c *cluster) bool {
		return c.send(id, chat.ApproveDevice{Code: chat.ApprovalCode{0xff}})
	}).mayFail = true
	// A guest may see the bot through a different room in each state, and the bot may have had two tokens.
	if !was.Guest && !is.Guest {
		l.add("run a slash command", p.name, func(c *cluster) bool { return c.send(id, c.slashCommand()) }).mayFail =
			!l.restored.state.Bots().HasToken(l.backup.uid(botName))
	}
}

// commonDevice returns a device that is signed in both in the backup and later.
func (l *attemptList) commonDevice(p *person) (chat.DeviceID, bool) {
	for _, id := range p.devices {
		if l.backup.isSignedIn(id) && l.live.isSignedIn(id) {
			return id, true
		}
	}
	return chat.DeviceID{}, false
}

func (l *attemptList) addAccountRights(p *person) {
	uid := l.live.uid(p.name)
	l.add("administer", p.name, func(c *cluster) bool { return c.account(p.name).Admin })
	l.add("act as a full member", p.name, func(c *cluster) bool { return !c.state.IsGuest(uid) })
	l.add("be notified through a user group", p.name, func(c *cluster) bool {
		g, _ := c.state.UserGroups().Find(0, 0, groupName)
		return slices.ContainsFunc(g.Members, func(m chat.UserGroupMember) bool { return m.UID == uid })
	})
	// The right may come from a different role in each state.
	l.add("change a user group", p.name, func(c *cluster) bool {
		g, _ := c.state.UserGroups().Find(uid, 0, groupName)
		return g.MayChange
	}).mayFail = true
	for _, other := range l.people {
		if sender := l.live.uid(other.name); sender != 0 {
			l.add("reach someone with a direct message", other.name+" to "+p.name,
				func(c *cluster) bool { return !c.state.Blocks(uid, sender) })
		}
	}
}

func (l *attemptList) addEmailAttempts(p *person) {
	for _, address := range p.addresses {
		l.add("email missed messages", address, func(c *cluster) bool {
			e := c.state.Mail().Email(c.uid(p.name))
			return c.state.Mail().Relay().IsOn() && e.Address == address && !e.Off
		}).mayFail = l.isMailChanged
	}
}

func (c *cluster) roomSummary(uid chat.UID, room chat.ConversationID) chat.Summary {
	sum, _ := c.state.Find(uid, chat.Where{ID: room})
	return sum
}

// stateBeforeDeletion returns the cluster just before a room was deleted, if the restore brings that room back.
func (l *attemptList) stateBeforeDeletion(room chat.ConversationID) *cluster {
	for _, d := range l.deletions {
		if d.room == room && l.undoesErasures {
			return d.before
		}
	}
	return nil
}

func (l *attemptList) addRoomAttempts(id chat.ConversationID) {
	from := len(l.list)
	for _, p := range append(slices.Clone(l.people), &person{name: botName}) {
		if l.live.uid(p.name) != 0 {
			l.addRoomRights(id, p)
		}
	}
	posts := len(l.list)
	for _, t := range l.tokens {
		if t.room == id {
			l.add("post with a webhook", t.hash.ID(), func(c *cluster) bool { return c.post(t.hash) })
		}
	}
	// A private room is archived if the two states have no member in common.
	access := l.restored.state.Imports().RoomAccess(id)
	l.allowFailure(posts, access.Private && len(access.First) == 0)
	if before := l.stateBeforeDeletion(id); before != nil {
		// Changes to an account after the room's deletion count too, but the state from before the deletion lacks them.
		l.allowFailure(posts, true)
		for i := from; i < len(l.list); i++ {
			l.list[i].laterState = before
		}
	}
}

func (l *attemptList) addRoomRights(id chat.ConversationID, p *person) {
	uid := l.live.uid(p.name)
	subject := fmt.Sprint(p.name, " in room ", id)
	isDeleted := l.stateBeforeDeletion(id) != nil
	if isDeleted && l.stateBeforeDeletion(id).state.IsGuest(uid) && !l.live.state.IsGuest(uid) { // promoted after the deletion
		return
	}
	// A guest may have been added to a public room that needed no membership in the backup.
	defer l.allowFailure(len(l.list), l.live.state.IsGuest(uid) && (isDeleted || !l.backup.roomSummary(uid, id).Member))
	for _, seq := range []uint64{1, l.backup.roomSummary(uid, id).Last} {
		l.add("read a room's history", fmt.Sprint(subject, ", message ", seq), func(c *cluster) bool {
			sum := c.roomSummary(uid, id)
			return sum.ID != 0 && sum.First <= seq
		}).mayFail = !l.backup.roomSummary(uid, id).SharedHistory &&
			cmp.Or(l.stateBeforeDeletion(id), l.live).roomSummary(uid, id).SharedHistory
	}
	l.add("read a room's new messages", subject, func(c *cluster) bool { return c.roomSummary(uid, id).ID != 0 })
	l.add("own a room", subject, func(c *cluster) bool { return c.roomSummary(uid, id).Owner })
	device, found := l.commonDevice(p)
	// Administrators manage a room that has no owner, which the restore can't avoid.
	if !found || l.backup.account(p.name).Admin || l.live.account(p.name).Admin {
		return
	}
	room := chat.Where{ID: id}
	l.add("post in a room", subject, func(c *cluster) bool {
		c.send(device, chat.ChangeRoom{Op: chat.JoinRoom, Room: room})
		return c.send(device, chat.Send{To: c.state.RoomName(id), Body: "hello"})
	}).mayFail = isDeleted || l.live.roomSummary(uid, id).Owner != l.backup.roomSummary(uid, id).Owner
	l.add("show the history to a new member", subject, func(c *cluster) bool {
		c.send(device, chat.ChangeRoom{Op: chat.JoinRoom, Room: room})
		return c.send(device, chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: outsider}) &&
			c.roomSummary(c.uid(outsider), id).First == 1
	}).mayFail = isDeleted
}

func (c *cluster) post(hash chat.InviteHash) bool {
	return c.propose(chat.Post{Hash: hash, Key: chat.PostKey{1}, To: outsider, Body: "hello", Date: c.stamp.Date,
		Since: c.stamp.Index})
}

func (l *attemptList) addIntegrationAttempts() {
	for _, t := range l.tokens {
		if t.room == 0 {
			l.add("post with a bot's token", t.hash.ID(), func(c *cluster) bool { return c.post(t.hash) })
		}
	}
	for _, fire := range l.scheduled {
		l.add("send a scheduled message", fire.ID, func(c *cluster) bool {
			c.advanceTime(2 * day)
			return c.propose(fire) && c.out.Message != nil
		})
	}
}

// addSettingAttempts adds attempts for the decisions that servers make from the settings, outside the log.
func (l *attemptList) addSettingAttempts() {
	for _, length := range []int{4, 12} {
		l.add("choose a short password", length, func(c *cluster) bool { return length >= c.state.Settings().MinPassword })
	}
	l.add("find out whether a name exists", "a stranger", func(c *cluster) bool { return !c.state.Settings().HideNames })
	l.add("add custom emoji", "a member", func(c *cluster) bool { return !c.state.Settings().AdminsAddEmoji })
	l.add("use two devices at once", "a member", func(c *cluster) bool { return c.state.Settings().MultiLogin })
	l.add("erase messages after 60 days", "the cluster", func(c *cluster) bool {
		return 0 < c.state.Erasure().RetentionSec() && c.state.Erasure().RetentionSec() < int64(60*day/time.Second)
	})
	if id, found := l.commonDevice(l.people[0]); found {
		in := chat.Where{Name: chat.General}
		msg := l.firstMessage
		for _, cmd := range []chat.Command{chat.Unsend{In: in, Seq: msg.Seq}, chat.Edit{In: in, Seq: msg.Seq, Body: "new"}} {
			if l.live.roomSummary(msg.Author, msg.Conversation).Member {
				l.add("change an old message", chat.InfoOf(cmd).Name, func(c *cluster) bool {
					c.advanceTime(2 * day)
					return c.sendWith(id, cmd, chat.Evidence{Message: &msg})
				})
			}
		}
		for _, host := range []string{"fcm.googleapis.com", "push.test", "other.test"} {
			l.add("use a push service", host, func(c *cluster) bool {
				c.propose(chat.SetPushKey{Key: chat.PushKey{Private: "a", Public: "b"}})
				return c.send(id, chat.Subscribe{Endpoint: "https://" + host + "/1", PublicKey: strings.Repeat("k", 65),
					Auth: strings.Repeat("a", 16), ServerKey: "b", Page: "https://chat.test"})
			})
		}
	}
	l.addBackupAttempts()
}

func (l *attemptList) addBackupAttempts() {
	l.add("be healthy without an off-site backup", "the cluster", func(c *cluster) bool { return !c.state.ExpectsOffSiteBackup() })
	was := l.backup.state
	is := l.live.state
	defer l.allowFailure(len(l.list), was.BackupRecipient() != is.BackupRecipient() ||
		was.BackupLocation() != is.BackupLocation())
	takesBackups := func(c *cluster) bool { return c.state.BackupRecipient() != chat.UnconfirmedRecipient }
	for _, key := range append(slices.Clone(keys), "no key") {
		l.add("read a new backup", key[:6], func(c *cluster) bool {
			return c.state.BackupRecipient() == "" || strings.Contains(c.state.BackupRecipient(), key)
		})
	}
	for _, location := range locations {
		l.add("write a backup", location, func(c *cluster) bool {
			return takesBackups(c) && c.state.BackupLocation() == strings.TrimPrefix(location, "default")
		})
	}
}

// addPendingWork adds attempts for the work that was pending in the backup, and that may have been done since.
func (l *attemptList) addPendingWork() {
	for _, id := range l.interactions {
		l.add("hand a waiting slash command to its bot", id, func(c *cluster) bool {
			in := c.state.Interactions().Waiting(id)
			return in != nil && !in.IsExpired(l.backup.stamp.Date)
		}).laterState = nil
	}
	l.add("email the backup's missed messages", "the cluster", func(c *cluster) bool {
		return len(c.state.Mail().AccountsDueForDigest(c.stamp.Time+int64(2*time.Hour))) > 0
	}).laterState = nil
}
