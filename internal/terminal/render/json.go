package render

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	lin "parley/linearizability"
	"parley/realnet/client"
)

// What --json prints: one object per line, of these types. They are a contract; fields are only
// ever added, and a golden test holds them.

// MessageJSON is a message, a notice or an edit.
type MessageJSON struct {
	V         int    `json:"v"`
	T         string `json:"t"` // msg; notice: what somebody did to a room; edit: a message has changed
	Pos       uint64 `json:"pos"`
	Conv      string `json:"conv"`
	Seq       uint64 `json:"seq"`
	From      string `json:"from"`
	At        string `json:"at"`
	Body      string `json:"body"`
	Reply     uint64 `json:"reply,omitempty"`
	Recreated string `json:"recreated,omitempty"` // the first with this account; an earlier one ended then
	Mine      bool   `json:"mine,omitempty"`      // this account wrote it, on whichever device

	Edited  bool         `json:"edited,omitempty"`
	Unsent  bool         `json:"unsent,omitempty"`  // it has lost its text: the body is empty
	Mention bool         `json:"mention,omitempty"` // of this account, in a room; also where only the text or the quote suggests it
	Quote   *event.Quote `json:"quote,omitempty"`   // of message reply, in a room, if it can be read

	Thread uint64 `json:"thread,omitempty"` // it is a reply in the thread of this message, which reply names too
	Also   bool   `json:"also,omitempty"`   // and is shown in the conversation as well
	ActivityFields

	Files []event.File `json:"files,omitempty"` // the body ends with a line for each

	// Why it is unsent, unless its author took it back.
	RemovedBy    string `json:"removed_by,omitempty"`
	AuthorErased bool   `json:"author_erased,omitempty"`

	Program bool `json:"program,omitempty"` // a bot or a webhook wrote it

	Buttons []event.Button `json:"buttons,omitempty"`
	Version uint64         `json:"version,omitempty"` // of a message with buttons, for parley click --version

	MentionsMe  bool     `json:"mentions_me,omitempty"`  // as the servers have decided, in any conversation
	MentionedAs []string `json:"mentioned_as,omitempty"` // the user groups through which it does
}

// RoomJSON is a room in a list, or with a state what happened to it or to a member.
type RoomJSON struct {
	V        int    `json:"v"`
	T        string `json:"t"` // room
	Conv     string `json:"conv"`
	ID       uint64 `json:"id"`
	State    string `json:"state,omitempty"` // joined, left, created and so on
	Pos      uint64 `json:"pos,omitempty"`
	Name     string `json:"name,omitempty"` // whom state and role are about; empty: this account
	Role     string `json:"role,omitempty"` // owner, member
	Topic    string `json:"topic,omitempty"`
	Members  int    `json:"members,omitempty"`
	Private  bool   `json:"private,omitempty"`
	Archived bool   `json:"archived,omitempty"`

	SharedHistory bool `json:"shared_history,omitempty"`

	RetentionSec int64 `json:"retention_sec,omitempty"` // in force
	Deleted      bool  `json:"deleted,omitempty"`       // with the state removed: that is why

	OwnersOnly bool `json:"owners_only,omitempty"`
	AutoJoin   bool `json:"auto_join,omitempty"`

	Guests int `json:"guests,omitempty"` // how many of the members are guests
}

// RoomObject is a room in a list.
func RoomObject(c chat.Summary) RoomJSON {
	r := RoomJSON{V: 1, T: "room", Conv: c.FullName(), ID: uint64(c.ID), Topic: c.Topic, Members: c.Members, Guests: c.Guests, Private: c.Private, Archived: c.Archived,
		SharedHistory: c.SharedHistory, OwnersOnly: c.OwnersOnly, AutoJoin: c.AutoJoin, RetentionSec: c.RetentionSec}
	if c.Member {
		r.Role = format.Role(c.Owner)
	}
	return r
}

// MemberJSON is a member of a room.
type MemberJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // member
	Conv string `json:"conv"`
	Name string `json:"name"`
	UID  uint64 `json:"uid"`
	Role string `json:"role"`

	Suspended bool `json:"suspended,omitempty"`
	Guest     bool `json:"guest,omitempty"`
}

// UnreadJSON says how much of a conversation is unread.
type UnreadJSON struct {
	V        int    `json:"v"`
	T        string `json:"t"` // unread
	Conv     string `json:"conv"`
	Unread   uint64 `json:"unread"`
	Mentions uint64 `json:"mentions"`
	Read     uint64 `json:"read"` // the read mark
	Last     uint64 `json:"last"`

	UnreadReplies uint64 `json:"unread_replies,omitempty"` // how many of unread are shown only in threads
}

// SearchJSON follows the messages that a search has found.
type SearchJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"` // search
	Hits    int    `json:"hits"`
	More    bool   `json:"more"`
	Indexed uint64 `json:"indexed"` // below pos: messages may be missing
	Pos     uint64 `json:"pos"`
}

// ReceiptJSON says what became of a message or a command.
type ReceiptJSON struct {
	V     int    `json:"v"`
	T     string `json:"t"`     // receipt
	State string `json:"state"` // sent, queued, undeliverable, pending, voided, edited, unsent, read, unread, skipped, pinned and so on
	Pos   uint64 `json:"pos,omitempty"`
	Conv  string `json:"conv,omitempty"`
	Seq   uint64 `json:"seq,omitempty"`
	To    uint64 `json:"to,omitempty"` // undeliverable: messages seq to to
	At    string `json:"at,omitempty"`
	Chain string `json:"chain,omitempty"`
	Num   uint64 `json:"num,omitempty"` // pending, voided: the device's number for it
	What  string `json:"what,omitempty"`
	Body  string `json:"body,omitempty"`

	Withdrawn bool `json:"withdrawn,omitempty"` // pending, voided: the user withdrew it, so it is never sent again

	Recreated string `json:"recreated,omitempty"` // the first to this account; an earlier one of that name ended then
	Suspended string `json:"suspended,omitempty"` // the suspended recipients, with commas between them

	Thread uint64 `json:"thread,omitempty"` // the root of the thread that it is about
	Also   bool   `json:"also,omitempty"`   // a reply is shown in the conversation as well
	Emoji  string `json:"emoji,omitempty"`

	Files []event.File `json:"files,omitempty"` // that this run has sent
	UnreachedFields
}

// Placed adds where a message is shown, if it is a reply in a thread.
func (r ReceiptJSON) Placed(root uint64, placement chat.Placement) ReceiptJSON {
	if placement != chat.InConversation {
		r.Thread, r.Also = root, placement == chat.InBoth
	}
	return r
}

// AccountJSON is an account in a list, or with a state what happened to it.
type AccountJSON struct {
	V      int    `json:"v"`
	T      string `json:"t"` // account
	Name   string `json:"name"`
	UID    uint64 `json:"uid,omitempty"`
	State  string `json:"state,omitempty"` // signed up, logged in, logged out, deleted
	Label  string `json:"label,omitempty"`
	Device string `json:"device,omitempty"`
	Queued uint64 `json:"queued,omitempty"`
	Role   string `json:"role,omitempty"` // admin or guest; of parley user role also member
	Bot    bool   `json:"bot,omitempty"`
}

// ConnJSON is news of the connection, or the status of a server.
type ConnJSON struct {
	V       int      `json:"v"`
	T       string   `json:"t"`     // conn
	State   string   `json:"state"` // lost, back, no majority; of status: leader, follower, candidate, down
	Server  string   `json:"server,omitempty"`
	Node    string   `json:"node,omitempty"`
	Trying  []string `json:"trying,omitempty"`
	Kept    int      `json:"kept,omitempty"`
	Leader  string   `json:"leader,omitempty"`
	Term    uint64   `json:"term,omitempty"`
	Applied uint64   `json:"applied,omitempty"`
	Cluster string   `json:"cluster,omitempty"`
	Version string   `json:"version,omitempty"`
	Error   string   `json:"error,omitempty"`
}

type jsonError struct {
	V     int    `json:"v"`
	T     string `json:"t"` // err
	Code  string `json:"code"`
	Class string `json:"class"`
	Msg   string `json:"msg"`
	Hint  string `json:"hint,omitempty"`
	Line  int    `json:"line,omitempty"` // of standard input, at which send --lines stopped
}

// VersionJSON is what parley version prints.
type VersionJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"` // version
	Version string `json:"version"`
	Go      string `json:"go"`
}

// TimeJSON is a date as JSON says it: UTC, to the millisecond.
func TimeJSON(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
}

// EventObject is an event as JSON.
func EventObject(e *event.Event) any {
	conv, t := format.Address(e.Peer()), e.Kind
	switch {
	case e.Kind == event.KindSkipped && e.Erased:
		return ReceiptJSON{V: 1, T: "receipt", State: "erased", Pos: e.Pos, Conv: conv, Seq: e.Seq, To: e.To}
	case e.Kind == event.KindUndeliverable, e.Kind == event.KindSkipped:
		return ReceiptJSON{V: 1, T: "receipt", State: e.Kind, Pos: e.Pos, Conv: conv, Seq: e.Seq, To: e.To}
	case e.Kind == event.KindMembership:
		change := membershipChanges[e.Change]
		return RoomJSON{V: 1, T: "room", Conv: conv, ID: uint64(e.Conversation), State: change.state, Pos: e.Pos, Role: change.role, Deleted: e.Erased}
	case e.Notice && e.Kind != event.KindEdit:
		t = "notice"
	}
	m := MessageJSON{V: 1, T: t, Pos: e.Pos, Conv: conv, Seq: e.Seq, From: e.Author(),
		At: TimeJSON(e.Date), Body: e.Body, Reply: e.ReplyTo, Mine: e.Own(),
		Edited: e.Edited && !e.Unsent(), Unsent: e.Unsent(), Mention: e.IsMention() || (e.Mention && e.InRoom() && !e.Unsent()),
		Quote: e.Quote, MentionsMe: e.MentionsMe(), MentionedAs: commaList(e.MentionedAs),
		Thread: e.Root(), Also: e.Placement == chat.InBoth, ActivityFields: activityFields(e.Activity), Files: e.Files,
		RemovedBy: e.RemovedBy, AuthorErased: e.AuthorErased, Program: e.Program, Buttons: e.Buttons, Version: e.Version}
	if e.Recreated != 0 {
		m.Recreated = TimeJSON(e.Recreated)
	}
	return m
}

// ProblemObject is a problem as JSON.
func ProblemObject(p *problem.Error) any {
	return jsonError{V: 1, T: "err", Code: p.JSONCode(), Class: p.Class, Msg: p.Text, Hint: p.Hint, Line: p.Line}
}

// PrintJSON writes one object and a newline. What a terminal would obey is escaped; a reader of JSON
// gets every byte back.
func PrintJSON(w io.Writer, v any) error {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	var line bytes.Buffer
	for _, r := range out.String() {
		if r == '\n' || safe.Harmless(r) {
			line.WriteRune(r)
		} else {
			fmt.Fprintf(&line, `\u%04x`, r)
		}
	}
	_, err := w.Write(line.Bytes())
	return err
}

// InviteJSON is what parley invite prints.
type InviteJSON struct {
	V         int    `json:"v"`
	T         string `json:"t"` // invite
	Invite    string `json:"invite"`
	Uses      int    `json:"uses,omitempty"`
	ExpiresMs int64  `json:"expires_in_ms,omitempty"`
	Admin     bool   `json:"admin,omitempty"`
}

// ReportJSON is the judgement on one file.
type ReportJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // history, or porcupine without the audits
	File string `json:"file"`
	lin.Report
}

// DemoJSON is one line of the demo's report.
type DemoJSON struct {
	V     int    `json:"v"`
	T     string `json:"t"` // demo
	Line  string `json:"line"`
	Text  string `json:"text"`
	Ms    int64  `json:"ms,omitempty"`    // leader, failover, ok
	Count int    `json:"count,omitempty"` // messages, delivery, history

	Porcupine *lin.Counts `json:"porcupine,omitempty"` // history
}

// SentObject is the receipt of an acknowledged message.
func SentObject(to string, r replica.Reply) ReceiptJSON {
	state := "queued"
	if r.Result.Sent {
		state = "sent"
	}
	j := ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(r.Pos.Index), Conv: format.Address(NameIn(to, &r)), Seq: r.Result.Seq,
		At: TimeJSON(r.Result.Date), Chain: hex.EncodeToString(r.Result.Chain[:]), Suspended: r.Result.Label,
		UnreachedFields: UnreachedOf(r.Result)}
	if date := r.Result.Recreated; date != 0 {
		j.Recreated = TimeJSON(date)
	}
	return j
}

// PendingObject is a line of the outbox, in the given state.
func PendingObject(line client.PendingLine, state string) ReceiptJSON {
	r := ReceiptJSON{V: 1, T: "receipt", State: state, Num: line.DSeq, What: Describe(line.Command), Body: BodyOf(line.Command)}
	r.Withdrawn = line.Withdrawn
	if send, ok := line.Command.(chat.Send); ok {
		r.What, r.Conv, r.Body = "send", format.Address(send.To), send.Body
		r = r.Placed(send.ReplyTo, send.Placement)
	}
	return r
}

// StatusObject is what a server said of itself, or why it did not.
func StatusObject(s *client.ServerStatus) ConnJSON {
	c := ConnJSON{V: 1, T: "conn", Server: s.Address}
	if s.Err != nil {
		c.State, c.Error = "down", problem.Cause(s.Err)
		return c
	}
	c.State, c.Node, c.Term, c.Applied, c.Cluster, c.Version = s.Role, format.Node(s.Node), s.Term, s.Applied, s.Cluster, s.Version
	if s.Leader != 0 {
		c.Leader = format.Node(s.Leader)
	}
	return c
}

// ConnectionObject is news of the connection as JSON; nil: not for programs.
func ConnectionObject(n client.Note) any {
	c := ConnJSON{V: 1, T: "conn", Server: n.Server, Trying: n.Trying, Kept: n.Kept}
	switch n.Kind {
	case client.ServerLost:
		c.State = "lost"
	case client.ServerBack:
		c.State = "back"
	case client.NoMajority:
		c.State = "no majority"
		if p := problem.Obstacle(n.Cause); p != nil {
			c.Error = p.Text
		}
	default:
		return nil
	}
	return c
}
