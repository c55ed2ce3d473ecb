package webapi

// This file implements the methods for user groups and custom emoji, and resolves user groups in message text.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

func (a *API) userGroupID(id chat.UserGroupID) string { return a.ids.ID('S', uint64(id)) }

// userGroupNumbers converts user group IDs from this cluster, its exports or an import to internal numbers. An unknown
// ID yields 0.
func (a *API) userGroupNumbers(s *chat.State, ids ...string) map[string]uint64 {
	numbers := map[string]uint64{}
	foreign := map[string]bool{}
	for _, id := range ids {
		if !strings.HasPrefix(id, "S") {
			continue
		}
		numbers[id] = cmp.Or(a.ids.Number(id), a.exportIDs.Number(id))
		if numbers[id] == 0 {
			foreign[id] = true
		}
	}
	// IDsBySource scans everything that was imported, so call it only once.
	if len(foreign) > 0 {
		maps.Copy(numbers, s.Imports().IDsBySource(foreign))
	}
	return numbers
}

// addUserGroups looks up ids.groups and adds their names to ids.known. If viewer is 0, all groups are visible.
func (a *API) addUserGroups(s *chat.State, viewer chat.UID, ids *slackIDs) {
	numbers := a.userGroupNumbers(s, slices.Collect(maps.Keys(ids.groups))...)
	for text := range ids.groups {
		label, isLabel := strings.CutPrefix(text, "@")
		if !isLabel {
			label = ""
		}
		if id, name := s.UserGroups().Identify(viewer, chat.UserGroupID(numbers[text]), label); id != 0 {
			ids.namesByID[text] = name
		}
	}
}

// userGroup finds the user group that the "usergroup" argument names by ID or handle.
func (c *apiCall) userGroup() (g chat.UserGroup, _ error) {
	text := chat.TruncateText(strings.TrimSpace(c.args["usergroup"]), maxNameBytes)
	var found bool
	err := c.withView(func(v botView) {
		id := chat.UserGroupID(c.userGroupNumbers(v.state, text)[text])
		g, found = v.state.UserGroups().Find(v.bot, id, strings.TrimPrefix(text, "@"))
	})
	if !found {
		return g, cmp.Or(err, slackError("no_such_subteam", ""))
	}
	return g, nil
}

func (c *apiCall) memberIDs(g chat.UserGroup) []string {
	ids := make([]string, len(g.Members))
	for i, m := range g.Members {
		ids[i] = c.userID(m.UID)
	}
	return ids
}

func (c *apiCall) formatUserGroup(g chat.UserGroup, withUsers bool) object {
	shown := object{"id": c.userGroupID(g.ID), "team_id": c.teamID(), "name": g.Name, "handle": g.Name,
		"description": g.Description, "user_count": len(g.Members), "date_create": g.Created / 1000,
		"date_update":  g.Updated / 1000,
		"is_usergroup": true, "is_subteam": true, "is_external": false, "date_delete": 0,
		"created_by": "", "updated_by": "",
		"prefs": object{"channels": []string{}, "groups": []string{}}}
	if withUsers {
		shown["users"] = c.memberIDs(g)
	}
	return shown
}

func (c *apiCall) listUserGroups() (object, error) {
	shown := []object{}
	for q := (replica.ListUserGroups{}); ; {
		r, err := c.query(q)
		if err != nil {
			return nil, err
		}
		for _, g := range r.UserGroups.List {
			shown = append(shown, c.formatUserGroup(g, c.args.flag("include_users")))
			q.After = g.Name
		}
		if !r.UserGroups.More {
			break
		}
	}
	return object{"usergroups": shown}, nil
}

func (c *apiCall) userGroupMembers() (object, error) {
	g, err := c.userGroup()
	return object{"users": c.memberIDs(g)}, err
}

func (c *apiCall) setUserGroupMembers() (object, error) {
	g, err := c.userGroup()
	var names []string
	if err == nil {
		names, err = c.namesOfUsers(c.args["users"])
	}
	change := chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, ID: g.ID, People: strings.Join(names, ",")}
	r, err := c.submit(c.idempotencyKey(), change, err)
	if chat.Code(r.Code) == chat.NoSuchUser {
		return nil, slackError("invalid_users", describeReplyError(r))
	}
	if err != nil {
		return nil, remapError(err, "restricted_action", "permission_denied")
	}
	g, err = c.userGroup()
	return object{"usergroup": c.formatUserGroup(g, true)}, err
}

// namesOfUsers converts a list of user IDs to names. Like Slack, it rejects an empty list, so that a broken on-call
// schedule can't leave nobody on call.
func (c *apiCall) namesOfUsers(list string) (names []string, refusal error) {
	ids := strings.FieldsFunc(list, isListSeparator)
	switch {
	case len(ids) == 0:
		return nil, slackError("no_users_provided", "")
	case len(ids) > chat.MaxUserGroupMembers:
		return nil, slackError("subteam_max_users_exceeded", "")
	}
	err := c.withView(func(v botView) {
		for i, number := range v.resolveIDs(ids...) {
			p, found := v.findAccount(number)
			if !found {
				refusal = slackError("invalid_users", "no user has the ID "+chat.TruncateText(ids[i], 40))
			}
			names = append(names, p.Name)
		}
	})
	slices.Sort(names)
	return names, cmp.Or(err, refusal)
}

// listEmoji implements emoji.list. Like file URLs, the returned URLs require the bot's token.
func (c *apiCall) listEmoji() (object, error) {
	urls := map[string]string{}
	for q, more := (replica.ListEmoji{}), true; more; {
		r, err := c.query(q)
		if err != nil {
			return nil, err
		}
		for _, e := range r.Emoji.List {
			urls[e.Name] = c.cfg.BaseURL(c.r) + FilesPath + e.File.Key().String()
			q.After = e.Name
		}
		more = r.Emoji.More
	}
	return object{"emoji": urls}, nil
}
