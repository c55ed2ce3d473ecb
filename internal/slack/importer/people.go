package importer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/slack/exporter"
)

// person is a user from users.json, or an author who is missing from that file.
type person struct {
	id         string
	stableID   string // replaces id in source keys, if set; see identities.go
	slackName  string // empty while only the ID is known
	inUserList bool   // appears in users.json
	role       chat.ImportRole

	team, displayName, title, email      string
	admin, suspended, fromOtherWorkspace bool

	// The plan sets the following fields. It also changes role to the account's role in Parley.
	exportRole         chat.ImportRole
	name               string
	uid                chat.UID
	matchedExisting    bool // the operator matched this user to an existing account
	alreadyImported    bool // an earlier run imported this user
	unclaimed          bool // the account needs an invite
	erased             bool
	conflictingAccount string // an existing account with the same name, possibly this user's

	// These fields mirror those of chat.ImportedAccount.
	mayRematch bool
	formerUID  chat.UID
	formerName string
}

// noAuthor is the author index of system messages and of deleted or missing thread roots.
const noAuthor = -1

// people indexes the export's users: those of users.json in order, followed by others in the order that the first pass
// finds them.
type people struct {
	team              string
	lastProfileUpdate int64 // Unix nanoseconds
	all               []*person
	byID              map[string]int32
	byBotID           map[string]int32
	appNames          map[string]string    // by bot ID, from bot_add notices
	byMatchKey        map[string][]*person // by name and email address; nil until the first call to resolveMatch
}

func readPeople(list *archive.File) (*people, error) {
	p := &people{byID: map[string]int32{}, byBotID: map[string]int32{}, appNames: map[string]string{}}
	votes := map[string]int64{}
	err := decodeAll(list, func(u *archive.User) {
		id := string(cmp.Or(u.ID, u.Name))
		p.lastProfileUpdate = max(p.lastProfileUpdate, zeroIfFuture(u.Updated.Time()))
		if _, known := p.byID[id]; known || id == "" {
			return
		}
		if exporter.Kind(u.Parley.Is.Kind) == exporter.System {
			p.byID[id] = noAuthor
			return
		}
		if team := string(u.Team); team != "" && !u.Stranger {
			if votes[team] += workspaceVoteWeight(u); votes[team] > votes[p.team] {
				p.team = team
			}
		}
		if i := p.add(listedPerson(id, u)); u.Profile.Is.BotID != "" {
			p.byBotID[string(u.Profile.Is.BotID)] = i
		}
	})
	// Users from shared channels belong to other workspaces, and must not be able to read this workspace's other
	// channels.
	for _, who := range p.all {
		if who.role == chat.AsMember && who.team != "" && who.team != p.team {
			who.role = chat.AsGuest
			who.fromOtherWorkspace = true
		}
	}
	return p, err
}

// workspaceVoteWeight returns a user's weight in the vote that determines the export's own workspace. Users from shared
// channels may outnumber its members, so owners and admins count for far more.
func workspaceVoteWeight(u *archive.User) int64 {
	switch {
	case bool(u.PrimaryOwner):
		return 1 << 42
	case bool(u.Owner || u.Admin):
		return 1 << 24
	}
	return 1
}

const slackbot = "USLACKBOT"

var rolesOfKinds = map[exporter.Kind]chat.ImportRole{
	exporter.Member: chat.AsMember, exporter.Guest: chat.AsGuest, exporter.Bot: chat.AsBot,
	exporter.Deleted: chat.AsDeleted, exporter.Label: chat.AsLabel,
}

func listedPerson(id string, u *archive.User) *person {
	profile := &u.Profile.Is
	extra := &u.Parley.Is
	p := &person{
		id: id, inUserList: true,
		slackName:   string(cmp.Or(extra.Name, u.Name, profile.DisplayName, profile.RealName, u.RealName)),
		role:        chat.AsMember,
		displayName: string(cmp.Or(profile.RealName, u.RealName, profile.DisplayName)), title: string(profile.Title),
		team: string(u.Team), email: string(profile.Email), admin: bool(u.Admin),
	}
	switch role, ours := rolesOfKinds[exporter.Kind(extra.Kind)]; {
	case ours:
		p.role = role
		p.displayName = string(profile.DisplayName)
		p.suspended = bool(extra.Suspended)
	case id == slackbot || bool(u.Deleted && u.Bot):
		p.role = chat.AsLabel
	case bool(u.Deleted || u.Stranger):
		p.role = chat.AsDeleted
	case bool(u.Bot):
		p.role = chat.AsBot
	case bool(u.Restricted || u.UltraRestricted):
		p.role = chat.AsGuest
	}
	return p
}

func (p *people) add(new *person) int32 {
	p.byID[new.id] = int32(len(p.all))
	p.all = append(p.all, new)
	return p.byID[new.id]
}

// find returns the user with the given ID, or nil.
func (p *people) find(id archive.String) *person {
	if i, known := p.byID[string(id)]; known && i != noAuthor {
		return p.all[i]
	}
	return nil
}

// findOrAdd returns the index of the user with the given ID, adding an unknown user as one who can't sign in. If the
// user has no name yet and m is not nil, the name is taken from the profile in m.
func (p *people) findOrAdd(id archive.String, m *archive.Message) int32 {
	i, known := p.byID[string(id)]
	switch {
	case id == "" || i == noAuthor:
		return noAuthor
	case !known && id == slackbot:
		return p.add(&person{id: slackbot, slackName: "slackbot", role: chat.AsLabel})
	case !known:
		i = p.add(&person{id: string(id), role: chat.AsDeleted})
	}
	if met := p.all[i]; met.slackName == "" && m != nil {
		profile := m.Profile()
		met.slackName = string(cmp.Or(profile.Name, profile.RealName))
		met.displayName = string(profile.RealName)
	}
	return i
}

var addedApp = regexp.MustCompile(`/services/(B\w+)\|([^>]+)>`)

func (p *people) authorOf(m *archive.Message) int32 {
	if m.Subtype == "bot_add" {
		if found := addedApp.FindStringSubmatch(string(m.Body)); found != nil {
			p.appNames[found[1]] = found[2]
		}
	}
	id := cmp.Or(m.User, m.Comment.Is.User, m.File.Is.User)
	if huddle := &m.Room.Is; m.Room.Present && (id == slackbot || id == "") { // Slack attributes huddles to Slackbot
		id = cmp.Or(huddle.Creator, cmp.Or(huddle.People...), id)
	}
	if id == "" && m.BotID == "" && m.Username == "" && len(m.Files) > 0 {
		id = m.Files[0].Is.User
	}
	name := string(cmp.Or(m.Username, m.BotProfile.Is.Name))
	bot, isBotUser := p.byBotID[string(m.BotID)]
	switch _, known := p.byID[string(id)]; {
	case id != "" && (m.BotID == "" || m.UserProfile.Kind() == '{' || known):
		return p.findOrAdd(id, m)
	case isBotUser && (m.Username == "" || strings.EqualFold(name, p.all[bot].slackName)):
		return bot
	case m.BotID == "" && name == "":
		return p.findOrAdd("unknown", nil)
	}
	label := string(m.BotID) + "/" + name // one bot can post under many names
	if i, known := p.byID[label]; known {
		return i
	}
	return p.add(&person{id: label, slackName: name, displayName: name, role: chat.AsLabel})
}

// assignFallbackNames names the users for whom the export has only an ID.
func (p *people) assignFallbackNames() {
	for _, who := range p.all {
		if who.slackName == "" && who.role == chat.AsLabel {
			who.slackName = cmp.Or(p.appNames[strings.TrimSuffix(who.id, "/")], "bot")
		}
		who.slackName = cmp.Or(who.slackName, strings.ToLower(who.id))
	}
}

// sourceKey returns the key under which the cluster records an imported account or conversation. It includes the
// workspace, because Slack IDs are unique only within one.
func (p *people) sourceKey(id string) string {
	source := cmp.Or(p.team, "slack") + "/" + id
	if len(source) > maxSourceKeyBytes || strings.ContainsFunc(source, func(r rune) bool { return r < ' ' || r > '~' }) {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(source)))
	}
	return source
}

const maxSourceKeyBytes = 200

// userSourceKey returns a user's source key. If the export has no workspace ID, the key includes the user's name, so
// that users from two such exports aren't confused.
func (p *people) userSourceKey(who *person) string {
	if p.team == "" && who.inUserList {
		return p.sourceKey(who.id + "/" + who.slackName)
	}
	return p.sourceKey(cmp.Or(who.stableID, who.id))
}

func (p *person) isBotOrLabel() bool { return p.role == chat.AsBot || p.role == chat.AsLabel }

func (p *person) isDeactivated() bool { return !p.exportRole.IsRealAccount() || p.suspended }
