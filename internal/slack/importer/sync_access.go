package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
)

// This file applies to accounts and rooms the changes made in Slack since the previous export. Changes that users made
// in Parley are kept, and the report lists each difference. An older export changes nothing, and an export of the same
// age never restores access that an import revoked.

// applyChange submits cmd if the mode allows it, adds the outcome to the report, and reports whether
// the change was made (or would be, in a dry run). An error is stored in r.changeErr and turns later calls into no-ops.
func (r *importRun) applyChange(cmd chat.Command, format string, args ...any) (done bool) {
	text := fmt.Sprintf(format, args...)
	why := ""
	switch {
	case r.changeErr != nil:
		return false

	case r.mode == verifying:
		why = "--verify changes nothing"
	case r.mode == importing:
		if did, err := r.operate(cmd); did.Code != chat.OK {
			why = strings.TrimSpace(fmt.Sprint("the cluster responded ", did.Code, " ", did.Label))
		} else if err != nil {
			r.changeErr = fmt.Errorf("follow the export (%s): %w", text, err)
			return false
		}
	}
	if why != "" {
		text = fmt.Sprintf("skipped, because %s: %s", why, text)
	}
	r.report.addAdaptation("access", "%s", text)
	return why == ""
}

// saveNoteIfOK writes a note unless an earlier change failed. An error is stored in r.changeErr.
func (r *importRun) saveNoteIfOK(key string, note any) {
	if r.changeErr == nil {
		r.changeErr = r.writeNote(key, note)
	}
}

// syncAccess updates accounts and rooms to match the export. It runs before any message is added, so that users who
// have lost access can't read new messages.
func (r *importRun) syncAccess() error {
	if r.isOlderExport {
		r.reportStricterAccess()
		return nil
	}
	for _, who := range r.people.all {
		if who.inUserList {
			r.syncAccount(who)
		}
	}
	for _, t := range r.targets {
		if t.imported.Done && len(r.site.States) > 0 {
			r.syncRoom(t)
		}
	}
	r.syncAbsentChannels()
	r.names = r.mentionNames()
	r.saveNoteIfOK(r.workspaceKey(), workspaceNote{r.latestTime, max(r.latestTime, 1), r.workspaceState.Unnoted})
	return r.changeErr
}

// absentChannels returns the imported public rooms whose channels are missing from this export. Most exports contain
// only public channels, so absence is the only sign that a channel has become private.
func (r *importRun) absentChannels() (absent []chat.ImportedConversation) {
	listed := map[string]bool{}
	for _, c := range r.conversations {
		listed[r.people.sourceKey(c.sourceID())] = true
	}
	for _, c := range r.site.Conversations {
		channel, _, _ := strings.Cut(c.Source, "+")
		isListed := listed[c.Source] || listed[channel]
		if c.Done && c.Public && strings.HasPrefix(c.Source, r.people.sourceKey("")) && !isListed {
			absent = append(absent, c)
		}
	}
	return absent
}

// decideAbsentChannels asks which of the absent channels' rooms become private.
func (r *importRun) decideAbsentChannels() error {
	if r.isOlderExport || r.MakesPrivate == nil {
		return nil
	}
	for _, c := range r.absentChannels() {
		if strings.EqualFold(c.Name, chat.General) { // it is always public
			continue
		}
		isPrivate, err := r.MakesPrivate(c.Name)
		if err != nil {
			return err
		}
		if isPrivate {
			r.toMakePrivate = append(r.toMakePrivate, c.ID)
		}
	}
	return nil
}

func (r *importRun) syncAbsentChannels() {
	for _, c := range r.absentChannels() {
		if slices.Contains(r.toMakePrivate, c.ID) {
			r.applyChange(chat.AdjustImport{Op: chat.AdjustMakePrivate, Room: c.ID},
				"%s is not in this export, and becomes private", c.Name)
		} else {
			r.report.addAdaptation("access",
				"%s is not in this export, and stays public. In %s it may be private or deleted by now", c.Name, r.product())
		}
	}
}

// reportStricterAccess reports where an older export grants less access than the cluster does. The export may only
// appear older because its latest messages were deleted.
func (r *importRun) reportStricterAccess() {
	for _, who := range r.people.all {
		account, lives := r.livingAccounts[who.uid]
		isActiveHere := lives && !account.Suspended
		if who.alreadyImported && who.inUserList && who.isDeactivated() && isActiveHere {
			r.report.addAdaptation("access", "%s is deactivated in this older export, and stays active", who.name)
		}
	}
	for _, t := range r.targets {
		if t.exported.kind != private {
			continue
		}
		if t.imported.Public {
			r.report.addAdaptation("access", "%s is private in this older export, and stays public", t.name)
		}
		listed := setOf(uidsOf(t.members))
		for _, m := range t.current.Members {
			if t.exported.listsMembers() && !listed[r.currentUID(m.UID)] {
				r.report.addAdaptation("access", "%s: %s is not a member in this older export, but stays in the room",
					t.name, r.livingAccounts[m.UID].Name)
			}
		}
	}
}

// syncAccount suspends or resumes an account, or changes its role, if that has changed in Slack since the previous
// export.
func (r *importRun) syncAccount(who *person) {
	var was accountNote
	noted := r.readNote(r.accountKey(who), &was) || !r.importedWithoutNotes
	account, lives := r.livingAccounts[who.uid]
	now := accountNote{Guest: who.exportRole == chat.AsGuest, Deactivated: who.isDeactivated(),
		Suspended: was.Suspended}
	ours := !who.matchedExisting && !account.Admin
	switch {
	case !who.role.IsRealAccount():
		if who.mayRematch && !now.Deactivated {
			r.report.addAdaptation("access",
				"%s is active in %s now, but was imported as a deleted user. Invite them, and import again with --match",
				who.name, r.product())
		}
		return
	case !who.alreadyImported || !lives:
	case now.Deactivated && account.Suspended:
	case now.Deactivated && (was.Deactivated || !ours):
		r.report.addAdaptation("access",
			"%s is deactivated in %s, but keeps the access that was granted in Parley. To revoke it: parleyd user suspend %[1]s",
			who.name, r.product())
	case now.Deactivated:
		// Write the note first, so that a crash can't lose the fact that the import caused the suspension.
		r.saveNoteIfOK(r.accountKey(who), accountNote{Guest: was.Guest, Suspended: true})
		now.Suspended = r.applyChange(chat.Suspend{Name: who.name},
			"%s is suspended, because the user is deactivated in %s", who.name, r.product())
	case account.Suspended && was.Suspended && r.isNewerExport:
		now.Suspended = !r.applyChange(chat.Resume{Name: who.name},
			"%s is resumed, because the user is active in %s again", who.name, r.product())
	case account.Suspended:
		r.report.addAdaptation("access", "%s is active in %s, but stays suspended", who.name, r.product())
	default:
		now.Suspended = false
	}
	isImportedPerson := who.alreadyImported && lives && !who.matchedExisting && !account.Bot
	roleIsNews := (noted && now.Guest != was.Guest) || (!noted && account.Unclaimed)
	switch {
	case now.Deactivated:
		now.Guest = now.Guest || was.Guest
	case !isImportedPerson || now.Guest == account.Guest:
	case ours && roleIsNews && (now.Guest || r.isNewerExport):
		if r.applyChange(chat.SetRole{Name: who.name, Guest: now.Guest}, "%s becomes a %s, as in %s",
			who.name, roleWords[who.exportRole], r.product()) {
			who.role = who.exportRole
		}
	default:
		r.report.addAdaptation("access", "%s is a %s in %s, but stays a %s",
			who.name, roleWords[who.exportRole], r.product(), roleWords[who.role])
		now.Guest = now.Guest || was.Guest
	}
	r.saveNoteIfOK(r.accountKey(who), now)
}

// roomNoteFromExport returns t's note, updated with the name, topic, archived state and members in this export.
func (p *plan) roomNoteFromExport(t *target) roomNote {
	note := t.note
	topic, _ := p.topicOf(t)
	note.Name = t.preferredName
	note.Topic = checksum(topic)
	note.Archived = bool(t.exported.record.Archived)
	note.Members = uidsOf(slices.DeleteFunc(slices.Clone(t.members), func(who *person) bool {
		return !who.role.IsRealAccount() && t.kind > group
	}))
	return note
}

// inferRoomNote reconstructs the note of a room that was imported before notes existed. If users had changed its name,
// topic or archived state in Parley, they would have left notices, and the room would count as used.
func (p *plan) inferRoomNote(t *target) roomNote {
	note := p.roomNoteFromExport(t)
	if !t.current.Used {
		note.Topic = checksum(t.current.Topic)
		note.Archived = t.current.Archived && (note.Archived || p.isNewerExport)
		if !strings.HasPrefix(t.name, t.preferredName+p.nameSuffix()) {
			note.Name = t.name
		}
	}
	note.Members = nil
	for _, m := range t.current.Members {
		if !t.addedInParley(m) && t.name != chat.General {
			note.Members = append(note.Members, m.UID)
		}
	}
	_, last := decodeMark(t.imported.Mark)
	// Count users who may have left the room in Parley as already imported, so that they aren't added again.
	for _, who := range t.members {
		mayHaveLeft := (t.current.Used && !t.imported.Public) || (t.imported.Public && !p.livingAccounts[who.uid].Unclaimed)
		if mayHaveLeft && who.formerUID == 0 && uint64(who.uid) < uint64(t.id) &&
			t.exported.joinedAt[who.id] <= max(last, p.workspaceState.Unnoted) {
			note.Members = append(note.Members, who.uid)
		}
	}
	return note
}

func (r *importRun) syncRoom(t *target) {
	if !t.hasNote {
		t.note = r.inferRoomNote(t)
	}
	now := r.roomNoteFromExport(t)
	if chat.IsRoom(t.imported.Name) {
		r.syncMembers(t, &now)
		r.syncSettings(t, &now)
	} else if t.imported.Name != "" {
		isMember := r.currentMembers(t)
		for _, who := range t.members {
			if !isMember[who.uid] && who.role.IsRealAccount() {
				r.report.addAdaptation("access", "%s is in %s in %s, but cannot be added to the group %s",
					who.name, t.exported.title(), r.product(), t.imported.Name)
			}
		}
	}
	t.note = now
	r.saveNoteIfOK(t.key(), now)
}

func (r *importRun) adjustRoom(t *target, op chat.AdjustOp, user chat.UID, text, deed string) bool {
	return r.applyChange(chat.AdjustImport{Op: op, Room: t.id, User: user, Text: text}, "%s: %s", t.name, deed)
}

// currentUID returns the account that replaced uid through a match, or uid itself.
func (p *plan) currentUID(uid chat.UID) chat.UID { return cmp.Or(p.rematched[uid], uid) }

// currentMembers returns the members that t has in the cluster, with matches applied.
func (p *plan) currentMembers(t *target) map[chat.UID]bool {
	members := make(map[chat.UID]bool, len(t.current.Members))
	for _, m := range t.current.Members {
		members[p.currentUID(m.UID)] = true
	}
	return members
}

func setOf[T comparable](list []T) map[T]bool {
	set := make(map[T]bool, len(list))
	for _, element := range list {
		set[element] = true
	}
	return set
}

// listsMembers reports whether the export includes the conversation's members. Slack lists none for an archived
// channel.
func (c *exportedConversation) listsMembers() bool {
	return c.record.Members != nil && (len(c.record.Members) > 0 || !bool(c.record.Archived))
}

// syncMembers adds and removes the members who joined or left in Slack. It updates now, which becomes the room's note.
func (r *importRun) syncMembers(t *target, now *roomNote) {
	known := map[chat.UID]bool{}
	for _, uid := range t.note.Members {
		known[r.currentUID(uid)] = true
	}
	isMember := r.currentMembers(t)
	removed := setOf(t.note.Removed)
	joinsLast := setOf(t.joinsLast)
	listed := setOf(now.Members)
	for _, who := range t.members {
		joinsOnCreation := t.name == chat.General && !who.alreadyImported && who.role == chat.AsMember &&
			!who.matchedExisting
		switch {
		case isMember[who.uid] || !who.role.IsRealAccount() || who.isDeactivated() || joinsOnCreation:
		case known[who.uid]:
			r.report.addAdaptation("access", "%s: %s is a member in %s, but is not added here", t.name, who.name, r.product())
		case removed[who.uid] && !r.isNewerExport:
			r.report.addAdaptation("access", "%s: %s is not added, because another export of the same date doesn't list them",
				t.name, who.name)
			delete(listed, who.uid)
		case joinsLast[who]:
			t.postponed = append(t.postponed, who)
			delete(listed, who.uid)
		case !r.adjustRoom(t, chat.AdjustAddMember, who.uid, "", who.name+" is added, as in "+r.product()):
			delete(listed, who.uid)
		}
	}
	now.Members = slices.DeleteFunc(now.Members, func(uid chat.UID) bool { return !listed[uid] })
	if !t.exported.listsMembers() {
		now.Members = slices.Compact(slices.Sorted(slices.Values(append(now.Members, t.note.Members...))))
		return
	}
	for _, m := range t.current.Members {
		uid := r.currentUID(m.UID)
		closed := t.exported.kind != public && t.name != chat.General
		switch name := r.livingAccounts[uid].Name; {
		case listed[uid]:
		case !t.addedInParley(m) && (known[uid] || closed):
			r.adjustRoom(t, chat.AdjustRemoveMember, uid, "", name+" is removed, as in "+r.product())
		case closed:
			r.report.addAdaptation("access", "%s: %s is not a member in %s, but was added in Parley and stays",
				t.name, name, r.product())
		}
	}
	for _, uid := range t.note.Members {
		if uid = r.currentUID(uid); !listed[uid] && !removed[uid] {
			removed[uid] = true
			now.Removed = append(now.Removed, uid)
		}
	}
}

func (r *importRun) syncSettings(t *target, now *roomNote) {
	was := &t.note
	switch {
	case t.exported.kind == public && t.kind != public:
		r.report.addAdaptation("access", "%s is public in %s, but stays private", t.name, r.product())
	case t.exported.kind != public && t.kind == public &&
		r.adjustRoom(t, chat.AdjustMakePrivate, 0, "", "it becomes private, as in "+r.product()):
		t.kind = private
	}
	reopenedInSlack := was.Archived && !now.Archived
	if reopenedInSlack && t.current.Archived &&
		!(r.isNewerExport && r.adjustRoom(t, chat.AdjustReopen, 0, "", "it is reopened, as in "+r.product())) {
		t.archived = true
		now.Archived = true
	}
	renamedInSlack := now.Name != was.Name && t.exported.kind > group
	if renamedInSlack && !t.isExtra && t.name == was.Name &&
		r.adjustRoom(t, chat.AdjustName, 0, now.Name, "it is renamed to "+now.Name+", as in "+r.product()) {
		t.name = now.Name
	}
	switch topic, _ := r.topicOf(t); {
	case topic == t.current.Topic:
	case checksum(t.current.Topic) == was.Topic:
		r.adjustRoom(t, chat.AdjustTopic, 0, topic, "its topic is updated from "+r.product())
	case topic != "":
		r.report.addAdaptation("topic", "%s keeps the topic that it has in Parley. In %s it is %q",
			t.name, r.product(), topic)
	}
	stayedOpenInSlack := !now.Archived && !was.Archived
	switch {
	case now.Archived && !t.current.Archived && (was.Archived || t.current.Used):
		r.report.addAdaptation("access", "%s is archived in %s, but stays open because it is in use in Parley",
			t.name, r.product())
		t.archived = false
	case now.Archived && !t.current.Archived:
		t.archived = r.adjustRoom(t, chat.AdjustArchive, 0, "", "it is archived, as in "+r.product())
	case stayedOpenInSlack && t.current.Archived && (t.imported.Public || len(t.current.Members) > 0):
		r.report.addAdaptation("access", "%s is open in %s, but stays archived", t.name, r.product())
		t.archived = true
	}
}

// enableAutoJoin turns on auto-join for the workspace's main channel. It does this only once, so that an administrator
// can turn it off.
func (r *importRun) enableAutoJoin() error {
	isCurrentExport := !r.isOtherWorkspace && !r.isOlderExport
	for _, t := range r.targets {
		isOpenMain := bool(t.exported.record.General) && t.kind == public && !t.isExtra && !t.archived
		if isOpenMain && t.name != chat.General && !t.note.AutoJoin && isCurrentExport {
			t.note.AutoJoin = r.applyChange(chat.SetRoomOption{Room: chat.Where{ID: t.id}, Option: chat.AutoJoin, On: true},
				"%s: new users join it automatically, as in %s", t.name, r.product())
			r.saveNoteIfOK(t.key(), t.note)
		}
	}
	return r.changeErr
}

// staleAccessWarning returns a warning if an older export would determine who can read a channel, because no newer
// export has imported that channel. Otherwise it returns "".
func (p *plan) staleAccessWarning(t *target) string {
	switch {
	case !p.isOlderExport || t.imported.Done || t.exported.kind <= group:
		return ""
	case t.kind == public:
		return fmt.Sprintf(
			"%s comes from this older export as a public room. In %s it may be private or deleted by now",
			t.name, p.product(),
		)
	}
	return fmt.Sprintf("%s gets its members from this older export. In %s some may have been removed by now",
		t.name, p.product())
}

// extraReaders returns the users who could read a private conversation in Parley but can't in Slack.
func (p *plan) extraReaders(t *target) (names []string) {
	if !t.imported.Done || t.exported.kind == public {
		return nil
	}
	if t.imported.Public && (p.isOlderExport || chat.Key(t.name) == chat.General) {
		return []string{"everybody"}
	}
	listed := setOf(uidsOf(t.members))
	for _, m := range t.current.Members {
		if (t.addedInParley(m) || (t.kind == group && t.exported.listsMembers())) && !listed[p.currentUID(m.UID)] {
			names = append(names, p.livingAccounts[m.UID].Name)
		}
	}
	return names
}

// formerMemberships returns, for each account that a match replaces, the commands that add its replacement to its rooms.
func (p *plan) formerMemberships() map[chat.UID][]chat.AdjustImport {
	commands := map[chat.UID][]chat.AdjustImport{}
	for i, state := range p.site.States {
		c := p.site.Conversations[i]
		for _, m := range state.Members {
			add := chat.AdjustImport{Op: chat.AdjustAddMember, Room: c.ID, User: p.rematched[m.UID]}
			if m.Owner {
				add.Op = chat.AdjustAddOwner
			}
			if add.User != 0 && chat.IsRoom(c.Name) {
				commands[m.UID] = append(commands[m.UID], add)
			}
		}
	}
	return commands
}

// replaceFormerAccount adds a newly matched account to the rooms of the unclaimed account that it replaces, and then
// deletes the unclaimed account.
func (r *importRun) replaceFormerAccount(who *person, memberships []chat.AdjustImport) error {
	if !r.livingAccounts[who.formerUID].Unclaimed {
		return nil
	}
	r.report.addAdaptation("account",
		"%s gets the conversations of %s, which is deleted. Its messages in rooms keep the author \"%[2]s (deleted)\". To change that, %s",
		who.name, who.formerName, reimportAdvice)
	if r.mode != importing {
		return nil
	}
	for _, add := range memberships {
		if _, err := r.operate(add); err != nil {
			i := slices.IndexFunc(r.site.Conversations, func(c chat.ImportedConversation) bool { return c.ID == add.Room })
			return fmt.Errorf("add it to %s: %w", r.site.Conversations[i].Name, err)
		}
	}
	_, err := r.operate(chat.DeleteUser{Name: who.formerName, UID: who.formerUID})
	return err
}
