package wire

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// reader takes messages apart that look as we write them. odd says that one does not: then it is for the
// generated code to read or to refuse. Byte slices stay where they are in b.
type reader struct {
	b   []byte
	odd bool
}

// Tags are a field's number and how its value is written, as on the wire.
const (
	number = uint64(protowire.VarintType)
	block  = uint64(protowire.BytesType)
)

func (r *reader) serverFrame(f *ServerFrame) {
	for r.more() {
		switch r.tag() {
		case 1<<3 | block:
			f.Hello = once(r, f.Hello, &ServerHello{})
		case 2<<3 | block:
			f.Attached = append(f.Attached, rare(r, &Attached{}))
		case 3<<3 | block:
			f.Pushes = append(f.Pushes, r.push())
		case 4<<3 | block:
			f.Replies = append(f.Replies, r.reply())
		case 5<<3 | block:
			f.Closings = append(f.Closings, rare(r, &Closing{}))
		case 6<<3 | block:
			f.Beat = once(r, f.Beat, &Beat{})
		default:
			r.odd = true
		}
	}
}

func (r *reader) clientFrame(f *ClientFrame) {
	for r.more() {
		switch r.tag() {
		case 1<<3 | block:
			f.Hello = once(r, f.Hello, &ClientHello{})
		case 2<<3 | block:
			f.Calls = append(f.Calls, r.call())
		case 3<<3 | block:
			f.Attaches = append(f.Attaches, rare(r, &Attach{}))
		case 4<<3 | block:
			f.Acks = append(f.Acks, r.ack())
		case 5<<3 | block:
			f.Detaches = append(f.Detaches, rare(r, &Detach{}))
		default:
			r.odd = true
		}
	}
}

func (r *reader) peerFrame(f *PeerFrame) {
	for r.more() {
		if r.tag() != 4<<3|block {
			r.odd = true
			return
		}
		f.Messages = append(f.Messages, r.peerMessage())
	}
}

func (r *reader) reply() *Reply {
	both := &struct { // nearly every reply has a result
		reply  Reply
		result Result
	}{}
	m, in := &both.reply, r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Id = in.uint()
		case 2<<3 | number:
			m.Class = Class(in.uint())
		case 3<<3 | block:
			m.Code = in.text()
		case 4<<3 | number:
			m.Epoch = in.uint()
		case 5<<3 | number:
			m.Index = in.uint()
		case 6<<3 | number:
			m.Leader = in.uint()
		case 7<<3 | block:
			m.LeaderAddress = in.text()
		case 8<<3 | number:
			m.AfterMs = int64(in.uint())
		case 9<<3 | number:
			m.Expected = in.uint()
		case 10<<3 | number:
			m.Replayed = in.bool()
		case 11<<3 | block:
			in.odd = in.odd || m.Result != nil
			m.Result = &both.result
			in.result(m.Result)
		case 12<<3 | block:
			in.odd = in.odd || m.Page != nil
			m.Page = in.page()
		case 13<<3 | block:
			m.Thread = once(&in, m.Thread, &Thread{})
		case 14<<3 | block:
			m.Identity = once(&in, m.Identity, &Identity{})
		case 15<<3 | block:
			m.Why = in.text()
		case 16<<3 | block:
			m.Name = in.text()
		case 17<<3 | block:
			m.Listing = once(&in, m.Listing, &Listing{})
		case 18<<3 | number:
			m.Check = in.uint()
		case 60<<3 | block:
			m.Found = once(&in, m.Found, &Found{})
		case 70<<3 | block:
			m.Invites = once(&in, m.Invites, &InviteList{})
		case 140<<3 | block:
			m.Devices = once(&in, m.Devices, &DeviceList{})
		case 141<<3 | block:
			m.Accounts = once(&in, m.Accounts, &AccountsReply{})
		case 142<<3 | block:
			m.Rooms = once(&in, m.Rooms, &RoomList{})
		case 143<<3 | block:
			m.Settings = once(&in, m.Settings, &SettingsReply{})
		case 144<<3 | block:
			m.Choices = once(&in, m.Choices, &ChoiceList{})
		case 170<<3 | block:
			m.Factors = once(&in, m.Factors, &FactorList{})
		case 210<<3 | block:
			m.People = once(&in, m.People, &People{})
		case 250<<3 | block:
			m.Notify = once(&in, m.Notify, &NotifyState{})
		case 270<<3 | block:
			m.Erased = once(&in, m.Erased, &ErasedList{})
		case 271<<3 | block:
			m.Preview = once(&in, m.Preview, &ErasurePreview{})
		case 272<<3 | block:
			m.Reports = once(&in, m.Reports, &ReportList{})
		case 273<<3 | block:
			m.Actions = once(&in, m.Actions, &ActionList{})
		case 290<<3 | block:
			m.Hooks = once(&in, m.Hooks, &HookList{})
		case 300<<3 | block:
			m.Belongings = once(&in, m.Belongings, &Belongings{})
		case 301<<3 | block:
			m.Stopped = once(&in, m.Stopped, &StopList{})
		case 910<<3 | block:
			m.Scheduled = once(&in, m.Scheduled, &ScheduledList{})
		case 930<<3 | block:
			m.UserGroups = once(&in, m.UserGroups, &UserGroupList{})
		case 950<<3 | block:
			m.Emoji = once(&in, m.Emoji, &EmojiList{})
		case 960<<3 | block:
			m.Email = once(&in, m.Email, &EmailState{})
		case 961<<3 | block:
			m.MailFailures = once(&in, m.MailFailures, &MailFailureList{})
		case 1600<<3 | block:
			m.SlashCommands = once(&in, m.SlashCommands, &SlashCommandList{})
		case 1601<<3 | block:
			m.PrivateItems = once(&in, m.PrivateItems, &PrivateList{})
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) result(m *Result) {
	in := r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | block:
			m.Code = in.text()
		case 2<<3 | number:
			m.Uid = in.uint()
		case 3<<3 | number:
			m.Recreated = int64(in.uint())
		case 4<<3 | number:
			m.Epoch = in.uint()
		case 5<<3 | number:
			m.Cursor = in.uint()
		case 6<<3 | number:
			m.Queued = in.uint()
		case 7<<3 | block:
			m.Label = in.text()
		case 8<<3 | number:
			m.Since = int64(in.uint())
		case 9<<3 | number:
			m.Conversation = in.uint()
		case 10<<3 | number:
			m.MemberA = in.uint()
		case 11<<3 | number:
			m.MemberB = in.uint()
		case 12<<3 | number:
			m.Seq = in.uint()
		case 13<<3 | number:
			m.Date = int64(in.uint())
		case 14<<3 | block:
			m.Chain = in.bytes()
		case 15<<3 | number:
			m.Sent = in.bool()
		case 16<<3 | number:
			m.Discarded = in.uint()
		case 930<<3 | block:
			m.Unreached = in.text()
		case 931<<3 | number:
			m.UnreachedCount = in.uint()
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
}

func (r *reader) page() *Page {
	m, in := &Page{}, r.inner()
	all := string(in.b) // the names are parts of it
	for in.more() {
		switch in.tag() {
		case 1<<3 | block:
			name := in.bytes()
			in.odd = in.odd || !utf8.Valid(name)
			if m.Names == nil {
				m.Names = make([]string, 0, 16)
			}
			end := len(all) - len(in.b)
			m.Names = append(m.Names, all[end-len(name):end])
		case 2<<3 | number:
			m.More = in.bool()
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) push() *Push {
	all := &struct { // nearly every push has a message
		push    Push
		event   Event
		message Message
	}{}
	m, in := &all.push, r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Sub = in.uint()
		case 2<<3 | block:
			in.odd = in.odd || m.Event != nil
			m.Event = &all.event
			in.event(m.Event)
		case 3<<3 | number:
			m.Epoch = in.uint()
		case 4<<3 | number:
			m.Index = in.uint()
		case 5<<3 | number:
			m.MemberA = in.uint()
		case 6<<3 | number:
			m.MemberB = in.uint()
		case 7<<3 | block:
			m.NameA = in.text()
		case 8<<3 | block:
			m.NameB = in.text()
		case 9<<3 | block:
			in.odd = in.odd || m.Message != nil
			m.Message = &all.message
			in.message(m.Message)
		case 10<<3 | number:
			m.Recreated = int64(in.uint())
		case 11<<3 | block:
			m.Room = in.text()
		case 12<<3 | block:
			m.Author = in.text()
		case 13<<3 | block:
			m.Read = once(&in, m.Read, &Summary{})
		case 14<<3 | number:
			m.Check = in.uint()
		case 210<<3 | block:
			m.Activity = once(&in, m.Activity, &ActivityChange{})
		case 211<<3 | block:
			m.Typist = once(&in, m.Typist, &Typist{})
		case 250<<3 | number:
			m.NotifyChanged = in.bool()
		case 270<<3 | number:
			m.Erased = in.bool()
		case 930<<3 | number:
			m.UserGroupsChanged = in.bool()
		case 1600<<3 | block:
			m.Interaction = once(&in, m.Interaction, &Interaction{})
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) event(m *Event) {
	in := r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Account = in.uint()
		case 2<<3 | number:
			m.N = in.uint()
		case 3<<3 | number:
			m.Kind = EventKind(in.uint())
		case 4<<3 | number:
			m.Index = in.uint()
		case 5<<3 | number:
			m.Conversation = in.uint()
		case 6<<3 | number:
			m.From = in.uint()
		case 7<<3 | number:
			m.To = in.uint()
		case 8<<3 | number:
			m.Said = in.uint()
		case 9<<3 | number:
			m.Actor = in.uint()
		case 10<<3 | block:
			m.Emoji = in.text()
		case 11<<3 | number:
			m.NewMention = in.bool()
		case 12<<3 | number:
			m.Date = int64(in.uint())
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
}

func (r *reader) message(m *Message) {
	in := r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Index = in.uint()
		case 2<<3 | number:
			m.Conversation = in.uint()
		case 3<<3 | number:
			m.Seq = in.uint()
		case 4<<3 | number:
			m.Author = in.uint()
		case 5<<3 | number:
			m.Time = int64(in.uint())
		case 6<<3 | number:
			m.Date = int64(in.uint())
		case 7<<3 | block:
			m.Body = in.bytes()
		case 8<<3 | number:
			m.ReplyTo = in.uint()
		case 9<<3 | block:
			m.Chain = in.bytes()
		case 10<<3 | number:
			m.Notice = in.bool()
		case 11<<3 | number:
			m.Edited = in.uint()
		case 12<<3 | number:
			m.Unsent = in.bool()
		case 13<<3 | number:
			m.Placement = Placement(in.uint())
		case 14<<3 | block:
			m.Activity = once(&in, m.Activity, &Activity{})
		case 15<<3 | block:
			m.Files = append(m.Files, once(&in, nil, &File{}))
		case 270<<3 | block:
			m.RemovedBy = in.text()
		case 271<<3 | number:
			m.AuthorErased = in.bool()
		case 290<<3 | number:
			m.Program = in.bool()
		case 930<<3 | number:
			m.Mention = Mention(in.uint())
		case 931<<3 | block:
			m.MentionedAs = in.text()
		case 1600<<3 | block:
			m.Blocks = once(&in, m.Blocks, &Blocks{})
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
}

func (r *reader) call() *Call {
	all := &struct { // nearly every call is a send
		call Call
		what Call_Send
		send Send
	}{}
	b := r.bytes()
	m, in := &all.call, reader{b: b}
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Id = in.uint()
		case 2<<3 | block:
			m.Device = in.bytes()
		case 3<<3 | block:
			m.Secret = in.bytes()
		case 4<<3 | number:
			m.Dseq = in.uint()
		case 5<<3 | number:
			m.Through = in.uint()
		case 6<<3 | number:
			m.Epoch = in.uint()
		case 7<<3 | number:
			m.Index = in.uint()
		case 8<<3 | number:
			m.Stale = in.bool()
		case 9<<3 | block:
			m.Password = in.text()
		case 10<<3 | block:
			m.NewPassword = in.text()
		case 11<<3 | number:
			m.Anchor = in.uint()
		case 12<<3 | number:
			m.Check = in.uint()
		case 21<<3 | block:
			in.odd = in.odd || m.What != nil
			all.what.Send = &all.send
			m.What = &all.what
			in.send(&all.send)
		default:
			return parsed(r, b, &Call{})
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) send(m *Send) {
	in := r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | block:
			m.To = in.text()
		case 2<<3 | number:
			m.ToUid = in.uint()
		case 3<<3 | block:
			m.Body = in.bytes()
		case 4<<3 | number:
			m.ReplyTo = in.uint()
		case 5<<3 | number:
			m.Placement = Placement(in.uint())
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
}

func (r *reader) ack() *Ack {
	m, in := &Ack{}, r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Sub = in.uint()
		case 2<<3 | number:
			m.N = in.uint()
		case 3<<3 | block:
			m.Marks = append(m.Marks, in.mark())
		case 4<<3 | number:
			m.Now = in.bool()
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) mark() *Mark {
	m, in := &Mark{}, r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Conversation = in.uint()
		case 2<<3 | number:
			m.Seq = in.uint()
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) peerMessage() *PeerMessage {
	all := &struct { // nearly every message is the log's
		peer PeerMessage
		part PeerMessage_Raft
		raft RaftMessage
	}{}
	b := r.bytes()
	m, in := &all.peer, reader{b: b}
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.From = in.uint()
		case 2<<3 | number:
			m.To = in.uint()
		case 3<<3 | block:
			in.odd = in.odd || m.Part != nil
			all.part.Raft = &all.raft
			m.Part = &all.part
			in.raft(&all.raft)
		default:
			return parsed(r, b, &PeerMessage{})
		}
	}
	r.odd = r.odd || in.odd
	return m
}

func (r *reader) raft(m *RaftMessage) {
	in := r.inner()
	for in.more() {
		switch in.tag() {
		case 1<<3 | number:
			m.Kind = RaftKind(in.uint())
		case 2<<3 | number:
			m.Term = in.uint()
		case 3<<3 | number:
			m.Index = in.uint()
		case 4<<3 | number:
			m.LogTerm = in.uint()
		case 5<<3 | block:
			m.Chain = in.bytes()
		case 7<<3 | number:
			m.Commit = in.uint()
		case 8<<3 | number:
			m.Round = in.uint()
		case 9<<3 | number:
			m.Reject = in.bool()
		case 10<<3 | number:
			m.Transfer = in.bool()
		case 11<<3 | number:
			m.ReadId = in.uint()
		case 13<<3 | number:
			m.Full = in.bool()
		case 14<<3 | block:
			m.Entries = in.bytes()
		default:
			in.odd = true
		}
	}
	r.odd = r.odd || in.odd
}

// ---- Fields.

func (r *reader) more() bool { return len(r.b) > 0 && !r.odd }

// tag is a field's number and type; the caller knows them, or finds them odd.
func (r *reader) tag() uint64 { return r.uint() }

func (r *reader) uint() uint64 {
	v, n := protowire.ConsumeVarint(r.b)
	if n < 0 {
		r.odd = true
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) bool() bool { return r.uint() != 0 }

func (r *reader) bytes() []byte {
	n := r.uint()
	if r.odd || n > uint64(len(r.b)) {
		r.odd = true
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

func (r *reader) text() string {
	b := r.bytes()
	r.odd = r.odd || !utf8.Valid(b)
	return string(b)
}

// inner is the reader of a message within this one.
func (r *reader) inner() reader { return reader{b: r.bytes()} }

// rare has the generated code read a message that is not worth code of its own.
func rare[M proto.Message](r *reader, m M) M { return parsed(r, r.bytes(), m) }

func parsed[M proto.Message](r *reader, b []byte, m M) M {
	r.odd = r.odd || proto.Unmarshal(b, m) != nil
	return m
}

// once is rare for a part that comes once. Two would have to become one, which the generated code can do.
func once[M interface {
	comparable
	proto.Message
}](r *reader, have, m M) M {
	var none M
	r.odd = r.odd || have != none
	return rare(r, m)
}
