package mattermost

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strings"
	"unicode"

	"parley/internal/slack/archive"
)

// This file defines the lines of an export, with only the fields that the converter uses. Plugins and webhooks can put
// anything in a post's props, so those are decoded leniently.

// line is one line of the JSONL file. Type names the field that is set.
type line struct {
	Type    string         `json:"type"`
	Version archive.String `json:"version"`
	Info    struct {
		Generator  string `json:"generator"`
		Version    string `json:"version"`
		Created    string `json:"created"`
		Additional archive.Object[struct {
			Teams archive.String `json:"team_name"` // set in any filtered export
		}] `json:"additional"`
	} `json:"info"`
	Role   role `json:"role"`
	Scheme struct {
		Name     string `json:"name"`
		TeamUser role   `json:"default_team_user_role"`
	} `json:"scheme"`
	Team          team          `json:"team"`
	Channel       channel       `json:"channel"`
	User          *user         `json:"user"`
	Bot           *user         `json:"bot"`
	DirectChannel directChannel `json:"direct_channel"`
	Post          *thread       `json:"post"`
	DirectPost    *thread       `json:"direct_post"`
	Emoji         struct {
		Name  string `json:"name"`
		Image string `json:"image"`
	} `json:"emoji"`
}

type role struct {
	Name        string               `json:"name"`
	Permissions archive.List[string] `json:"permissions"`
}

type team struct {
	Name        name   `json:"name"`
	DisplayName string `json:"display_name"`
	Type        string `json:"type"` // "I" for invite-only
	OpenInvite  bool   `json:"allow_open_invite"`
	Scheme      string `json:"scheme"`
}

type channel struct {
	Team        name         `json:"team"`
	Name        name         `json:"name"`
	DisplayName string       `json:"display_name"`
	Type        string       `json:"type"` // "O" for public
	Header      string       `json:"header"`
	Purpose     string       `json:"purpose"`
	Archived    archive.Flag `json:"deleted_at"`
}

// user is a user or a bot.
type user struct {
	Name        name         `json:"username"`
	Email       string       `json:"email"`
	FirstName   string       `json:"first_name"`
	LastName    string       `json:"last_name"`
	Nickname    string       `json:"nickname"`
	DisplayName string       `json:"display_name"` // only for a bot
	Position    string       `json:"position"`
	Roles       string       `json:"roles"`
	Picture     string       `json:"profile_image"`
	Deactivated archive.Flag `json:"delete_at"`
	Teams       archive.List[struct {
		Name     name                     `json:"name"`
		Roles    string                   `json:"roles"`
		Channels archive.List[membership] `json:"channels"`
	}] `json:"teams"`
}

type membership struct {
	Channel     name         `json:"name"`
	User        name         `json:"username"` // only in a direct channel
	Roles       string       `json:"roles"`
	HasSettings archive.Flag `json:"notify_props"`
	ThreadsSeen int          `json:"msg_count_root"` // includes deleted posts
}

// directChannel is a DM or group DM. Release 10.0 writes "members" instead of "participants", which isn't needed because
// each post lists the members too.
type directChannel struct {
	Participants archive.List[membership] `json:"participants"`
}

type thread struct {
	Root    post               `json:",embed"`
	Team    name               `json:"team"`
	Channel name               `json:"channel"`
	Members archive.List[name] `json:"channel_members"` // only in a direct channel
	Replies archive.List[post] `json:"replies"`
}

type post struct {
	User      name                  `json:"user"`
	Type      string                `json:"type"`
	Message   string                `json:"message"`
	Props     archive.Object[props] `json:"props"`
	CreatedMs archive.String        `json:"create_at"`
	EditedMs  archive.String        `json:"edit_at"`
	Pinned    bool                  `json:"is_pinned"`
	Reactions archive.List[struct {
		User  name           `json:"user"`
		Emoji archive.String `json:"emoji_name"`
	}] `json:"reactions"`
	Files archive.List[struct {
		Path string `json:"path"`
	}] `json:"attachments"`
}

type props struct {
	FromWebhook archive.Flag   `json:"from_webhook"`
	Username    archive.String `json:"override_username"`
	Attachments jsontext.Value `json:"attachments"` // in Slack's format, but with Markdown

	// The remaining fields are layouts that Parley can't show.
	Card      archive.Flag `json:"card"`
	Cards     archive.Flag `json:"cards"`
	Blocks    archive.Flag `json:"blocks"`
	OwnBlocks archive.Flag `json:"mm_blocks"`
}

// name is the name of a user, team or channel, in lower case because Mattermost ignores case. It has none of the
// characters that separate the names in an ID, and is safe to print as part of a shell command.
type name string

// UnmarshalJSONFrom accepts a string, a number or null.
func (n *name) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var text archive.String
	if err := json.UnmarshalDecode(d, &text); err != nil {
		return err
	}
	isInvalid := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r) && !strings.ContainsRune("._-:@+", r)
	}
	if len(text) > 255 || strings.ContainsFunc(string(text), isInvalid) {
		return fmt.Errorf("%.80q is not a valid name in Mattermost", text)
	}
	*n = name(strings.ToLower(string(text)))
	return nil
}
