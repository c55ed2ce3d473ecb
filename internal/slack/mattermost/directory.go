package mattermost

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/internal/slack/archive"
)

// This file collects users, teams and conversations, and decides who can read what. Parley has no teams, and all its
// members can read a public room. A public channel therefore becomes a public room only if everyone could read it.

// directory holds everything but the posts. A bulk import file may refer to teams and channels that it doesn't define.
// Those count as invite-only and private.
type directory struct {
	users         map[name]*account
	teams         map[name]*team
	conversations map[string]*conversation // by ID
	permissions   map[string][]string      // by role, or by "scheme NAME" for the members of a team with that scheme
	hasBotLines   bool                     // before release 10.3, bots are exported as users
}

type account struct {
	*user
	isBot, isGuest bool
	teams          []name
}

// conversation is a channel, whose ID is "team/name", or a DM, whose ID lists its members.
type conversation struct {
	channel
	id              string
	isDefined       bool // a line defines the channel
	members, admins []name
	threads         int           // those in the export that Mattermost counts as messages
	threadsSeen     int           // the highest count of a member
	ranks           map[int64]int // the number of posts so far in each millisecond
	records         records
}

func newDirectory() directory {
	return directory{users: map[name]*account{}, teams: map[name]*team{}, conversations: map[string]*conversation{},
		permissions: map[string][]string{}}
}

var errNoName = errors.New("a name is missing")

func (d *directory) addPermissions(l *line) {
	if l.Role.Permissions != nil {
		d.permissions[l.Role.Name] = l.Role.Permissions
	}
	if l.Scheme.TeamUser.Permissions != nil {
		d.permissions["scheme "+l.Scheme.Name] = l.Scheme.TeamUser.Permissions
	}
}

// allows reports whether a role has a permission. Mattermost's default roles have all those that are asked for.
func (d *directory) allows(role, permission string) bool {
	list, isExported := d.permissions[role]
	return !isExported || slices.Contains(list, permission)
}

// addTeam, addChannel and addUser keep the stricter access if a line is repeated.
func (d *directory) addTeam(t *team) error {
	if t.Name == "" {
		return errNoName
	}
	earlier := d.teams[t.Name]
	t.OpenInvite = t.OpenInvite && t.Type != "I" && (earlier == nil || earlier.OpenInvite)
	d.teams[t.Name] = t
	return nil
}

func (d *directory) addChannel(defined *channel) error {
	if defined.Team == "" || defined.Name == "" {
		return errNoName
	}
	in := d.channel(defined.Team, defined.Name)
	if !in.isDefined || in.Type == "O" {
		in.channel = *defined
	}
	in.isDefined = true
	return nil
}

func (c *converter) addUser(u *user, isBot bool) error {
	if u.Name == "" {
		return errNoName
	}
	a := cmp.Or(c.users[u.Name], &account{user: u})
	c.users[u.Name] = a
	if a.Email != u.Email {
		return fmt.Errorf("two users are named %s", u.Name)
	}
	a.Deactivated = a.Deactivated || u.Deactivated
	a.isBot = isBot
	isRemote := strings.Contains(string(u.Name), ":") // from another server, in a shared channel
	a.isGuest = a.isGuest || isRemote || hasRole(u.Roles, "system_guest")
	for _, t := range u.Teams {
		// A filtered export invents memberships for the authors who have left. Those have no notification settings.
		isReal := slices.ContainsFunc(t.Channels, func(m membership) bool { return bool(m.HasSettings) })
		if t.Name == "" || (c.out.Partial && !isReal) {
			continue
		}
		a.teams = append(a.teams, t.Name)
		a.isGuest = a.isGuest || hasRole(t.Roles, "team_guest")
		for _, m := range t.Channels {
			in := c.channel(t.Name, m.Channel)
			in.members = append(in.members, u.Name)
			in.threadsSeen = max(in.threadsSeen, m.ThreadsSeen)
			if hasRole(m.Roles, "channel_admin") {
				in.admins = append(in.admins, u.Name)
			}
		}
	}
	u.Teams = nil
	return nil
}

func hasRole(roles, role string) bool { return slices.Contains(strings.Fields(roles), role) }

func (d *directory) addDirectChannel(direct *directChannel) {
	var members []name
	seen := 0
	for _, m := range direct.Participants {
		members = append(members, m.User)
		seen = max(seen, m.ThreadsSeen)
	}
	d.direct(members).threadsSeen = seen
}

// channel finds or adds a channel.
func (d *directory) channel(teamName, channelName name) *conversation {
	id := string(teamName) + "/" + string(channelName)
	if d.conversations[id] == nil {
		d.conversations[id] = &conversation{id: id, channel: channel{Team: teamName, Name: channelName}}
	}
	return d.conversations[id]
}

// direct finds or adds the DM of some users. They are in any order, and a user's DM with themselves lists them twice.
// The DM without members collects the posts that can't be placed.
func (d *directory) direct(members []name) *conversation {
	if slices.Contains(members, "") {
		members = nil
	}
	slices.Sort(members)
	members = slices.Compact(members)
	id := cmp.Or(join(members, ","), ",")
	if d.conversations[id] == nil {
		d.conversations[id] = &conversation{id: id, members: members}
	}
	return d.conversations[id]
}

func join(names []name, separator string) string {
	texts := make([]string, len(names))
	for i, n := range names {
		texts[i] = string(n)
	}
	return strings.Join(texts, separator)
}

type object = map[string]any

// writeLists converts the users and conversations.
func (c *converter) writeLists() {
	users, everyone := c.convertUsers()
	members := map[name]map[string]bool{} // by team
	for _, a := range everyone {
		for _, t := range a.teams {
			if members[t] == nil {
				members[t] = map[string]bool{}
			}
			members[t][string(a.Name)] = true
		}
	}
	list := slices.DeleteFunc(slices.Collect(maps.Values(c.conversations)), func(in *conversation) bool {
		return in.Team != "" && !in.isDefined && in.records.files == nil
	})
	// The importer gives a contested name to the first channel, so sort the largest team and its Town Square first.
	slices.SortFunc(list, func(a, b *conversation) int {
		return cmp.Or(cmp.Compare(len(members[b.Team]), len(members[a.Team])), cmp.Compare(a.Team, b.Team),
			cmp.Compare(a.sortKey(), b.sortKey()))
	})
	var mainTeam name
	isPublic := map[name]bool{}
	var conversations []object
	c.out.Messages = map[string][]*archive.File{}
	for _, in := range list {
		record := object{"id": in.id, "members": in.members, "is_im": len(in.members) <= 2, "is_mpim": true}
		if in.Team != "" {
			if _, isDecided := isPublic[in.Team]; !isDecided {
				isPublic[in.Team] = c.decideAccess(in.Team, members[in.Team], len(everyone))
			}
			mainTeam = cmp.Or(mainTeam, in.Team)
			record = c.convertChannel(in, in.Team == mainTeam, isPublic[in.Team] && in.Type == "O")
		}
		conversations = append(conversations, record)
		c.out.Messages[in.id] = in.records.files
	}
	c.out.Users = c.listFile(users)
	c.out.Conversations = c.listFile(conversations)
	c.out.Text = textConverter(mainTeam)
}

const townSquare = "town-square"

func (in *conversation) sortKey() string {
	if in.Name == townSquare {
		return ""
	}
	return in.id
}

// convertUsers returns the records of all users, and the users who become members in Parley.
func (c *converter) convertUsers() (records []object, members []*account) {
	for _, n := range slices.Sorted(maps.Keys(c.users)) {
		a := c.users[n]
		if !c.hasBotLines && a.Email == string(n)+"@localhost" {
			a.isBot = true
			c.adapt("%s has an address at localhost, and is treated as a bot", n)
		}
		switch {
		case a.isBot:
			a.Email = ""
		case a.isGuest || bool(a.Deactivated):
		case len(a.teams) == 0:
			a.isGuest = true
			c.adapt("%s belongs to no team in this export, and is treated as a guest", n)
		default:
			members = append(members, a)
		}
		fullName := cmp.Or(strings.TrimSpace(a.FirstName+" "+a.LastName), a.DisplayName, a.Nickname)
		records = append(records, object{
			"id": n, "name": n, "team_id": "mattermost", "deleted": a.Deactivated, "is_bot": a.isBot,
			"is_restricted": a.isGuest, "is_admin": hasRole(a.Roles, "system_admin"),
			"profile": object{"real_name": fullName, "title": a.Position, "email": a.Email},
		})
	}
	return records, members
}

// decideAccess reports whether a team's public channels become public rooms. everyone is the number of users who become
// members in Parley. The importer asks before someone outside the team gets access.
func (c *converter) decideAccess(n name, members map[string]bool, everyone int) (isPublic bool) {
	t := cmp.Or(c.teams[n], &team{})
	role := "team_user"
	if t.Scheme != "" {
		role = "scheme " + t.Scheme
	}
	isOpen := t.OpenInvite && c.allows("system_user", "join_public_teams")
	switch {
	case slices.Contains(c.PrivateTeams, string(n)):
		c.adapt("the public channels of the team %s become private rooms, as requested", n)
	case !c.allows(role, "join_public_channels"):
		c.adapt("the members of the team %s may not join its public channels, so those become private rooms", n)
	case !isOpen && (len(members) < everyone || c.out.Partial):
		c.adapt("the team %s is invite-only and may not include everyone, so its public channels become private rooms", n)
	default:
		c.out.PublicTeams = append(c.out.PublicTeams, archive.Team{Name: string(n), IsOpen: isOpen, Members: members})
		return true
	}
	return false
}

func (c *converter) convertChannel(in *conversation, isInMainTeam, isPublic bool) object {
	room := readableName(in.Name, in.DisplayName)
	isGeneral := in.Name == townSquare && isInMainTeam && isPublic
	switch {
	case isGeneral:
		room = "general"
	case !isInMainTeam || in.Name == townSquare:
		room = readableName(in.Team, cmp.Or(c.teams[in.Team], &team{}).DisplayName) + "-" + room
	}
	if !in.isDefined {
		c.adapt("the export has posts in %s but doesn't define that channel, so it becomes a private room", in.id)
	}
	return object{
		"id": in.id, "name": room, "is_private": !isPublic, "is_general": isGeneral, "is_archived": in.Archived,
		"members": in.members, "channel_admins": in.admins, "topic": in.Header, "purpose": in.Purpose,
	}
}

// generatedName matches the IDs that Mattermost and mmetl use as names if a display name has no Latin letters.
var generatedName = regexp.MustCompile(`^([a-z0-9]{26}|[cg]0[a-z0-9]{7,9})$`)

func readableName(n name, displayName string) string {
	if words := strings.Fields(displayName); len(words) > 0 && generatedName.MatchString(string(n)) {
		return strings.ToLower(strings.Join(words, "-"))
	}
	return string(n)
}

// listFile encodes a list. Its member lists are never null, which would make the importer guess the members.
func (c *converter) listFile(records []object) *archive.File {
	text, _ := json.Marshal(records, lenientJSON) // plain data can't fail to marshal
	return archive.NewFile(c.spool.fileName(), io.NewSectionReader(bytes.NewReader(text), 0, int64(len(text))))
}
