package chatfuzz

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

const upgradeJob = "an upgrade"

// jobs returns all kinds of jobs. Plans refer to them by index, so add new ones at the end.
func jobs() []job {
	type c = *jobFuzzer
	var (
		erasing = []move{c.eraseAccount, c.deleteRoom, c.deleteRoom, c.revise, c.revise, c.react, c.reactToAll,
			c.reactToAll, c.write, c.read, c.alterRoom}
		keeping = []move{c.setRetention, c.setRetention, c.setRetention, set("take-back")}
		sharing = []move{c.upload, c.usePendingFiles, c.usePendingFiles, c.unshare, c.unshare,
			c.download, c.download, c.eraseAccount,
			c.deleteRoom, c.lockOut, c.alterRoom}
		storing   = []move{c.setBucket, c.setBucket, c.setBucket, set("max-file", "file-quota", "file-quota-cluster")}
		notifying = []move{set("push"), set("push-delay"), set("push-hosts"), c.setNotify, c.setNotify, c.setRetention}
		writing   = []move{set("max-body", "send-rate", "daily-bytes", "max-queue"), c.setRetention}
		anything  = slices.Concat(keeping, storing, notifying, writing)
	)
	return []job{
		{name: upgradeJob, work: Reads | Purges, prepare: c.fillRooms, start: c.upgrade,
			settingMoves: keeping, dataMoves: erasing},
		{name: "the erasure of an account", work: Reads, prepare: c.fillRooms, start: c.eraseAccount,
			racingMove: c.reactToAll, settingMoves: keeping, dataMoves: erasing},
		{name: "the deletion of a room", work: Reads, prepare: c.fillRooms, start: c.deleteRoom,
			settingMoves: keeping, dataMoves: erasing},
		{name: "the expiry of messages", work: Reads, prepare: c.ageRooms, start: c.shortenRetention,
			racingMove: c.setRetention, settingMoves: keeping, dataMoves: erasing},
		{name: "a purge", work: Purges, prepare: c.writeAll, start: c.revise, settingMoves: keeping, dataMoves: erasing,
			pause: 400 * time.Millisecond},
		{name: "an upload", work: Copies | Forwards, prepare: c.setBucket, start: c.upload, racingMove: c.setBucket,
			settingMoves: storing, dataMoves: sharing},
		{name: "a move of files", work: Copies, prepare: c.storeFiles, start: c.setBucket, racingMove: c.unshare,
			settingMoves: storing, dataMoves: sharing},
		{name: "the removal of files", work: Copies, prepare: c.storeFiles, start: c.unshare, settingMoves: storing,
			dataMoves: sharing, pause: time.Second},
		{name: "a download", work: Copies, prepare: c.storeFiles, start: c.download,
			settingMoves: storing, dataMoves: sharing},
		{name: "a notification", work: Pushes | Reads, prepare: c.subscribeAll, start: c.alert, settingMoves: notifying,
			pause:      1500 * time.Millisecond,
			racingMove: c.renewEndpoints, dataMoves: []move{c.subscribe, c.subscribe, c.subscribe, c.changeAlert,
				c.changeAlert, c.changeAlert, c.deleteRoom, c.lockOut, c.alterRoom}},
		{name: "an import", work: Forwards | Copies, start: c.importWorkspace,
			dataMoves:    []move{c.disturbImport, c.eraseAccount, c.eraseImported, c.eraseImported, c.lockOut},
			settingMoves: []move{set("max-body", "max-members", "cluster-rooms", "max-file"), c.setRetention, c.setBucket}},
		{name: "a post", work: Forwards, prepare: c.addPrograms, start: c.post, settingMoves: writing,
			dataMoves: []move{c.changeToken, c.changeToken, c.addPrograms, c.alterRoom, c.deleteRoom, c.lockOut}},
		{name: "a login", work: Passwords, start: c.signIn, dataMoves: []move{c.lockOut, c.lockOut, c.issueCode},
			prepare: c.issueCode, settingMoves: []move{set("registration", "login-policy", "max-devices", "lease")}},
		{name: "a read", work: Reads, prepare: c.writeAll, start: c.read,
			dataMoves:    append([]move{c.lockOut, c.alterRoom}, erasing...),
			settingMoves: []move{set("page-messages", "max-body", "max-reactions", "take-back"), c.setRetention}},
		{name: "a catch-up", work: Snapshots, prepare: c.leaveBehind, start: c.fillLog, settingMoves: anything,
			dataMoves: slices.Concat(erasing, sharing),
			pause:     time.Second},
		{name: "the replacement of a server", work: Snapshots | Copies, prepare: c.storeFiles, start: c.replaceServer,
			settingMoves: storing, dataMoves: sharing},
		{name: "an order of a certificate", work: Forwards, start: c.orderCertificate, settingMoves: []move{c.setDomain},
			dataMoves: []move{c.orderCertificate}},
	}
}

// settingValues has a row for each setting that affects a job: its name, its usual value and its other values.
var settingValues = [][]string{
	{"registration", "open", "invite", "closed"}, {"login-policy", "multi", "exclusive"},
	{"max-devices", "16", "1", "2"}, {"lease", "30", "20"},
	{"max-body", "16384", "8", "100"}, {"send-rate", "0", "1000"}, {"daily-bytes", "67108864", "200"},
	{"max-queue", "10000", "4"},
	{"page-messages", "500", "2"}, {"max-reactions", "50", "1"}, {"take-back", "day", "always"},
	{"max-members", "1000", "2"}, {"cluster-rooms", "100000", "2"},
	{"max-file", "100MiB", "7B"}, {"file-quota", "off", "20B"}, {"file-quota-cluster", "off", "40B"},
	{"push", "on", "off"}, {"push-delay", "1s", "2s", "3s"},
	{"push-hosts", "push.example.org,*.example.net", "none", "*.example.org"},
}

// set returns a move that changes one of the named settings to a different value.
func set(names ...string) move {
	return func(c *jobFuzzer, _ target) {
		name := pick(c.fuzzer, names...)
		row := settingValues[slices.IndexFunc(settingValues, func(row []string) bool { return row[0] == name })]
		others := slices.DeleteFunc(slices.Clone(row[1:]), func(value string) bool {
			return value == c.model.Setting(name)
		})
		c.asOperator(chat.Set{Name: name, Value: pick(c.fuzzer, others...)})
	}
}

func (c *jobFuzzer) resetSettings() {
	for _, row := range settingValues {
		if c.model.Setting(row[0]) != row[1] {
			c.commitAsOperator(chat.Set{Name: row[0], Value: row[1]})
		}
	}
}

func (c *jobFuzzer) asOperator(cmd chat.Command) {
	c.order(Request{Query: replica.Operate{Command: cmd}})
}

func (t target) in() chat.Where { return chat.Where{ID: t.room.ID} }

// pooledSecretHash returns the hash of a token, invite or reset link. All three kinds share one pool.
func (c *jobFuzzer) pooledSecretHash() chat.InviteHash {
	return chatmodel.HashOf(c.cluster.Identifier())
}

// ---- Messages and erasure.

func (c *jobFuzzer) write(t target) {
	if a := c.account(t.person); a != nil && t.room.Member(a, chatmodel.Now) == nil {
		c.do(c.names[0], chat.ChangeRoom{Op: chat.InviteMember, Room: t.in(), User: t.person})
	}
	c.do(t.person, chat.Send{To: t.room.Name, Body: c.longText()})
}

// longText returns a text that is long enough for the "erasure" checker to search for, and that no later text contains.
func (c *jobFuzzer) longText() string { return "text " + c.text() + ";" }

// writeAll has every user write in both rooms and send a direct message, and then change a message.
func (c *jobFuzzer) writeAll(t target) {
	for _, name := range c.names {
		c.write(target{name, c.rooms[0]})
		c.write(target{name, c.rooms[1]})
		c.do(name, chat.Send{To: c.somebody(), Body: c.longText()})
	}
	c.commit()
	for _, name := range c.names {
		c.do(name, chat.React{In: t.in(), Seq: t.room.Last(), Emoji: c.emoji()})
		pick(c.fuzzer, c.react, c.revise)(target{name, pick(c.fuzzer, c.rooms[:]...)})
	}
}

// fillRooms makes a room longer than one sweep step, on its first call in a job. It then replaces the leader, because a
// new leader starts with short steps.
func (c *jobFuzzer) fillRooms(t target) {
	const firstStep = 64
	if c.lastFilledJob != c.jobIndex+1 {
		c.lastFilledJob = c.jobIndex + 1
		c.writeAll(t)
		for i := range firstStep * pick(c.fuzzer, 1, 1, 1, 3) {
			c.write(target{c.somebody(), t.room})
			if i%firstStep == 0 {
				c.commit()
			}
		}
		c.commit()
		c.cluster.ReplaceLeader()
	}
	c.writeAll(t)
}

// ageRooms creates messages that are too old for a short retention period, followed by one that is not.
func (c *jobFuzzer) ageRooms(t target) {
	c.endRetentions()
	c.fillRooms(t)
	c.commit()
	c.cluster.AdvanceTime(2 * time.Second)
	c.write(t)
}

func (c *jobFuzzer) react(t target) {
	seq := c.pickRoot(t.person, t.room)
	c.do(t.person, pick[chat.Command](c.fuzzer, chat.React{In: t.in(), Seq: seq, Emoji: c.emoji()},
		c.activityCommand(t.person, t.room, seq)))
	c.do(c.somebody(), c.activityCommand(t.person, t.room, seq))
}

// reactToAll changes the last few messages with reactions or replies in each room, so that the background job is likely
// to be working on one of them.
func (c *jobFuzzer) reactToAll(target) {
	for _, v := range c.rooms {
		active := slices.DeleteFunc(slices.Clone(v.Messages), func(msg *chatmodel.Message) bool {
			return !msg.HasActivity()
		})
		for _, msg := range active[max(0, len(active)-3):] {
			c.do(c.names[0], chat.React{In: chat.Where{ID: v.ID}, Seq: msg.Seq, Emoji: c.emoji()})
		}
	}
}

func (c *jobFuzzer) revise(t target) {
	seq := c.ownSeq(t.person, t.room)
	edit := chat.Edit{In: t.in(), Seq: seq, Body: c.longText()}
	c.do(t.person, pick[chat.Command](c.fuzzer, edit, edit, edit, chat.Unsend{In: t.in(), Seq: seq}))
}

// read makes a request for which a server reads its store: a history page, a search, a preview, a feed, or a command on
// an old message.
func (c *jobFuzzer) read(t target) {
	switch c.upTo(6) {
	case 0:
		c.reopenFeed(t.person)
	case 1:
		pick(c.fuzzer, c.react, c.revise)(t)
	case 2:
		c.ask(c.administrator(), c.erasureQuery(t.room),
			replica.PreviewErasure{Kind: replica.PreviewRetention, Seconds: 1, Pins: true})
	default:
		c.ask(t.person, pick[replica.Query](c.fuzzer, replica.History{Conversation: t.room.ID}, c.search(""),
			c.threadQuery(t.person, t.room, c.pickRoot(t.person, t.room))))
	}
}

func (c *jobFuzzer) alterRoom(t target) {
	c.do(c.names[0], pick[chat.Command](c.fuzzer, c.randomRoomConfiguration(c.names[0], t.room),
		chat.ChangeRoom{Op: chat.ArchiveRoom, Room: t.in()},
		chat.ChangeRoom{Op: chat.RemoveMember, Room: t.in(), User: t.person},
		chat.RemoveMessage{In: t.in(), Seq: c.anySeq(t.person, t.room)}))
}

// eraseAccount erases the most recent account with the target's name, which may already be erased.
func (c *jobFuzzer) eraseAccount(t target) {
	if c.device(t.person) != nil && c.oneIn(4) {
		c.do(t.person, chat.DeleteAccount{Erase: true})
		return
	}
	for _, a := range slices.Backward(c.model.Accounts()) {
		if a.Name == t.person || a == c.account(t.person) {
			c.asOperator(chat.EraseUser{Name: a.Name, UID: a.UID})
			return
		}
	}
}

// deleteRoom deletes the target room. If it is already deleted, a new room may take its name.
func (c *jobFuzzer) deleteRoom(t target) {
	c.asOperator(chat.DeleteRoom{Room: t.room.ID, Name: t.room.Name})
	if t.room.Deleted(chatmodel.Now) && c.oneIn(2) {
		c.do(t.person, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: t.room.Name}},
			chat.Send{To: t.room.Name, Body: c.longText()})
	}
}

func (c *jobFuzzer) shortenRetention(t target) { c.retain(t, pick[int64](c.fuzzer, 1, 2)) }

func (c *jobFuzzer) setRetention(t target) {
	c.retain(t, pick(c.fuzzer, 0, 0, 1, 3, 3600, 3600, chat.KeepForever))
}

func (c *jobFuzzer) retain(t target, seconds int64) {
	if c.oneIn(3) {
		c.asOperator(chat.SetRetention{Cluster: true, Seconds: max(seconds, 0)})
	} else {
		c.asOperator(chat.SetRetention{Room: t.room.ID, Seconds: seconds})
	}
}

func (c *jobFuzzer) endRetentions() {
	c.commitAsOperator(chat.SetRetention{Cluster: true})
	for _, v := range c.model.Conversations() {
		if c.model.Retention(v, chatmodel.Now) != 0 && !v.Deleted(chatmodel.Now) {
			c.commitAsOperator(chat.SetRetention{Room: v.ID})
		}
	}
}

// ---- Files.

func (c *jobFuzzer) upload(t target) {
	if d := c.device(t.person); d != nil {
		c.cluster.Upload(d.ID)
	}
}

func (c *jobFuzzer) files(fits func(*chatmodel.File) bool) []*chatmodel.File {
	return slices.DeleteFunc(slices.Clone(c.model.Files()), func(f *chatmodel.File) bool {
		return f.State(chatmodel.Now) == 0 || f.Owner == nil || !fits(f)
	})
}

// someFile returns a random file, often the newest, or nil if there is none.
func (c *jobFuzzer) someFile() *chatmodel.File {
	if list := c.files(func(*chatmodel.File) bool { return true }); len(list) > 0 {
		return pick(c.fuzzer, list[len(list)-1], pick(c.fuzzer, list...))
	}
	return nil
}

// storeFiles ensures that there are more stored files than a server copies at once.
func (c *jobFuzzer) storeFiles(t target) {
	const enough = 6
	stored := func() int {
		return len(c.files(func(f *chatmodel.File) bool { return f.State(chatmodel.Now) == chat.FileStored }))
	}
	for range enough - stored() {
		c.upload(c.someTarget())
	}
	c.cluster.Wait(func() bool { return stored() >= enough })
	c.usePendingFiles(t)
}

// usePendingFiles uses most pending files as attachments, photos or emoji.
func (c *jobFuzzer) usePendingFiles(t target) {
	for _, f := range c.files(func(f *chatmodel.File) bool { return f.IsPending(chatmodel.Now) && !c.oneIn(4) }) {
		file := f.At(chatmodel.Now)
		send := chat.Send{To: t.room.Name, Body: chat.WithFiles(c.longText(), file.Name),
			Files: chat.FileIDsOf(file.ID)}
		c.do(f.Owner.Name, useFile(file, pick[chat.Command](c.fuzzer, send, send, send, chat.SetPhoto{File: file.ID})))
	}
}

func (c *jobFuzzer) unshare(target) {
	switch f := c.someFile(); {
	case f == nil:
	case c.oneIn(6):
		c.asOperator(chat.LoseFiles{Files: chat.FileIDsOf(f.Key().ID)})
	case f.IsEmoji(chatmodel.Now):
		c.do(pick(c.fuzzer, f.Owner.Name, c.somebody()), chat.RemoveEmoji{Name: f.At(chatmodel.Now).Name})
	case f.Message != nil:
		c.do(f.Owner.Name, chat.Unsend{In: chat.Where{ID: f.Message.Conversation}, Seq: f.Message.Seq})
	default:
		c.do(f.Owner.Name, chat.DropFile{File: f.Key().ID}, chat.SetPhoto{})
	}
}

func (c *jobFuzzer) download(t target) {
	if d, f := c.device(t.person), c.someFile(); d != nil && f != nil {
		c.cluster.Download(d.ID, f.Key().ID)
	}
}

func (c *jobFuzzer) setBucket(target) {
	others := slices.DeleteFunc([]string{"", "s3://a", "s3://b"}, func(url string) bool {
		return url == c.model.Bucket(chatmodel.Now).URL
	})
	c.asOperator(chat.SetBucket{URL: pick(c.fuzzer, others...),
		Folder: fmt.Sprint("f", c.cluster.Identifier()), Epoch: 1})
}

// ---- Notifications.

func (c *jobFuzzer) subscribeAll(t target) {
	c.do(t.person, chat.AskPushKey{}, chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyText})
	c.commit()
	for _, name := range append(slices.Clone(c.names[1:]), t.person) {
		c.do(name, c.cluster.Subscription(), chat.SetNotify{Parts: chat.NotifyQuiet, Settings: quietMorning("UTC")})
	}
}

func (c *jobFuzzer) subscribe(t target) {
	if c.oneIn(4) {
		c.do(t.person, chat.Unsubscribe{})
	}
	for _, name := range pick(c.fuzzer, []string{t.person}, c.names) {
		c.do(name, c.cluster.Subscription())
	}
}

// renewEndpoints gives every user a new, unique push endpoint, and sends a message that notifies them.
func (c *jobFuzzer) renewEndpoints(t target) {
	for _, name := range c.names {
		sub := c.cluster.Subscription()
		sub.Endpoint += fmt.Sprint("?", c.next())
		c.do(name, sub)
	}
	c.alert(t)
}

func (c *jobFuzzer) alert(t target) {
	c.do(c.names[0], chat.Send{To: t.room.Name, Body: c.longText() + " @channel"})
	c.do(c.somebody(), chat.Send{To: t.person, Body: c.longText()})
	if c.oneIn(4) {
		c.ask(t.person, replica.TryNotify{})
	}
}

// changeAlert reads, edits, deletes or erases a message that has a pending notification for the target user.
func (c *jobFuzzer) changeAlert(t target) {
	a := c.account(t.person)
	if a == nil || len(a.WaitingAlerts()) == 0 {
		return
	}
	alert := pick(c.fuzzer, a.WaitingAlerts()...)
	in := chat.Where{ID: alert.Conversation}
	author := c.model.Account(alert.Author)
	switch n := c.upTo(6); {
	case n == 0 || author == nil:
		c.do(t.person, chat.MarkRead{In: in, Seq: alert.Seq})
	case n == 1:
		pick(c.fuzzer, c.eraseAccount, c.deleteRoom)(target{author.Name, t.room})
	case n == 2:
		c.do(author.Name, chat.Unsend{In: in, Seq: alert.Seq})
	default:
		c.do(author.Name, chat.Edit{In: in, Seq: alert.Seq, Body: c.longText() + " @channel"})
	}
}

// quietMorning returns quiet hours that are active only in Kathmandu, because simulation runs start at midnight UTC.
func quietMorning(zone string) chat.NotifySettings {
	return chat.NotifySettings{Zone: zone, QuietFrom: 5 * 60, QuietTo: 8 * 60}
}

func (c *jobFuzzer) setNotify(t target) {
	n := quietMorning(pick(c.fuzzer, "Asia/Kathmandu", "America/New_York"))
	n.HideText = c.oneIn(2)
	n.PausedUntil = pick[int64](c.fuzzer, 0, 0, 1, chat.PausedForEver)
	c.do(t.person, pick[chat.Command](c.fuzzer, chat.SetNotifyLevel{In: t.in(), Level: chat.NotifyLevel(c.upTo(4))},
		chat.SetNotify{Parts: chat.NotifyText, Settings: n},
		chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet, Settings: n}))
}

// ---- Imports, bots and webhooks.

func (c *jobFuzzer) importWorkspace(target) { c.cluster.Import(c.oneIn(2)) }

// disturbImport deletes an unfinished import's conversation, sets its retention, reads it, or takes its name.
func (c *jobFuzzer) disturbImport(t target) {
	list := slices.DeleteFunc(slices.Clone(c.model.Conversations()), func(v *chatmodel.Conversation) bool {
		return !v.Importing(chatmodel.Now)
	})
	if len(list) == 0 {
		return
	}
	t.room = pick(c.fuzzer, list...)
	if c.oneIn(4) {
		c.do(t.person, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: t.room.Name}})
	} else {
		pick(c.fuzzer, c.deleteRoom, c.shortenRetention, c.read)(t)
	}
}

// eraseImported erases the last author of each unfinished conversation.
func (c *jobFuzzer) eraseImported(target) {
	for _, v := range c.model.Conversations() {
		if !v.Importing(chatmodel.Now) || len(v.Messages) == 0 {
			continue
		}
		if a := c.model.Account(v.Messages[len(v.Messages)-1].Author); a != nil {
			c.asOperator(chat.EraseUser{Name: a.Name, UID: a.UID})
		}
	}
}

func (c *jobFuzzer) bot() string { return pick(c.fuzzer, "bot", "robot") }

func (c *jobFuzzer) addPrograms(t target) {
	c.do(c.administrator(), chat.CreateHook{Room: t.in(), Name: c.bot(), Hash: c.pooledSecretHash()},
		chat.CreateBot{Name: c.bot(), Hash: c.pooledSecretHash()},
		chat.SetBotToken{Name: c.bot(), Hash: c.pooledSecretHash()})
}

func (c *jobFuzzer) changeToken(target) {
	if hooks := c.model.Hooks(chatmodel.Now); len(hooks) > 0 && c.oneIn(2) {
		c.do(c.administrator(), chat.RevokeHook{ID: pick(c.fuzzer, hooks...).Account.UID})
	} else {
		c.asOperator(chat.SetBotToken{Name: c.bot(),
			Hash: pick(c.fuzzer, c.pooledSecretHash(), c.pooledSecretHash(), chat.InviteHash{})})
	}
}

// post sends two posts, so that their keys can collide in flight. A stored key gets an immediate response, so the key
// pool advances as messages are sent.
func (c *jobFuzzer) post(t target) {
	tokens := c.model.Tokens()
	for range min(2, len(tokens)) {
		c.cluster.Post(replica.Post{Hash: pick(c.fuzzer, tokens[max(0, len(tokens)-4):]...),
			Key: chat.PostKey{byte(c.cluster.Identifier()), byte(c.serial / 8)},
			To:  t.person, Body: pick(c.fuzzer, c.longText(), c.longText(), c.longText(), "")})
	}
}

// ---- Accounts and servers.

func (c *jobFuzzer) issueCode(t target) {
	invite := c.newInvite()
	invite.Hash = c.pooledSecretHash()
	c.do(c.administrator(), invite, chat.CreateReset{Name: t.person, Hash: c.pooledSecretHash(), LifeNs: int64(time.Minute)},
		chat.RevokeInvite{Hash: c.pooledSecretHash()})
}

// signIn sends a random command that needs a password. A new device's ID and token come from the shared pool.
func (c *jobFuzzer) signIn(t target) {
	id := chat.DeviceID{1, byte(c.cluster.Identifier()), byte(c.serial / 4), byte(c.jobIndex)}
	token := chat.Token(c.pooledSecretHash())
	if c.oneIn(4) {
		c.do(t.person, pick[chat.Command](c.fuzzer, chat.Passwd{}, chat.Passwd{CloseOthers: true}, chat.DeleteAccount{}))
		return
	}
	label := c.label()
	c.order(Request{Device: id, Token: token, Invite: pick(c.fuzzer, c.pooledSecretHash(), c.someInvite()),
		Command: pick[chat.Command](c.fuzzer,
			chat.Login{Name: t.person, Token: token, Label: label, Takeover: true},
			chat.UseReset{Name: t.person, Token: token, Label: label},
			chat.Signup{Name: pick(c.fuzzer, t.person, fmt.Sprint("new", c.serial/8)), Token: token, Label: label})})
}

// lockOut signs out, suspends, demotes or deletes the target user, or resets their password. A new account may then
// take the name.
func (c *jobFuzzer) lockOut(t target) {
	a := c.account(t.person)
	if a == nil || c.device(t.person) == nil {
		c.signInAll()
		return
	}
	c.asOperator(pick[chat.Command](c.fuzzer, chat.Suspend{Name: a.Name},
		chat.DeleteUser{Name: a.Name, UID: a.UID, Date: int64(c.next())},
		chat.EndDevices{Name: a.Name, All: true}, chat.SetPassword{Name: a.Name, Hash: fmt.Sprint("0$", c.next())},
		chat.SetRole{Name: a.Name, Guest: true}))
}

func (c *jobFuzzer) upgrade(target) {
	c.order(Request{Query: replica.Require{Level: chat.NewestLevel}})
}

func (c *jobFuzzer) leaveBehind(t target) {
	c.cluster.LeaveBehind(func() {
		c.writeAll(t)
		c.fillLog(t)
	})
}

func (c *jobFuzzer) replaceServer(target) { c.cluster.ReplaceServer() }

func (c *jobFuzzer) orderCertificate(target) { c.cluster.OrderCertificate() }

func (c *jobFuzzer) setDomain(target) {
	c.asOperator(chat.SetDomain{Name: pick(c.fuzzer, "a.test", "a.test", "b.test"),
		Directory: pick(c.fuzzer, "", "one", "two"), AccountKey: "key"})
}
