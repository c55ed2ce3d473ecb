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
func jobs() []jobSpec {
	type c = *jobFuzzer
	var (
		erasing = []jobMove{c.eraseAccount, c.deleteRoom, c.deleteRoom, c.editOrDelete, c.editOrDelete, c.react,
			c.reactToAll, c.reactToAll, c.sendMessage, c.readFromStore, c.changeRoomOrRemove}
		keeping = []jobMove{c.setRetention, c.setRetention, c.setRetention, changeSettingMove("take-back")}
		sharing = []jobMove{c.upload, c.usePendingFiles, c.usePendingFiles, c.removeAttachment, c.removeAttachment,
			c.download, c.download, c.eraseAccount,
			c.deleteRoom, c.revokeUserAccess, c.changeRoomOrRemove}
		storing = []jobMove{c.setBucket, c.setBucket, c.setBucket,
			changeSettingMove("max-file", "file-quota", "file-quota-cluster")}
		notifying = []jobMove{changeSettingMove("push"), changeSettingMove("push-delay"),
			changeSettingMove("push-hosts"), c.setNotify, c.setNotify, c.setRetention}
		writing  = []jobMove{changeSettingMove("max-body", "send-rate", "daily-bytes", "max-queue"), c.setRetention}
		anything = slices.Concat(keeping, storing, notifying, writing)
	)
	return []jobSpec{
		{name: upgradeJob, stages: Reads | Purges, prepare: c.fillRooms, start: c.upgrade,
			settingMoves: keeping, dataMoves: erasing},
		{name: "the erasure of an account", stages: Reads, prepare: c.fillRooms, start: c.eraseAccount,
			racingMove: c.reactToAll, settingMoves: keeping, dataMoves: erasing},
		{name: "the deletion of a room", stages: Reads, prepare: c.fillRooms, start: c.deleteRoom,
			settingMoves: keeping, dataMoves: erasing},
		{name: "the expiry of messages", stages: Reads, prepare: c.createOldMessages, start: c.shortenRetention,
			racingMove: c.setRetention, settingMoves: keeping, dataMoves: erasing},
		{name: "a purge", stages: Purges, prepare: c.sendFromAllUsers, start: c.editOrDelete, settingMoves: keeping,
			dataMoves:   erasing,
			maxStageGap: 400 * time.Millisecond},
		{name: "an upload", stages: Copies | Forwards, prepare: c.setBucket, start: c.upload, racingMove: c.setBucket,
			settingMoves: storing, dataMoves: sharing},
		{name: "a move of files", stages: Copies, prepare: c.storeFiles, start: c.setBucket,
			racingMove:   c.removeAttachment,
			settingMoves: storing, dataMoves: sharing},
		{name: "the removal of files", stages: Copies, prepare: c.storeFiles, start: c.removeAttachment,
			settingMoves: storing,
			dataMoves:    sharing, maxStageGap: time.Second},
		{name: "a download", stages: Copies, prepare: c.storeFiles, start: c.download,
			settingMoves: storing, dataMoves: sharing},
		{name: "a notification", stages: Pushes | Reads, prepare: c.subscribeAll, start: c.sendNotifyingMessages,
			settingMoves: notifying,
			maxStageGap:  1500 * time.Millisecond,
			racingMove:   c.renewEndpoints,
			dataMoves: []jobMove{c.subscribe, c.subscribe, c.subscribe, c.changeNotifiedMessage,
				c.changeNotifiedMessage, c.changeNotifiedMessage, c.deleteRoom, c.revokeUserAccess, c.changeRoomOrRemove}},
		{name: "an import", stages: Forwards | Copies, start: c.importWorkspace,
			dataMoves: []jobMove{c.interfereWithImport, c.eraseAccount, c.eraseImported, c.eraseImported,
				c.revokeUserAccess},
			settingMoves: []jobMove{changeSettingMove("max-body", "max-members", "cluster-rooms", "max-file"),
				c.setRetention, c.setBucket}},
		{name: "a post", stages: Forwards, prepare: c.addIntegrations, start: c.postTwiceWithKeys, settingMoves: writing,
			dataMoves: []jobMove{c.changeToken, c.changeToken, c.addIntegrations, c.changeRoomOrRemove, c.deleteRoom,
				c.revokeUserAccess}},
		{name: "a login", stages: Passwords, start: c.signIn,
			dataMoves:    []jobMove{c.revokeUserAccess, c.revokeUserAccess, c.createInviteAndResetLink},
			prepare:      c.createInviteAndResetLink,
			settingMoves: []jobMove{changeSettingMove("registration", "login-policy", "max-devices", "lease")}},
		{name: "a read", stages: Reads, prepare: c.sendFromAllUsers, start: c.readFromStore,
			dataMoves: append([]jobMove{c.revokeUserAccess, c.changeRoomOrRemove}, erasing...),
			settingMoves: []jobMove{changeSettingMove("page-messages", "max-body", "max-reactions", "take-back"),
				c.setRetention}},
		{name: "a catch-up", stages: Snapshots, prepare: c.makeFollowerLag, start: c.fillLog, settingMoves: anything,
			dataMoves:   slices.Concat(erasing, sharing),
			maxStageGap: time.Second},
		{name: "the replacement of a server", stages: Snapshots | Copies, prepare: c.storeFiles, start: c.replaceServer,
			settingMoves: storing, dataMoves: sharing},
		{name: "an order of a certificate", stages: Forwards, start: c.orderCertificate,
			settingMoves: []jobMove{c.setDomain},
			dataMoves:    []jobMove{c.orderCertificate}},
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

// changeSettingMove returns a move that changes one of the named settings to a different value.
func changeSettingMove(names ...string) jobMove {
	return func(c *jobFuzzer, _ jobTarget) {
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
	c.addCommand(Request{Query: replica.Operate{Command: cmd}})
}

func (t jobTarget) where() chat.Where { return chat.Where{ID: t.room.ID} }

// pooledSecretHash returns the hash of a token, invite or reset link. All three kinds share one pool.
func (c *jobFuzzer) pooledSecretHash() chat.InviteHash {
	return chatmodel.HashOf(c.cluster.Identifier())
}

// ---- Messages and erasure.

func (c *jobFuzzer) sendMessage(t jobTarget) {
	if a := c.account(t.user); a != nil && t.room.Member(a, chatmodel.Now) == nil {
		c.sendAs(c.names[0], chat.ChangeRoom{Op: chat.InviteMember, Room: t.where(), User: t.user})
	}
	c.sendAs(t.user, chat.Send{To: t.room.Name, Body: c.longText()})
}

// longText returns a text that is long enough for the "erasure" checker to search for, and that no later text contains.
func (c *jobFuzzer) longText() string { return "text " + c.uniqueText() + ";" }

// sendFromAllUsers has every user write in both rooms and send a direct message, and then change a message.
func (c *jobFuzzer) sendFromAllUsers(t jobTarget) {
	for _, name := range c.names {
		c.sendMessage(jobTarget{name, c.rooms[0]})
		c.sendMessage(jobTarget{name, c.rooms[1]})
		c.sendAs(name, chat.Send{To: c.anyUserName(), Body: c.longText()})
	}
	c.commitRound()
	for _, name := range c.names {
		c.sendAs(name, chat.React{In: t.where(), Seq: t.room.Last(), Emoji: c.randomEmoji()})
		pick(c.fuzzer, c.react, c.editOrDelete)(jobTarget{name, pick(c.fuzzer, c.rooms[:]...)})
	}
}

// fillRooms makes a room longer than one sweep step, on its first call in a job. It then replaces the leader, because a
// new leader starts with short steps.
func (c *jobFuzzer) fillRooms(t jobTarget) {
	const firstStep = 64
	if c.lastFilledJob != c.jobIndex+1 {
		c.lastFilledJob = c.jobIndex + 1
		c.sendFromAllUsers(t)
		for i := range firstStep * pick(c.fuzzer, 1, 1, 1, 3) {
			c.sendMessage(jobTarget{c.anyUserName(), t.room})
			if i%firstStep == 0 {
				c.commitRound()
			}
		}
		c.commitRound()
		c.cluster.ReplaceLeader()
	}
	c.sendFromAllUsers(t)
}

// createOldMessages creates messages that are too old for a short retention period, followed by one that is not.
func (c *jobFuzzer) createOldMessages(t jobTarget) {
	c.clearRetentions()
	c.fillRooms(t)
	c.commitRound()
	c.cluster.AdvanceTime(2 * time.Second)
	c.sendMessage(t)
}

func (c *jobFuzzer) react(t jobTarget) {
	seq := c.pickThreadRoot(t.user, t.room)
	c.sendAs(t.user, pick[chat.Command](c.fuzzer, chat.React{In: t.where(), Seq: seq, Emoji: c.randomEmoji()},
		c.activityCommand(t.user, t.room, seq)))
	c.sendAs(c.anyUserName(), c.activityCommand(t.user, t.room, seq))
}

// reactToAll changes the last few messages with reactions or replies in each room, so that the background job is likely
// to be working on one of them.
func (c *jobFuzzer) reactToAll(jobTarget) {
	for _, v := range c.rooms {
		active := slices.DeleteFunc(slices.Clone(v.Messages), func(msg *chatmodel.Message) bool {
			return !msg.HasActivity()
		})
		for _, msg := range active[max(0, len(active)-3):] {
			c.sendAs(c.names[0], chat.React{In: chat.Where{ID: v.ID}, Seq: msg.Seq, Emoji: c.randomEmoji()})
		}
	}
}

func (c *jobFuzzer) editOrDelete(t jobTarget) {
	seq := c.ownSeq(t.user, t.room)
	edit := chat.Edit{In: t.where(), Seq: seq, Body: c.longText()}
	c.sendAs(t.user, pick[chat.Command](c.fuzzer, edit, edit, edit, chat.Unsend{In: t.where(), Seq: seq}))
}

// readFromStore makes a request for which a server reads its store: a history page, a search, a preview, a feed, or a
// command on an old message.
func (c *jobFuzzer) readFromStore(t jobTarget) {
	switch c.randIntn(6) {
	case 0:
		c.reopenFeed(t.user)
	case 1:
		pick(c.fuzzer, c.react, c.editOrDelete)(t)
	case 2:
		c.queryAs(c.administrator(), c.erasureQuery(t.room),
			replica.PreviewErasure{Kind: replica.PreviewRetention, Seconds: 1, Pins: true})
	default:
		c.queryAs(t.user, pick[replica.Query](c.fuzzer, replica.History{Conversation: t.room.ID}, c.randomSearch(""),
			c.threadQuery(t.user, t.room, c.pickThreadRoot(t.user, t.room))))
	}
}

func (c *jobFuzzer) changeRoomOrRemove(t jobTarget) {
	c.sendAs(c.names[0], pick[chat.Command](c.fuzzer, c.randomRoomConfiguration(c.names[0], t.room),
		chat.ChangeRoom{Op: chat.ArchiveRoom, Room: t.where()},
		chat.ChangeRoom{Op: chat.RemoveMember, Room: t.where(), User: t.user},
		chat.RemoveMessage{In: t.where(), Seq: c.anySeq(t.user, t.room)}))
}

// eraseAccount erases the most recent account with the target's name, which may already be erased.
func (c *jobFuzzer) eraseAccount(t jobTarget) {
	if c.pickDevice(t.user) != nil && c.oneIn(4) {
		c.sendAs(t.user, chat.DeleteAccount{Erase: true})
		return
	}
	for _, a := range slices.Backward(c.model.Accounts()) {
		if a.Name == t.user || a == c.account(t.user) {
			c.asOperator(chat.EraseUser{Name: a.Name, UID: a.UID})
			return
		}
	}
}

// deleteRoom deletes the target room. If it is already deleted, a new room may take its name.
func (c *jobFuzzer) deleteRoom(t jobTarget) {
	c.asOperator(chat.DeleteRoom{Room: t.room.ID, Name: t.room.Name})
	if t.room.Deleted(chatmodel.Now) && c.oneIn(2) {
		c.sendAs(t.user, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: t.room.Name}},
			chat.Send{To: t.room.Name, Body: c.longText()})
	}
}

func (c *jobFuzzer) shortenRetention(t jobTarget) { c.setRetentionTo(t, pick[int64](c.fuzzer, 1, 2)) }

func (c *jobFuzzer) setRetention(t jobTarget) {
	c.setRetentionTo(t, pick(c.fuzzer, 0, 0, 1, 3, 3600, 3600, chat.KeepForever))
}

func (c *jobFuzzer) setRetentionTo(t jobTarget, seconds int64) {
	if c.oneIn(3) {
		c.asOperator(chat.SetRetention{Cluster: true, Seconds: max(seconds, 0)})
	} else {
		c.asOperator(chat.SetRetention{Room: t.room.ID, Seconds: seconds})
	}
}

func (c *jobFuzzer) clearRetentions() {
	c.commitAsOperator(chat.SetRetention{Cluster: true})
	for _, v := range c.model.Conversations() {
		if c.model.Retention(v, chatmodel.Now) != 0 && !v.Deleted(chatmodel.Now) {
			c.commitAsOperator(chat.SetRetention{Room: v.ID})
		}
	}
}

// ---- Files.

func (c *jobFuzzer) upload(t jobTarget) {
	if d := c.pickDevice(t.user); d != nil {
		c.cluster.Upload(d.ID)
	}
}

func (c *jobFuzzer) filesWhere(fits func(*chatmodel.File) bool) []*chatmodel.File {
	return slices.DeleteFunc(slices.Clone(c.model.Files()), func(f *chatmodel.File) bool {
		return f.State(chatmodel.Now) == 0 || f.Owner == nil || !fits(f)
	})
}

// someFile returns a random file, often the newest, or nil if there is none.
func (c *jobFuzzer) someFile() *chatmodel.File {
	if list := c.filesWhere(func(*chatmodel.File) bool { return true }); len(list) > 0 {
		return pick(c.fuzzer, list[len(list)-1], pick(c.fuzzer, list...))
	}
	return nil
}

// storeFiles ensures that there are more stored files than a server copies at once.
func (c *jobFuzzer) storeFiles(t jobTarget) {
	const enough = 6
	stored := func() int {
		return len(c.filesWhere(func(f *chatmodel.File) bool { return f.State(chatmodel.Now) == chat.FileStored }))
	}
	for range enough - stored() {
		c.upload(c.someTarget())
	}
	c.cluster.Wait(func() bool { return stored() >= enough })
	c.usePendingFiles(t)
}

// usePendingFiles uses most pending files as attachments, photos or emoji.
func (c *jobFuzzer) usePendingFiles(t jobTarget) {
	for _, f := range c.filesWhere(func(f *chatmodel.File) bool { return f.IsPending(chatmodel.Now) && !c.oneIn(4) }) {
		file := f.At(chatmodel.Now)
		send := chat.Send{To: t.room.Name, Body: chat.WithFiles(c.longText(), file.Name),
			Files: chat.FileIDsOf(file.ID)}
		c.sendAs(f.Owner.Name,
			commandUsingFile(file, pick[chat.Command](c.fuzzer, send, send, send, chat.SetPhoto{File: file.ID})))
	}
}

func (c *jobFuzzer) removeAttachment(jobTarget) {
	switch f := c.someFile(); {
	case f == nil:
	case c.oneIn(6):
		c.asOperator(chat.LoseFiles{Files: chat.FileIDsOf(f.Key().ID)})
	case f.IsEmoji(chatmodel.Now):
		c.sendAs(pick(c.fuzzer, f.Owner.Name, c.anyUserName()), chat.RemoveEmoji{Name: f.At(chatmodel.Now).Name})
	case f.Message != nil:
		c.sendAs(f.Owner.Name, chat.Unsend{In: chat.Where{ID: f.Message.Conversation}, Seq: f.Message.Seq})
	default:
		c.sendAs(f.Owner.Name, chat.DropFile{File: f.Key().ID}, chat.SetPhoto{})
	}
}

func (c *jobFuzzer) download(t jobTarget) {
	if d, f := c.pickDevice(t.user), c.someFile(); d != nil && f != nil {
		c.cluster.Download(d.ID, f.Key().ID)
	}
}

func (c *jobFuzzer) setBucket(jobTarget) {
	others := slices.DeleteFunc([]string{"", "s3://a", "s3://b"}, func(url string) bool {
		return url == c.model.Bucket(chatmodel.Now).URL
	})
	c.asOperator(chat.SetBucket{URL: pick(c.fuzzer, others...),
		Folder: fmt.Sprint("f", c.cluster.Identifier()), Epoch: 1})
}

// ---- Notifications.

func (c *jobFuzzer) subscribeAll(t jobTarget) {
	c.sendAs(t.user, chat.AskPushKey{}, chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyText})
	c.commitRound()
	for _, name := range append(slices.Clone(c.names[1:]), t.user) {
		c.sendAs(name, c.cluster.Subscription(),
			chat.SetNotify{Parts: chat.NotifyQuiet, Settings: kathmanduQuietHours("UTC")})
	}
}

func (c *jobFuzzer) subscribe(t jobTarget) {
	if c.oneIn(4) {
		c.sendAs(t.user, chat.Unsubscribe{})
	}
	for _, name := range pick(c.fuzzer, []string{t.user}, c.names) {
		c.sendAs(name, c.cluster.Subscription())
	}
}

// renewEndpoints gives every user a new, unique push endpoint, and sends a message that notifies them.
func (c *jobFuzzer) renewEndpoints(t jobTarget) {
	for _, name := range c.names {
		sub := c.cluster.Subscription()
		sub.Endpoint += fmt.Sprint("?", c.nextSerial())
		c.sendAs(name, sub)
	}
	c.sendNotifyingMessages(t)
}

func (c *jobFuzzer) sendNotifyingMessages(t jobTarget) {
	c.sendAs(c.names[0], chat.Send{To: t.room.Name, Body: c.longText() + " @channel"})
	c.sendAs(c.anyUserName(), chat.Send{To: t.user, Body: c.longText()})
	if c.oneIn(4) {
		c.queryAs(t.user, replica.TryNotify{})
	}
}

// changeNotifiedMessage reads, edits, deletes or erases a message that has a pending notification for the target user.
func (c *jobFuzzer) changeNotifiedMessage(t jobTarget) {
	a := c.account(t.user)
	if a == nil || len(a.PendingAlerts()) == 0 {
		return
	}
	alert := pick(c.fuzzer, a.PendingAlerts()...)
	in := chat.Where{ID: alert.Conversation}
	author := c.model.Account(alert.Author)
	switch n := c.randIntn(6); {
	case n == 0 || author == nil:
		c.sendAs(t.user, chat.MarkRead{In: in, Seq: alert.Seq})
	case n == 1:
		pick(c.fuzzer, c.eraseAccount, c.deleteRoom)(jobTarget{author.Name, t.room})
	case n == 2:
		c.sendAs(author.Name, chat.Unsend{In: in, Seq: alert.Seq})
	default:
		c.sendAs(author.Name, chat.Edit{In: in, Seq: alert.Seq, Body: c.longText() + " @channel"})
	}
}

// kathmanduQuietHours returns quiet hours that are active only in Kathmandu, because simulation runs start at midnight
// UTC.
func kathmanduQuietHours(zone string) chat.NotifySettings {
	return chat.NotifySettings{Zone: zone, QuietFrom: 5 * 60, QuietTo: 8 * 60}
}

func (c *jobFuzzer) setNotify(t jobTarget) {
	n := kathmanduQuietHours(pick(c.fuzzer, "Asia/Kathmandu", "America/New_York"))
	n.HideText = c.oneIn(2)
	n.PausedUntil = pick[int64](c.fuzzer, 0, 0, 1, chat.PausedForEver)
	c.sendAs(t.user, pick[chat.Command](c.fuzzer, chat.SetNotifyLevel{In: t.where(), Level: chat.NotifyLevel(c.randIntn(4))},
		chat.SetNotify{Parts: chat.NotifyText, Settings: n},
		chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet, Settings: n}))
}

// ---- Imports, bots and webhooks.

func (c *jobFuzzer) importWorkspace(jobTarget) { c.cluster.Import(c.oneIn(2)) }

// interfereWithImport deletes an unfinished import's conversation, sets its retention, reads it, or takes its name.
func (c *jobFuzzer) interfereWithImport(t jobTarget) {
	list := slices.DeleteFunc(slices.Clone(c.model.Conversations()), func(v *chatmodel.Conversation) bool {
		return !v.Importing(chatmodel.Now)
	})
	if len(list) == 0 {
		return
	}
	t.room = pick(c.fuzzer, list...)
	if c.oneIn(4) {
		c.sendAs(t.user, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: t.room.Name}})
	} else {
		pick(c.fuzzer, c.deleteRoom, c.shortenRetention, c.readFromStore)(t)
	}
}

// eraseImported erases the last author of each unfinished conversation.
func (c *jobFuzzer) eraseImported(jobTarget) {
	for _, v := range c.model.Conversations() {
		if !v.Importing(chatmodel.Now) || len(v.Messages) == 0 {
			continue
		}
		if a := c.model.Account(v.Messages[len(v.Messages)-1].Author); a != nil {
			c.asOperator(chat.EraseUser{Name: a.Name, UID: a.UID})
		}
	}
}

func (c *jobFuzzer) botName() string { return pick(c.fuzzer, "bot", "robot") }

func (c *jobFuzzer) addIntegrations(t jobTarget) {
	c.sendAs(c.administrator(), chat.CreateHook{Room: t.where(), Name: c.botName(), Hash: c.pooledSecretHash()},
		chat.CreateBot{Name: c.botName(), Hash: c.pooledSecretHash()},
		chat.SetBotToken{Name: c.botName(), Hash: c.pooledSecretHash()})
}

func (c *jobFuzzer) changeToken(jobTarget) {
	if hooks := c.model.Hooks(chatmodel.Now); len(hooks) > 0 && c.oneIn(2) {
		c.sendAs(c.administrator(), chat.RevokeHook{ID: pick(c.fuzzer, hooks...).Account.UID})
	} else {
		c.asOperator(chat.SetBotToken{Name: c.botName(),
			Hash: pick(c.fuzzer, c.pooledSecretHash(), c.pooledSecretHash(), chat.InviteHash{})})
	}
}

// postTwiceWithKeys sends two posts, so that their keys can collide in flight. A stored key gets an immediate response,
// so the key pool advances as messages are sent.
func (c *jobFuzzer) postTwiceWithKeys(t jobTarget) {
	tokens := c.model.Tokens()
	for range min(2, len(tokens)) {
		c.cluster.Post(replica.Post{Hash: pick(c.fuzzer, tokens[max(0, len(tokens)-4):]...),
			Key: chat.PostKey{byte(c.cluster.Identifier()), byte(c.serial / 8)},
			To:  t.user, Body: pick(c.fuzzer, c.longText(), c.longText(), c.longText(), "")})
	}
}

// ---- Accounts and servers.

func (c *jobFuzzer) createInviteAndResetLink(t jobTarget) {
	invite := c.newInvite()
	invite.Hash = c.pooledSecretHash()
	c.sendAs(c.administrator(), invite,
		chat.CreateReset{Name: t.user, Hash: c.pooledSecretHash(), LifeNs: int64(time.Minute)},
		chat.RevokeInvite{Hash: c.pooledSecretHash()})
}

// signIn sends a random command that needs a password. A new device's ID and token come from the shared pool.
func (c *jobFuzzer) signIn(t jobTarget) {
	id := chat.DeviceID{1, byte(c.cluster.Identifier()), byte(c.serial / 4), byte(c.jobIndex)}
	token := chat.Token(c.pooledSecretHash())
	if c.oneIn(4) {
		c.sendAs(t.user, pick[chat.Command](c.fuzzer, chat.Passwd{}, chat.Passwd{CloseOthers: true}, chat.DeleteAccount{}))
		return
	}
	label := c.newDeviceLabel()
	c.addCommand(Request{Device: id, Token: token, Invite: pick(c.fuzzer, c.pooledSecretHash(), c.someInvite()),
		Command: pick[chat.Command](c.fuzzer,
			chat.Login{Name: t.user, Token: token, Label: label, Takeover: true},
			chat.UseReset{Name: t.user, Token: token, Label: label},
			chat.Signup{Name: pick(c.fuzzer, t.user, fmt.Sprint("new", c.serial/8)), Token: token, Label: label})})
}

// revokeUserAccess signs out, suspends, demotes or deletes the target user, or resets their password. A new account may
// then take the name.
func (c *jobFuzzer) revokeUserAccess(t jobTarget) {
	a := c.account(t.user)
	if a == nil || c.pickDevice(t.user) == nil {
		c.signInAll()
		return
	}
	c.asOperator(pick[chat.Command](c.fuzzer, chat.Suspend{Name: a.Name},
		chat.DeleteUser{Name: a.Name, UID: a.UID, Date: int64(c.nextSerial())},
		chat.EndDevices{Name: a.Name, All: true}, chat.SetPassword{Name: a.Name, Hash: fmt.Sprint("0$", c.nextSerial())},
		chat.SetRole{Name: a.Name, Guest: true}))
}

func (c *jobFuzzer) upgrade(jobTarget) {
	c.addCommand(Request{Query: replica.Require{Level: chat.NewestLevel}})
}

func (c *jobFuzzer) makeFollowerLag(t jobTarget) {
	c.cluster.LeaveBehind(func() {
		c.sendFromAllUsers(t)
		c.fillLog(t)
	})
}

func (c *jobFuzzer) replaceServer(jobTarget) { c.cluster.ReplaceServer() }

func (c *jobFuzzer) orderCertificate(jobTarget) { c.cluster.OrderCertificate() }

func (c *jobFuzzer) setDomain(jobTarget) {
	c.asOperator(chat.SetDomain{Name: pick(c.fuzzer, "a.test", "a.test", "b.test"),
		Directory: pick(c.fuzzer, "", "one", "two"), AccountKey: "key"})
}
