package chat

import (
	"regexp"
	"strings"
	"testing"
)

var noticeHeading = regexp.MustCompile(`Scheduled (message|reminder) \d+ |, due .{16} UTC,`)

// news delivers the notices of an account after a restart, and returns their lines without ids and dates.
func (w *world) news(name string) string {
	w.s = w.reload()
	var texts []string
	for w.internal(TellWriter{w.uid(name)}); w.out.Message != nil; w.internal(TellWriter{w.uid(name)}) {
		texts = append(texts, noticeHeading.ReplaceAllString(w.out.Message.Body, ""))
	}
	return strings.Join(texts, "\n")
}

func (w *world) userGroup(name, people string) {
	w.operated(ChangeUserGroup{Op: CreateUserGroup, Name: name, People: people}, OK)
}

// A writer whom her own item addresses gets an unread notice, unless she has muted the conversation.
func TestScheduledItemAlertsItsWriter(t *testing.T) {
	const mentions = "to #ops was sent and mentions you."
	for _, c := range []struct {
		Schedule
		want string
	}{
		{Schedule{To: "ada", Body: "cake"}, "to ada has arrived."},
		{Schedule{Kind: Reminder, To: "ada", Body: "cake"}, "to ada has arrived."},
		{Schedule{Kind: Reminder, To: "#ops", Body: "@channel stand-up"}, mentions},
		{Schedule{Kind: Reminder, To: "#ops", Body: "@here stand-up"}, mentions},
		{Schedule{Kind: Reminder, To: "#ops", Body: "@duty stand-up"}, mentions},
		{Schedule{To: "#ops", Body: "ask @Ada."}, mentions},
		{Schedule{To: "#ops", Body: "@channel news"}, ""},
		{Schedule{Kind: Reminder, To: "#ops", Body: "@bob `@ada`"}, ""},
		{Schedule{Kind: Reminder, To: "#general", Body: "@ada muted"}, ""},
	} {
		w := withSchedules(t)
		w.userGroup("duty", "ada,bob")
		w.must(dev("ada"), SetNotifyLevel{In: general, Level: NotifyNothing})
		w.fire(w.schedule(c.Schedule))
		equal(t, c.Body, w.news("ada"), c.want)
		own, _ := w.s.Find(w.uid("ada"), Where{Name: "ada"})
		equal(t, "unread after "+c.Body, own.Unread, bit(c.want != ""))
	}
}

// The writer learns whom an item has missed, and why. Blocks stay secret.
func TestScheduledItemReportsWhomItMissed(t *testing.T) {
	for _, c := range []struct {
		to, body  string
		meanwhile Command
		want      string
	}{
		{"#ops", "@duty @bob", Void{}, ""},
		{"#ops", "@duty @cy", Void{}, "cy is not in the conversation"},
		{"#ops", "@duty", ChangeUserGroup{Op: AddToUserGroup, Name: "duty", People: "eve,cy"},
			"cy is not in the conversation; eve is not in the conversation"},
		{"#ops", "@duty", ChangeUserGroup{Op: SetUserGroupMembers, Name: "duty"}, "@duty has no members"},
		{"#ops", "@duty @bob", Suspend{"bob"}, "bob is suspended"},
		{"#ops", "@bob", DeleteUser{Name: "bob"}, "the account bob was deleted"},
		{"bob", "hi", Suspend{"bob"}, "bob is suspended"},
		{"bob,cy", "hi", Suspend{"cy"}, "cy is suspended"},
		{"bob", "ask @cy", Void{}, ""},
	} {
		w := withSchedules(t)
		w.userGroup("duty", "bob")
		if IsRoom(c.to) {
			w.must(dev("bob"), Block{"ada"})
		}
		id := w.schedule(Schedule{To: c.to, Body: c.body})
		if deletion, ok := c.meanwhile.(DeleteUser); ok {
			deletion.UID = w.uid(deletion.Name)
			c.meanwhile = deletion
		}
		if IsOperatorCommand(c.meanwhile) {
			w.operated(c.meanwhile, OK)
		}
		equal(t, "result", w.fire(id).Code, OK)
		_, got, _ := strings.Cut(strings.TrimSuffix(w.news("ada"), "."), "was sent, but did not notify everyone: ")
		equal(t, c.body, got, c.want)
	}
}

// A waiting text follows a renamed user group. Code, links and other names stay as they are.
func TestScheduledItemFollowsItsUserGroup(t *testing.T) {
	for _, c := range []struct{ body, name, want string }{
		{"@pager go", "oncall", "@oncall go"},
		{"(@Pager). `@pager` @pagers a@pager @pager.", "oncall", "(@oncall). `@pager` @pagers a@pager @oncall."},
		{"@pager. Go", "x-", "@x- . Go"},
		{"@pager_", "oncall", "@pager_ @oncall"}, // which also names another group
	} {
		w := withSchedules(t)
		w.userGroup("pager", "bob")
		w.userGroup("pager_", "ada")
		id := w.schedule(Schedule{To: "#ops", Body: c.body})
		inFlight := w.fireOf(w.uid("ada"), id)
		w.operated(ChangeUserGroup{Op: RenameUserGroup, Name: "pager", NewName: c.name}, OK)
		w.userGroup("pager", "cy") // a namesake
		w.s = w.reload()
		w.internal(inFlight)
		equal(t, "text", w.written(), "ada: "+c.want)
		equal(t, "mentions of "+c.want, w.summary("bob", ops).Mentions, 1)
	}
}

// A reminder for a room follows a renamed user group, as a scheduled message does.
func TestReminderFollowsItsUserGroup(t *testing.T) {
	w := withSchedules(t)
	w.userGroup("pager", "bob")
	id := w.schedule(Schedule{Kind: Reminder, To: "#ops", Body: "@pager go"})
	w.operated(ChangeUserGroup{Op: RenameUserGroup, Name: "pager", NewName: "oncall"}, OK)
	w.fire(id)
	equal(t, "mentions", w.summary("bob", ops).Mentions, 1)
}

// If a text cannot follow its user group, the writer is told immediately.
func TestScheduledItemLosesItsUserGroup(t *testing.T) {
	w := withSchedules(t, "max-body", "12")
	w.userGroup("a", "bob")
	w.userGroup("b", "bob")
	w.schedule(Schedule{To: "#ops", Body: "@a and @b"})
	w.operated(ChangeUserGroup{Op: RenameUserGroup, Name: "a", NewName: "oncall"}, OK)
	w.operated(ChangeUserGroup{Op: DeleteUserGroup, Name: "b"}, OK)
	equal(t, "news", w.news("ada"), "to #ops mentions @a, which was renamed to @oncall. "+
		"The text is too long for the new name, so the mention will notify nobody.\n"+
		"to #ops mentions @b, which was deleted, so the mention will notify nobody.")
	equal(t, "items", w.items(), "pending due #ops @a and @b")
}

// Whoever holds a program's token learns that its mention missed, at most once a day for the same cause.
func TestProgramReportsWhomItMissed(t *testing.T) {
	w := withSchedules(t)
	w.userGroup("oncall", "cy")
	w.must(dev("bob"), CreateHook{Room: ops, Name: "alarm", Hash: InviteHash{1}})
	w.operated(CreateBot{Name: "robo", Hash: InviteHash{2}}, OK)
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: ops, User: "robo"})
	post := func(token byte, body string) string {
		w.internal(Post{Hash: InviteHash{token}, Key: PostKey{byte(w.at.Index)}, To: "#ops", Body: body, Since: w.at.Index})
		equal(t, "result", w.out.Result.Code, OK)
		return w.news("bob")
	}
	const missed = " mentioned a user group in #ops, but did not notify everyone: cy is not in the conversation."
	equal(t, "a name", post(1, "@cy"), "")
	equal(t, "the webhook's maker", post(1, "@oncall disk full"), "The webhook alarm"+missed)
	equal(t, "again", post(1, "@oncall disk still full"), "")
	equal(t, "the owner, for an operator's bot", post(2, "@oncall"), "The bot robo"+missed)
	w.at.Time += dayNs
	equal(t, "a day later", post(1, "@oncall"), "The webhook alarm"+missed)
}

// Whoever holds a bot's token learns that its scheduled message has failed. News is deleted with its reader.
func TestBotHolderLearnsOfAFailure(t *testing.T) {
	w := withLeaver(t, Level11)
	fail := func() {
		due := w.at.Date + hourMs
		id := w.must(dev("digest"), Schedule{Kind: ScheduledMessage, Due: due, To: "bob", Body: "hi"}).Seq
		w.must(dev("digest"), Block{"bob"})
		w.internal(w.fireOf(w.uid("digest"), ScheduledID(id)))
		w.must(dev("digest"), Unblock{"bob"})
	}
	fail()
	equal(t, "news", w.news("lea"), "to bob, set by digest was not sent (E_BLOCKED).")
	fail()
	w.operated(DeleteUser{Name: "lea", UID: w.lea}, OK)
	equal(t, "accounts that wait for news", len(w.reload().schedules.Untold()), 0)
}

// Below level 11, nothing follows a rename and nobody gets news.
func TestOlderLevelHasNoAudienceRule(t *testing.T) {
	w := withLeaver(t, Level10)
	id := w.schedule(Schedule{Kind: Reminder, To: "ada", Body: "@finance"})
	w.operated(ChangeUserGroup{Op: RenameUserGroup, Name: "finance", NewName: "money"}, OK)
	w.fire(id)
	equal(t, "text", w.written(), "ada: Reminder: @finance")
	equal(t, "news", w.news("ada"), "")
}
