package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
	"parley/internal/testing/tier"
)

// leaver is a world in which the administrator lea has one of everything. bob is in her private room, and cy is an
// administrator who is not.
type leaver struct {
	*world
	lea, hook UID
	board     Where
}

var botHash = InviteHash{2}

func withLeaver(t *testing.T, level uint8) *leaver {
	w := &leaver{world: withFiles(t)}
	w.at.Level = level
	w.internal(Raise{Level: level})
	w.internal(SetPushKey{Key: testPushKey, Epoch: 1})
	w.must(dev("old"), Signup{Name: "lea"})
	w.lea = w.login(dev("lea"), "lea").UID
	for _, cmd := range []Command{SetRole{Name: "lea", Admin: true}, SetRole{Name: "cy", Admin: true},
		CreateReset{"lea", InviteHash{3}, dayNs},
		ImportAccount{Source: "U1", Name: "lea", Role: AsMember, Existing: w.lea}} {
		w.operated(cmd, OK)
	}
	w.must(dev("lea"), EndDevices{Device: dev("old")})
	w.board.ID = w.must(dev("lea"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#board"}, Private: true}).Conversation
	w.inRoom("lea", "#board", InviteMember)
	w.hook = w.must(dev("lea"), CreateHook{w.board, "alerts", hookHash}).UID
	hers := w.send("lea", "#board", "payroll").Seq
	rude := w.send("bob", "#board", "rude").Seq
	odd := w.send("bob", "#board", "odd").Seq
	for _, cmd := range []Command{
		CreateBot{"digest", botHash},
		CreateInvite{Hash: InviteHash{4}, Uses: 1, LifeNs: dayNs}, CreateReset{"bob", InviteHash{5}, dayNs},
		Send{To: "bob,cy", Body: "lunch"}, sharing("bob", "a.png", w.upload("lea", "a.png", 1)), Block{"ada"},
		SetProfile{Parts: ProfileTitle, Title: "CFO"},
		subscription("lea"), SetNotify{Parts: NotifyText, Settings: NotifySettings{HideText: true}},
		SetNotifyLevel{w.board, NotifyEverything},
		RemoveMessage{w.board, rude}, ReportMessage{In: w.board, Seq: odd}, React{In: w.board, Seq: odd, Emoji: "👍"},
		Pin{In: w.board, Seq: hers},
	} {
		w.must(dev("lea"), cmd)
	}
	if level >= Upkeep {
		w.provePassword("lea")
		w.must(dev("lea"), ApproveDevice{ApprovalCode{1}})
		w.must(dev("lea"), SetChoice{"only-unread", "1"})
		w.must(dev("lea"), SetNotify{Parts: NotifyQuiet, Settings: NotifySettings{QuietDays: 1, Zone: "UTC"}})
		w.fillGeneral()
		w.send("bob", General, "@channel")
	}
	if level >= Level10 {
		w.must(dev("lea"), Schedule{Kind: ScheduledMessage, Due: w.at.Date + dayMs, To: "bob", Body: "later"})
	}
	if level >= Level10 {
		w.must(dev("lea"), ChangeUserGroup{Op: CreateUserGroup, Name: "finance", People: "lea,bob"})
		w.must(dev("lea"), ChangeUserGroup{Op: SetUserGroupManagers, Name: "finance", People: "lea"})
	}
	if level >= Level11 {
		w.createSection("lea", "Job search", 7)
		w.addEmail("lea", "lea@example.org")
		w.internal(NoteMailFailures{Failures: []FailedItem{{w.s.mail.Queued()[0], "550 No", true}}})
	}
	if level >= Level13 {
		w.must(dev("lea"), keywordsAre("merger"))
		w.must(dev("lea"), SetProfile{Parts: ProfileZone, Zone: "UTC"})
	}
	w.upload("lea", "unsent.png", 1)
	w.must(dev("bob"), ReportMessage{In: w.board, Seq: hers})
	w.must(dev("bob"), Send{To: "#board", Body: "@lea why?", ReplyTo: hers, Placement: InThread})
	w.login(dev("digest"), "digest")
	return w
}

// accountChanges are the columns of fates.
var accountChanges = []struct {
	name     string
	commands func(lea UID) []Command
}{
	{"member", func(UID) []Command { return []Command{SetRole{Name: "lea"}} }},
	{"guest", func(UID) []Command { return []Command{SetRole{Name: "lea", Guest: true}} }},
	{"administrator again", func(UID) []Command {
		return []Command{SetRole{Name: "lea"}, SetRole{Name: "lea", Admin: true}}
	}},
	{"password", func(UID) []Command { return []Command{SetPassword{Name: "lea", Hash: "new"}} }},
	{"suspended", func(UID) []Command { return []Command{Suspend{"lea"}} }},
	{"resumed", func(UID) []Command { return []Command{Suspend{"lea"}, Resume{"lea"}} }},
	{"offboarded", func(lea UID) []Command { return []Command{Offboard{Name: "lea", UID: lea, To: "bob"}} }},
	{"deleted by herself", func(UID) []Command { return []Command{DeleteAccount{}} }},
	{"deleted", func(lea UID) []Command { return []Command{DeleteUser{Name: "lea", UID: lea}} }},
	{"suspended and deleted", func(lea UID) []Command {
		return []Command{Suspend{"lea"}, DeleteUser{Name: "lea", UID: lea}}
	}},
	{"offboarded and deleted", func(lea UID) []Command {
		return []Command{Offboard{Name: "lea", UID: lea, To: "bob"}, DeleteUser{Name: "lea", UID: lea}}
	}},
	{"erased by herself", func(UID) []Command { return []Command{DeleteAccount{Erase: true}} }},
	{"erased", func(lea UID) []Command { return []Command{EraseUser{"lea", lea}} }},
}

// fates says what holds after each change: + it does, - it does not. Without a function, the fact is that a row has
// lea's uid in the named column. The columns are in the order of accountChanges:
//
//	member, guest, administrator again, password | suspended, resumed, offboarded | four deletions | two erasures
var fates = []struct {
	after, table, fact string
	holds              func(*leaver) bool
}{
	{"++++ +++ ++++ ++", "account", "uid", nil},
	{"++++ +++ ---- --", "mailbox", "account", nil},
	{"+++- --- ---- --", "device", "account", nil},
	{"++++ +++ ---- --", "ended_device", "account", nil},
	{"+++- --- ---- --", "device_sign_in", "account", nil},
	{"+++- --- ---- --", "sign_in_grant", "account", nil},
	{"+++- --- ---- --", "reset_link", "account", nil},
	{"---- --- ---- --", "reset_link", "maker", nil},
	{"++++ +++ ---- --", "profile", "account", nil},
	{"++++ +++ ---- --", "writing_day", "account", nil},
	{"++++ +++ ++++ ++", "imported_account", "account", nil},
	{"++++ +++ ++++ --", "erased_account", "she is not erased",
		func(w *leaver) bool { return !w.s.erasure.IsErased(w.lea) }},
	{"--++ ++- ---- --", "setting", "she is an administrator", func(w *leaver) bool { return w.s.byUID(w.lea).admin }},
	{"---- --- ---- --", "setting", "her invite is open", func(w *leaver) bool {
		return len(w.s.invites.ListOpen(w.at.Time)) > 0
	}},
	{"++++ +++ ---- --", "setting", "she blocks ada", func(w *leaver) bool {
		return w.s.byUID(w.lea).blocks(w.s.recipient("ada"))
	}},
	{"++++ -+- ---- --", "setting", "the directory has her as active", func(w *leaver) bool {
		p, listed := w.s.Person(w.uid("bob"), "lea")
		return listed && !p.Suspended
	}},
	{"++++ +++ ++++ ++", "admin_action", "the record names her", func(w *leaver) bool {
		return w.stores(actionTable, "account", row.S("lea"))
	}},
	{"--++ -+- ---- --", "warning", "she is warned", func(w *leaver) bool {
		w.operated(Warn{Topic: fmt.Sprint(w.at.Index), Text: "the disk is full"}, OK)
		return slices.ContainsFunc(w.out.Events, func(e Event) bool {
			return e.Account == w.lea && e.Kind == MessageEvent
		})
	}},

	{"++++ +++ ---- --", "membership", "account", nil},
	{"++++ +++ ++++ ++", "membership_maker", "maker", nil},
	{"++++ +++ ++++ ++", "room_creator", "account", nil},
	{"++++ +++ ---- --", "read_mark", "account", nil},
	{"+-++ -++ ---+ --", "membership", "her room has an owner", func(w *leaver) bool {
		return !w.s.rooms.isManager(w.s.recipient("cy"), w.s.rooms.find(w.board))
	}},
	{"++++ +++ ++++ ++", "room", "bob reads her room, and cy does not", func(w *leaver) bool {
		return w.reads("bob") && !w.reads("cy")
	}},
	{"++++ +++ ---- --", "room", "her group is open", func(w *leaver) bool {
		return w.s.rooms.find(Where{Name: "bob,cy,lea"}) != nil
	}},
	{"++++ +++ ++++ ++", "conversation", "high", nil},
	{"++++ -+- ---- --", "feed", "a message to her needs no warning", func(w *leaver) bool {
		r := w.do(dev("bob"), Send{To: "lea", Body: "urgent"})
		return r.Code == OK && r.Label == ""
	}},

	{"++++ +++ ++++ ++", "message", "author", nil},
	{"++++ +++ ++++ --", "message", "her text is stored", func(w *leaver) bool {
		return w.stores(messageTable, "body", row.S("payroll"))
	}},
	{"++++ +++ ++++ --", "pin", "it is pinned", func(w *leaver) bool { return len(w.store.rows(pinTable)) > 0 }},
	{"++++ +++ ++++ --", "activity", "her reaction is stored", func(w *leaver) bool {
		return slices.ContainsFunc(w.store.rows(activityTable), func(r row.Row) bool {
			return strings.Contains(r.Values[3].Str, "👍")
		})
	}},
	{"++++ +++ ++++ ++", "followed", "account", nil},
	{"++++ +++ ++++ ++", "unread_thread", "account", nil},
	{"++++ +++ ++++ ++", "mention", "account", nil},
	{"++++ +++ ---- --", "mention_source", "account", nil},
	{"++++ ++- ---- --", "user_group", "she is a member or a manager", func(w *leaver) bool {
		g, _ := w.s.userGroups.Find(0, 0, "finance")
		return len(g.Members)+len(g.Managers) > 1
	}},
	{"++++ ++- ---- --", "user_group", "it is among her belongings", func(w *leaver) bool {
		b, _ := w.s.admin.PreviewOffboarding(w.uid("cy"), "lea", w.at.Time)
		return slices.Equal(b.UserGroups, []string{"finance"})
	}},
	{"++++ +++ ++++ --", "file", "owner", nil},
	{"++++ +++ ---- --", "file", "her upload waits", func(w *leaver) bool {
		return w.stores(fileTable, "name", row.S("unsent.png"))
	}},
	{"++++ +++ ++++ ++", "removal", "account", nil},
	{"++++ +++ ++++ --", "report", "account", nil},
	{"++++ +++ ++++ --", "report", "author", nil},

	{"++++ +++ ---- --", "notify_setting", "account", nil},
	{"+-++ +++ ---- --", "notify_level", "account", nil},
	{"++++ +++ ---- --", "quiet_days", "account", nil},
	{"++++ +++ ---- --", "keywords", "account", nil},
	{"++++ +++ ---- --", "profile_zone", "account", nil},
	{"++++ +++ ---- --", "choice", "account", nil},
	{"++++ +++ ---- --", "sidebar_section", "account", nil},
	{"++++ +++ ---- --", "sidebar_conversation", "account", nil},
	{"++++ +++ ---- --", "scheduled", "account", nil},
	{"+++- --- ---- --", "subscription", "account", nil},
	{"+++- --- ---- --", "alert", "account", nil},
	{"++++ +++ ---- --", "email", "account", nil},
	{"+++- ++- ---- --", "email", "her address is stored", func(w *leaver) bool {
		return w.stores(emailTable, "address", row.S("lea@example.org"))
	}},
	{"+++- ++- ---- --", "knower", "her address has knowers", func(w *leaver) bool {
		return len(w.s.revocations.knowerRecordsOf(w.lea, AddressCredential)) > 0
	}},
	{"++++ ++- ---- --", "provider_doubt", "account", nil},
	{"+++- ++- ---- --", "missed_message", "account", nil},
	{"++++ +++ ---- --", "mail_queue", "account", nil},
	{"++++ +++ ---- --", "mail_failure", "account", nil},

	{"+-+- -+- ---- --", "post", "her webhook posts", func(w *leaver) bool { return w.posts(hookHash) }},
	{"+-+- -+- ---- --", "paused_program", "it is listed as working", func(w *leaver) bool {
		list, _ := w.s.bots.Hooks(w.uid("cy"), w.board)
		return len(list) == 1 && list[0].Paused == 0
	}},
	{"+-+- -+- ---- --", "device", "it gets its feed", func(w *leaver) bool {
		_, code := w.s.Attach(dev("digest"))
		return code == OK
	}},
	{"+-+- -+- --+- --", "pause_reason", "her webhook has none", func(w *leaver) bool {
		return !w.stores(pauseReasonsTable, "account", row.I(int64(w.hook)))
	}},
	{"-+++ +++ ++++ ++", "watched_bot", "she has no token to watch", func(w *leaver) bool {
		return !w.stores(watchedBotTable, "knower", row.I(int64(w.lea)))
	}},
	// This comes after the facts above, because its DM lets the bot read more than a demoted holder, which pauses it.
	{"+-+- -+- ---- --", "post", "her bot posts", func(w *leaver) bool { return w.posts(botHash) }},
	{"++++ ++- ---- --", "program", "administrators are told that she has its token", func(w *leaver) bool {
		b, _ := w.s.admin.PreviewOffboarding(w.uid("cy"), "lea", w.at.Time)
		return slices.Equal(b.Bots, []string{"digest"}) &&
			strings.HasPrefix(w.s.admin.Accounts("digest", 1)[0].TokenHolder, "lea")
	}},
}

// impersonalTables have rows that belong to the cluster, to a room or to a message, and share its fate.
var impersonalTables = strings.Fields(`
	stretch limit_value team_setting contact team_name provider domain certificate bucket backup_recipient web_push erasure
	old_room_name room_option shared_history retention erased_messages active_conversation imported_conversation
	thread unsent edit edit_log edited activity_key reply reply_run shared_file shared_mention shared_alert reference imported_thread
	message_layout scheduled_restore mentioned message_layout_key mentioned_key call_url missed_mention mail_relay
	import_calendar import_continued import_update import_note imported_message restored_room thread_backlog
	invite_rooms single_invite chosen_setting report_text backup_location backup_off_site message_blocks message_blocks_key
	deleted_replies`)

func (w *world) stores(t *row.Table, column string, v row.Value) bool {
	i := slices.IndexFunc(t.Columns, func(c row.Column) bool { return c.Name == column })
	return slices.ContainsFunc(w.store.rows(t), func(r row.Row) bool { return r.Values[i] == v })
}

func (w *leaver) reads(name string) bool {
	_, code := w.s.Find(w.uid(name), w.board)
	return code == OK
}

func (w *leaver) posts(hash InviteHash) bool {
	w.internal(Post{Hash: hash, Key: PostKey{byte(w.at.Index)}, To: "bob", Body: "hi", Since: w.at.Index})
	return w.out.Result.Code == OK
}

// Everything that an account can own meets every change of its state or role.
func TestFateOfEverythingAnAccountOwns(t *testing.T) {
	tier.Slow(t)
	byName := map[string]*row.Table{}
	for _, table := range Tables() {
		byName[table.Name] = table
	}
	check := func(w *leaver, when string, want func(after string) bool) {
		for _, f := range fates {
			got := (f.holds != nil && f.holds(w)) ||
				(f.holds == nil && w.stores(byName[f.table], f.fact, row.I(int64(w.lea))))
			if got != want(strings.ReplaceAll(f.after, " ", "")) {
				t.Errorf("%s: table %s, %q is %t", when, f.table, f.fact, got)
			}
		}
	}
	withDoubtedLeaver := func() *leaver {
		w := withLeaver(t, NewestLevel)
		w.s.revocations.recordSSORejection(w.s.byUID(w.lea), w.at.Time)
		w.send("bob", "cy", "this entry stores the doubt")
		return w
	}
	check(withDoubtedLeaver(), "before any change", func(string) bool { return true })
	for column, change := range accountChanges {
		w := withDoubtedLeaver()
		for _, cmd := range change.commands(w.lea) {
			if IsOperatorCommand(cmd) {
				w.operated(cmd, OK)
			} else {
				w.must(dev("lea"), cmd)
			}
		}
		(&testLeader{w: w.world, draw: seeded(1)}).finish(func() {})
		w.s = w.reload()
		check(w, change.name, func(after string) bool { return after[column] == '+' })
	}

	for _, f := range fates {
		delete(byName, f.table)
	}
	delete(byName, "provider_token")
	delete(byName, "provider_standing")
	delete(byName, "provider_link") // an account with a password has neither: see TestDeletionForgetsTheIdentity
	delete(byName, "claim_address")
	delete(byName, "refused_address") // see TestOffboardingRefusesAddresses
	delete(byName, "second_factor")   // see TestFateOfFactors
	delete(byName, "passkey")
	delete(byName, "bot")                // see TestBotRecordEndsWithItsBot
	delete(byName, "bot_option")         // see TestSetLegacyAPI
	delete(byName, "bot_delivery")       // see TestNoteDelivery
	delete(byName, "scheduled_interval") // see TestIntervalIsStoredWithItsItem
	delete(byName, "released_name")      // see TestReleasedNameIsTakenOnce
	delete(byName, "restored_member")    // see TestRestoredMembersReadNoMore
	delete(byName, "added_member")       // see TestRoomStaysNewForEveryAddedMember
	delete(byName, "scheduled_news")     // see TestBotHolderLearnsOfAFailure
	delete(byName, "scheduled_leap")     // see TestRewindAfterAClockJump
	delete(byName, "interaction")        // see TestClickEndsWithAccess
	delete(byName, "interaction_source") // deleted with its interaction
	delete(byName, "private_item")       // see TestPrivateItemsEnd
	delete(byName, "slash_command")      // see TestBlocksAreErased, as for the next
	delete(byName, "bot_backlog")
	delete(byName, "guest_inviter") // see TestInviteArrivalEndsWithAccount, as for the next
	delete(byName, "arrival")
	delete(byName, "mail_invitation") // see TestEndedInvitationIsErased

	delete(byName, "credential_device")   // see TestDeletionForgetsCredentialDevices
	delete(byName, "deleted_room_access") // see TestRestoreComparesADeletedRoom
	for name, table := range byName {
		namesAccount := slices.ContainsFunc(table.Columns, func(c row.Column) bool {
			return c.Name == "account" || c.Name == "maker" || c.Name == "owner"
		})
		if namesAccount || !slices.Contains(impersonalTables, name) {
			t.Errorf("what happens to the table %s when somebody leaves? Give lea a row in withLeaver, and add a line to fates. "+
				"If others depend on it, add it to Belongings and Offboard. If no account owns its rows, list it in impersonalTables", name)
		}
	}
}

// Below level 14, credential_device records which device confirmed an address. Deleting the account removes the row.
func TestDeletionForgetsCredentialDevices(t *testing.T) {
	w := withLeaver(t, Level13)
	isStored := func() bool { return w.stores(credentialDeviceTable, "account", row.I(int64(w.lea))) }
	equal(t, "before", isStored(), true)
	w.operated(DeleteUser{Name: "lea", UID: w.lea}, OK)
	equal(t, "after", isStored(), false)
}
