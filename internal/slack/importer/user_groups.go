package importer

// This file imports user groups. Parley's exports include them, and an operator can add them to a Slack export. Each
// group is created only once, so changes and deletions in Parley are preserved. A group's note maps its Slack ID to its
// Parley ID, for bots that mention it by Slack ID.

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

// readUserGroups reads usergroups.json. An unreadable file is reported but isn't fatal, because messages don't depend
// on it.
func (x *Export) readUserGroups() {
	list := x.archive.List(archive.UserGroups)
	err := decodeAll(list, func(g *archive.UserGroup) {
		if g.ID != "" && g.Handle != "" {
			x.userGroups = append(x.userGroups, g)
		}
	})
	if err != nil && !list.IsBlank() {
		x.userGroups = nil
		x.report.addAdaptation("unread", "%s is not imported, and cannot be read: %v", archive.UserGroups, err)
		x.notImported = append(x.notImported, archive.UserGroups)
	}
}

// handleOf returns the name of the exported user group with the given ID, or "".
func (x *Export) handleOf(id string) string {
	for _, g := range x.userGroups {
		if string(g.ID) == id && chat.ValidName(string(g.Handle)) {
			return string(g.Handle)
		}
	}
	return ""
}

func (p *plan) userGroupByName(name string) chat.UserGroupID {
	for _, g := range p.site.UserGroups {
		if chat.Key(g.Name) == chat.Key(name) {
			return g.ID
		}
	}
	return 0
}

func (r *importRun) importUserGroups() error {
	lacking := 0
	for _, g := range r.userGroups {
		if g.Disabled.Number() != 0 {
			continue
		}
		whyNot, err := r.importUserGroup(g)
		if err != nil {
			return fmt.Errorf("create the user group %q: %w", g.Handle, err)
		}
		if whyNot == "" {
			r.report.UserGroups++
			continue
		}
		lacking++
		r.report.addAdaptation("usergroup", "the user group %q is not imported: %s", g.Handle, whyNot)
	}
	r.notImported = appendCount(r.notImported, lacking, "user group", "")
	return nil
}

// notInClusterReason is what Verify reports about a missing user group or custom emoji.
const notInClusterReason = "it is not in the cluster"

// importUserGroup creates a user group, or returns the reason why it can't. An existing group with the same name is
// adopted unchanged. The group's note is 0 while it is being created, so that an interrupted run can finish the job.
func (r *importRun) importUserGroup(g *archive.UserGroup) (whyNot string, err error) {
	key := chat.UserGroupNote + r.people.sourceKey(string(g.ID))
	name := string(g.Handle)
	var noted chat.UserGroupID
	wasBegun := r.readNote(key, &noted)
	id := r.userGroupByName(name)
	members := r.livingNames(g.Users)
	switch {
	case noted != 0:
		return "", nil
	case id != 0 && !wasBegun:
		return "", r.writeNote(key, id)

	case !chat.ValidName(name) || chat.MentionScopeOf("@"+name) != chat.ScopeNamed:
		return "its name is not valid in Parley", nil
	case r.isAccount(name):
		return "an account has the same name", nil
	case len(members) > chat.MaxUserGroupMembers:
		return fmt.Sprintf("it has more than %d members", chat.MaxUserGroupMembers), nil
	case r.mode == verifying:
		r.report.Outdated++
		return notInClusterReason, nil
	case r.mode == planning:
		return "", nil
	}
	if err := r.writeNote(key, 0); err != nil {
		return "", err
	}
	if id == 0 {
		did, err := r.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: name,
			People:      strings.Join(members, ","),
			Description: cleanLine(string(g.Description), chat.MaxUserGroupDescription)})
		if slices.Contains([]chat.Code{chat.NameTaken, chat.BadName, chat.TooManyUserGroups}, did.Code) {
			return err.Error(), nil
		} else if err != nil {
			return "", err
		}
		id = chat.UserGroupID(did.Seq)
	}
	if err := r.setManagers(id, g); err != nil {
		return "", err
	}
	return "", r.writeNote(key, id)
}

// setManagers sets a group's managers. If the cluster rejects them, for example because one is a guest, only
// administrators can manage the group.
func (r *importRun) setManagers(id chat.UserGroupID, g *archive.UserGroup) error {
	if !g.Parley.Present {
		return nil
	}
	did, err := r.operate(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, ID: id,
		People: strings.Join(r.livingNames(g.Parley.Is.Managers), ","), MembersManage: bool(g.Parley.Is.MembersManage)})
	if did.Code == chat.NotAllowed || did.Code == chat.UserGroupFull {
		r.report.addAdaptation("usergroup", "only administrators can change the user group %q: %v", g.Handle, err)
		return nil
	}
	return err
}

func (p *plan) livingNames(ids []archive.String) (names []string) {
	for _, id := range ids {
		if who := p.people.find(id); who != nil && who.role.IsRealAccount() {
			names = append(names, who.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (p *plan) isAccount(name string) bool {
	key := chat.Key(name)
	return slices.ContainsFunc(p.site.Living, func(a chat.Account) bool { return chat.Key(a.Name) == key }) ||
		slices.ContainsFunc(p.people.all, func(who *person) bool {
			return who.role.IsRealAccount() && chat.Key(who.name) == key
		})
}
