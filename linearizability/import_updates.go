package linearizability

// The specification of later exports. They add messages to an imported conversation that has appeared, and edit its
// imported ones. That is no event in a feed. A history has only the steps that took effect, with the numbers that their
// messages got.

// More kinds of OpAdmin.
const (
	AdminImportLate = "import-late" // as AdminImportMessage
	AdminImportEdit = "import-edit" // Room Seq Body
)

func (o *operation) updatesImport() bool { return o.isKind(AdminImportLate, AdminImportEdit) }

func (sp *spec) updateImport(s *state, st *step) string {
	r, people, found := sp.updated(s, st)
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
	for _, m := range r.members { // a member without unread messages gets none by this one
		r.passNext(st, m)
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

// updated finds the conversation of a step, and the accounts of a direct one.
func (sp *spec) updated(s *state, st *step) (r room, people [2]int32, found bool) {
	c := sp.rooms.imports[st.roomID]
	if !c.isDirect() {
		r, found = sp.byID(s, st)
		return r, people, found && r.importing == nil
	}
	if people = [2]int32{sp.find(s, c.begin.Conv[0]),
		sp.find(s, c.begin.Conv[len(c.begin.Conv)-1])}; people[0] == nobody || people[1] == nobody {
		return r, people, false
	}
	r = sp.direct(s, people[0], people[1])
	return r, people, r.last != nil
}

// lateMessages has the places of the messages that later exports have added.
type lateMessages struct {
	inRoom map[roomPlace]bool
	direct map[convID]map[uint64]bool
}

func (l *lateMessages) add(c imported, o *operation) {
	if l.inRoom == nil {
		*l = lateMessages{map[roomPlace]bool{}, map[convID]map[uint64]bool{}}
	}
	l.inRoom[roomPlace{o.roomID, o.seq}] = true
	if c.isDirect() {
		conv := convOf(c.begin.Conv)
		if l.direct[conv] == nil {
			l.direct[conv] = map[uint64]bool{}
		}
		l.direct[conv][o.seq] = true
	}
}

// past moves the place of a feed in a room over the late messages that follow it.
func (l *lateMessages) past(room, seq uint64) uint64 {
	for l.inRoom[roomPlace{room, seq + 1}] {
		seq++
	}
	return seq
}
