package archive

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strconv"
	"strings"

	"parley/realnet/slack"
)

// This file defines the records of an export, with only the fields that the importer uses. Fields called Parley hold
// the extensions that package exporter writes.

// User is a record of users.json, or the "user_profile" of a message.
type User struct {
	ID              String `json:"id"`
	Team            String `json:"team_id"`
	Name            String `json:"name"`
	RealName        String `json:"real_name"`
	Updated         String `json:"updated"`
	Deleted         Flag   `json:"deleted"`
	Bot             Flag   `json:"is_bot"`
	Admin           Flag   `json:"is_admin"`
	Owner           Flag   `json:"is_owner"`
	PrimaryOwner    Flag   `json:"is_primary_owner"`
	Restricted      Flag   `json:"is_restricted"`
	UltraRestricted Flag   `json:"is_ultra_restricted"`
	Stranger        Flag   `json:"is_stranger"` // a user of another workspace, in a shared channel
	Profile         Object[struct {
		RealName    String `json:"real_name"`
		DisplayName String `json:"display_name"`
		Title       String `json:"title"`
		Email       String `json:"email"`
		BotID       String `json:"bot_id"`
	}] `json:"profile"`
	Parley Object[struct {
		Name      String `json:"name"`
		Kind      String `json:"kind"`
		Suspended Flag   `json:"suspended"`
	}] `json:"parley"`
}

// UserGroup is a record of usergroups.json, in the format of Slack's usergroups.list API method.
type UserGroup struct {
	ID          String       `json:"id"`
	Handle      String       `json:"handle"`
	Description String       `json:"description"`
	Disabled    String       `json:"date_delete"` // 0 unless the group is disabled
	Users       List[String] `json:"users"`
	Parley      Object[struct {
		Managers      List[String] `json:"managers"`
		MembersManage Flag         `json:"members_manage"`
	}] `json:"parley"`
}

// Conversation is a record of channels.json, groups.json, dms.json or mpims.json.
type Conversation struct {
	ID         String       `json:"id"`
	Name       String       `json:"name"`
	Creator    String       `json:"creator"`
	Admins     List[String] `json:"channel_admins"` // only in a converted export
	User       String       `json:"user"`           // the other member of a DM, in Slack's API format
	Members    List[String] `json:"members"`
	Archived   Flag         `json:"is_archived"`
	General    Flag         `json:"is_general"`
	Properties Object[struct {
		Canvas Object[struct {
			File  String `json:"file_id"`
			Empty Flag   `json:"is_empty"`
		}] `json:"canvas"`
		Tabs List[Object[struct {
			Type  String          `json:"type"`
			Label String          `json:"label"`
			Data  Object[struct { // omitted by slackdump
				File String `json:"file_id"`
			}] `json:"data"`
		}]] `json:"tabs"`
	}] `json:"properties"`
	// Third-party tools put every kind of conversation into channels.json and distinguish them with these flags.
	Private  Flag  `json:"is_private"`
	Direct   Flag  `json:"is_im"`
	Multiple Flag  `json:"is_mpim"`
	Topic    Topic `json:"topic"`
	Purpose  Topic `json:"purpose"`
	Pins     List[Object[struct {
		TS   String `json:"id"`
		User String `json:"user"`
	}]] `json:"pins"`
	Parley Object[struct {
		Name   String       `json:"name"`
		Topic  String       `json:"topic"`
		Owners List[String] `json:"owners"`

		SharedHistory Flag `json:"shared_history"`
		FirstReadable List[Object[struct {
			User String `json:"user"`
			TS   String `json:"ts"`
		}]] `json:"first_readable"`
	}] `json:"parley"`
}

// Topic is the topic or the purpose of a channel.
type Topic String

// UnmarshalJSONFrom accepts either Slack's topic object or a plain string.
func (t *Topic) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '{' {
		return (*String)(t).UnmarshalJSONFrom(d)
	}
	var topic Object[struct {
		Value String `json:"value"`
	}]
	err := topic.UnmarshalJSONFrom(d)
	*t = Topic(topic.Is.Value)
	return err
}

// Message is a record of a day file.
type Message struct {
	slack.Content
	Subtype     String         `json:"subtype"`
	TS          String         `json:"ts"`
	ThreadTS    String         `json:"thread_ts"`
	Broadcast   Flag           `json:"reply_broadcast"`
	User        String         `json:"user"`
	UserProfile jsontext.Value `json:"user_profile"` // see Profile
	BotID       String         `json:"bot_id"`
	Username    String         `json:"username"`
	BotProfile  Object[struct {
		Name String `json:"name"`
	}] `json:"bot_profile"`
	Room Object[struct { // set for a huddle or call
		Creator String       `json:"created_by"`
		People  List[String] `json:"participant_history"`
	}] `json:"room"`
	Edited     Edit                     `json:"edited"`
	Reactions  List[Object[Reaction]]   `json:"reactions"`
	Files      List[Object[Attachment]] `json:"files"`
	File       Object[Attachment]       `json:"file"` // used instead of Files before 2018
	PinnedTo   Flag                     `json:"pinned_to"`
	PinnedInfo Object[struct {
		By String `json:"pinned_by"`
	}] `json:"pinned_info"`
	Comment Object[struct {
		User String `json:"user"`
		Text String `json:"comment"`
	}] `json:"comment"`
	Parley Object[struct {
		Text    String `json:"text"`
		Date    String `json:"date"`
		Notice  Flag   `json:"notice"`
		Deleted Flag   `json:"deleted"`
		Quote   String `json:"quote"`
	}] `json:"parley"`

	// A message_changed record identifies its target with one of these fields. See Changed.
	Nested     jsontext.Value `json:"message"`
	OriginalTS String         `json:"original_ts"`
	Original   Object[struct {
		TS String `json:"ts"`
	}] `json:"original"`
}

// Changed returns the edited message that a message_changed record describes. Its TS is empty if the record doesn't
// identify a message. Slack's events nest the edited message in the record. Slack's exports instead put the new text in
// the record itself, whose ts is the time of the edit.
func (m *Message) Changed() *Message {
	if m.Nested.Kind() == '{' {
		// The JSON is valid and decoding is lenient, so this fails only if a list exceeds maxElements.
		nested, _ := Decode[Message](m.Nested)
		return nested
	}
	changed := *m
	changed.Subtype = ""
	changed.TS = cmp.Or(m.OriginalTS, m.Original.Is.TS)
	changed.Edited.Time = m.TS.Time()
	return &changed
}

// Edit records whether a message was edited and, if known, when.
type Edit struct {
	Is   Flag
	Time int64 // Unix nanoseconds, or 0 if unknown
}

// UnmarshalJSONFrom accepts a value of any type.
func (e *Edit) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '{' {
		return e.Is.UnmarshalJSONFrom(d)
	}
	var fields map[string]String
	err := json.UnmarshalDecode(d, &fields)
	*e = Edit{len(fields) > 0, fields["ts"].Time()}
	return err
}

// Profile decodes the author's profile. Decoding is deferred because nearly every message has a profile, but it is
// needed only for authors who are missing from users.json.
func (m *Message) Profile() *User {
	profile, _ := Decode[User](m.UserProfile) // empty if the message has no profile
	return profile
}

// ForwardedFiles returns the attachments of the messages that m forwards.
func (m *Message) ForwardedFiles() (files []*Attachment) {
	if !bytes.Contains(m.Attachments, []byte(`"files"`)) {
		return nil
	}
	var attachments List[Object[struct {
		Files List[Object[Attachment]] `json:"files"`
	}]]
	// The JSON is valid and unexpected types are skipped, so this fails only if a list exceeds maxElements.
	_ = json.Unmarshal(m.Attachments, &attachments, lenientJSON)
	for _, a := range attachments {
		for _, f := range a.Is.Files {
			if f.Present {
				files = append(files, &f.Is)
			}
		}
	}
	return files
}

// Reaction is one emoji on a message.
type Reaction struct {
	Name   String       `json:"name"`
	Users  List[String] `json:"users"`
	Count  String       `json:"count"` // may exceed len(Users), which Slack truncates
	Parley Object[struct {
		Emoji String `json:"emoji"`
	}] `json:"parley"`
}

// Attachment is an attachment of a message. Its URLs contain an access token and must never be printed.
type Attachment struct {
	ID       String `json:"id"`
	Name     String `json:"name"`
	Title    String `json:"title"`
	User     String `json:"user"`
	Mode     String `json:"mode"`
	Type     String `json:"mimetype"`
	Size     String `json:"size"`
	External Flag   `json:"is_external"`
	Link     String `json:"url_private"`
	Download String `json:"url_private_download"`
}

// Number parses s as an integer, and returns 0 if it isn't one.
func (s String) Number() int64 {
	n, err := strconv.ParseInt(string(s), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// Time parses a Slack ts, such as "1452837318.000002", into Unix nanoseconds, and returns 0 if s is invalid. It avoids
// float64, which would round adjacent timestamps to the same value.
func (s String) Time() int64 {
	whole, fraction, _ := strings.Cut(strings.TrimSpace(string(s)), ".")
	seconds, err := strconv.ParseUint(whole, 10, 33) // 33 bits last until the year 2242
	if err != nil || strings.Trim(fraction, "0123456789") != "" {
		return 0
	}
	ns := int64(seconds)
	for i := range 9 {
		ns *= 10
		if i < len(fraction) {
			ns += int64(fraction[i] - '0')
		}
	}
	return ns
}
