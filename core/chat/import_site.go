package chat

import (
	"slices"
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
}

// ImportedAccount is the account that a source stands for, as it is now.
type ImportedAccount struct {
	Source    string
	UID       UID
	Name      string
	Role      ImportRole
	Existing  bool // the import has not made it
	Unclaimed bool // as in Account
}

// ImportedConversation says how far the import of a conversation is.
type ImportedConversation struct {
	Source   string
	ID       ConversationID
	Name     string // of the room or group, as it is now; empty: it is a direct conversation
	Done     bool
	Messages uint64 // that were imported
	Mark     string // of the last of them
	Public   bool   // it was begun as a public room, and cannot become a private one
}

// ImportSite describes the cluster.
func (s *State) ImportSite() ImportSite {
	general := s.room(Where{Name: General})
	site := ImportSite{
		Living: s.Accounts("", len(s.byKey)), EmptyGeneral: general != nil && general.thread.last == 0,
		Level: s.Level(), OpenAuth: s.settings.OpenAuth, MaxBody: s.settings.MaxBody, MaxFile: s.settings.LargestFile(), MaxMembers: s.limit(limitMembers),
	}
	for _, known := range s.imports.accounts {
		a := s.byUID(known.uid)
		site.Accounts = append(site.Accounts, ImportedAccount{known.source, a.uid, a.name, a.importRole(), known.entry != uint64(a.uid), s.isUnclaimed(a)})
	}
	for _, c := range s.imports.conversations {
		r := s.roomByID(c.id) // nil if it has become a direct conversation
		site.Conversations = append(site.Conversations, ImportedConversation{c.source, c.id, s.RoomName(c.id), c.done, c.messages, c.mark, r != nil && !r.private})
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
	return site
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
