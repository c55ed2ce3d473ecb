package chat

import (
	"slices"
	"strconv"
	"strings"
)

// ImportSite is what an importer must know of a cluster to make its plan.
type ImportSite struct {
	// What earlier imports have brought, or begun.
	Accounts      []ImportedAccount
	Conversations []ImportedConversation

	// What is taken.
	Living       []Account
	RoomNames    []string // of the rooms that are not archived, with the old ones that lead there
	Pairs        [][2]UID // that have a direct conversation; each is sorted
	Groups       [][]UID  // that are not archived; each is sorted
	EmptyGeneral bool     // #general has no message, so an imported one can take its place

	Level      uint8 // the feature level in force
	OpenAuth   bool
	MaxBody    int
	MaxFile    int64
	MaxMembers int64

	// What an importer needs to continue conversations. A server of 0.3 tells none of it.
	States  []ImportedState // one for each of Conversations
	Notes   []NoteImport
	Deleted []string // the sources of imported rooms that were deleted at level Upkeep

	UserGroups []UserGroup // only their ids, and their names, which are taken too
	Emoji      []string    // the names of the custom ones, in order
}

// ImportedAccount is the account that a source stands for, as it is now.
type ImportedAccount struct {
	Source    string
	UID       UID
	Name      string
	Role      ImportRole
	Existing  bool // the import has not made it
	Unclaimed bool // as in Account

	Erased     bool
	MayRematch bool   // see RematchImport
	Former     UID    // the account that an import had made before a RematchImport …
	FormerName string // … and its name
}

// ImportedConversation says how far the import of a conversation is.
type ImportedConversation struct {
	Source   string
	ID       ConversationID
	Name     string // of the room or group, as it is now; empty: it is a direct conversation
	Done     bool
	Messages uint64 // that were imported
	Mark     string // of the last of them
	Public   bool   // it is a public room, or was begun as one
}

// ImportedState is an imported conversation as it is now.
type ImportedState struct {
	Total    uint64 // imported messages, with the late ones …
	Expired  uint64 // … and how many of them retention has erased
	Newest   int64  // the latest date among the messages that updates have brought
	Used     bool   // it has messages or notices that are not imported
	Pair     [2]UID // as in BeginImport
	Topic    string
	Archived bool
	Members  []ImportedMember
}

// ImportedMember is a member of an imported room.
type ImportedMember struct {
	UID   UID
	Owner bool
	Added bool // it has joined here, or was invited here
}

// ImportSite describes the cluster.
func (s *State) ImportSite() ImportSite {
	general := s.room(Where{Name: General})
	site := ImportSite{
		Living: s.Accounts("", len(s.byKey)), EmptyGeneral: general != nil && general.thread.last == 0,
		Level: s.Level(), OpenAuth: s.settings.OpenAuth, MaxBody: s.settings.MaxBody, MaxFile: s.settings.LargestFile(),
		MaxMembers: s.limit(limitMembers),
	}
	for _, known := range s.imports.accounts {
		a := s.byUID(known.uid)
		former := &account{}
		if made := s.byUID(UID(known.entry)); made != nil && made != a {
			former = made
		}
		site.Accounts = append(site.Accounts,
			ImportedAccount{known.source, a.uid, a.name, a.importRole(), known.entry != uint64(a.uid), s.isUnclaimed(a),
				s.IsErased(a.uid), s.mayRematch(known), former.uid, former.name})
	}
	for _, n := range s.imports.notes {
		if source, deleted := strings.CutPrefix(n.Key, deletedRoomNote); deleted {
			site.Deleted = append(site.Deleted, source)
		} else {
			site.Notes = append(site.Notes, n.NoteImport)
		}
	}
	for _, c := range s.imports.conversations {
		r := s.roomByID(c.id) // nil if it has become a direct conversation
		site.Conversations = append(site.Conversations,
			ImportedConversation{c.source, c.id, s.RoomName(c.id), c.done, c.messages, c.mark, r != nil && !r.private})
		site.States = append(site.States, s.importedState(c))
	}
	for _, r := range s.rooms.live {
		if r.isGroup() {
			site.Groups = append(site.Groups, r.memberUIDs())
		} else {
			site.RoomNames = append(append(site.RoomNames, r.name), s.OldNames(r.thread.id)...)
		}
	}
	for _, c := range s.conversations {
		site.Pairs = append(site.Pairs, c.uids())
	}
	for _, g := range s.userGroups {
		site.UserGroups = append(site.UserGroups, UserGroup{ID: g.id, Name: g.name})
	}
	for _, f := range s.files.emoji.byName {
		site.Emoji = append(site.Emoji, f.Name)
	}
	return site
}

func (s *State) importedState(c *imported) ImportedState {
	t := s.threadOf(c.id)
	state := ImportedState{Total: c.total(), Expired: c.countThrough(t.erasedPart().through), Newest: c.newest,
		Used: t.last > c.total(), Pair: c.pair}
	if r := s.roomByID(c.id); r != nil {
		state.Topic = r.topic
		state.Archived = r.archived
		for _, m := range r.members {
			state.Members = append(state.Members, ImportedMember{m.account.uid, m.owner, m.by != 0})
		}
	}
	return state
}

// ImportedNames gives the names of the living accounts and the public rooms that were imported under some ids.
func (s *State) ImportedNames(ids map[string]bool) map[string]string {
	names := map[string]string{}
	for _, known := range s.imports.accounts {
		if a := s.byUID(known.uid); a.ended == 0 {
			addBySourceID(names, ids, known.source, a.name)
		}
	}
	for _, c := range s.imports.conversations {
		if r := s.roomByID(c.id); r != nil && !r.private && !r.archived {
			addBySourceID(names, ids, c.source, r.name)
		}
	}
	return names
}

// ImportedNumbers gives the UID, ConversationID or UserGroupID under which each of these ids was
// imported. It checks no rights.
func (s *State) ImportedNumbers(ids map[string]bool) map[string]uint64 {
	numbers := map[string]uint64{}
	for _, a := range s.imports.accounts {
		addBySourceID(numbers, ids, a.source, uint64(a.uid))
	}
	for _, c := range s.imports.conversations {
		if r := s.roomByID(c.id); r == nil || !r.isDeleted() {
			addBySourceID(numbers, ids, c.source, uint64(c.id))
		}
	}
	for _, n := range s.imports.notes {
		if source, isGroup := strings.CutPrefix(n.Key, UserGroupNote); isGroup {
			id, _ := strconv.ParseUint(n.Note, 10, 63) // anything else names no group
			addBySourceID(numbers, ids, source, id)
		}
	}
	return numbers
}

// addBySourceID keeps v under the id in a source such as "workspace/id", if that id is wanted. The first
// import of an id counts.
func addBySourceID[T any](found map[string]T, wanted map[string]bool, source string, v T) {
	_, id, _ := strings.Cut(source, "/")
	id, _, _ = strings.Cut(id, "/")
	if _, has := found[id]; wanted[id] && !has {
		found[id] = v
	}
}

func (r *room) memberUIDs() (list []UID) {
	for _, m := range r.members {
		list = append(list, m.account.uid)
	}
	return list
}

func (a *account) importRole() ImportRole {
	switch {
	case a.isLabel():
		return AsLabel
	case a.ended != 0:
		return AsDeleted
	case a.program:
		return AsBot
	case a.isGuest():
		return AsGuest
	}
	return AsMember
}

// ValidName says whether an account may be called so.
func ValidName(name string) bool { return validName(name) }

// ValidRoomName says whether a room may be called so, with its '#'.
func ValidRoomName(name string) bool { return validRoomName(name, NewestLevel) }

// CleanLine makes a text fit for a profile: one line of at most so many characters, which hides nothing.
func CleanLine(text string, most int) string {
	runes := []rune(strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " "))
	runes = slices.DeleteFunc(runes, hidden.has)
	line := strings.TrimLeftFunc(string(runes), func(r rune) bool { return !visible(r) })
	if runes = []rune(line); len(runes) > most {
		line = string(runes[:most])
	}
	return strings.TrimRight(line, " ")
}
