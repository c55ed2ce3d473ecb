package slackexport

// What Slack's own exports lack: user groups, custom emoji, and what waits to be sent. An export has these entries only
// if there is something to put in.

import (
	"cmp"
	"path"
	"strings"
	"time"

	"parley/cmd/internal/safename"
	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
)

// userGroupRecord has the fields of Slack's method usergroups.list.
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
	return writeList(w.zip, slackarchive.UserGroups, list)
}

// writeEmoji writes a folder that parley emoji add takes too.
func (w *writer) writeEmoji() error {
	for _, e := range w.Emoji {
		missing, err := w.writeFile(e.File, path.Join(slackarchive.EmojiFolder, emojiFileName(e)),
			time.Now().UnixMilli())
		switch {
		case err != nil:
			return err
		case missing != "":
			w.summary.noteMissing(e.File, slackarchive.EmojiFolder, 0, missing)
		default:
			w.summary.Emoji++
		}
	}
	return nil
}

// emojiFileName puts a name that is not safe on every disk, such as aux or -_-, in parentheses.
// emojiname.OfFile drops them again.
func emojiFileName(e chat.CustomEmoji) string {
	extension := "." + strings.TrimPrefix(e.File.Type, "image/")
	if name := e.Name + extension; safename.Of(name) == name {
		return name
	}
	return safename.Of("(" + e.Name + ")" + extension)
}

// scheduledRecord is a message or a reminder that waits.
type scheduledRecord struct {
	ID      string       `json:"id"`
	Kind    string       `json:"kind"`
	To      string       `json:"to,omitempty"`
	Due     int64        `json:"post_at"`
	Created int64        `json:"date_created"`
	Text    string       `json:"text"` // as it was typed
	Files   []fileRecord `json:"files,omitempty"`
}

var scheduledKinds = map[chat.ScheduledKind]string{chat.ScheduledMessage: "message", chat.Reminder: "reminder",
	chat.StatusEnd: "status"}

func (w *writer) writeScheduled() error {
	if len(w.Scheduled) == 0 {
		return nil
	}
	var list []scheduledRecord
	for _, item := range w.Scheduled {
		m := MessageOf(&chat.Message{Author: w.Owner, Date: item.Created, Body: item.Body, Files: item.Files})
		files, err := w.writeFiles(&outline{folder: scheduledList}, &m)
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
