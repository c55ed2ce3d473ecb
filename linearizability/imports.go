package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// This file models imports. An operator creates accounts and fills hidden rooms with messages. Each hidden room then
// becomes visible in one step, as a room, a group DM or a DM. None of this produces feed events. Import commands are
// idempotent: a retry succeeds and has no effect.

// Kinds of OpAdmin for imports. The kinds that create accounts have a Name, and their response has a UID unless the
// call is a retry.
const (
	AdminImportMember = "import-member"
	AdminImportGuest  = "import-guest"
	AdminImportBot    = "import-bot"
	// AdminImportLabel creates a label: an account that is never active and represents a deleted user or an integration
	// without an account.
	AdminImportLabel = "import-label"

	// AdminImportBegin creates a hidden room with the name To. Conv is set for a DM. The response has Room unless the
	// call is a retry.
	AdminImportBegin   = "import-begin"
	AdminImportPrivate = "import-begin-private" // like AdminImportBegin, but private; also used for DMs
	// AdminImportMessage imports one message into a hidden room. The call has Room, Seq, Body, Root, Both and Edited.
	// UID is the author, or 0 for a system message.
	AdminImportMessage = "import-message"
	// AdminImportNotice imports a system notice, and has the same fields as AdminImportMessage.
	AdminImportNotice = "import-notice"
	// AdminImportFinish makes the hidden Room visible. To is its name, unless it becomes a DM or group DM. Names lists
	// the members' uids, with "@" before each owner's.
	AdminImportFinish   = "import-finish"
	AdminImportArchived = "import-finish-archived"
)

func (o *operation) isKind(kinds ...string) bool {
	return o.op == opAdmin && slices.Contains(kinds, o.adminKind())
}

func (o *operation) importsAccount() bool {
	return o.isKind(AdminImportMember, AdminImportGuest, AdminImportBot, AdminImportLabel)
}

func (o *operation) beginsImport() bool { return o.isKind(AdminImportBegin, AdminImportPrivate) }
func (o *operation) importsMessage() bool {
	return o.isKind(AdminImportMessage, AdminImportNotice) || o.updatesImport()
}
func (o *operation) finishesImport() bool { return o.isKind(AdminImportFinish, AdminImportArchived) }

func (o *operation) importsConversation() bool {
	return o.beginsImport() || o.importsMessage() || o.finishesImport()
}

// importCall stores the arguments of an operator's command that imports a conversation or its messages.
func (w *recordWriter) importCall(o *operation, l *line) {
	call := roomCall{roomID: l.Room, seq: l.Seq, placement: placement{l.Root, l.Both && l.Root != 0},
		spelt: normaliseRoomName(o.text())}
	o.callDetails = &callDetails{roomCall: call, Conv: l.Conv, uid: l.UID, members: l.Names, edited: l.Edited, in: w.r}
	if o.importsMessage() {
		o.body = l.no[cBody]
	}
}

// eachMember iterates over the uids that a finishing import command lists, with the membership details of each. In a
// room imported from a backup, a uid may be followed by "/" and the first sequence number that the member can read. In
// that case, the room does not share its history with new members.
func (o *operation) eachMember(yield func(uid uint64, part member) bool) {
	for _, word := range o.members {
		number, owner := strings.CutPrefix(word, "@")
		number, from, _ := strings.Cut(number, "/")
		first, _ := strconv.ParseUint(from, 10, 64) // 0 if absent
		if uid, err := strconv.ParseUint(number, 10, 64); err == nil &&
			!yield(uid, member{owner: owner, first: first}) {
			return
		}
	}
}

// importConversation applies a command that begins, fills, finishes or updates the import of a conversation. The model
// does not verify why such a command was rejected.
func (sp *spec) importConversation(s *state, st *step) outcome {
	if st.code() != "" {
		return outcome{code: st.code()}
	}
	if st.updatesImport() {
		return outcome{code: sp.updateImport(s, st)}
	}
	if st.beginsImport() {
		if id := st.at; st.unknown() || st.ans.Room != 0 {
			if st.ok() {
				id = st.ans.Room
			}
			s.setRoom(room{no: sp.roomNo(roomKey{call: st.ID}), id: id, name: fold(st.spelt),
				spelt: st.spelt, archived: true,
				private: st.adminKind() == AdminImportPrivate, creator: nobody, importBegin: st.operation})
		}
		return outcome{}
	}
	r, found := sp.byID(s, st)
	switch {
	case !found && sp.rooms.imports[st.roomID].isDirect(), found && r.importBegin == nil,
		found && st.importsMessage() && st.seq <= r.last.count():
		return outcome{}
	case !found:
		return outcome{code: codeNoSuchRoom}
	case st.finishesImport():
		return outcome{code: sp.finishImport(s, st, r)}
	}
	author := sp.withUID(s, st, func(acct int32) bool { return s.accounts[acct].life != unborn })
	if (author == nobody && st.uid != 0) || st.seq != r.last.count()+1 {
		return outcome{code: "E_BAD_IMPORT"}
	}
	r.last = r.last.then(sp.message(message{pos: st.at, author: author, op: st.operation}))
	if st.edited || st.body == 0 {
		r.edit(st.seq, st.body)
	}
	s.setRoom(r)
	return outcome{}
}

// finishImport makes a hidden room visible, with all messages marked as read. It returns an error code or "".
func (sp *spec) finishImport(s *state, st *step, r room) string {
	if pair := r.importBegin.Conv; st.spelt == "" && len(pair) > 0 {
		return sp.finishDirectImport(s, r, sp.find(s, pair[0]), sp.find(s, pair[len(pair)-1]))
	}
	isGroup := st.spelt == ""
	last := r.last.count()
	var people []int32
	shares := true
	for uid, part := range st.eachMember {
		shares = shares && part.first == 0
		acct := sp.find(s, uid)
		if acct == nobody {
			return codeNoSuchUser
		}
		people = append(people, acct)
		if isGroup || s.accounts[acct].life == alive {
			r.put(member{account: acct, inviter: acct, owner: part.owner && !isGroup, first: part.first,
				joined: last, mark: last})
		}
	}
	r.importBegin = nil
	r.archived = st.adminKind() == AdminImportArchived
	r.private = r.private || isGroup
	r.shared = r.private && shares
	r.archived = r.archived || (r.private && len(r.activeMembers(s)) == 0)
	r.setNames(st.spelt, nil)
	if isGroup {
		r.setNames(sp.groupName(people), nil)
		r.retention = 0
	}
	switch other := s.roomNamed(r.name); {
	case other == nil || !r.isActive(s):
	case r.name != general || other.last != nil || r.private:
		return codeNameTaken
	default:
		sp.replaceGeneral(s, *other, &r)
	}
	s.setRoom(r)
	return ""
}

// replaceGeneral replaces an empty #general with the imported room r. It moves the members to r, and also the retention
// period if r has none.
func (sp *spec) replaceGeneral(s *state, old room, r *room) {
	for _, m := range old.members {
		if _, listed := r.member(m.account); !listed {
			m.joined = r.last.count()
			m.mark = r.last.count()
			m.owner = false
			r.put(m)
		}
		old.remove(m.account)
	}
	r.retention = cmp.Or(r.retention, old.retention)
	old.archived = true
	old.deleted = true
	s.setRoom(old)
}

// finishDirectImport completes the import of a DM, by moving the messages of the hidden room into the DM between
// accounts a and b.
func (sp *spec) finishDirectImport(s *state, hidden room, a, b int32) string {
	if a == nobody || b == nobody {
		return codeNoSuchUser
	}
	r := sp.direct(s, a, b)
	if r.last != nil {
		return codeNameTaken
	}
	for seq := range hidden.last.count() {
		m := hidden.last.at(seq + 1)
		if m.author != a && m.author != b {
			return "E_BAD_IMPORT"
		}
		r.last = r.last.then(sp.message(message{pos: m.pos, author: m.author, other: a + b - m.author, op: m.op}))
	}
	r.id = hidden.id
	r.edits = hidden.edits
	r.detailsHash = r.detailsHash.xor(hidden.detailsHash)
	for _, acct := range []int32{a, b} {
		m, _ := r.member(acct)
		m.joined = r.last.count()
		m.mark = r.last.count()
		r.put(m)
	}
	s.replaceRoom(hidden.no, nil)
	s.setConv(sp.convNo(a, b), r.last)
	s.setRoom(r)
	return ""
}

// importedConversation describes an imported conversation by its calls. The zero value means that the conversation was not
// imported.
type importedConversation struct {
	begin, finish *operation
	last          uint64 // sequence number of the last imported message
}

func (c importedConversation) isDirect() bool {
	return c.finish != nil && c.finish.spelt == "" && len(c.begin.Conv) > 0
}

func (c importedConversation) isPrivate() bool {
	return c.finish != nil && (c.begin.adminKind() == AdminImportPrivate || c.finish.spelt == "")
}

func (c importedConversation) isGeneral() bool {
	return c.finish != nil && fold(c.finish.spelt) == general
}

// mayHaveRetentionOf reports whether a retention period that was set on the room other may apply to the room id. An
// imported #general inherits the retention period of the #general that it replaces.
func (f *roomFacts) mayHaveRetentionOf(id, other uint64) bool {
	name := f.names[other]
	return id == other || (f.imports[id].isGeneral() && (name == "" || f.mayBeSameRoom(name, general)))
}

// hasMember reports whether the account with the given uid was a member when the import finished.
func (c importedConversation) hasMember(uid uint64) bool {
	if c.finish != nil {
		for listed := range c.finish.eachMember {
			if listed == uid {
				return true
			}
		}
	}
	return false
}

// noteImport records what a command that imports a conversation or its messages reveals about rooms. The command must
// not have been rejected.
func (f *roomFacts) noteImport(o *operation) {
	c := f.imports[o.roomID]
	switch {
	case o.beginsImport() && o.ok() && o.ans.Room != 0:
		f.imports[o.ans.Room] = importedConversation{begin: o}
		f.began[o.ans.Room] = o
		return
	case o.updatesImport():
		f.edited = true
		if o.adminKind() == AdminImportLate {
			f.late.add(c, o)
		}
		return
	case c.begin == nil || c.finish != nil:
		return
	case o.importsMessage():
		c.last = max(c.last, o.seq)
		f.edited = true
	default:
		c.finish = o
		if name := fold(o.spelt); c.isDirect() {
			f.importedDirect[convOf(c.begin.Conv)] = c.last
		} else if name != "" {
			f.names[o.roomID] = name
			f.private[name] = f.private[name] || c.isPrivate()
		}
	}
	f.imports[o.roomID] = c
}

// importDeed describes an import command for failure reports. It returns "" for other commands.
func (o *operation) importDeed() string {
	switch {
	case o.importsAccount():
		return fmt.Sprintf("imports the %s %s", strings.TrimPrefix(o.adminKind(), "import-"), o.userName())
	case o.beginsImport():
		return "begins to import " + quoted(o.spelt)
	case o.importsMessage():
		return fmt.Sprintf("imports %d:%s as message %d of %s", o.uid, quoted(o.text()), o.seq, o.roomName())
	case o.finishesImport():
		return "ends the import of " + o.roomName()
	}
	return ""
}
