package linearizability

// This file models incremental imports from later exports. They append messages to a conversation whose import has
// finished, and edit its imported messages. Neither produces a feed event. A history contains only the steps that took
// effect, with the sequence numbers that their messages received.

// Kinds of OpAdmin for incremental imports.
const (
	// AdminImportLate appends a message to a conversation that was imported earlier. It has the same fields as
	// AdminImportMessage.
	AdminImportLate = "import-late"
	// AdminImportEdit replaces the text of the imported message Seq in Room with Body.
	AdminImportEdit = "import-edit"
)

func (o *operation) updatesImport() bool { return o.isKind(AdminImportLate, AdminImportEdit) }

func (sp *spec) updateImport(s *state, st *step) string {
	r, people, found := sp.findImported(s, st)
	if !found {
		return codeNoSuchRoom
	}
	if st.adminKind() == AdminImportEdit {
		r.edit(st.seq, st.body)
		s.setRoom(r)
		return ""
	}
	msg := message{pos: st.at,
		author: sp.withUID(s, st, func(acct int32) bool { return s.accounts[acct].life != unborn }), op: st.operation}
	if (msg.author == nobody && st.uid != 0) || st.seq != r.last.count()+1 {
		return "E_BAD_IMPORT"
	}
	for _, m := range r.members { // a member who has read everything stays up to date
		r.advanceMarkIfRead(st, m)
	}
	if r.isDirect() {
		msg.other = people[0] + people[1] - msg.author
	}
	r.last = r.last.then(sp.message(msg))
	if st.edited || st.body == 0 {
		r.edit(st.seq, st.body)
	}
	if r.isDirect() {
		s.setConv(sp.convNo(people[0], people[1]), r.last)
	}
	s.setRoom(r)
	return ""
}

// findImported returns the imported conversation that a step updates and, for a DM, its two participants.
func (sp *spec) findImported(s *state, st *step) (r room, people [2]int32, found bool) {
	c := sp.rooms.imports[st.roomID]
	if !c.isDirect() {
		r, found = sp.byID(s, st)
		return r, people, found && r.importBegin == nil
	}
	if people = [2]int32{sp.find(s, c.begin.Conv[0]),
		sp.find(s, c.begin.Conv[len(c.begin.Conv)-1])}; people[0] == nobody || people[1] == nobody {
		return r, people, false
	}
	r = sp.direct(s, people[0], people[1])
	return r, people, r.last != nil
}

// lateMessages holds the locations of the messages that incremental imports added.
type lateMessages struct {
	inRoom map[roomSeq]bool
	direct map[convID]map[uint64]bool
}

func (l *lateMessages) add(c importedConversation, o *operation) {
	if l.inRoom == nil {
		*l = lateMessages{map[roomSeq]bool{}, map[convID]map[uint64]bool{}}
	}
	l.inRoom[roomSeq{o.roomID, o.seq}] = true
	if c.isDirect() {
		conv := convOf(c.begin.Conv)
		if l.direct[conv] == nil {
			l.direct[conv] = map[uint64]bool{}
		}
		l.direct[conv][o.seq] = true
	}
}

// skip advances a feed's sequence number in a room past any incrementally imported messages that directly follow it.
func (l *lateMessages) skip(room, seq uint64) uint64 {
	for l.inRoom[roomSeq{room, seq + 1}] {
		seq++
	}
	return seq
}
