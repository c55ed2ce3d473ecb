package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// An import copies accounts and conversations from another chat system. Only operators can submit
// its commands. docs/internals/rules/imports.md specifies the rules.
//
// An import can take a million entries. It has to run alongside live traffic and survive crashes of the importer and
// the servers, without duplicating messages or exposing a half-imported conversation.
//
// Each account and conversation is identified by its ID in the export, called its source. The state records the
// sources, so repeating a command returns the existing object. A conversation is built as a hidden room with one entry
// per message (import_message.go). Nobody else can write to that room, so the importer knows each message's number in
// advance. Apply accepts only the next number and ignores numbers that it has already imported, which makes retries
// safe and preserves the order. One final entry turns the hidden room into a room, group or direct conversation
// (import_finish.go).
//
// All progress is part of the replicated state, so an interrupted importer can resume without any state of its own.

// BadImport means that an import step has inconsistent fields. Only the importer receives this error.
// Rejected: report it as a bug, with the output of `parleyd import`.
const BadImport Code = "E_BAD_IMPORT"

// maxSourceIDBytes is the maximum size in bytes of an account, conversation or message ID from the exporting system.
const maxSourceIDBytes = 200

// Imports is the replicated state of all imports.
type Imports struct {
	s *State

	accounts      []importedAccount // by log index
	conversations []*imported       // by ID

	// accountBySource maps an ID in the exporting system to its account. This map and the next are never iterated, so
	// map order cannot affect determinism.
	accountBySource      map[string]UID
	conversationBySource map[string]*imported

	notes []*importNote // by log index
	// noteByKey indexes the importer's notes. It is never iterated, so map order cannot affect determinism.
	noteByKey map[string]*importNote
	update    importUpdateProgress

	restoredRooms []*RestoredRoom // by ID
}

// Imports returns the state of imports.
func (s *State) Imports() *Imports { return &s.imports }

// imported is a conversation whose import has started, and may have finished.
type imported struct {
	id            ConversationID
	sourceID      string
	directMembers [2]UID // sorted members of a direct conversation; otherwise zero
	done          bool
	// messages counts the messages that were imported before the conversation became visible. For a room that was
	// restored from a backup, it is taken over from the original room's import.
	messages uint64
	// lastSourceMessageID is the ID, in the export, of the last message of the initial import. Messages from later
	// updates do not change it.
	lastSourceMessageID string
	// openThreads holds the threads whose replies are still being imported, sorted by the root message's sequence number.
	openThreads []*openThread
	importUpdates
}

func compareImported(c *imported, id ConversationID) int { return cmp.Compare(c.id, id) }

func (im *Imports) find(id ConversationID) *imported {
	return lookup(im.conversations, id, compareImported)
}

func validSourceID(source string) bool {
	return source != "" && len(source) <= maxSourceIDBytes && validText(source)
}

// RecordImport only records the start of an import in the audit log.
type RecordImport struct{ Accounts, Conversations uint64 }

func (RecordImport) info() Info {
	return Info{Kind: 128, Name: "import", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c RecordImport) fields(v *codec.Visitor) Command {
	v.Number(&c.Accounts, &c.Conversations)
	return c
}

func (RecordImport) apply(*State, execution) {}

func (c RecordImport) audit(*Outcome) string {
	return fmt.Sprintf("began an import of %s and %s",
		formatCount(int64(c.Accounts), "account"), formatCount(int64(c.Conversations), "conversation"))
}

// BeginImport creates the hidden room into which a conversation is imported, unless that conversation (Source) already
// has one. Result.Conversation is the room's ID. DeleteRoom abandons the import.
type BeginImport struct {
	Source  string
	Name    string // shown to administrators until the import finishes; need not be unique
	Private bool   // a private room can never become public, which search indexes rely on
	Pair    [2]UID // the members and only authors of a direct conversation; otherwise zero
}

func (BeginImport) info() Info {
	return Info{Kind: 130, Name: "beginimport", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c BeginImport) fields(v *codec.Visitor) Command {
	v.Text(&c.Source, &c.Name)
	v.Flag(&c.Private)
	v.Number(&c.Pair[0], &c.Pair[1])
	return c
}

func (c BeginImport) apply(s *State, x execution) {
	direct := c.Pair != [2]UID{}
	switch known := s.imports.conversationBySource[c.Source]; {
	case known != nil:
		x.out.Result.Conversation = known.id
	case !validSourceID(c.Source):
		x.out.Result.Code = BadImport
	case !validRoomName(c.Name, levelLongRoomNames):
		x.out.Result.Code = BadName
	case direct && !s.canBeMembers(c.Pair[:]...):
		x.out.Result.Code = NoSuchUser
	default:
		name := strings.Clone(c.Name)
		r := &room{thread: conversation{id: ConversationID(x.at.Index)}, name: name, key: chars.Fold(name),
			private: c.Private || direct, archived: true}
		s.rooms.add(r)
		s.rooms.touch(r)
		s.imports.add(&imported{id: r.thread.id, sourceID: strings.Clone(c.Source),
			directMembers: pairOf(c.Pair[0], c.Pair[1])})
		s.imports.touch(r.thread.id)
		x.out.Result.Conversation = r.thread.id
	}
}

// canBeMembers reports whether all of these accounts can be current or former members of a conversation. Each must
// exist, and must not be the placeholder author of a webhook or integration.
func (s *State) canBeMembers(uids ...UID) bool {
	return !slices.ContainsFunc(uids, func(uid UID) bool { return s.byUID(uid) == nil || s.byUID(uid).isIntegrationPlaceholder() })
}

func (im *Imports) add(c *imported) {
	if im.conversationBySource == nil {
		im.conversationBySource = map[string]*imported{}
	}
	im.conversations = append(im.conversations, c)
	im.conversationBySource[c.sourceID] = c
	if !c.done {
		im.s.rooms.byID(c.id).importing = true
	}
}

// forget removes the import record of a deleted room, so that it can be imported again.
func (im *Imports) forget(r *room) {
	if c := im.find(r.thread.id); c != nil {
		im.finishImport(r, c)
		if _, has := c.updatesRow(); has {
			im.s.touchRow(importUpdatesTable, rowKey{uint64(c.id)})
		}
		im.conversations = without(im.conversations, c.id, compareImported)
		delete(im.conversationBySource, c.sourceID)
	}
}

func (im *Imports) finishImport(r *room, c *imported) {
	im.invalidateUpdate(c.id, 0)
	im.dropOpenThreads(c)
	r.importing = false
	c.done = true
	im.touch(c.id)
}

func (im *Imports) dropOpenThreads(c *imported) {
	for _, t := range c.openThreads {
		im.touchOpenThread(t)
	}
	c.openThreads = nil
}

var importedTable = &row.Table{
	Name: "imported_conversation", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(imported)),
}

var importedState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: importedTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.imports.load(v) }, salvage: (*mender).salvageImports,
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.imports.conversations {
			each(c.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if c := s.imports.find(ConversationID(key[0])); c != nil {
			return c.row(), true
		}
		return row.Row{}, false
	},
	restore: restoresAsInBackup,
}

func (im *Imports) touch(id ConversationID) { im.s.touchRow(importedTable, rowKey{uint64(id)}) }

func (im *imported) columns(c *columnVisitor) {
	c.number("conversation", &im.id)
	c.flag("done", &im.done)
	c.number("messages", &im.messages)
	c.number("low", &im.directMembers[0])
	c.number("high", &im.directMembers[1])
	c.text("source", &im.sourceID)
	c.text("mark", &im.lastSourceMessageID)
}

func (c *imported) row() row.Row { return rowOf(importedTable, c) }

func (im *Imports) load(v []row.Value) error {
	c := new(imported)
	readRow(v, c)
	r := im.s.rooms.byID(c.id)
	isClosedRoom := r != nil && r.archived && len(r.members) == 0
	validPair := c.directMembers == [2]UID{} || im.s.canBeMembers(c.directMembers[:]...)
	hidden := isClosedRoom && r.thread.last == c.messages && validPair
	if im.s.threadOf(c.id) == nil || (!c.done && !hidden) || im.conversationBySource[c.sourceID] != nil {
		return fmt.Errorf("no conversation %d with %d imported messages, or its source %q has another",
			c.id, c.messages, c.sourceID)
	}
	im.add(c)
	return nil
}

// salvageImports recovers the records of finished imports from a corrupt store. Unfinished imports are abandoned, because
// their threads may have lost replies. Their rooms remain archived.
func (m *mender) salvageImports(rows []row.Row) {
	m.loadValidRows(Teams, m.s.imports.load, rowsWhere(rows, func(c imported) bool { return c.done }))
}

// ImportAccount creates an account without a password for a user of another chat system, unless that user's ID (Source)
// is already mapped to an account. Result.UID is the account. The user claims it with a reset link.
type ImportAccount struct {
	Source      string
	Name        string
	Role        ImportRole
	DisplayName string
	Title       string
	Existing    UID // if non-zero, the existing account to use instead of creating one; its name must be Name
}

// ImportRole is the kind of an imported account.
type ImportRole uint8

// The kinds of imported account. The last two only appear as message authors and can never sign in, so their names need
// not be available.
const (
	AsMember ImportRole = iota + 1
	AsGuest
	AsBot     // a bot that has no token yet
	AsDeleted // a user who has left
	AsLabel   // an integration that had no account
)

// IsRealAccount reports whether an imported account of this kind is a real account that reserves its name, as opposed to a
// placeholder for a message author.
func (r ImportRole) IsRealAccount() bool { return r < AsDeleted }

// importedAccount maps a user's ID in the exporting system (the source) to an account. Several sources may map to the
// same account.
type importedAccount struct {
	logIndex uint64
	uid      UID
	sourceID string
}

func (ImportAccount) info() Info {
	return Info{Kind: 129, Name: "importaccount", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c ImportAccount) fields(v *codec.Visitor) Command {
	v.Text(&c.Source, &c.Name)
	v.Byte(&c.Role)
	v.Text(&c.DisplayName, &c.Title)
	v.Number(&c.Existing)
	return c
}

func (c ImportAccount) apply(s *State, x execution) {
	if x.out.Result.UID = s.imports.accountBySource[c.Source]; x.out.Result.UID != 0 {
		return
	}
	p := profile{displayName: strings.Clone(c.DisplayName), title: strings.Clone(c.Title), guest: c.Role == AsGuest}
	if x.out.Result = s.imports.refuseAccount(x.at, c, p); x.out.Result.Code != OK {
		return
	}
	x.out.Result.UID = c.Existing
	if c.Existing == 0 {
		x.out.Result.UID = s.imports.createAccount(x.at, strings.Clone(c.Name), c.Role, p).uid
	} else {
		x.out.Name = s.byUID(c.Existing).name
	}
	s.imports.addAccount(importedAccount{x.at.Index, x.out.Result.UID, strings.Clone(c.Source)})
	s.touchRow(importedAccountTable, rowKey{x.at.Index})
}

// audit describes the mapping of an imported user's history to an existing account.
func (c ImportAccount) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return fmt.Sprintf("gave %s the history of %s in an import", out.Name, chars.Quote(c.Source))
}

func (im *Imports) refuseAccount(at Stamp, c ImportAccount, p profile) Result {
	switch bearer := im.s.recipient(c.Name); {
	case !validSourceID(c.Source):
		return Result{Code: BadImport}
	case c.Existing != 0 && (bearer == nil || bearer.uid != c.Existing):
		return Result{Code: NoSuchUser}
	case c.Existing != 0:
		return Result{}
	case c.Role < AsMember || c.Role > AsLabel:
		return Result{Code: BadImport}
	case !validName(c.Name):
		return Result{Code: BadName}
	case c.Role.IsRealAccount():
		return cmp.Or(im.s.nameReuse.refuseImportedName(at.Level, c.Name), p.refusal())
	}
	return p.refusal()
}

func (im *Imports) createAccount(at Stamp, name string, role ImportRole, p profile) (a *account) {
	s := im.s
	if role.IsRealAccount() {
		a = s.newAccount(at, name, "")
		s.putProfile(a, p)
	} else {
		a = s.bots.addPlaceholderAuthor(at, name)
	}
	switch role {
	case AsMember:
		s.rooms.joinDefaultRooms(a)
	case AsBot, AsLabel:
		s.bots.register(a)
	}
	return a
}

func (im *Imports) addAccount(a importedAccount) {
	if im.accountBySource == nil {
		im.accountBySource = map[string]UID{}
	}
	im.accounts = append(im.accounts, a)
	im.accountBySource[a.sourceID] = a.uid
}

var importedAccountTable = &row.Table{
	Name: "imported_account", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(importedAccount)),
}

func (a *importedAccount) columns(c *columnVisitor) {
	c.number("entry", &a.logIndex)
	c.number("account", &a.uid)
	c.text("source", &a.sourceID)
}

var importedAccountState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: importedAccountTable, check: checkedElsewhere,
	// The mapping must outlive a deleted account, or a second import would recreate it.
	forget:  outlivesAccounts,
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadAccount(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.imports.accounts {
			each(a.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		i, _ := slices.BinarySearchFunc(s.imports.accounts, key[0], func(a importedAccount, entry uint64) int {
			return cmp.Compare(a.logIndex, entry)
		})
		return s.imports.accounts[i].row(), true
	},
	restore: restoresAsInBackup,
}

func (a importedAccount) row() row.Row { return rowOf(importedAccountTable, &a) }

func (im *Imports) loadAccount(v []row.Value) error {
	var a importedAccount
	readRow(v, &a)
	if im.s.byUID(a.uid) == nil || im.accountBySource[a.sourceID] != 0 {
		return fmt.Errorf("no account %d, or its source %q has another", a.uid, a.sourceID)
	}
	im.addAccount(a)
	return nil
}

// HiddenRooms lists the public rooms that are still being imported. Their Audience is public, but nobody
// may read them yet.
func (im *Imports) HiddenRooms() (list []ConversationID) {
	for _, c := range im.conversations {
		if !c.done && !im.s.rooms.byID(c.id).private {
			list = append(list, c.id)
		}
	}
	return list
}
