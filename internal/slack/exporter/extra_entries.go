package exporter

// This file writes zip entries that Slack's own exports don't have: user groups, custom emoji and scheduled items. Each
// entry is omitted if it would be empty.

import (
	"cmp"
	"path"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/text/safename"
)

// userGroupRecord has the format of Slack's usergroups.list API method.
type userGroupRecord struct {
	ID          string         `json:"id"`
	Team        string         `json:"team_id"`
	Name        string         `json:"name"`
	Handle      string         `json:"handle"`
	Description string         `json:"description"`
	Created     int64          `json:"date_create"`
	Users       []string       `json:"users"`
	Parley      userGroupExtra `json:"parley"`
}

type userGroupExtra struct {
	Managers      []string `json:"managers"`
	MembersManage bool     `json:"members_manage,omitempty"`
}

func (w *writer) writeUserGroups() error {
	if len(w.UserGroups) == 0 {
		return nil
	}
	ids := func(people []chat.UserGroupMember) []string {
		list := make([]string, len(people))
		for i, who := range people {
			list[i] = w.names.user(who.UID)
		}
		return list
	}
	var list []userGroupRecord
	for _, g := range w.UserGroups {
		list = append(list, userGroupRecord{ID: w.names.userGroup(g.ID), Team: w.names.cluster.ID('T', 0),
			Name: g.Name, Handle: g.Name,
			Description: g.Description, Created: g.Created / 1000, Users: ids(g.Members),
			Parley: userGroupExtra{ids(g.Managers), g.MembersManage}})
	}
	w.summary.UserGroups = len(list)
	return writeList(w.zip, archive.UserGroups, list)
}

// writeEmoji writes the custom emoji to a folder that "parley emoji add" also accepts.
func (w *writer) writeEmoji() error {
	for _, e := range w.Emoji {
		missing, err := w.writeFile(e.File, path.Join(archive.EmojiFolder, emojiFileName(e)),
			time.Now().UnixMilli())
		switch {
		case err != nil:
			return err
		case missing != "":
			w.summary.noteMissing(e.File, archive.EmojiFolder, 0, missing)
		default:
			w.summary.Emoji++
		}
	}
	return nil
}

// emojiFileName returns the file name for an emoji. A name that isn't safe on every file system, such as aux or -_-, is
// wrapped in parentheses, which emojiname.FromFileName removes.
func emojiFileName(e chat.CustomEmoji) string {
	extension := "." + strings.TrimPrefix(e.File.Type, "image/")
	if name := e.Name + extension; safename.Sanitize(name) == name {
		return name
	}
	return safename.Sanitize("(" + e.Name + ")" + extension)
}

// scheduledRecord is a pending scheduled message, reminder or status expiry.
type scheduledRecord struct {
	ID      string       `json:"id"`
	Kind    string       `json:"kind"`
	To      string       `json:"to,omitempty"`
	Due     int64        `json:"post_at"`
	Created int64        `json:"date_created"`
	Text    string       `json:"text"` // original text, not converted to mrkdwn
	Files   []fileRecord `json:"files,omitempty"`
}

var scheduledKinds = map[chat.ScheduledKind]string{chat.ScheduledMessage: "message", chat.Reminder: "reminder",
	chat.StatusExpiry: "status"}

func (w *writer) writeScheduled() error {
	if len(w.Scheduled) == 0 {
		return nil
	}
	var list []scheduledRecord
	for _, item := range w.Scheduled {
		m := MessageOf(&chat.Message{Author: w.Owner, Date: item.Created, Body: item.Body, Files: item.Files})
		files, err := w.writeFiles(&conversationIndex{folder: scheduledList}, &m)
		if err != nil {
			return err
		}
		list = append(list,
			scheduledRecord{ID: w.names.cluster.ID('Q', uint64(item.ID)), Kind: scheduledKinds[item.Kind], To: item.To,
				Due: cmp.Or(item.Due, item.LastDue) / 1000, Created: item.Created / 1000, Text: m.Text, Files: files})
	}
	w.summary.Scheduled = len(list)
	return writeList(w.zip, scheduledList, list)
}

const scheduledList = "scheduled.json"
