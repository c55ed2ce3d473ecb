package exporter

import (
	"cmp"
	"fmt"
)

// This file defines Slack's record formats, limited to the fields that other chat products' importers read.

type userRecord struct {
	ID           string        `json:"id"`
	Team         string        `json:"team_id"`
	Name         string        `json:"name"`
	RealName     string        `json:"real_name"`
	Deleted      bool          `json:"deleted"`
	IsAdmin      bool          `json:"is_admin"`
	IsRestricted bool          `json:"is_restricted"`
	IsBot        bool          `json:"is_bot"`
	Zone         string        `json:"tz,omitempty"`
	Profile      profileRecord `json:"profile"`
	Extra        UserExtra     `json:"parley"`
}

type profileRecord struct {
	RealName    string `json:"real_name"`
	DisplayName string `json:"display_name"`
	Title       string `json:"title"`
	Email       string `json:"email,omitempty"`
	BotID       string `json:"bot_id,omitempty"`
}

func newUserRecord(id, team, name string, a Account) userRecord {
	shown := cmp.Or(a.DisplayName, a.Name)
	u := userRecord{ID: id, Team: team, Name: name, RealName: shown, Deleted: a.Kind == Deleted ||
		a.Suspended, IsAdmin: a.Admin,
		IsRestricted: a.Kind == Guest, IsBot: a.Kind.isBotOrWebhook() || a.Kind == System, Zone: a.Zone,
		Profile: profileRecord{RealName: shown, DisplayName: a.DisplayName, Title: a.Title, Email: a.Email},
		Extra:   UserExtra{Name: a.Name, Kind: a.Kind, Suspended: a.Suspended}}
	if u.IsBot {
		// Slack uses a separate bot ID. Reusing the user ID lets a reader that identifies bots only by bot ID match
		// their reactions too.
		u.Profile.BotID = id
	}
	return u
}

// channelRecord describes a conversation of any type. For a DM, roomRecord is nil.
type channelRecord struct {
	ID      string   `json:"id"`
	Created int64    `json:"created"`
	Members []string `json:"members"`
	*roomRecord
	Pins []pinRecord `json:"pins,omitempty"`
}

type roomRecord struct {
	Name       string      `json:"name"`
	Creator    string      `json:"creator"`
	Updated    int64       `json:"updated"` // Unix milliseconds
	IsArchived bool        `json:"is_archived"`
	IsGeneral  bool        `json:"is_general"`
	Topic      topicRecord `json:"topic"`
	Purpose    topicRecord `json:"purpose"`
	Extra      *RoomExtra  `json:"parley,omitempty"`
}

type topicRecord struct {
	Value   string `json:"value"`
	Creator string `json:"creator"`
	LastSet int64  `json:"last_set"`
}

type pinRecord struct {
	TS      string `json:"id"`
	Type    string `json:"type"`
	Created int64  `json:"created"`
	User    string `json:"user"`
	Owner   string `json:"owner"`
}

type messageRecord struct {
	Type     string `json:"type"`
	Subtype  string `json:"subtype,omitempty"`
	TS       string `json:"ts"`
	User     string `json:"user"`
	BotID    string `json:"bot_id,omitempty"`
	Username string `json:"username,omitempty"`
	Text     string `json:"text"`

	Edited      *userAndTS         `json:"edited,omitempty"`
	Attachments []attachmentRecord `json:"attachments,omitempty"`
	Files       []fileRecord       `json:"files,omitempty"`
	Reactions   []reactionRecord   `json:"reactions,omitempty"`
	PinnedTo    []string           `json:"pinned_to,omitempty"`
	PinnedInfo  *pinnedRecord      `json:"pinned_info,omitempty"`

	ThreadTS        string      `json:"thread_ts,omitempty"`
	ParentUser      string      `json:"parent_user_id,omitempty"`
	ReplyCount      int         `json:"reply_count,omitempty"`
	ReplyUsersCount int         `json:"reply_users_count,omitempty"`
	ReplyUsers      []string    `json:"reply_users,omitempty"`
	LatestReply     string      `json:"latest_reply,omitempty"`
	Replies         []userAndTS `json:"replies,omitempty"`

	Extra MessageExtra `json:"parley,omitzero"`
}

type userAndTS struct {
	User string `json:"user"`
	TS   string `json:"ts"`
}

// attachmentRecord represents a quote in the format of a message shared in Slack.
type attachmentRecord struct {
	IsShare    bool   `json:"is_share"`
	TS         string `json:"ts"`
	AuthorName string `json:"author_name"`
	Text       string `json:"text"`
	Fallback   string `json:"fallback"`
}

type fileRecord struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	Title     string `json:"title"`
	Mode      string `json:"mode"`
	Mimetype  string `json:"mimetype"`
	Filetype  string `json:"filetype"`
	Size      int64  `json:"size"`
	Created   int64  `json:"created"`
	Timestamp int64  `json:"timestamp"`
	User      string `json:"user"`
	URL       string `json:"url_private,omitempty"` // path within the zip
}

type reactionRecord struct {
	Name  string        `json:"name"`
	Users []string      `json:"users"`
	Count int           `json:"count"`
	Extra ReactionExtra `json:"parley,omitzero"`
}

type pinnedRecord struct {
	Channel  string `json:"channel"`
	PinnedBy string `json:"pinned_by"`
	PinnedTS int64  `json:"pinned_ts"`
}

// formatTS formats Unix milliseconds as a Slack ts. The result has a fixed width, so timestamps also sort as strings.
func formatTS(ms int64) string { return fmt.Sprintf("%010d.%03d000", ms/1000, ms%1000) }
