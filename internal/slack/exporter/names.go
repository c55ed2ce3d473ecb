package exporter

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
	"parley/internal/text/safename"
	"parley/internal/text/slackid"
	"parley/realnet/slack"
)

// nameTable assigns the export's Slack IDs, folder names and user names.
type nameTable struct {
	source  *Source
	cluster slackid.Cluster

	referenced map[chat.UID]bool // accounts that users.json must list
	folders    map[chat.ConversationID]string

	// These maps resolve mentions. The first three map chat.Key(name) to an ID, and nameByID is their inverse.
	userIDs, roomIDs, userGroupIDs, nameByID map[string]string
}

func newNameTable(from *Source) *nameTable {
	n := &nameTable{source: from, cluster: slackid.Of(from.Cluster), referenced: map[chat.UID]bool{},
		folders: map[chat.ConversationID]string{}, userIDs: map[string]string{}, roomIDs: map[string]string{},
		nameByID: map[string]string{}}
	for _, uid := range from.ExistingAccounts {
		id := n.user(uid)
		name := from.Account(uid).Name
		n.userIDs[chat.Key(name)] = id
		n.nameByID[id] = name
	}
	for i := range from.Conversations {
		if c := &from.Conversations[i]; c.Type.isRoom() && !c.Archived {
			id := n.conversation(c)
			name := strings.TrimPrefix(c.Name, "#")
			n.roomIDs[chat.Key(name)] = id
			n.nameByID[id] = name
		}
	}
	n.userGroupIDs = map[string]string{}
	for _, g := range from.UserGroups {
		n.userGroupIDs[chat.Key(g.Name)] = n.userGroup(g.ID)
		n.nameByID[n.userGroup(g.ID)] = g.Name
	}
	n.chooseFolders()
	return n
}

func (n *nameTable) userGroup(id chat.UserGroupID) string { return n.cluster.ID('S', uint64(id)) }

// user returns an account's Slack ID and marks the account for inclusion in users.json.
func (n *nameTable) user(uid chat.UID) string {
	n.referenced[uid] = true
	return n.cluster.ID('U', uint64(uid))
}

func (n *nameTable) users(uids []chat.UID) []string {
	ids := make([]string, len(uids))
	for i, uid := range uids {
		ids[i] = n.user(uid)
	}
	return ids
}

func (n *nameTable) conversation(c *Conversation) string {
	return n.cluster.ID("CGGD"[c.Type], uint64(c.ID))
}

func (n *nameTable) account(uid chat.UID) Account {
	if uid == 0 {
		return Account{Name: "system", Kind: System}
	}
	return n.source.Account(uid)
}

// mrkdwn converts text to Slack's markup, and reports whether converting it back reproduces the original.
func (n *nameTable) mrkdwn(text string, by Kind) (_ string, exact bool) {
	converted := slack.IDs{
		User:    func(name string) string { return n.userIDs[chat.Key(name)] },
		Channel: func(name string) string { return n.roomIDs[chat.Key(name)] },
		Group:   func(name string) string { return n.userGroupIDs[chat.Key(name)] },
	}.Mrkdwn(text)
	nameOf := func(id string) string { return n.nameByID[id] }
	back := slack.Content{Body: slack.String(converted)}.Text(slack.Names{User: nameOf, Channel: nameOf, Group: nameOf},
		by.isBotOrWebhook())
	return converted, back == text
}

func (k Kind) isBotOrWebhook() bool { return k == Bot || k == Label }

// maxFolderBytes limits a folder name, leaving room for a numeric suffix.
const maxFolderBytes = 200

// chooseFolders assigns a folder to each conversation. Readers find a room's folder by its name, so names must be
// unique even on file systems that ignore case and Unicode normalisation. Active rooms have priority over archived
// ones.
func (n *nameTable) chooseFolders() {
	taken := nameSet{}
	for _, turn := range []func(*Conversation) bool{
		func(c *Conversation) bool { return c.Type == Direct },
		func(c *Conversation) bool { return c.Type.isRoom() && !c.Archived },
		func(c *Conversation) bool { return n.folders[c.ID] == "" },
	} {
		for i := range n.source.Conversations {
			if c := &n.source.Conversations[i]; turn(c) {
				n.folders[c.ID] = taken.choose(n.wantedFolder(c))
			}
		}
	}
}

func (n *nameTable) wantedFolder(c *Conversation) string {
	name := strings.TrimPrefix(c.Name, "#")
	switch c.Type {
	case Direct:
		return n.conversation(c)
	case Group:
		var members []string
		for _, uid := range c.Members {
			members = append(members, n.account(uid).Name)
		}
		name = "mpdm-" + strings.Join(members, "--") + "-1"
	}
	name = norm.NFC.String(strings.ToLower(name))
	name = safename.Sanitize(strings.ToValidUTF8(name[:min(len(name), maxFolderBytes)], ""))
	// Avoid a name that could collide with a list file such as users.json.
	if stem, is := strings.CutSuffix(foldName(name), ".json"); is {
		return stem + "-json"
	}
	return name
}

// nameSet maps each folded name in use to the last numeric suffix tried for it.
type nameSet map[string]int

// choose reserves and returns name or, if it is taken, the first free one of name-2, name-3 and so on.
func (taken nameSet) choose(name string) string {
	free := name
	key := foldName(name)
	for taken[foldName(free)] > 0 {
		taken[key]++
		free = name + "-" + strconv.Itoa(taken[key])
	}
	taken[foldName(free)] = 1
	return free
}

// foldName returns a key that is equal for names that any common file system treats as the same. Windows compares names
// in upper case, and macOS uses Unicode case folding.
func foldName(name string) string {
	return norm.NFC.String(cases.Fold().String(strings.ToUpper(norm.NFD.String(name))))
}

// userRecords returns the records of all referenced accounts. Existing accounts keep their names, and a deleted account
// with the same name gets a suffix, as in ada-2.
func (n *nameTable) userRecords() (list []userRecord) {
	living := func(uid chat.UID) int {
		if n.nameByID[n.user(uid)] != "" {
			return 0
		}
		return 1
	}
	taken := nameSet{}
	for _, uid := range slices.SortedFunc(maps.Keys(n.referenced), func(a, b chat.UID) int {
		return cmp.Or(living(a)-living(b), cmp.Compare(a, b))
	}) {
		a := n.account(uid)
		list = append(list, newUserRecord(n.user(uid), n.cluster.ID('T', 0), taken.choose(strings.ToLower(a.Name)), a))
	}
	return list
}
