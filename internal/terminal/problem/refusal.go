package problem

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/shell"
	"parley/realnet/client"
)

// Details holds the context that is used to choose and fill in an error code's message.
type Details struct {
	Name         string // the account or conversation in the request
	Label        string // the device that is in use, or the limit that was reached: "max-rooms=1000"
	Since        int64  // when that device signed in, in Unix milliseconds
	deletedAt    int64  // E_RECREATED: when the earlier account was deleted
	retryAfterMs int64  // suggested delay before retrying
	Why          error  // the underlying cause, or nil
	Room         string // the room in the request, unless Name is a room
	Seq          uint64 // the message's sequence number
	File         string // the file being uploaded or downloaded
	Emoji        string // the custom emoji being added or removed
	Setting      string // the cluster setting being changed
	Notify       bool   // the request changes the notification level for Name
	Removes      bool   // the request removes a message
	Invite       bool   // the request creates an invite, so Label is a room that it cannot name
	Bot          bool   // Name refers to an existing or new bot
	isExplained  bool   // the response contains a reason
	root         uint64 // E_IS_REPLY: the root of the message's thread

	UserGroup string // the user group in the request
	Command   string // the slash command in the request
}

// Refusal returns the user-facing error for one of the cluster's error codes.
func Refusal(class session.Class, code string, d Details) *Error {
	if p := Obstacle(d.Why); p != nil && (code == "E_UNAVAILABLE" || code == "E_NOT_LEADER" || code == "E_TIMEOUT") {
		p.Code = code
		p.Class = ClassName(class)
		return p
	}
	s, ok := sentences[code]
	if !ok { // a code from a newer server
		s = errorTemplate{exit.Refused, "the servers rejected the request with " + code, ""}
	}
	if d.Room == "" && chat.IsRoom(d.Name) {
		d.Room = d.Name
	}
	if d.Room != "" {
		s = cmp.Or(roomSentences[code], s)
	}
	if chat.IsGroup(d.Name) {
		s = cmp.Or(groupSentences[code], s)
	}
	// Messages are addressed by name, so the servers treated the group's :ID suffix as part of a member's name.
	if format.IsClosedGroup(d.Name) && code == "E_NO_SUCH_USER" {
		s = groupSentences["E_NO_SUCH_ROOM"]
	}
	if d.Bot {
		s = cmp.Or(botSentences[code], s)
	}
	if d.Command != "" {
		s = cmp.Or(commandSentences[code], s)
	}
	if code == "E_BAD_NAME" {
		d.Name = cmp.Or(d.Name, d.Room)
		s.hint = badNameHint(d.Name, class == session.Rejected)
	}
	if d.UserGroup != "" {
		s = s.aboutUserGroup(code, d)
	}
	if code == "E_IS_REPLY" && d.root != 0 {
		s.hint = fmt.Sprintf("its thread starts at message %d, so use that number", d.root)
	}
	if code == "E_NO_SUCH_ROOM" && chat.ParseWhere(d.Room).ID != 0 {
		s.hint = "archived rooms are read-only; run parley room list --mine to see your rooms"
	}
	if code == "E_NO_SUCH_ROOM" && d.Invite {
		d.Room = d.Label
		s.text = "an invite cannot add people to {room}"
		s.hint = "name public rooms, or private rooms that you are in; parley room list shows them"
	}
	if code == "E_BAD_TEXT" && d.Label == chat.ZoneLabel {
		s.text = "the servers do not know this time zone"
		s.hint = "use a name such as Europe/Berlin, America/New_York or UTC"
	}
	if d.Seq != 0 {
		s = cmp.Or(messageSentences[code], s)
	}
	if code == "E_NOT_ALLOWED" && d.Label == chat.OwnersOnlyLabel {
		s.text = "only owners can post in {room}"
		s.hint = "you can still reply in threads; run parley room members {conv} to see the owners"
	}
	if code == "E_NAME_TAKEN" && d.Label == chat.DeletedNameLabel {
		s.text = "the name {name} belonged to a deleted account and is reserved"
		s.hint = `choose another name, or ask an administrator to run "parley user release {bare}"`
	}
	if code == "E_NOT_ALLOWED" && d.Label == chat.ReportedLabel {
		s.text = "you cannot delete a conversation or shorten its retention while one of your messages in it is reported"
		s.hint = "ask another administrator or the server operator"
	}
	if code == "E_NOT_ALLOWED" && d.Removes {
		s.text = "only room owners and administrators can remove other people's messages"
		s.hint = "report it with parley report {conv} {seq}, or delete your own message with parley unsend {conv} {seq}"
	}
	if code == "E_NOT_ALLOWED" && d.Setting != "" {
		s.text = "only a server operator can change " + d.Setting
		s.hint = "ask the operator to run parleyd set " + d.Setting + " VALUE --data DIR"
	}
	if code == "E_LINK_NEEDED" && d.Setting != "" {
		s.text = "requiring SSO could lock everyone out, because no administrator uses it yet"
		s.hint = "link your own account to SSO in the web app first"
	}
	if code == "E_NO_SUCH_MESSAGE" && d.Notify {
		s.text = "you can change notifications for {name} only after the first message"
		s.hint = ""
	}
	if code != "E_LOGGED_IN_ELSEWHERE" {
		s = s.withLimit(code, d.Label)
	}
	if code == "E_BAD_TIME" {
		s = s.aboutTime(d.Label)
	}
	if d.File != "" {
		s = s.aboutFile(code, d.Label)
	}
	if d.Emoji != "" {
		s = s.aboutEmoji(code, d)
	}
	// Servers report this setting only in the text of their response.
	if code == "E_NO_SEARCH" && d.Why != nil && strings.Contains(d.Why.Error(), "no-search") {
		s.exit = exit.Refused
		s.hint = "ask the server operator to turn search on"
	}
	// With the hide-names setting, the servers don't reveal whether the name or the password was wrong.
	if code == "E_BAD_PASSWORD" && d.isExplained {
		s.text = "wrong name or password"
	}
	// Servers name this limit only in the text of their response.
	if code == "E_RATE" && d.Why != nil && strings.Contains(d.Why.Error(), "max-logins") {
		s.text = "{why}"
		s.hint = "try again later, or ask the server operator to raise the limit: parleyd set max-logins NUMBER --data DIR"
	}
	if ended := (*client.FeedEndedError)(nil); code == "E_NO_SESSION" && errors.As(d.Why, &ended) {
		s.text = "{why}"
		d.Why = errors.New("this device was " + client.WhyText(ended.Why, ended.By))
		if strings.HasPrefix(ended.By, "your company") { // an SSO account has no password
			s.hint = "if you still have an SSO account, run parley login --browser"
		}
	}
	if limit, ok := errors.AsType[*client.LimitError](d.Why); ok {
		s.hint = "try again later. " + limit.Error()
	}
	return &Error{Exit: s.exit, Code: code, Class: ClassName(class), Text: d.Fill(s.text), Hint: d.Fill(s.hint),
		Where: d.Fill("{label} since {since}")}
}

// NoScheduledItem returns the E_GONE error for an ID that is not in the account's list.
func NoScheduledItem(id chat.ScheduledID) *Error {
	p := Refusal(session.Rejected, string(chat.Gone), Details{})
	p.Text = fmt.Sprintf("no scheduled item with ID %d; it may already have been sent or cancelled", id)
	return p
}

// ClosedGroup returns the E_NO_SUCH_USER error for a group DM that is closed. addresses lists all closed groups with
// those members.
func ClosedGroup(addresses ...string) *Error {
	p := Refusal(session.Rejected, "E_NO_SUCH_USER", Details{})
	p.Text = fmt.Sprintf("the group DM %q is closed because a member's account was deleted",
		chat.ParseWhere(addresses[0]).Name)
	var commands []string
	for _, address := range addresses {
		commands = append(commands, fmt.Sprintf("parley history %s", shell.Word(address)))
	}
	p.Hint = "start a new group DM with the remaining members. To read the old one: " + strings.Join(commands, ", or ")
	return p
}

// OfOutcome returns the user-facing error for a request's outcome, or nil if it succeeded.
func OfOutcome(o client.Outcome, d Details) error {
	var none *client.NotAppliedError
	switch {
	case errors.As(o.Err, &none):
		d.retryAfterMs = none.AfterMs
		d.Why = none.Cause
		d.isExplained = o.Reply.Why != ""
		return Refusal(session.NotApplied, none.Code, d)
	case isGuessLimit(o.Err):
		d.retryAfterMs = o.Reply.AfterMs
		return &GuessLimitError{Refusal(session.NotApplied, string(replica.Guesses), d), o.Err}
	case o.Err != nil:
		return o.Err
	case o.Reply.Code != "":
		if o.Reply.Code == "E_NO_SESSION" && o.Reply.Why != "" {
			d.Why = &client.FeedEndedError{Why: replica.NoSession, By: o.Reply.Why}
		}
		d.Label = o.Reply.Result.Label
		d.Since = o.Reply.Result.Since
		d.deletedAt = o.Reply.Result.Recreated
		d.root = o.Reply.Result.Seq
		if o.Reply.Code == string(chat.CodesLocked) {
			d.retryAfterMs = int64(o.Reply.Result.Seq) * 1000
		}
		return Refusal(o.Reply.Class, o.Reply.Code, d)
	}
	return nil
}

// ClassName returns the name of an error class, as used in Error.Class and in JSON.
func ClassName(c session.Class) string {
	switch c {
	case session.Rejected:
		return "rejected"
	case session.NotApplied:
		return "not applied"
	}
	return "unknown"
}

// Fill replaces placeholders such as {name} in s.
func (d Details) Fill(s string) string {
	after := "a moment"
	if d.retryAfterMs > 0 {
		after = (time.Duration(d.retryAfterMs) * time.Millisecond).String()
	}
	why := "no reason was given"
	if d.Why != nil {
		why = d.Why.Error()
	}
	name := strconv.Quote(d.Name)
	if d.Name == "" {
		name = "by that name"
	}
	conv := shell.Word(cmp.Or(d.Room, d.Name, "CONV"))
	return strings.NewReplacer("{name}", name, "{bare}", cmp.Or(d.Name, "NAME"), "{label}", strconv.Quote(d.Label),
		"{after}", after, "{why}", why,
		"{emoji}", strconv.Quote(d.Emoji), "{command}", strconv.Quote(d.Command),
		"{file}", strconv.Quote(d.File), "{room}", d.Room, "{conv}", conv, "{seq}", strconv.FormatUint(d.Seq, 10),
		"{since}", format.Clock(d.Since), "{date}", format.Day(d.deletedAt)).Replace(s)
}
