package chat

import (
	"fmt"

	"parley/core/row"
)

// A program is an account that is marked as one, for ever. There are two kinds:
//
//   - A bot lives as any account does, and logs in with its token (bot.go).
//   - A label only stands over messages. It never lives, so it takes no name and nobody can write to it. Each hook has
//     one (hook.go), and so have the integrations of an import.
//
// Both can post with a token alone (post.go). As with an invite, only the hash of a token enters a machine.

// BadToken means that the hash of a new bot or webhook token is zero or already in use.
// Rejected: retry with a new random token.
const BadToken Code = "E_BAD_TOKEN"

// program is what such an account has beside its row.
type program struct {
	account *account
	hash    InviteHash // of its token; zero: it has none

	// maker answers for the token: it has made the hook, taken it over, or got the bot's token. For a token that an
	// operator got, it is the bot itself. 0: it is not known.
	maker UID

	// These are for a hook.
	room ConversationID
	date int64

	lastDate  int64  // of its last post
	posts     []post // the last KeptPosts, in order
	forgotten uint64 // position of the newest post that is not among them
}

// programs are all that ever were.
type programs struct {
	all    []*program              // by uid
	byHash map[InviteHash]*program // looked up only
}

func compareProgram(p *program, uid UID) int { return compareUID(p.account, uid) }

func (s *State) program(uid UID) *program { return lookup(s.programs.all, uid, compareProgram) }

// IsProgram says whether an account is a bot or a label.
func (s *State) IsProgram(uid UID) bool { return s.program(uid) != nil }

// HasToken says whether an account is a bot or a webhook whose token is not revoked.
func (s *State) HasToken(uid UID) bool { return s.IsProgram(uid) && s.program(uid).hasToken() }

// neverLived says that the account was made only to stand over messages: it is a label, or somebody who
// had left before an import.
func (a *account) neverLived() bool { return a.ended == uint64(a.uid) }

func (a *account) isLabel() bool { return a.program && a.neverLived() }

// addAuthor makes an account that never lives.
func (s *State) addAuthor(at Stamp, name string) *account {
	a := &account{uid: UID(at.Index), name: name, key: fold(name), ended: at.Index}
	s.accounts = append(s.accounts, a)
	s.touch(a)
	return a
}

// markProgram marks the newest account.
func (s *State) markProgram(a *account) *program {
	p := &program{account: a}
	s.addProgram(p)
	s.touchProgram(p)
	return p
}

func (s *State) addProgram(p *program) {
	if s.programs.byHash == nil {
		s.programs.byHash = map[InviteHash]*program{}
	}
	p.account.program = true
	s.programs.all = append(s.programs.all, p)
	if p.hasToken() {
		s.programs.byHash[p.hash] = p
	}
}

func (p *program) hasToken() bool { return p.hash != InviteHash{} }

// isHeldBy says that the program has a token, and that another account answers for it.
func (p *program) isHeldBy(a *account) bool {
	return p.hasToken() && p.maker == a.uid && p.account != a
}

func (s *State) setMaker(p *program, maker UID) {
	p.maker = maker
	s.touchProgram(p)
}

func (s *State) isFreeToken(hash InviteHash) bool {
	return hash != InviteHash{} && s.programs.byHash[hash] == nil
}

// setToken gives a program another token, or with a zero hash none.
func (s *State) setToken(p *program, hash InviteHash) {
	delete(s.programs.byHash, p.hash)
	p.hash = hash
	if p.hasToken() {
		s.programs.byHash[hash] = p
	}
	s.touchProgram(p)
}

// endProgram takes the token of an account for good, if it is a program.
func (s *State) endProgram(a *account) {
	if p := s.program(a.uid); p != nil {
		s.setToken(p, InviteHash{})
		s.forgetPosts(p, len(p.posts))
		s.botOptions.rows.removeAll(s, a)
	}
}

var programTable = &row.Table{Name: "program", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedProgram))}

var programState = &table{
	Table: programTable, check: checkedElsewhere, // when they are loaded
	forget:  func(s *State, d deletion) { s.endProgram(d.account) },
	loadRow: (*State).loadProgram, salvage: (*mender).programs,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.program(UID(key[0])).row(), true },
	rows: func(s *State, each func(row.Row)) {
		for _, p := range s.programs.all {
			each(p.row())
		}
	},
}

func (s *State) touchProgram(p *program) { s.touchRow(programTable, rowKey{uint64(p.account.uid)}) }

// storedProgram is a program with the uid that stands for its account in a row.
type storedProgram struct {
	uid UID
	program
}

func (p *storedProgram) columns(c *columns) {
	numberColumn(c, "account", &p.uid)
	numberColumn(c, "room", &p.room)
	numberColumn(c, "maker", &p.maker)
	numberColumn(c, "date", &p.date)
	numberColumn(c, "last_date", &p.lastDate)
	numberColumn(c, "forgotten", &p.forgotten)
	c.array("hash", p.hash[:])
}

func (p *program) row() row.Row { return rowOf(programTable, &storedProgram{p.account.uid, *p}) }

func (s *State) loadProgram(v []row.Value) error {
	var stored storedProgram
	hashFits := readRow(v, &stored)
	p := &stored.program
	p.account = s.byUID(stored.uid)
	if p.account == nil || !hashFits || (p.hasToken() && !s.mayHaveToken(p)) {
		return fmt.Errorf("no account %d, or it cannot have this token", stored.uid)
	}
	s.addProgram(p)
	return nil
}

func (s *State) mayHaveToken(p *program) bool {
	if p.room == 0 {
		return s.isFreeToken(p.hash) && p.account.hash == TokenCredential(p.hash)
	}
	return s.isFreeToken(p.hash) && p.account.neverLived() && s.room(Where{ID: p.room}) != nil &&
		s.byUID(p.maker) != nil
}

// programs keeps the mark of a program whose token cannot stand.
func (m *mender) programs(rows []row.Row) {
	salvagedAtTeams(func(s *State, v []row.Value) error {
		if s.loadProgram(v) == nil {
			return nil
		}
		var stored storedProgram
		readRow(v, &stored)
		stored.hash = InviteHash{}
		return s.loadProgram(rowOf(programTable, &stored).Values)
	})(m, rows)
}
