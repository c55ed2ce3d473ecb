package linearizability

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// name says in a few words what an operation was.
func (o *operation) name() string {
	switch o.op {
	case opSignup, opLogin:
		return fmt.Sprintf("%s's %s as %s", o.who(), ops[o.op], o.userName())
	case opAdmin:
		return strings.TrimSpace(fmt.Sprintf("%s's %s %s", o.who(), o.adminKind(), o.userName()))
	case opSend:
		return fmt.Sprintf("%s's %s to %s", o.who(), quoted(o.text()), quoted(o.userName()))
	case opHistory:
		return fmt.Sprintf("%s's read of %s after message %d", o.who(), conversationName(o.Conv), o.After)
	case opList:
		return fmt.Sprintf("%s's list of %q", o.who(), o.Prefix)
	case opRoom:
		if o.concernsItem() {
			return fmt.Sprintf("the call in which %s %s", o.who(), o.itemDeed())
		}
		return fmt.Sprintf("%s's %s in %s", o.who(), o.verb, o.roomName())
	}
	return fmt.Sprintf("%s's %s", o.who(), ops[o.op])
}

// quoted is a name or a body in a sentence: as it is if it is one short word, else cut and in quotation marks.
func quoted(text string) string {
	const most = 40
	if len(text) > most {
		return cut(text, most) + fmt.Sprintf(" (%d bytes)", len(text))
	}
	return cut(text, most)
}

func cut(text string, most int) string {
	switch {
	case len(text) > most:
		return strconv.Quote(strings.ToValidUTF8(text[:most], "")) + "…"
	case text == "" || strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || r == '"' || !strconv.IsPrint(r) }):
		return strconv.Quote(text)
	}
	return text
}

// unsent says why a body should have been shown to nobody, or not yet: what became of its send, if there is one.
func (ev *evidence) unsent(body uint32) (string, *operation) {
	for o := range ev.sendersOf(body) {
		return fmt.Sprintf("which %s sent only later, at %d", o.who(), o.call), o
	}
	for o := range each(ev.ops, ev.denied) {
		switch {
		case o.op != opSend || o.body != body:
		case o.code() != "":
			return fmt.Sprintf("though %s was refused: %s", o.name(), o.code()), o
		default:
			return fmt.Sprintf("though %s failed, and certainly left no trace", o.name()), o
		}
	}
	return "which nobody sent", nil
}

// who is the device. Real ones have names that nobody can read, so of these the beginning has to do.
func (o *operation) who() string { return shortened(o.deviceName()) }

func shortened(dev string) string {
	const most = 12
	if len(dev) <= most || strings.Trim(dev, "0123456789abcdef") != "" {
		return dev
	}
	return dev[:8] + "…"
}

// answer says what was recorded.
func (o *operation) answer() string {
	switch {
	case o.unknown():
		return "nothing"
	case o.code() != "":
		return o.code()
	}
	switch o.op {
	case opSignup, opAdmin:
		if o.makesAccount() {
			return fmt.Sprintf("uid %d", o.ans.UID)
		}
	case opLogin:
		return fmt.Sprintf("uid %d epoch %d cursor %d", o.ans.UID, o.ans.Epoch, o.ans.Cursor)
	case opSend:
		return fmt.Sprintf("message %d of %s", o.ans.Seq, conversationName(o.ans.Conv))
	case opHistory:
		return fmt.Sprintf("%s last %d%s", rowsText(o.ans.Rows), o.ans.Last, firstText(o.ans.First))
	case opList:
		return namesText(o.ans.Names, o.ans.More)
	case opRoom:
		return o.roomAnswerText(o.ans.event(o))
	}
	return "ok"
}

// explain says why a step does not fit where the positions put it, right after it was tried.
func (c *certificate) explain(st *step, out outcome) string {
	if c.watch {
		c.helped = make([][]int, len(c.order)+1)
		for i, list := range c.inserted {
			c.helped[i] = slices.Clone(list)
		}
	}
	return fmt.Sprintf("%s returned %s, but replaying the log gives %s",
		st.name(), st.answer(), c.sp.expected(c.s, st, out))
}

func (sp *spec) expected(s *state, st *step, out outcome) string {
	if out.code != "" {
		return out.code
	}
	switch st.op {
	case opSignup:
		if st.at == 0 {
			return "a new account"
		}
		return fmt.Sprintf("uid %d", st.at)
	case opLogin:
		return fmt.Sprintf("uid %d epoch %d", s.accounts[out.account].uid, out.epoch)
	case opSend:
		if out.last == nil {
			return "another order of this device's numbers"
		}
		a, b := s.accounts[out.author].uid, s.accounts[out.account].uid
		return fmt.Sprintf("message %d of %s", out.last.seq, conversationName(convBetween(a, b).uids()))
	case opHistory:
		r := sp.edited(s, out.last)
		return fmt.Sprintf("%s last %d%s", rowsText(rowsExpected(s, &r, max(st.After, r.erased))), out.last.count(), firstText(r.erased+1))
	case opRoom:
		if st.concernsItem() && (out.room != nil || out.last != nil) {
			return st.roomAnswerText(out.itemAnswer())
		}
		if out.room != nil {
			return st.roomAnswerText(out.room.answer())
		}
	case opList:
		return namesText(sp.namesExpected(s, st))
	}
	if st.code() != "" {
		return "ok"
	}
	return "another order of this device's numbers"
}

// conversationName describes a direct conversation by the IDs of its accounts.
func conversationName(uids []uint64) string {
	switch len(uids) {
	case 1:
		return fmt.Sprintf("the conversation of account %d", uids[0])
	case 2:
		return fmt.Sprintf("the conversation of accounts %d and %d", uids[0], uids[1])
	}
	return fmt.Sprintf("the conversation %v", uids)
}

// shown is how many items a text names.
const shown = 5

func rowsExpected(s *state, r *room, after uint64) (rows []Row) {
	for seq := after + 1; seq <= r.last.count() && len(rows) <= shown; seq++ {
		rows = append(rows, rowExpected(s, r, r.last.at(seq)))
	}
	return rows
}

func rowExpected(s *state, r *room, m *message) Row {
	row := Row{Seq: m.count(), Pos: m.pos, From: s.author(m.signer()).uid, Body: m.op.text(), Root: m.op.root, Both: m.op.both}
	if r.hasNoText(s, m) {
		row.Body, row.Edited = "", true
	} else if e := r.edited(row.Seq); e != nil {
		row.Body, row.Edited = m.op.in.words.at(e.body), true
	} else if m.isNotice() {
		row.Body = "(notice)"
	}
	return row
}

func (sp *spec) namesExpected(s *state, st *step) (names []string, more bool) {
	for k := st.from; k < st.to; k++ {
		if acct := s.names[k]; acct != nobody && sp.sees(s, st, acct, true) {
			if uint64(len(names)) == st.Limit {
				return names, true
			}
			names = append(names, sp.signups[acct].userName())
		}
	}
	return names, false
}

func rowsText(rows []Row) string {
	var b strings.Builder
	b.WriteByte('[')
	for i, r := range rows {
		if i > 0 {
			b.WriteByte(' ')
		}
		if i == shown {
			b.WriteString("…")
			break
		}
		fmt.Fprintf(&b, "%d:%d:%s", r.Seq, r.From, cut(r.Body, 16))
		if r.Edited {
			b.WriteString("(edited)")
		}
		if r.Both {
			fmt.Fprintf(&b, "(also in thread %d)", r.Root)
		} else if r.Root != 0 {
			fmt.Fprintf(&b, "(in thread %d)", r.Root)
		}
	}
	return b.String() + "]"
}

func firstText(first uint64) string {
	if first <= 1 {
		return ""
	}
	return fmt.Sprintf(", first %d", first)
}

func namesText(names []string, more bool) string {
	if more {
		return some(names) + " and more"
	}
	return some(names)
}

// some is a list of which a long one shows only the beginning.
func some[T any](list []T) string {
	if len(list) <= shown {
		return fmt.Sprint(list)
	}
	return strings.TrimSuffix(fmt.Sprint(list[:shown]), "]") + fmt.Sprintf(" … (%d)]", len(list))
}
