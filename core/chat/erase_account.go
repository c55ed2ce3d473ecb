package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// An erased account's messages can be in any conversation, so reads hide them by author until a background pass has
// removed the text from their rows. The messages keep their sequence numbers, and the account keeps its name.

// EraseUser deletes an account if necessary, and erases its messages, reactions and files. Users erase their own
// account with DeleteAccount.
type EraseUser struct {
	Name string
	UID  UID // keeps a retry from erasing a newer account with this name; see Erasure.PreviewAccount
}

func (EraseUser) info() Info {
	return Info{Kind: 38, Name: "eraseuser", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c EraseUser) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Number(&c.UID)
	return c
}

func (c EraseUser) apply(s *State, x execution) {
	a := s.byUID(c.UID)
	switch {
	case a == nil || a.key != chars.Fold(c.Name):
		x.out.Result.Code = NoSuchUser
		return
	case a.uid == x.callerUID():
		x.out.Result.Code = Yourself
		return
	case a.ended == 0:
		s.admin.removeAccount(x.at, a, x.out)
	}
	x.out.Result.UID = a.uid
	if s.erasure.erasedAt(a.uid) == 0 {
		x.out.Name = a.name
		s.erasure.eraseAccount(x, a)
	}
}

func (EraseUser) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "erased the account " + out.Name
}

// ownerOf returns the account whose erasure also erases a message: its author, or the recipient of a system reminder.
// It returns 0 for all messages without an author below feature level 10, as older servers do, because the placeholder
// for a lost message also has no author.
func (er *Erasure) ownerOf(msg *Message) UID {
	if msg.Author != 0 || er.s.level < levelScheduling {
		return msg.Author
	}
	if c := er.s.byID[msg.Conversation]; c != nil && c.members[0] == c.members[1] {
		return c.members[0].uid
	}
	return 0
}

// erasedAccount is a deleted account whose messages are erased.
type erasedAccount struct {
	uid   UID
	index uint64 // log index of the erasure
}

func compareErasedAccount(e erasedAccount, uid UID) int { return cmp.Compare(e.uid, uid) }

// erasedAt returns the log index at which an account was erased, or 0.
func (er *Erasure) erasedAt(uid UID) uint64 {
	if i, found := slices.BinarySearchFunc(er.accounts, uid, compareErasedAccount); found {
		return er.accounts[i].index
	}
	return 0
}

func (er *Erasure) eraseAccount(x execution, a *account) {
	s := er.s
	at := x.at
	er.accounts = insert(er.accounts, erasedAccount{a.uid, at.Index}, a.uid, compareErasedAccount)
	s.touchRow(erasedAccountTable, rowKey{uint64(a.uid)})
	s.notifications.dropAllAlerts(func(alert *Alert) bool { return alert.Author == a.uid })
	s.reports.eraseAccount(x, a)
	s.bots.revokePermanently(a)
	s.imports.pruneOpenThreads()
	er.startBlankingPass(at)
	x.out.ErasedChanged = true
}

// WithErasedAuthors adds an empty revision for each message whose author has been erased, which hides its text. The
// result is sorted by message, like that of RevisionsOf.
func (er *Erasure) WithErasedAuthors(messages []row.Row, revisions []Revision) []Revision {
	if len(er.accounts) == 0 {
		return revisions
	}
	var list []Revision
	for _, r := range messages {
		if msg, err := MessageOf(r); err == nil && er.IsErased(er.ownerOf(&msg)) {
			at := er.erasedAt(er.ownerOf(&msg))
			list = append(list, Revision{Index: at, Message: msg.Index, Conversation: msg.Conversation,
				Seq: msg.Seq, AuthorErased: true})
		}
	}
	list = append(list, revisions...)
	slices.SortStableFunc(list, compareRevisions)
	return slices.CompactFunc(list, func(a, b Revision) bool { return a.Message == b.Message })
}

// IsErased reports whether the messages of an account are erased.
func (er *Erasure) IsErased(uid UID) bool { return er.erasedAt(uid) != 0 }

// withoutErasedReactions returns reactions without those of erased accounts. It does not change its argument.
func (er *Erasure) withoutErasedReactions(reactions []reaction) (left []reaction) {
	if len(er.accounts) == 0 {
		return reactions
	}
	for _, r := range reactions {
		if r.reactors = slices.DeleteFunc(slices.Clone(r.reactors), er.IsErased); len(r.reactors) > 0 {
			left = append(left, r)
		}
	}
	return left
}

// withoutErasedActivity removes the reactions of erased accounts from a message, and all reactions and the pin if the
// message's owner is erased. A background pass does the same to the stored rows. Commands start from this value, so
// their results do not depend on how far that pass has progressed.
func (er *Erasure) withoutErasedActivity(a activity, owner UID) activity {
	a.reactions = er.withoutErasedReactions(a.reactions)
	if er.IsErased(owner) {
		a.reactions = nil
		a.pinnedBy = 0
	}
	return a
}

var erasedAccountTable = &row.Table{Name: "erased_account", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(erasedAccount))}

func (e *erasedAccount) columns(c *columnVisitor) {
	c.number("account", &e.uid)
	c.number("entry", &e.index)
}

var erasedAccountState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: erasedAccountTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.erasure.loadAccount(v) }, level: Teams,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return rowOf(erasedAccountTable, &erasedAccount{UID(key[0]), s.erasure.erasedAt(UID(key[0]))}), true
	},
	rows: func(s *State, each func(row.Row)) {
		for _, e := range s.erasure.accounts {
			each(rowOf(erasedAccountTable, &e))
		}
	},
	restore: restoresErasures,
}

func (er *Erasure) loadAccount(v []row.Value) error {
	var e erasedAccount
	readRow(v, &e)
	if a := er.s.byUID(e.uid); a == nil || a.ended == 0 || int64(e.index) <= 0 {
		return fmt.Errorf("no deleted account %d that entry %d can have erased", e.uid, e.index)
	}
	er.accounts = append(er.accounts, e)
	return nil
}
