package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

var ops = Where{Name: "#ops"}

// withSchedules is a world of ada, bob, eve and cy at the newest level. ada is in bob's private #ops.
func withSchedules(t *testing.T, settings ...string) *world {
	w := withNewestLevel(t)
	for pair := range slices.Chunk(settings, 2) {
		w.operated(Set{pair[0], pair[1]}, OK)
	}
	w.signup("cy")
	w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: ops, Private: true})
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: ops, User: "ada"})
	return w
}

const hourMs = 60 * minuteMs

// schedule has ada schedule something for an hour ahead. Without a kind it is a message.
func (w *world) schedule(c Schedule) ScheduledID {
	w.t.Helper()
	c.Kind = max(c.Kind, ScheduledMessage)
	c.Due = w.at.Date + hourMs
	return ScheduledID(w.must(dev("ada"), c).Seq)
}

// fireOf is the entry that a leader makes for an item, in UTC. It moves the date on to the item's time.
func (w *world) fireOf(uid UID, id ScheduledID) Fire {
	l := &w.s.schedules
	it := l.find(uid, id)
	w.at.Date = max(w.at.Date, it.Due-1000)
	c := Fire{Account: uid, ID: id, Version: it.version, Due: it.Due,
		Next: it.Repeat.Next(w.at.Date+1000, func(int64) int { return 0 })}
	if send, devices := l.SendCommandOf(uid, id), w.s.byUID(uid).devices; len(devices) > 0 {
		c.Evidence = string(AppendEvidence(nil, w.evidence(devices[0].id, send)))
	}
	return c
}

func (w *world) fire(id ScheduledID) Result {
	w.t.Helper()
	w.internal(w.fireOf(w.uid("ada"), id))
	return w.out.Result
}

// items shows the list of ada, as it is after a restart.
func (w *world) items() string {
	var lines []string
	list, _ := w.reload().schedules.ScheduledOf(w.uid("ada"), 0, 100)
	for _, it := range list {
		state := [...]string{"", "pending", "failed", "held", "reminded", "late"}[it.State]
		due := strings.Repeat("due", int(bit(it.Due != 0)))
		lines = append(lines,
			strings.Join(strings.Fields(fmt.Sprintln(state, due, it.To, it.Body, it.Cause, it.Label)), " "))
	}
	return strings.Join(lines, "; ")
}

// written is the message of the last entry.
func (w *world) written() string {
	if msg := w.out.Message; msg != nil {
		return w.s.ShownName(msg.Author) + ": " + msg.Body
	}
	return ""
}

func (w *world) tellAda() string {
	w.internal(TellWriter{w.uid("ada")})
	return w.written()
}

// A scheduled message is sent once and not early, to a conversation of any kind, and leaves no trace before.
func TestScheduledMessageIsSentOnce(t *testing.T) {
	w := withSchedules(t)
	for _, to := range []string{"#OPS", "Bob", "ada", "cy,bob", "bob,cy"} {
		id := w.schedule(Schedule{To: to, Body: "hi @bob"})
		equal(t, "events and cold rows", len(w.out.Events)+len(w.out.Effects), 0)
		others, _ := w.s.schedules.ScheduledOf(w.uid("bob"), 0, 9)
		equal(t, "bob's list", len(others), 0)
		w.refused(dev("bob"), ManageScheduled{ID: id, Op: SendScheduledNow}, Gone)

		c := w.fireOf(w.uid("ada"), id)
		w.at.Date--
		w.internal(c)
		equal(t, "a millisecond early", w.written(), "")
		w.internal(c)
		equal(t, to, w.written(), "ada: hi @bob")
		equal(t, "a notice for a note to self", w.tellAda() != "", to == "ada")
		w.internal(c)
		equal(t, "a second entry", w.written()+w.items()+w.tellAda(), "")
		w.refused(dev("ada"), ManageScheduled{ID: id, Op: CancelScheduled}, Gone)
		w.refused(dev("ada"), ChangeScheduled{ID: id, Parts: ScheduledText, Body: "ho"}, Gone)
	}
	equal(t, "mentions", w.summary("bob", ops).Mentions, 1)
}

// A change, a cancellation or a send that comes first makes the leader's entry stale.
func TestWriterWinsAgainstAnEntryOnItsWay(t *testing.T) {
	w := withSchedules(t)
	for want, cmd := range map[string]func(ScheduledID) Command{
		"pending due bob new": func(id ScheduledID) Command {
			return ChangeScheduled{ID: id, Parts: ScheduledText, Body: "new"}
		},
		"pending due bob old": func(id ScheduledID) Command {
			return ChangeScheduled{ID: id, Parts: ScheduledTime, Due: w.at.Date + hourMs}
		},
		"": func(id ScheduledID) Command { return ManageScheduled{ID: id, Op: SendScheduledNow} },
	} {
		id := w.schedule(Schedule{To: "bob", Body: "old"})
		c := w.fireOf(w.uid("ada"), id)
		w.must(dev("ada"), cmd(id))
		w.internal(c)
		equal(t, "after the entry", w.written()+w.items(), want)
		w.do(dev("ada"), ManageScheduled{ID: id, Op: CancelScheduled})
		w.internal(c)
		equal(t, "after the cancellation", w.written()+w.items(), "")
	}
}

// Rights are checked again when a message is due. One that is refused keeps its text, and its writer is told once.
func TestScheduledMessageFailsAsASendWould(t *testing.T) {
	ada := func(cmd Command) func(*world) { return func(w *world) { w.must(dev("ada"), cmd) } }
	bob := func(cmd Command) func(*world) { return func(w *world) { w.must(dev("bob"), cmd) } }
	operator := func(cmd Command) func(*world) { return func(w *world) { w.operated(cmd, OK) } }
	namesake := func(w *world) {
		w.must(dev("bob"), DeleteAccount{})
		w.must(dev("new"), Signup{Name: "bob"})
	}
	for _, c := range []struct {
		to, want  string
		meanwhile func(*world)
	}{
		{"#ops", "E_NO_SUCH_ROOM", bob(ChangeRoom{Op: RemoveMember, Room: ops, User: "ada"})},
		{"#ops", "E_NO_SUCH_ROOM", func(w *world) { // and not the cause that passes by itself
			w.must(dev("bob"), ChangeRoom{Op: RemoveMember, Room: ops, User: "ada"})
			w.operated(Set{"daily-bytes", "200"}, OK)
		}},
		{"#general", "E_NOT_MEMBER", ada(ChangeRoom{Op: LeaveRoom, Room: general})},
		{"#ops", "E_NOT_ALLOWED " + OwnersOnlyLabel, bob(SetRoomOption{Room: ops, Option: OwnersOnly, On: true})},
		{"#ops", "E_NO_SUCH_ROOM", func(w *world) {
			w.must(dev("bob"), ChangeRoom{Op: ArchiveRoom, Room: ops})
			w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: ops})
		}},
		{"#ops", "E_NO_SUCH_ROOM", func(w *world) { w.operated(DeleteRoom{w.summary("ada", ops).ID, "#ops"}, OK) }},
		{"bob", "E_BLOCKED", ada(Block{"bob"})},
		{"bob", "E_NO_SUCH_USER", namesake},
		{"ada,bob,cy", "E_NO_SUCH_USER", namesake},
		{"bob", "E_DAILY_LIMIT daily-bytes=200", operator(Set{"daily-bytes", "200"})},
		{"bob", "E_SUSPENDED", operator(Suspend{"ada"})},
		{"bob", "E_SUSPENDED", func(w *world) { w.operated(Offboard{Name: "ada", UID: w.uid("ada")}, OK) }},
	} {
		w := withSchedules(t)
		id := w.schedule(Schedule{To: c.to, Body: "hi"})
		c.meanwhile(w)
		w.fire(id)
		equal(t, "the list", w.written()+w.items(), "failed "+c.to+" hi "+c.want)
		notice := w.tellAda()
		want := fmt.Sprintf("system: Scheduled message %d to %s, due 2023-11-14 23:13 UTC, was not sent: ", id, c.to)
		if !strings.HasPrefix(notice, want) {
			t.Errorf("the notice is %q, want %q and the cause", notice, want)
		}
		equal(t, "a second notice", w.tellAda(), "")
	}
}

// Nothing is sent in the name of somebody whom the provider has removed, or of a bot whose token is revoked.
func TestNothingIsSentForWhoHasLeft(t *testing.T) {
	// the present provider, and one that was replaced since
	for _, issuer := range []string{"", "https://former.example"} {
		w := withSchedules(t)
		id := w.schedule(Schedule{To: "bob", Body: "hi"})
		putRow(w.s, &w.s.sso.links, providerLink{account: w.uid("ada"), issuer: issuer, subject: "ada", signedOutByProvider: true})
		w.s.ApplyInternal(Stamp{Index: 99, Date: w.at.Date + dayMs, Level: Level10},
			w.fireOf(w.uid("ada"), id), &w.out)
		equal(t, "removed", w.out.Result, Result{Code: Suspended, Label: "provider"})
	}

	l := withLeaver(t, Level10)
	later := Schedule{Kind: ScheduledMessage, Due: hourMs + l.at.Date, To: "bob", Body: "hi"}
	l.internal(Post{Hash: botHash, Date: l.at.Date, Since: l.at.Index, Command: string(EncodeCommand(later))})
	id := ScheduledID(l.out.Result.Seq)
	repeated, _ := l.s.bots.FindPost(botHash, PostKey{})
	equal(t, "the id in a repeated answer", repeated.Seq, l.at.Index)
	l.operated(Offboard{Name: "lea", UID: l.lea}, OK)
	l.internal(l.fireOf(l.uid("digest"), id))
	equal(t, "revoked", l.out.Result, Result{Code: Suspended, Label: "token"})
	equal(t, "to be told", len(l.s.schedules.Untold()), 0)
}

// A message follows its room to a new name, which a writer who has left does not learn. A failed one can be sent later.
func TestScheduledMessageFollowsItsRoom(t *testing.T) {
	w := withSchedules(t)
	id := w.schedule(Schedule{To: "#ops", Body: "hi"})
	room := Where{ID: w.summary("ada", ops).ID}
	w.must(dev("bob"), ConfigureRoom{Op: RenameRoom, Room: room, Name: "#sre"})
	equal(t, "renamed", w.items(), "pending due #sre hi")
	w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: room})
	w.must(dev("bob"), ConfigureRoom{Op: RenameRoom, Room: room, Name: "#secret"})
	w.fire(id)
	equal(t, "knows the name", strings.Contains(w.items()+w.tellAda(), "secret"), false)
	w.refused(dev("ada"), ManageScheduled{ID: id, Op: SendScheduledNow}, NoSuchRoom)
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: room, User: "ada"})
	equal(t, "sent to", w.must(dev("ada"), ManageScheduled{ID: id, Op: SendScheduledNow}).Conversation, room.ID)
}

// A scheduled reply counts for its thread, and its files outlast the day of an upload.
func TestScheduledReplyWithFiles(t *testing.T) {
	w := withSchedules(t)
	root := w.send("bob", "#ops", "root").Seq
	a := w.upload("ada", "a.png", 1)
	files := FileIDsOf(a, w.upload("ada", "b.png", 1))
	id := w.schedule(Schedule{To: "#ops", Body: WithFiles("", "a.png", "b.png"), ReplyTo: root,
		Placement: InThread, Files: files})
	w.refused(dev("ada"), DropFile{a}, NoSuchFile)
	w.refused(dev("ada"), sharing("bob", "a.png", a), NoSuchFile)
	equal(t, "ada and bob may read it",
		fmt.Sprint(w.s.files.MayRead(w.uid("ada"), a), w.s.files.MayRead(w.uid("bob"), a)), "true false")
	c := w.upload("ada", "c.png", 1)
	w.must(dev("ada"), ChangeScheduled{ID: id, Parts: ScheduledText, Body: WithFiles("", "c.png", "a.png"),
		Files: FileIDsOf(c, a)})
	w.at.Time += 2 * dayNs
	w.internal(ExpireFiles{})
	w.s = w.reload()
	equal(t, "files", w.s.files.Totals().All.Files, 2)

	unread := w.fireOf(w.uid("ada"), id)
	unread.Evidence = ""
	w.internal(unread)
	equal(t, "without evidence", w.out.Result.Code, Retry)
	reply := w.fire(id).Seq
	equal(t, "names", fmt.Sprint(w.out.Message.Files.Names()), "[c.png a.png]")
	equal(t, "replies", w.out.Activity.activity.replies, 1)
	equal(t, "bob may read it", w.s.files.MayRead(w.uid("bob"), a), true)
	nested := Schedule{Kind: ScheduledMessage, Due: w.at.Date + hourMs, To: "#ops", Body: "x", ReplyTo: reply,
		Placement: InThread}
	w.refused(dev("ada"), nested, IsReply)

	d := w.upload("ada", "d.png", 1)
	id = w.schedule(Schedule{To: "bob", Body: WithFiles("", "d.png"), Files: FileIDsOf(d)})
	w.operated(LoseFiles{Files: FileIDsOf(d)}, OK)
	equal(t, "lost", w.fire(id).Code, LostFile)
	w.must(dev("ada"), ManageScheduled{ID: id, Op: CancelScheduled})
	equal(t, "its file is left", w.s.files.ByID(d) != nil, false)
	equal(t, "the last erasure", w.s.erasure.LastIndex(), w.at.Index)
}

// One's own reminder is unread and notifies. It stays in the list until it is done, and can be put off.
func TestOwnReminder(t *testing.T) {
	w := withSchedules(t)
	w.internal(SetPushKey{Key: testPushKey, Epoch: 1})
	w.must(dev("ada"), subscription("ada"))
	id := w.schedule(Schedule{Kind: Reminder, Body: "tea"})
	for n := range uint64(maxAuthors + 2) {
		w.fire(id)
		equal(t, "the message", w.written(), "system: Reminder: tea")
		equal(t, "the list", w.items(), "reminded tea")
		w.s = w.reload()
		equal(t, "unread", w.summary("ada", Where{Name: "ada"}).Unread, n+1)
		w.refused(dev("ada"), ManageScheduled{ID: id, Op: CancelScheduled}, Gone)
		w.must(dev("ada"), ManageScheduled{ID: id, Op: PutOffReminder, Due: w.at.Date + hourMs})
	}
	equal(t, "alerts", len(w.s.notifications.Alerts(w.uid("ada"))), MaxAlertsPerConversation)
	w.must(dev("ada"), MarkRead{In: Where{Name: "ada"}, Seq: 999})
	equal(t, "alerts that are left", len(w.s.notifications.Alerts(w.uid("ada"))), 0)
	w.must(dev("ada"), ManageScheduled{ID: id, Op: ReminderDone})
	equal(t, "done", w.items(), "")
}

// A reminder about a message holds none of its text, and names its room only while its owner may read it.
func TestReminderAboutAMessage(t *testing.T) {
	w := withSchedules(t)
	about := Schedule{Kind: Reminder, About: ops, AboutSeq: w.send("bob", "#ops", "secret").Seq}
	w.fire(w.schedule(about))
	equal(t, "the message", w.written(), "system: Reminder about message 3 in #ops")
	about.Body = "answer"
	id := w.schedule(about)
	w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: ops})
	w.fire(id)
	equal(t, "after leaving", w.written(), "system: Reminder about a message that you cannot read any more: answer")
	about.Due = w.at.Date + hourMs
	w.refused(dev("ada"), about, NoSuchRoom)
}

// A repeating reminder makes up for an outage once, and one notice tells of all that was late.
func TestRepeatingReminderAfterAnOutage(t *testing.T) {
	w := withSchedules(t)
	daily := w.schedule(Schedule{Kind: Reminder, To: "#ops", Body: "stand-up",
		Repeat: Repeat{Zone: "UTC", Minute: 540, Days: EveryDay}})
	var once []ScheduledID
	for range maxNoticeItems + 1 {
		once = append(once, w.schedule(Schedule{To: "bob", Body: "private"}))
	}
	w.at.Date += 5 * dayMs
	c := w.fireOf(w.uid("ada"), daily)
	w.internal(c)
	equal(t, "the message", w.written(), "ada: Reminder: stand-up")
	w.internal(c)
	equal(t, "a second entry", w.written(), "")
	for _, id := range once {
		w.fire(id)
	}
	equal(t, "more is due", w.s.schedules.HasDue(w.uid("ada"), w.at.Date), false)
	notice := w.tellAda()
	equal(t, notice, fmt.Sprint(strings.Count(notice, "was sent late."), strings.HasSuffix(notice, "And 2 more.")),
		"5 true")
	equal(t, "the list", w.items(), "pending due #ops stand-up")

	c = w.fireOf(w.uid("ada"), daily)
	c.Next = 0
	w.internal(c)
	equal(t, "in an unknown zone", w.written()+w.items(), "failed #ops stand-up E_BAD_TIME zone")
}

// A refusal that passes by itself costs a repeating reminder only that time. Its writer hears of the
// first one in a row.
func TestRepeatingReminderOutlastsAPassingRefusal(t *testing.T) {
	for _, c := range []struct{ to, setting, tight, wide, want string }{
		{"#ops", "daily-bytes", "100", "10000", "failed due #ops tea E_DAILY_LIMIT daily-bytes=100"},
		{"", "daily-bytes", "100", "10000", "failed due tea E_DAILY_LIMIT daily-bytes=100"},
		{"bob", "max-queue", "1", "10000", "failed due bob tea E_QUEUE_FULL"},
	} {
		w := withSchedules(t)
		w.send("cy", "bob", "unread")
		id := w.schedule(Schedule{Kind: Reminder, To: c.to, Body: "tea",
			Repeat: Repeat{Zone: "UTC", Minute: 540, Days: EveryDay}})
		w.operated(Set{c.setting, c.tight}, OK)
		w.fire(id)
		equal(t, "the list", w.items(), c.want)
		notice := w.tellAda()
		_, cause, _ := strings.Cut(c.want, "tea ")
		equal(t, notice, strings.Contains(notice, "("+cause+"). It will repeat as scheduled."), true)
		w.fire(id)
		equal(t, "the second time", w.items()+w.tellAda(), c.want)
		w.operated(Set{c.setting, c.wide}, OK)
		w.fire(id)
		equal(t, "the third time", strings.HasSuffix(w.written(), ": Reminder: tea"), true)
	}
}

// Any other refusal stops a repeating reminder, and the notice says so.
func TestRepeatingReminderStops(t *testing.T) {
	w := withSchedules(t)
	id := w.schedule(Schedule{Kind: Reminder, To: "#ops", Body: "tea",
		Repeat: Repeat{Zone: "UTC", Minute: 540, Days: EveryDay}})
	w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: ops})
	w.fire(id)
	equal(t, "the list", w.items(), "failed #ops tea E_NO_SUCH_ROOM")
	notice := w.tellAda()
	equal(t, notice, strings.Contains(notice, "It will not repeat until you reschedule it."), true)
}

// Sending one's own reminder again and again is no way around the daily limit.
func TestOwnReminderCountsAgainstTheDailyLimit(t *testing.T) {
	w := withSchedules(t, "daily-bytes", "10000")
	id := w.schedule(Schedule{Kind: Reminder, Body: strings.Repeat("x", maxReminder),
		Repeat: Repeat{Zone: "UTC", Minute: 540, Days: EveryDay}})
	w.must(dev("ada"), ManageScheduled{ID: id, Op: SendScheduledNow})
	w.refused(dev("ada"), ManageScheduled{ID: id, Op: SendScheduledNow}, DailyLimit)
}

// A status ends by itself, unless it was set again.
func TestStatusEnds(t *testing.T) {
	w := withSchedules(t, "max-scheduled", "1")
	status := func() string { return w.s.recipient("ada").profile().status }
	w.schedule(Schedule{Kind: StatusExpiry, Body: "away"})
	id := w.schedule(Schedule{Kind: StatusExpiry, Body: "lunch"})
	w.must(dev("ada"), SetProfile{Parts: ProfileTitle, Title: "CEO"})
	equal(t, "before", status()+": "+w.items(), "lunch: pending due lunch")
	w.fire(id)
	equal(t, "after", status()+w.items(), "")
	c := w.fireOf(w.uid("ada"), w.schedule(Schedule{Kind: StatusExpiry, Body: "lunch"}))
	w.must(dev("ada"), SetProfile{Parts: ProfileStatus, Status: "lunch"})
	w.internal(c)
	equal(t, "set again", status()+w.items(), "lunch")
}

// A restored cluster holds what the old one may have sent: all that is due before the confirmation.
func TestRestoredClusterHoldsWhatIsDue(t *testing.T) {
	w := withSchedules(t)
	l := &w.s.schedules
	var ids []ScheduledID
	for _, body := range []string{"drill", "before", "after"} {
		ids = append(ids, w.schedule(Schedule{To: "bob", Body: body}))
		w.at.Date += 10 * minuteMs
	}
	fork := w.at.Index
	fire := func(id ScheduledID) string {
		c := w.fireOf(w.uid("ada"), id)
		c.Fork = fork
		w.internal(c)
		return w.written()
	}
	equal(t, "unconfirmed", fire(ids[0]), "")
	equal(t, "the notice", strings.Contains(w.tellAda(), "is held"), true)
	w.must(dev("ada"), ChangeScheduled{ID: ids[0], Parts: ScheduledTime, Due: w.at.Date + minuteMs})
	equal(t, "with a new time", fire(ids[0]), "ada: drill")
	equal(t, "waits", l.AwaitsConfirmation(fork), true)
	w.at.Date += 10 * minuteMs
	w.operated(ConfirmRestore{Epoch: 2}, OK)
	w.at.Date += 10 * minuteMs
	w.operated(ConfirmRestore{Epoch: 2}, OK)
	w.s = w.reload()
	equal(t, "still waits", w.s.schedules.AwaitsConfirmation(fork), false)
	equal(t, "confirmed", fire(ids[1])+fire(ids[2]), "ada: after")
	w.tellAda()
	equal(t, "the list", w.items(), "held bob before")

	id := w.schedule(Schedule{To: "bob", Body: "again"})
	fork = w.at.Index
	equal(t, "after a second restore", fire(id), "")
}

// The limits on items are settings of level 10.
func TestScheduledLimitsNeedTheirLevel(t *testing.T) {
	w := withLeaver(t, Level9)
	for _, c := range []Set{{"max-scheduled", "5"}, {"cluster-scheduled", "5"}} {
		equal(t, c.Name, LevelOf(c), Level10)
		w.operated(c, BadSetting)
	}
}

// Each refusal names its cause.
func TestScheduleRefusals(t *testing.T) {
	w := withSchedules(t, "max-scheduled", "2", "cluster-scheduled", "3")
	soon := w.at.Date + hourMs
	message := func(to, body string) Schedule { return Schedule{Kind: ScheduledMessage, Due: soon, To: to, Body: body} }
	refuses := func(who string, cmd Command, code Code, label string) {
		t.Helper()
		equal(t, string(code), w.refused(dev(who), cmd, code).Label, label)
	}
	refuses("ada", Schedule{Kind: Reminder, Due: w.at.Date + 1000, Body: "x"}, BadTime, "past")
	refuses("ada", Schedule{Kind: Reminder, Due: w.at.Date + 1001 + maxAheadMs, Body: "x"}, BadTime, "max-ahead=366d")
	refuses("ada", Schedule{Kind: Reminder, Due: soon, Body: "x",
		Repeat: Repeat{Zone: "UTC", Days: EveryDay, MonthDay: 1}},
		BadTime, "repeat")
	refuses("ada", Schedule{Kind: ScheduledMessage, Due: soon, Repeat: Repeat{Zone: "UTC", Days: EveryDay}},
		BadTime, "repeat")
	onMars := Schedule{Kind: Reminder, Due: soon, Body: "x", Repeat: Repeat{Zone: "Mars", Days: EveryDay}}
	equal(t, "zone", w.try(dev("ada"), onMars, Evidence{UnknownZone: true}).Label, "zone")
	refuses("ada", Schedule{Kind: Reminder, Due: soon, Body: "x", Files: FileIDsOf(1)}, BadSchedule, "")
	refuses("ada", Schedule{Kind: Reminder, Due: soon}, Empty, "")
	refuses("ada", Schedule{Kind: Reminder, Due: soon, To: "#ops"}, Empty, "")
	refuses("ada", Schedule{Kind: StatusExpiry, Due: soon}, Empty, "")
	refuses("ada", Schedule{Kind: StatusExpiry, Due: soon, Body: "a\nb"}, BadText, "status=140")
	refuses("ada", Schedule{Kind: Reminder, Due: soon, Body: strings.Repeat("x", maxReminder+1)},
		TooLarge, "reminder=4000")
	refuses("eve", message("#ops", "hi"), NoSuchRoom, "")
	refuses("ada", message("nobody", "hi"), NoSuchUser, "")
	refuses("ada", message("bob", strings.Repeat("x", 8193)), TooManyScheduled, "scheduled-bytes=8192")
	id := w.schedule(message("bob", "hi"))
	refuses("ada", ChangeScheduled{ID: id, Parts: ScheduledText, Body: strings.Repeat("x", 8193)}, TooManyScheduled,
		"scheduled-bytes=8192")
	refuses("ada", ChangeScheduled{ID: id, Parts: ScheduledText | ScheduledTime, Due: soon}, Empty, "")
	refuses("ada", ManageScheduled{ID: id, Op: PutOffReminder, Due: soon}, BadSchedule, "")
	w.schedule(message("bob", "hi"))
	refuses("ada", message("bob", "hi"), TooManyScheduled, "max-scheduled=2")
	w.must(dev("bob"), message("ada", "hi"))
	refuses("bob", message("ada", "hi"), TooManyScheduled, "cluster-scheduled=3")
}

// Erasing an account takes what waits, its files, and the reminders that the servers have written to it.
func TestErasureTakesWhatIsScheduled(t *testing.T) {
	w := withSchedules(t)
	w.fire(w.schedule(Schedule{Kind: Reminder, Body: "secret"}))
	self := w.out.Result.Conversation
	w.schedule(Schedule{To: "bob", Body: WithFiles("secret", "a.png"), Files: FileIDsOf(w.upload("ada", "a.png", 1))})
	w.must(dev("ada"), DeleteAccount{Erase: true})
	equal(t, "exported", strings.Contains(w.exportedText(self), "secret"), false)
	(&testLeader{w: w, draw: seeded(1)}).finish(func() {})
	equal(t, "files", w.reload().files.Totals().All.Files, 0)
	for key, r := range w.store {
		if slices.ContainsFunc(r.Values, func(v row.Value) bool { return strings.Contains(v.Str, "secret") }) {
			t.Errorf("%s has the text", key)
		}
	}
}

// A reminder has no author. Its pin and its reactions go with the account that it reminds.
func TestErasureTakesThePinOfAReminder(t *testing.T) {
	w := withSchedules(t)
	reminder := w.fire(w.schedule(Schedule{Kind: Reminder, Body: "secret"}))
	self := Where{Name: "ada"}
	w.must(dev("ada"), Pin{In: self, Seq: reminder.Seq})
	w.must(dev("ada"), React{In: self, Seq: reminder.Seq, Emoji: "👍"})
	equal(t, "pins before", len(w.store.rows(pinTable)), 1)

	w.must(dev("ada"), DeleteAccount{Erase: true})
	equal(t, "exported as pinned", strings.Contains(w.exportedText(reminder.Conversation), "pinned"), false)
	(&testLeader{w: w, draw: seeded(1)}).finish(func() {})
	equal(t, "pins", len(w.store.rows(pinTable)), 0)
	for _, r := range w.store.rows(activityTable) {
		stored, err := activityOf(r)
		equal(t, "error", err, nil)
		equal(t, "stored reactions", len(stored.activity.reactions), 0)
		equal(t, "stored pin", stored.activity.pinnedBy, 0)
	}
}

// The servers also write into the room of warnings. If little of that is left, it must not displace a
// conversation with oneself.
func TestSalvageKeepsTheOwnerOfReminders(t *testing.T) {
	w := withSchedules(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.warned("n3 down", "n3 is down")
	warning := *w.out.Message
	w.must(dev("ada"), Send{To: WarningRoom, Body: "I will look"})
	w.fire(w.schedule(Schedule{Kind: Reminder, Body: "secret"}))
	reminder := *w.out.Message
	w.flush()

	left := slices.DeleteFunc(w.store.all(), func(r row.Row) bool {
		msg := Message{}
		if r.Table == messageTable {
			msg, _ = MessageOf(r)
		}
		return msg.Notice ||
			!slices.Contains([]*row.Table{settingTable, accountTable, conversationTable, messageTable}, r.Table)
	})
	rows, _ := Salvage(SurvivingRows{Rows: left, Applied: w.at.Index, Level: w.at.Level, Settings: w.s.settings})
	s := New(Settings{})
	equal(t, "load", s.Load(stands(t, rows).hot()), nil)
	equal(t, "the owner of the reminder", s.erasure.ownerOf(&reminder), w.uid("ada"))
	equal(t, "the owner of the warning", s.erasure.ownerOf(&warning), 0)
}

// A damaged store keeps an item that has lost its file, and drops a file that has lost its item.
func TestSalvageOfScheduledFiles(t *testing.T) {
	for lost, want := range map[*row.Table]string{fileTable: "1 0", scheduledTable: "0 0", confirmationTable: "1 1"} {
		w := withSchedules(t)
		w.schedule(Schedule{To: "bob", Body: WithFiles("", "a.png"), Files: FileIDsOf(w.upload("ada", "a.png", 1))})
		left := slices.DeleteFunc(w.store.hot(), func(r row.Row) bool { return r.Table == lost })
		rows, _ := Salvage(SurvivingRows{Rows: left, Applied: w.at.Index, Settings: w.s.settings})
		s := New(Settings{})
		if err := s.Load(slices.DeleteFunc(rows, func(r row.Row) bool { return !r.Table.Hot })); err != nil {
			t.Fatal(err)
		}
		equal(t, lost.Name, fmt.Sprint(s.schedules.Totals().all, s.files.Totals().All.Files), want)
	}
}

// A store that does not know how far it was applied counts the last change of an item. A recovered
// cluster then holds that item.
func TestReachedCountsTheChangeOfAnItem(t *testing.T) {
	w := withSchedules(t)
	id := w.schedule(Schedule{To: "bob", Body: "hi"})
	w.must(dev("ada"), ChangeScheduled{ID: id, Parts: ScheduledTime, Due: w.at.Date + hourMs})
	equal(t, "reached", MinAppliedIndex(w.store.hot()), w.at.Index)
}

// The note for a lost message has no author either. Below level 10 its text outlasts an erasure, as
// on older servers.
func TestOlderLevelErasesNoMessageOfTheServers(t *testing.T) {
	w := withLeaver(t, Level9)
	note := Message{Conversation: w.send("bob", "bob", "hi").Conversation}
	equal(t, "the owner", w.s.erasure.ownerOf(&note), 0)
}

// A bot knows its file by the key of the upload, also after a scheduled message has taken it.
func TestScheduledFileOfABotKeepsItsKey(t *testing.T) {
	w := withSchedules(t)
	bot := w.operated(CreateBot{"robo", roboHash}, OK).UID
	reservation := w.reservation("robo", "a.png", 1)
	reservation.Key = 7
	w.internal(reservation)
	id := FileID(w.at.Index)
	w.internal(StoreFiles{Files: FileIDsOf(id), LifeNs: dayNs})
	c := Schedule{Kind: ScheduledMessage, Due: w.at.Date + hourMs, To: "ada", Body: WithFiles("", "a.png"),
		Files: FileIDsOf(id)}
	w.internal(Post{Hash: roboHash, Key: PostKey{1}, Date: w.at.Date, Command: string(EncodeCommand(c))})
	item := ScheduledID(w.out.Result.Seq)
	w.s = w.reload()
	w.internal(w.fireOf(bot, item))
	equal(t, "the file of the upload", w.s.files.IDOfUpload(bot, 7), id)
}
