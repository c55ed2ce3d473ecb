package chat

import (
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
)

// ImportSite describes a cluster to an importer, which uses it to plan an import.
type ImportSite struct {
	// These fields describe the results of earlier imports, including unfinished ones.
	Accounts      []ImportedAccount
	Conversations []ImportedConversation

	// These fields list the names and conversations that already exist.
	Living       []Account
	RoomNames    []string // current and former names of the rooms that are not archived
	Pairs        [][2]UID // sorted members of each direct conversation
	Groups       [][]UID  // sorted members of each group DM that is not archived
	EmptyGeneral bool     // #general has no messages, so an imported #general can replace it

	Level      uint8 // the feature level in effect
	OpenAuth   bool
	MaxBody    int
	MaxFile    int64
	MaxMembers int64

	// These fields are needed to update imported conversations, and servers of release 0.3 leave them empty. States
	// holds the current state of each element of Conversations, in the same order.
	States []ImportedState
	Notes  []NoteImport
	// Deleted lists the export IDs of the imported rooms that were deleted. They are recorded from feature level Upkeep
	// on.
	Deleted []string

	// UserGroups contains only the IDs and names of the user groups. Imported accounts cannot use these names.
	UserGroups []UserGroup
	Emoji      []string // sorted names of the custom emoji

	// HeldNames lists the case-folded names of deleted accounts that are still reserved, so that imported accounts
	// cannot use them. See ReleaseName.
	HeldNames []string
}

// ImportedAccount is the current state of the account to which a user of the exporting system is mapped.
type ImportedAccount struct {
	Source   string
	UID      UID
	Name     string
	Role     ImportRole
	Existing bool // the import did not create the account
	// Unclaimed is true for a user account that has no password yet.
	Unclaimed bool

	Erased     bool
	MayRematch bool // RematchImport may still map this user to another account
	// Former is the account that the import created, if a RematchImport has since mapped the user to another one.
	Former     UID
	FormerName string // name of Former
}

// ImportedConversation is the progress of a conversation's import.
type ImportedConversation struct {
	Source   string
	ID       ConversationID
	Name     string // current name of the room or group DM; empty for a direct conversation
	Done     bool
	Messages uint64 // number of messages imported before the conversation became visible
	// Mark is the ID, in the export, of the last message of the initial import. Messages from later updates do not
	// change it.
	Mark   string
	Public bool // the room is public, or is being imported as public
}

// ImportedState is the current state of an imported conversation.
type ImportedState struct {
	Total   uint64 // number of imported messages, including those from updates
	Expired uint64 // how many of those messages the retention policy has erased
	Newest  int64  // latest date of the messages added by updates
	Used    bool   // the conversation has messages or notices that were not imported
	// Pair holds the two members of a direct conversation, and is zero otherwise.
	Pair     [2]UID
	Topic    string
	Archived bool
	Members  []ImportedMember

	SharedHistory bool // members of this private room can read messages from before they joined
}

// ImportedMember is a member of an imported room.
type ImportedMember struct {
	UID   UID
	Owner bool
	Added bool // the member joined or was invited in Parley, instead of being imported
}

// ImportSite returns the description of the cluster that an importer needs.
func (im *Imports) ImportSite() ImportSite {
	s := im.s
	general := s.rooms.find(Where{Name: General})
	site := ImportSite{
		Living: s.admin.Accounts("", len(s.byKey)), EmptyGeneral: general != nil && general.thread.last == 0,
		Level: s.Level(), OpenAuth: s.settings.OpenAuth, MaxBody: s.settings.MaxBody, MaxFile: s.settings.LargestFile(),
		MaxMembers: s.limit(limitMembers), HeldNames: s.nameReuse.namesReservedFromImports(),
	}
	for _, known := range im.accounts {
		a := s.byUID(known.uid)
		former := &account{}
		if made := s.byUID(UID(known.logIndex)); made != nil && made != a {
			former = made
		}
		site.Accounts = append(site.Accounts,
			ImportedAccount{known.sourceID, a.uid, a.name, a.importRole(), known.logIndex != uint64(a.uid), s.isUnclaimed(a),
				s.erasure.IsErased(a.uid), im.mayRemapAccount(known), former.uid, former.name})
	}
	for _, n := range im.notes {
		if source, deleted := strings.CutPrefix(n.Key, deletedRoomNote); deleted {
			site.Deleted = append(site.Deleted, source)
		} else {
			site.Notes = append(site.Notes, n.NoteImport)
		}
	}
	for _, c := range im.conversations {
		// The room is nil if the import turned it into a direct conversation.
		r := s.rooms.byID(c.id)
		site.Conversations = append(site.Conversations,
			ImportedConversation{c.sourceID, c.id, s.RoomName(c.id), c.done, c.messages, c.lastSourceMessageID, r != nil && !r.private})
		site.States = append(site.States, im.stateOf(c))
	}
	for r := range s.rooms.eachActive {
		if r.isGroupDM() {
			site.Groups = append(site.Groups, r.memberUIDs())
		} else {
			site.RoomNames = append(append(site.RoomNames, r.name), s.rooms.OldNames(r.thread.id)...)
		}
	}
	for _, c := range s.conversations {
		site.Pairs = append(site.Pairs, c.uids())
	}
	for g := range s.userGroups.each {
		site.UserGroups = append(site.UserGroups, UserGroup{ID: g.id, Name: g.name})
	}
	site.Emoji = s.files.emojiNames()
	return site
}

func (im *Imports) stateOf(c *imported) ImportedState {
	t := im.s.threadOf(c.id)
	state := ImportedState{Total: c.totalImported(), Expired: c.countImportedThrough(t.erasedPart().through), Newest: c.newestDate,
		Used: t.last > c.totalImported(), Pair: c.directMembers}
	if r := im.s.rooms.byID(c.id); r != nil {
		state.Topic = r.topic
		state.Archived = r.archived
		state.SharedHistory = r.sharesHistory
		for _, m := range r.members {
			state.Members = append(state.Members, ImportedMember{m.account.uid, m.owner, m.addedBy != 0})
		}
	}
	return state
}

// AccountNames maps export IDs to the names of the live accounts and public rooms that were imported under them.
func (im *Imports) AccountNames(ids map[string]bool) map[string]string {
	names := map[string]string{}
	for _, known := range im.accounts {
		if a := im.s.byUID(known.uid); a.ended == 0 {
			addBySourceID(names, ids, known.sourceID, a.name)
		}
	}
	for _, c := range im.conversations {
		if r := im.s.rooms.byID(c.id); r != nil && !r.private && !r.archived {
			addBySourceID(names, ids, c.sourceID, r.name)
		}
	}
	return names
}

// IDsBySource maps export IDs to the UID, ConversationID or UserGroupID that each was imported as. It does not
// check permissions.
func (im *Imports) IDsBySource(ids map[string]bool) map[string]uint64 {
	numbers := map[string]uint64{}
	for _, a := range im.accounts {
		addBySourceID(numbers, ids, a.sourceID, uint64(a.uid))
	}
	for _, c := range im.conversations {
		if r := im.s.rooms.byID(c.id); r == nil || !r.isDeleted() {
			addBySourceID(numbers, ids, c.sourceID, uint64(c.id))
		}
	}
	for _, n := range im.notes {
		if source, isGroup := strings.CutPrefix(n.Key, UserGroupNote); isGroup {
			id, _ := strconv.ParseUint(n.Note, 10, 63) // an invalid note matches no group
			addBySourceID(numbers, ids, source, id)
		}
	}
	return numbers
}

// addBySourceID stores v under the ID in a source such as "workspace/id", if that ID is wanted. The first import of an
// ID wins.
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
	case a.isIntegrationPlaceholder():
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

// ValidName reports whether name is a valid account name.
func ValidName(name string) bool { return validName(name) }

// ValidRoomName reports whether name, including its '#', is a valid room name.
func ValidRoomName(name string) bool { return validRoomName(name, NewestLevel) }

// SanitizeLine sanitises text for a profile. The result is one line of no more than most characters, without hidden
// characters.
func SanitizeLine(text string, most int) string {
	runes := []rune(strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " "))
	runes = slices.DeleteFunc(runes, chars.IsHidden)
	line := strings.TrimLeftFunc(string(runes), func(r rune) bool { return !chars.IsVisible(r) })
	if runes = []rune(line); len(runes) > most {
		line = string(runes[:most])
	}
	return strings.TrimRight(line, " ")
}
