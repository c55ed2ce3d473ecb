package slackarchive

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"parley/realnet/slack"
)

// The records, with the fields that an import uses. Those called Parley follow cmd/internal/slackexport/extra.go.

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
	Stranger        Flag   `json:"is_stranger"` // of another workspace, in a shared channel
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

// UserGroup is a record of usergroups.json, as Slack's method usergroups.list gives it.
type UserGroup struct {
	ID          String       `json:"id"`
	Handle      String       `json:"handle"`
	Description String       `json:"description"`
	Disabled    String       `json:"date_delete"` // 0 unless it is
	Users       List[String] `json:"users"`
	Parley      Object[struct {
		Managers      List[String] `json:"managers"`
		MembersManage Flag         `json:"members_manage"`
	}] `json:"parley"`
}

// Conversation is a record of the four lists of conversations.
type Conversation struct {
	ID         String       `json:"id"`
	Name       String       `json:"name"`
	Creator    String       `json:"creator"`
	User       String       `json:"user"` // the other one of a direct conversation, as Slack's API has it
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
			Data  Object[struct { // slackdump leaves it out
				File String `json:"file_id"`
			}] `json:"data"`
		}]] `json:"tabs"`
	}] `json:"properties"`
	// Other programs than Slack put all kinds into channels.json.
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
	}] `json:"parley"`
}

// Topic is the topic or the purpose of a channel.
type Topic String

// UnmarshalJSONFrom takes Slack's object, and also a plain text.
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
	Room Object[struct { // of a huddle or a call
		Creator String       `json:"created_by"`
		People  List[String] `json:"participant_history"`
	}] `json:"room"`
	Edited     Edit                   `json:"edited"`
	Reactions  List[Object[Reaction]] `json:"reactions"`
	Files      List[Object[Shared]]   `json:"files"`
	File       Object[Shared]         `json:"file"` // before 2018
	PinnedTo   Flag                   `json:"pinned_to"`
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

	// A record of the subtype message_changed has one of these: see Changed.
	Nested     jsontext.Value `json:"message"`
	OriginalTS String         `json:"original_ts"`
	Original   Object[struct {
		TS String `json:"ts"`
	}] `json:"original"`
}

// Changed returns the message as a record of the subtype message_changed leaves it. Its TS is empty if the record names
// none. Slack's events nest that message. Its exports have the new text in the record itself, whose ts is the time of
// the edit.
func (m *Message) Changed() *Message {
	if m.Nested.Kind() == '{' {
		nested, _ := Decode[Message](m.Nested) // it is valid, and other types are skipped
		return nested
	}
	changed := *m
	changed.Subtype = ""
	changed.TS = cmp.Or(m.OriginalTS, m.Original.Is.TS)
	changed.Edited.Time = m.TS.Time()
	return &changed
}

// Edit is a Flag that may tell a time.
type Edit struct {
	Is   Flag
	Time int64 // see String.Time
}

// UnmarshalJSONFrom takes all types.
func (e *Edit) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '{' {
		return e.Is.UnmarshalJSONFrom(d)
	}
	var fields map[string]String
	err := json.UnmarshalDecode(d, &fields)
	*e = Edit{len(fields) > 0, fields["ts"].Time()}
	return err
}

// Profile decodes the author's profile. Nearly every message has one, and it is needed only for those
// whom users.json lacks.
func (m *Message) Profile() *User {
	profile, _ := Decode[User](m.UserProfile) // without one it is empty
	return profile
}

// ForwardedFiles lists the files of the messages that this one forwards.
func (m *Message) ForwardedFiles() (files []*Shared) {
	if !bytes.Contains(m.Attachments, []byte(`"files"`)) {
		return nil
	}
	var attachments List[Object[struct {
		Files List[Object[Shared]] `json:"files"`
	}]]
	_ = json.Unmarshal(m.Attachments, &attachments, tolerant) // it is valid, and other types are skipped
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
	Count  String       `json:"count"` // Slack lists only the first users
	Parley Object[struct {
		Emoji String `json:"emoji"`
	}] `json:"parley"`
}

// Shared is a file in a message. Its links carry a token: print none of them.
type Shared struct {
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

// Number is 0 if the text is no whole number.
func (s String) Number() int64 {
	n, err := strconv.ParseInt(string(s), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// Time reads a ts, such as "1452837318.000002", in Unix nanoseconds. It is 0 if the text is none. A float64 would make
// neighbours equal.
func (s String) Time() int64 {
	whole, fraction, _ := strings.Cut(strings.TrimSpace(string(s)), ".")
	seconds, err := strconv.ParseUint(whole, 10, 33) // until the year 2242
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
