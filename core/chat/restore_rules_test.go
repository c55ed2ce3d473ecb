package chat

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/refpage"
)

// Every setting declares what a restore does with it, once, and no declaration is left over.
func TestEverySettingHasARestoreRule(t *testing.T) {
	var names, declared []string
	for _, s := range New(DefaultSettings()).DescribeSettings() {
		names = append(names, s.Name)
		if settingRuleOf(s.Name) == nil {
			t.Errorf("the setting %s is not in settingRules, in restore_settings.go", s.Name)
		}
	}
	for _, r := range settingRules {
		declared = append(declared, strings.Fields(r.names)...)
	}
	equal(t, "declared settings", strings.Join(slices.Sorted(slices.Values(declared)), " "),
		strings.Join(slices.Sorted(slices.Values(names)), " "))
	equal(t, "a planted setting has a rule", settingRuleOf("planted") != nil, false)
}

// The manual has the declarations, and every rule covers a table. TestTablesAreComplete checks the reverse.
func TestRestoreReference(t *testing.T) {
	data := [][]string{{"Data", "After a restore"}}
	byRule := [][]string{{"Rule", "Tables"}}
	var listed restoreRule
	for _, r := range restoreRules {
		var names []string
		for _, table := range tables {
			if table.restore&r.rule != 0 {
				names = append(names, refpage.Code(table.Name))
			}
		}
		if names == nil {
			t.Errorf("no table declares the rule %q", r.subject)
		}
		if r.rule == restoresAsInBackup { // most new tables have this rule, and then don't change the page
			names = []string{"All others"}
		}
		listed |= r.rule
		data = append(data, []string{r.subject, r.effect})
		byRule = append(byRule, []string{r.subject, strings.Join(names, ", ")})
	}
	equal(t, "the rules in restoreRules", listed, 2*restoresAsInBackup-1)

	settings := [][]string{{"Settings", "After a restore"}}
	for _, r := range settingRules {
		names := "`" + strings.Join(strings.Fields(r.names), "`, `") + "`"
		if last := settings[len(settings)-1]; last[1] == r.effect {
			last[0] += ", " + names
		} else if strings.HasPrefix(r.names, "auth ") {
			settings = append(settings, []string{"All others", r.effect})
		} else {
			settings = append(settings, []string{names, r.effect})
		}
	}
	const command = "go test ./core/chat -run Reference -rewrite"
	refpage.Check(t, "../../docs/reference/restores.md", command,
		"## Rules for later data\n\n"+refpage.Table(data)+"\n"+refpage.Table(settings), *rewrite)
	refpage.Check(t, "../../docs/internals/rules/restores.md", command, "## Tables\n\n"+refpage.Table(byRule), *rewrite)
}

// Several later states only ever add restrictions, in whichever order they are read.
func TestRestoreKeepsTheStrictestOfSeveralStates(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	seq := w.send("lea", "#board", "first").Seq
	restored := w.backUp()
	w.operateAll(Set{"min-password", "12"})
	w.must(dev("lea"), Edit{In: w.board, Seq: seq, Body: "second"})
	earlier := w.history()
	earlier.Rows = w.backUp().history().Rows
	w.operateAll(Set{"min-password", "8"})
	w.must(dev("lea"), Edit{In: w.board, Seq: seq, Body: "third"})
	for _, order := range [][]History{{earlier, w.history()}, {w.history(), earlier}} {
		diff := NewHistoryDiff(restored.history())
		for _, later := range order {
			if _, err := diff.Add(later, restored.at.Index, 0); err != nil {
				t.Fatal(err)
			}
		}
		result := restored.backUp()
		result.repeat(diff.Changes(), everyKind)
		equal(t, "min-password", result.s.settings.MinPassword, 12)
		equal(t, "outdated text", result.excessText(w.world, restored.at.Index), "")
	}
}

// A later backup key or location is neither copied nor ignored: backups wait, and the administrators are told how to
// resume them.
func TestRestoreMakesBackupsWait(t *testing.T) {
	old := "age1" + strings.Repeat("q", 58)
	other := "age1" + strings.Repeat("p", 58)
	for later, want := range map[Set]string{
		{backupRecipientName, other}:             UnconfirmedRecipient,
		{backupRecipientName, old + "," + other}: UnconfirmedRecipient,
		{BackupLocationName, "/mnt/new"}:         UnconfirmedRecipient,
		{backupRecipientName, "off"}:             old,
	} {
		w := withLeaver(t, Level13)
		w.operateAll(Set{backupRecipientName, old})
		restored := w.backUp()
		w.operateAll(later)
		restored.repeat(restored.compareWith(w.world, restored.at.Index), everyKind)
		equal(t, later.Value+": key", restored.s.BackupRecipient(), want)
		equal(t, later.Value+": location", restored.s.BackupLocation(), "")
		told := strings.Contains(restored.deliverNotices(), "parleyd set "+later.Name+" "+later.Value)
		equal(t, later.Value+": told", told, want != old)
		restored.operateAll(Set{backupRecipientName, other})
	}
}

// An imported room that became private is private again, and only for its later members.
func TestRestoreKeepsARoomPrivate(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	id := w.importing(BeginImport{Source: "C1", Name: "#ops"})
	w.operateAll(FinishImport{Conversation: id, Name: "#ops", Members: []UID{w.uid("bob"), w.uid("cy")}})
	restored := w.backUp()
	w.operateAll(AdjustImport{Op: AdjustMakePrivate, Room: id}, AdjustImport{Op: AdjustRemoveMember, Room: id, User: w.uid("cy")})
	changes := restored.compareWith(w.world, restored.at.Index)
	equal(t, "changes", describeChanges(changes), "#ops: private; cy: not in #ops")
	restored.repeat(changes, everyKind)
	_, code := restored.s.Find(w.uid("cy"), Where{ID: id})
	equal(t, "cy reads", code, NoSuchRoom)
}

// A slash command and Socket Mode events that were pending in the backup are not delivered, and the notices claim no
// outcome. Later events are delivered.
func TestRestoreDropsPendingWork(t *testing.T) {
	w := withLeaver(t, Level13)
	bot := w.uid("digest")
	w.operateAll(SetSlashCommand{Command: SlashCommand{Name: "/deploy", Bot: "digest"}})
	w.must(dev("socket"), Login{Name: "digest", Label: SocketModeLabel, Takeover: true})
	id := w.must(dev("bob"), Interact{In: Where{Name: General}, Command: "/deploy", Date: w.at.Date}).Cursor
	w.send("bob", "digest", "deploy v2")
	length := w.s.byUID(bot).length
	equal(t, "notifications in the backup", w.s.notifications.AlertCount() > 0 && w.s.mail.pendingMissedCount > 0, true)

	w.repeat(nil, everyKind)
	w.refused(dev("socket"), HandleInteraction{id, ClaimInteraction}, InteractionExpired)
	equal(t, "delivered through", w.s.bots.Delivery(bot).Through, EnvelopePlace{After: length})
	equal(t, "notifications", w.s.notifications.AlertCount()+w.s.mail.pendingMissedCount, 0)
	w.at.Time += 2 * interactionRetentionNs
	w.internal(ExpireInteractions{})
	told := w.deliverNotices()
	for text, want := range map[string]bool{
		"your command /deploy in #general was still pending": true, "pending for the bot digest": true,
		"will not run": false, "did not answer": false,
	} {
		equal(t, text, strings.Contains(told, text), want)
	}
}

// From feature level 14 on, a deleted room shows who had lost access before the deletion. Below that, the restore says
// that it can't know. The record ends with its account.
func TestRestoreComparesADeletedRoom(t *testing.T) {
	for level, want := range map[uint8]string{Level13: "room #board", Level14: "the webhook alerts of #board: paused; bob: not in #board; room #board"} {
		w := withLeaver(t, level)
		restored := w.backUp()
		w.must(dev("lea"), ChangeRoom{Op: RemoveMember, Room: w.board, User: "bob"})
		w.must(dev("lea"), RevokeHook{w.hook})
		w.operateAll(DeleteRoom{w.board.ID, "#board"})
		diff := NewHistoryDiff(restored.history())
		if _, err := diff.Add(w.history(), restored.at.Index, w.board.ID); err != nil {
			t.Fatal(err)
		}
		changes := diff.Changes()
		equal(t, "changes", describeChanges(changes), want)
		equal(t, "warns about members", strings.Contains(diff.DescribeUnknownChanges(changes[len(changes)-1]), "members"), level < Level14)
		w.operateAll(DeleteUser{Name: "lea", UID: w.lea})
		equal(t, "her rows", len(rowsWithPrefix(w.s.restores.deletedRoomAccess, uint64(w.lea))), 0)
	}
}

// A later client ID turns SSO off, because the provider may admit other users to the earlier client.
func TestRestoreDistrustsAReplacedSSOClient(t *testing.T) {
	w := withProvider(t)
	restored := w.backUp()
	next := acme
	next.ClientID = "another"
	w.operateAll(SetProvider{next})
	restored.repeat(restored.compareWith(w, restored.at.Index), everyKind)
	equal(t, "issuer", restored.s.sso.Provider().Issuer, "")
}

// An address that either state blocks from SSO stays blocked.
func TestRestoreBlocksTheAddressesOfBothStates(t *testing.T) {
	w := withProvider(t)
	w.signup("lea")
	lea := w.uid("lea")
	w.operateAll(Offboard{Name: "lea", UID: lea, Refuse: "old@example.org"})
	restored := w.backUp()
	w.operateAll(Resume{"lea"}, Offboard{Name: "lea", UID: lea, Refuse: "new@example.org"})
	restored.repeat(restored.compareWith(w, restored.at.Index), everyKind)
	for _, address := range []string{"old@example.org", "new@example.org"} {
		equal(t, address+" is blocked", restored.s.sso.offboardedUserWithAddress(Claims{Address: address}) != nil, true)
	}
}

// An email about a changed address may have been sent after the backup. It isn't repeated, and the administrators are told.
func TestRestoreDropsAnEmailAboutAChangedAddress(t *testing.T) {
	w := withLeaver(t, Level13)
	w.addEmail("lea", "thief@example.org")
	equal(t, "queued in the backup", slices.ContainsFunc(w.s.mail.queue, queuedEmail.isAddressChangeNotice), true)
	w.repeat(nil, everyKind)
	equal(t, "queued after the restore", slices.ContainsFunc(w.s.mail.queue, queuedEmail.isAddressChangeNotice), false)
	equal(t, "told", strings.Contains(w.deliverNotices(), "the former address of lea"), true)
}

// A restore lists the bots and webhooks that work only in the later state, once each.
func TestRestoreListsWhatStops(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	w.operateAll(SetBotToken{Name: "digest"})
	restored := w.backUp()
	w.operateAll(SetBotToken{Name: "digest", Hash: InviteHash{9}}, CreateBot{"deploy", InviteHash{10}})
	w.must(dev("lea"), CreateHook{w.board, "pager", InviteHash{11}})
	w.must(dev("lea"), RevokeHook{w.must(dev("lea"), CreateHook{w.board, "unused", InviteHash{12}}).UID})
	diff := NewHistoryDiff(restored.history())
	for range 2 {
		if _, err := diff.Add(w.history(), restored.at.Index, 0); err != nil {
			t.Fatal(err)
		}
	}
	equal(t, "stopped", describeChanges(diff.StoppedIntegrations()), "the bot digest; the bot deploy; the webhook pager of #board")
}
