package wire

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// over sends a message through its bytes, as the network would.
func over[M any, P interface {
	*M
	proto.Message
}](t testing.TB, m P) P {
	t.Helper()
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	to := P(new(M))
	if err := proto.Unmarshal(b, to); err != nil {
		t.Fatal(err)
	}
	return to
}

var (
	aChain = [16]byte{1, 2, 3}
	aMark  = raft.Mark{Index: 7, Term: 2, Chain: aChain, Time: -9}
	hash   = [32]byte{9, 8, 7}
)

var peerMessages = []replica.PeerMessage{
	{From: 1, To: 2, Raft: &raft.Message{Kind: raft.PreVote, From: 1, To: 2, Term: 3, Index: 4, LogTerm: 2, Transfer: true}},
	{From: 3, To: 1, Raft: &raft.Message{
		Kind: raft.Append, From: 3, To: 1, Term: 3, Index: 4, LogTerm: 2, Chain: aChain, Commit: 3, Round: 12,
		Entries: []raft.Entry{
			{Index: 5, Term: 3, Kind: raft.Noop, Time: 77, Chain: aChain},
			{Index: 6, Term: 3, Kind: raft.Command, Time: 78, Chain: [16]byte{5}, Data: []byte("data")},
		},
	}},
	{From: 1, To: 3, Raft: &raft.Message{Kind: raft.ReadIndexReply, From: 1, To: 3, Reject: true, ReadID: 1 << 60, Order: []raft.ID{2, 3}}},
	{From: 1, To: 2, Presence: &replica.Presence{Items: []chat.HeardItem{
		{Device: chat.DeviceID{1}, Epoch: 2, Cursor: 3, Marks: []chat.Mark{{Conversation: 4, Seq: 5}}},
		{Device: chat.DeviceID{2}},
	}}},
	{From: 1, To: 2, Presence: &replica.Presence{Items: []chat.HeardItem{}, Lost: []raft.ID{3, 5}}},
	{From: 1, To: 2, Chunk: &replica.Chunk{Snapshot: store.Snapshot{Mark: aMark, Digest: row.Digest{1, 1 << 63}, Whole: hash, Size: 10}, Offset: 6, Data: []byte("tail"), Term: 9}},
	{From: 2, To: 1, ChunkAck: &replica.ChunkAck{Mark: aMark, Whole: hash, Next: 10, Done: true, By: 3}},
	{From: 2, To: 3, Digests: &replica.Digests{Index: 1024, Answer: true, Of: []replica.VoterDigest{
		{Voter: 1, Copy: true, Digest: row.Digest{1, 1 << 63}}, {Voter: 2},
	}}},
	{From: 3, To: 1, Refill: &replica.Refill{At: 7, Done: true}},
	{From: 3, To: 1, Clock: &replica.ClockMessage{Round: 4, Date: 5, Answer: true}},
	{From: 3, To: 1, Survey: &replica.LogSurvey{ID: 7}},
	{From: 1, To: 3, Survey: &replica.LogSurvey{ID: 7, Report: &replica.LogReport{
		Term: 3, Last: raft.Mark{Index: 9, Term: 2}, Committed: raft.Mark{Index: 8, Term: 1}, Refusing: []raft.ID{2},
		Pledge: &replica.Pledge{Absent: []raft.ID{2}, Term: 2, Last: raft.Mark{Index: 7, Term: 1}, DateMs: 5},
	}}},
	{From: 1, To: 3, Survey: &replica.LogSurvey{ID: 7, Notice: &replica.PledgeNotice{
		Clock: 1, EchoRun: 2, Echo: 3, Pledge: &replica.Pledge{Absent: []raft.ID{2}}, Awaited: []raft.ID{4}, Response: true,
	}}},
	{From: 1, To: 3, History: &replica.HistoryCheck{Entry: 8, Sum: 6, Response: true, Missing: true}},
	{From: 3, To: 1, Typist: &replica.Typist{Conversation: 4, Root: 5, UID: 6, Name: "ada"}},
	{From: 3, To: 1, Relay: &replica.Relay{Post: &chat.Post{Hash: hash, Key: chat.PostKey{1}, To: "#ops", Body: "down", Date: 2, Since: 3}}},
	{From: 3, To: 1, Relay: &replica.Relay{Messages: []chat.ImportMessage{
		{Conversation: 4, Seq: 1, Body: "one", Reactions: []chat.ImportedReaction{{Emoji: ":x:", By: []chat.UID{5}}}}, {Conversation: 4, Seq: 2},
	}}},
	{From: 3, To: 1, Missing: &replica.Missing{From: 7}},
	{From: 1, To: 3, Entries: &replica.Entries{From: 7, Gone: true, List: []raft.Entry{{Index: 7, Term: 3, Kind: raft.Command, Time: 78, Chain: [16]byte{5}, Data: []byte("data")}}}},
}

// What one replica says to another arrives as it was said.
func TestPeerRoundTrip(t *testing.T) {
	for _, want := range peerMessages {
		got, err := DecodePeer(over(t, EncodePeer(&want)))
		if err != nil {
			t.Errorf("%+v: %v", want, err)
		} else if d := cmp.Diff(&want, got); d != "" {
			t.Error(d)
		}
	}
}

// A relay brings the leader a post or imported messages, and no other command.
func TestRelayHasNoOtherCommands(t *testing.T) {
	post, message, other := chat.EncodeCommand(chat.Post{}), chat.EncodeCommand(chat.ImportMessage{}), chat.EncodeCommand(chat.Raise{Level: 7})
	for _, w := range []*Relay{
		nil, {Post: other}, {Post: message}, {Post: post[:3]}, {Messages: [][]byte{message, other}}, {Messages: [][]byte{nil}},
		{Post: post, Messages: [][]byte{message}},
	} {
		if m, err := DecodePeer(&PeerMessage{Part: &PeerMessage_Relay{w}}); err == nil {
			t.Errorf("%v is read as %+v", w, m.Relay)
		}
	}
}

// An encoded message shares nothing with the core that the core may write to again.
func TestEncodePeerCopies(t *testing.T) {
	m := replica.PeerMessage{From: 1, To: 2, Raft: &raft.Message{
		Kind: raft.Append, Chain: aChain, Entries: []raft.Entry{{Index: 1, Chain: aChain}},
	}}
	w := EncodePeer(&m)
	*m.Raft = raft.Message{Entries: m.Raft.Entries}
	m.Raft.Entries[0] = raft.Entry{}
	got, err := DecodePeer(w)
	if err != nil || got.Raft.Chain != aChain || got.Raft.Entries[0].Chain != aChain {
		t.Errorf("got %+v, %v", got.Raft, err)
	}
}

var secrets = Secrets{Device: [32]byte{4, 2}, Password: "pass", NewPassword: "word"}

var anActivity = chat.Activity{
	Changed: 1, Reactions: []chat.Reaction{{Emoji: "👍", Count: 30, Names: []string{"ada", "bob"}, Mine: true}, {Emoji: "🎉", Count: 1}}, PinnedBy: "eve",
	Replies: 2, LastReply: 3, LastReplyDate: 4, Repliers: []string{"bob"}, Following: true, Read: 5, Unread: 6,
}

var aRoom = chat.Where{Name: "#ops", ID: 7}

func calls() []replica.Call {
	token := chat.Token(TokenOf(secrets.Device))
	var list []replica.Call
	for _, c := range []chat.Command{
		chat.Signup{Name: "ada", Token: token, Label: "laptop"},
		chat.Login{Name: "ada", Token: token, Label: "laptop", Takeover: true},
		chat.Logout{}, chat.Passwd{CloseOthers: true}, chat.DeleteAccount{}, chat.Void{},
		chat.Send{To: "bob", ToUID: 3, Body: "hi\xff\x00", ReplyTo: 4},
		chat.ChangeRoom{Op: chat.SetMemberRole, Room: aRoom, User: "bob", Topic: "\xff", Private: true, Owner: true},
		chat.Edit{In: aRoom, Seq: 2, Body: "\xff"}, chat.Unsend{In: aRoom, Seq: 2}, chat.MarkRead{In: aRoom, Seq: 2, Back: true},
		chat.Send{To: "ada,bob", Body: "hi", ReplyTo: 4, Placement: chat.InThread}, chat.React{In: aRoom, Seq: 2, Emoji: "👍", Remove: true},
		chat.Pin{In: aRoom, Seq: 2, Remove: true}, chat.Follow{In: aRoom, Seq: 2, Stop: true},
		chat.MarkThread{In: aRoom, Root: 2, Seq: 3, Back: true},
		chat.SetProfile{Parts: chat.ProfileTitle, DisplayName: "Zoë", Title: "t", Status: "s"},
		chat.ConfigureRoom{Op: chat.RenameRoom, Room: aRoom, Name: "#ärger"},
	} {
		list = append(list, replica.Call{Command: c, DSeq: 5, Through: 4})
	}
	for _, q := range []replica.Query{
		replica.List{Prefix: "a", After: "ab", Limit: 3}, replica.Whoami{},
		replica.History{With: "bob", After: 1, Before: 2, Latest: true, Limit: 9},
		replica.History{Members: [2]chat.UID{1, 2}},
		replica.History{Conversation: 7}, replica.ListMembers{Room: aRoom},
		replica.ListConversations{Only: aRoom, After: 1, Limit: 2}, replica.ListRooms{After: "#a", Limit: 2},
		replica.History{With: "#ops", Root: 2, WithoutReplies: true}, replica.ListMessages{Kind: replica.Pins, In: aRoom, Before: 9, Limit: 2},
		replica.ListPeople{After: "a", Only: "ada,bob", Limit: 2}, replica.Typing{In: aRoom, Root: 2},
	} {
		list = append(list, replica.Call{Query: q, Stale: true})
	}
	for i := range list {
		list[i].ID, list[i].Device, list[i].Token = uint64(i+1), session.DeviceID{1, 2}, session.Token(token)
		list[i].Pos, list[i].Secret = replica.Pos{Epoch: 1, Index: 9}, true
	}
	return list
}

// What a client asks arrives as it was asked, its secrets apart.
func TestCallRoundTrip(t *testing.T) {
	for _, want := range calls() {
		w, err := EncodeCall(&want, &secrets)
		if err != nil {
			t.Fatal(err)
		}
		got, s, err := DecodeCall(over(t, w))
		if err != nil {
			t.Errorf("%+v: %v", want, err)
		} else if d := cmp.Diff(want, got) + cmp.Diff(secrets, s); d != "" {
			t.Error(d)
		}
	}
}

// The leader's own commands cannot be sent by a client.
func TestNoForeignCommands(t *testing.T) {
	for _, c := range []chat.Command{chat.Heard{}, chat.Expire{}, chat.CloseIdle{}} {
		if _, err := EncodeCall(&replica.Call{DSeq: 1, Command: c}, &secrets); err == nil {
			t.Errorf("%T was encoded", c)
		}
	}
}

// What no honest client sends is refused, with the field that is wrong.
func TestHostileCalls(t *testing.T) {
	for want, spoil := range map[string]func(*Call){
		"device: 15 bytes":                   func(w *Call) { w.Device = w.Device[:15] },
		"device: 0 bytes":                    func(w *Call) { w.Device = nil },
		"device secret: 33 bytes":            func(w *Call) { w.Secret = append(w.Secret, 1) },
		"a command needs a number":           func(w *Call) { w.Dseq = 0 },
		"a command cannot be stale":          func(w *Call) { w.Stale = true },
		"a query has no number":              func(w *Call) { w.What = &Call_Whoami{&Whoami{}} },
		"neither a command nor a query":      func(w *Call) { w.What = nil },
		"body: 131073 bytes":                 func(w *Call) { w.GetSend().Body = make([]byte, MaxBody+1) },
		"recipient: 1025 bytes":              func(w *Call) { w.GetSend().To = strings.Repeat("x", MaxText+1) },
		"recipient: not UTF-8":               func(w *Call) { w.GetSend().To = "\xff" },
		"password: 1025 bytes, at most 1024": func(w *Call) { w.Password = strings.Repeat("x", MaxText+1) },
		"name: 1025 bytes":                   func(w *Call) { w.What = &Call_Signup{&Signup{Name: strings.Repeat("x", MaxText+1)}} },
		"placement 3 is not known":           func(w *Call) { w.GetSend().Placement = 3 },
		"placement 255 is not known":         func(w *Call) { w.GetSend().Placement = 257 },
		"operation 6 is not known":           func(w *Call) { w.What = &Call_ConfigureRoom{&ConfigureRoom{Op: 6}} },
		"kind 0 is not known":                func(w *Call) { w.What, w.Dseq = &Call_ListMessages{&ListMessages{}}, 0 },
		"label: not UTF-8":                   func(w *Call) { w.What = &Call_Login{&Login{Label: "\xc3("}} },
	} {
		w, err := EncodeCall(&replica.Call{ID: 1, DSeq: 1, Command: chat.Send{To: "bob", Body: "hi"}}, &secrets)
		if err != nil {
			t.Fatal(err)
		}
		spoil(w)
		if _, _, err := DecodeCall(w); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The .proto and chat.EventKind.Level know the same kinds of events. Any other is read as its place alone, also if its low byte is
// that of a known one.
func TestUnknownEvents(t *testing.T) {
	for kind := EventKind(-1); kind < 300; kind++ {
		_, named := EventKind_name[int32(kind)]
		p, err := DecodePush(&Push{Sub: 3, Room: "#ops", Event: &Event{N: 5, Kind: kind, Conversation: 7}})
		switch unknown := errors.Is(err, ErrUnknown); {
		case unknown == (named && kind != 0):
			t.Errorf("kind %d: in the .proto: %t, known to chat.EventKind.Level: %t", kind, named, !unknown)
		case unknown && !cmp.Equal(p, replica.Push{Sub: 3, Event: chat.Event{N: 5}}):
			t.Errorf("kind %d is read as %+v", kind, p)
		}
	}
}

// A part that is named but empty is no reason to fall over.
func TestEmptyParts(t *testing.T) {
	for _, w := range []*Call{
		{What: &Call_Send{}}, {What: &Call_Signup{}}, {What: &Call_Login{}}, {What: &Call_List{}}, {What: &Call_History{}}, nil,
	} {
		_, _, _ = DecodeCall(w)
	}
	for _, w := range []*PeerMessage{
		nil, {}, {Part: &PeerMessage_Raft{}}, {Part: &PeerMessage_Presence{}}, {Part: &PeerMessage_Chunk{}}, {Part: &PeerMessage_ChunkAck{}},
		{Part: &PeerMessage_Missing{}}, {Part: &PeerMessage_Entries{&Entries{List: []byte{0}}}}, {Part: &PeerMessage_Digests{}}, {Part: &PeerMessage_Digests{&Digests{Of: []*VoterDigest{nil}}}},
	} {
		if _, err := DecodePeer(w); err == nil && w.GetPart() == nil {
			t.Errorf("%v was read", w)
		}
	}
}

// Feeds are asked for, acknowledged, granted, filled and ended as meant.
func TestFeedRoundTrip(t *testing.T) {
	at := replica.Pos{Epoch: 1, Index: 9}
	attach := replica.Attach{Sub: 1, Device: session.DeviceID{3}, Token: TokenOf(secrets.Device), After: 4, Pos: at, Level: 7, Live: true}
	ack := replica.Ack{Sub: 1, N: 5, Marks: []chat.Mark{{Conversation: 1, Seq: 2}}}
	attached := replica.Attached{Sub: 1, UID: 2, Epoch: 3, After: 4, Pos: at}
	closing := replica.Closing{Sub: 1, Why: replica.TakenOver, By: "phone", Pos: at}
	message := chat.Message{Index: 9, Conversation: 3, Seq: 1, Author: 2, Time: -1, Date: 5, Body: "\xff\x00", ReplyTo: 1, Chain: aChain,
		Placement: chat.InBoth}
	pushes := []replica.Push{
		{Sub: 1, Pos: at, Members: [2]chat.UID{1, 2}, Names: [2]string{"ada", "bob (deleted)"}, Recreated: 8, Message: &message,
			Event: chat.Event{Account: 1, N: 2, Kind: chat.MessageEvent, Index: 9, Conversation: 3, From: 1, To: 1}},
		{Sub: 1, Event: chat.Event{Account: 1, N: 3, Kind: chat.UndeliverableEvent, From: 1, To: 7}},
		{Sub: 1, Pos: at, Read: &chat.Summary{ID: 3, Unread: 2, UnreadReplies: 1}},
		{Sub: 1, Pos: at, Activity: &replica.ActivityChange{Conversation: 3, Seq: 1, Activity: anActivity}},
		{Sub: 1, Pos: at, Activity: &replica.ActivityChange{Conversation: 3, Seq: 1}},
		{Sub: 1, Pos: at, Typist: &replica.Typist{Conversation: 3, Root: 1, UID: 2, Name: "bob"}},
		{Sub: 1, Pos: at, NotifyChanged: true},
		{Sub: 1, Pos: at, Erased: true},
		{Sub: 1, Event: chat.Event{N: 5, Kind: chat.ReactionAddedEvent, Actor: 2, Emoji: "👍", NewMention: true, Date: 7}},
		{Sub: 1, Event: chat.Event{N: 6, Kind: chat.InteractionEvent}, Interaction: &chat.Interaction{ID: 1, Date: 2, User: 3,
			UserName: "a", Conversation: 4, Room: "#b", Seq: 5, Version: 6, Button: chat.Button{Value: "c"}, Command: "/d", Text: "e",
			Thread: 7, Item: samplePrivateItem, Action: chat.FormSubmission, Values: chat.Values{nil, {"f", "g"}}.Encode()}},
		{Sub: 1, Pos: at, UserGroupsChanged: true},
		{Sub: 1, Room: "#ops", Event: chat.Event{Account: 1, N: 4, Kind: chat.ErasedEvent, Index: 5, Conversation: 3, From: 2, To: 2}},
	}

	gotAttach, err := DecodeAttach(over(t, EncodeAttach(&attach, secrets.Device)))
	same(t, err, attach, gotAttach)
	gotAck, err := DecodeAck(over(t, EncodeAck(&ack)))
	same(t, err, ack, gotAck)
	same(t, nil, attached, DecodeAttached(over(t, EncodeAttached(&attached))))
	gotClosing, err := DecodeClosing(over(t, EncodeClosing(&closing)))
	same(t, err, closing, gotClosing)
	for _, p := range pushes {
		got, err := DecodePush(over(t, EncodePush(&p)))
		same(t, err, p, got)
	}
}

// Answers of every kind arrive as they were given.
func TestReplyRoundTrip(t *testing.T) {
	for _, want := range []replica.Reply{
		{ID: 1, Class: session.NotApplied, Code: string(replica.NotLeader), Leader: 2, AfterMs: 30, Expected: 4},
		{ID: 2, Class: session.Rejected, Code: string(chat.LoggedInElsewhere), Replayed: true, Pos: replica.Pos{Epoch: 1, Index: 5},
			Result: chat.Result{Code: chat.LoggedInElsewhere, Label: "laptop", Since: 99}},
		{ID: 3, Class: session.Applied, Result: chat.Result{UID: 1, Recreated: 2, Epoch: 3, Cursor: 4, Queued: 5, Conversation: 6,
			Members: [2]chat.UID{7, 8}, Seq: 9, Date: 10, Chain: aChain, Sent: true, Discarded: 11, Unreached: "ada,bob", UnreachedCount: 12}},
		{ID: 4, Class: session.Applied, Page: &replica.Page{Names: []string{"ada", "bob"}, More: true}},
		{ID: 5, Class: session.Applied, Thread: &replica.Thread{Conversation: 6, Members: [2]chat.UID{1, 2}, Names: [2]string{"a", "b"},
			Messages: []chat.Message{{Seq: 1, Body: "x"}}, Last: 1}},
		{ID: 6, Class: session.Applied, Identity: &chat.Identity{UID: 1, Name: "ada", Epoch: 2, Label: "l", Cursor: 3, Queued: 4}},
		{ID: 7, Thread: &replica.Thread{Room: "#ops", First: 2, Authors: []string{"ada"}, Messages: []chat.Message{{Notice: true, Edited: 3}}}},
		{ID: 8, Listing: &replica.Listing{More: true, Members: []chat.RoomMember{{UID: 1, Name: "ada", Owner: true}}, Conversations: []chat.Summary{{
			ID: 1, Name: "#ops", Partner: 2, First: 3, Last: 4, LastIndex: 5, Member: true, Owner: true, Read: 6, Unread: 7, Mentions: 8,
			Topic: "t", Members: 9, Private: true, Archived: true}}}},
		{ID: 9, Devices: &replica.DeviceList{Name: "ada", Devices: []chat.Device{{ID: chat.DeviceID{1}, Label: "l", Since: 2, IdleNs: 3, Online: true, Current: true}}}},
		{ID: 10, Accounts: &replica.AccountList{Next: "bob", Accounts: []chat.Account{{
			Name: "ada", UID: 1, Admin: true, Suspended: true, Devices: 2, Online: true, Queued: 3, Recreated: 4}}}},
		{ID: 11, Rooms: &replica.RoomList{More: true, Rooms: []chat.RoomOverview{{ID: 1, Name: "#ops", Owners: []string{"ada"}, Members: 2, Private: true, Archived: true}}}},
		{ID: 12, Settings: &replica.SettingList{Settings: []chat.Setting{{Name: "n", Value: strings.Repeat("host,", 1000), Allowed: "a", Meaning: "m"}}}},
		{ID: 13, Thread: &replica.Thread{More: true, Messages: []chat.Message{{Body: "root", Activity: &anActivity}, {Body: "reply", ReplyTo: 1, Placement: chat.InThread}}}},
		{ID: 14, Found: &replica.Found{Next: 4, Hits: []replica.Hit{{Message: chat.Message{Body: "x", Activity: &anActivity}, In: "ada,bob,cy", Author: "cy"}}}},
		{ID: 15, Listing: &replica.Listing{OldNames: []string{"#old"}, Conversations: []chat.Summary{{UnreadReplies: 1, Group: true, SharedHistory: true}}}},
		{ID: 40, Listing: &replica.Listing{Conversations: []chat.Summary{{OwnersOnly: true}, {AutoJoin: true}, {RepliesOnly: true}, {Added: true}}}},
		{ID: 60, Factors: &chat.FactorList{List: []chat.Factor{{ID: 7, Passkey: true, Name: "phone", Host: "chat.test", Credential: "\xff", Added: 1, Used: 2}}, Recovery: 9}},
		{ID: 96, Email: &replica.EmailState{Address: "a@example.org", Pending: "b@example.org", FromSSO: true, Off: true,
			Bounced: true, Available: true, Resets: true}},
		{ID: 1600, SlashCommands: &replica.SlashCommandList{Commands: []chat.SlashCommand{{Name: "/a", Description: "b", Hint: "c", Bot: "d"}}}},
		{ID: 1602, PrivateItems: &replica.PrivateList{Items: []chat.PrivateItem{samplePrivateItem}}},
		{ID: 1601, Thread: &replica.Thread{Messages: []chat.Message{{Body: "a", Blocks: chat.Blocks{JSON: "[]", Buttons: []chat.Button{{
			BlockID: "b", ActionID: "c", Label: "d", Value: "e", URL: "https://f.example", Style: chat.DangerButton,
			Confirm: chat.Confirmation{Title: "g", Text: "h", Yes: "i", No: "j"},
		}}}.Encode()}}}},
		{ID: 961, MailFailures: &replica.MailFailureList{More: true, Waiting: 3, List: []chat.MailFailure{{
			Kind: chat.InviteMail, State: chat.MailRetrying, Name: "ada", Invite: "01020304", Address: "a@example.org",
			Reason: "550 No", AgeNs: 1}}}},
		{ID: 95, Emoji: &replica.EmojiList{More: true, MayAdd: true, List: []chat.CustomEmoji{{Name: "了解", By: "zoe", MayRemove: true,
			File: chat.File{ID: 7, Sum: [32]byte{1}, Size: 9, Type: "image/gif", Width: 2, Height: 3, State: chat.FileStored}}}}},
		{ID: 41, Choices: &replica.ChoiceList{List: []chat.Choice{{Key: "star:7", Value: "1"}},
			Sections: []chat.Section{{ID: 9, Name: "Späße", Collapsed: true, Conversations: []chat.ConversationID{7}}}}},
		{ID: 16, People: &replica.People{More: true, List: []chat.Person{{
			UID: 1, Name: "zoe", DisplayName: "Zoë", Title: "t", Status: "s", Online: true, Admin: true, Guest: true}}}},
		{ID: 17, Identity: &chat.Identity{Guest: true}},
		{ID: 18, Accounts: &replica.AccountList{Accounts: []chat.Account{{Guest: true}}}},
		{ID: 19, Invites: &replica.InviteList{Open: []chat.OpenInvite{{Hash: hash, Uses: 1, Guests: true}}}},
		{ID: 20, Notify: &replica.NotifyState{
			Settings: chat.NotifySettings{PausedUntil: chat.PausedForEver, QuietFrom: 1320, QuietTo: 420, Zone: "America/St_Johns", OffsetMin: -210, HideText: true},
			Levels:   []chat.ConversationLevel{{Conversation: 3, Level: chat.NotifyNothing}}, ServerKey: "k", Endpoint: strings.Repeat("e", 2000), Off: true, Unconfirmed: true, DelayMs: 4}},
		{ID: 21, Notify: &replica.NotifyState{}},
		{ID: 22, Thread: &replica.Thread{First: 4, Messages: []chat.Message{{Seq: 4, RemovedBy: "ada"}, {Seq: 5, AuthorErased: true}}}},
		{ID: 23, Listing: &replica.Listing{Conversations: []chat.Summary{{Erased: 1, RetentionSec: 2}}}},
		{ID: 24, Rooms: &replica.RoomList{Rooms: []chat.RoomOverview{{RetentionSec: chat.KeepForever}}}},
		{ID: 25, Erased: &replica.ErasedList{RetentionSec: 1, UnsendAlways: true, Erasures: chat.Erasures{
			Conversations: []chat.ErasedSpan{{Conversation: 2, Through: 3}}, Rooms: []chat.ConversationID{4}, Accounts: make([]chat.UID, MaxPage+1)}}},
		{ID: 26, Erased: &replica.ErasedList{}},
		{ID: 27, Preview: &chat.Preview{Room: 1, UID: 2, Name: "#ops", Deleted: true, Messages: 3, Conversations: 4, Files: chat.FileCount{Files: 5, Bytes: 6}, Seconds: -1}},
		{ID: 28, Reports: &replica.ReportList{Next: 1, Open: 2, Reports: []replica.Report{{
			Hit: replica.Hit{Message: chat.Message{Body: "x"}, In: "ada,bob", Author: "bob"}, ID: 3, By: "ada", Date: 4, Reason: "rude"}}}},
		{ID: 29, Actions: &replica.ActionList{Next: 1, Actions: []chat.Action{{Index: 2, Date: 3, By: "ada", Kind: "set", Text: strings.Repeat("host,", 1000)}}}},
		{ID: 30, Hooks: &replica.HookList{Hooks: []chat.Hook{{ID: 1, Name: "alerts", Room: 2, RoomName: "#ops", Maker: "ada", Date: 3, LastDate: 4}}}},
		{ID: 30, Belongings: &chat.Belongings{UID: 1, Name: "lea", Admin: true, LastAdmin: true, Suspended: true, Deleted: true, More: true,
			Rooms: []chat.RoomOverview{{ID: 2}}, Hooks: []chat.Hook{{MakerSuspended: true}, {RoomArchived: true}}, Bots: []string{"a"}, OtherBots: []string{"b"},
			Invites: []chat.OpenInvite{{Uses: 3}}, Devices: []chat.Device{{Label: "c"}}, ResetLinks: 4, Groups: 5, Reports: 6,
			UserGroups: []string{"oncall"}, BotItems: []chat.BotItems{{Bot: "a", Items: 7}}, AtRisk: []chat.Stop{{Name: "d"}}}},
		{ID: 31, Stopped: &chat.StopList{}},
		{ID: 32, Stopped: &chat.StopList{More: 1, Stops: []chat.Stop{{}, {
			Kind: chat.HookCredential, State: chat.StopPaused, Again: true, ID: 2, Account: 3, Device: chat.DeviceID{4}, Name: "a",
			Room: "#b", RoomID: 5, Reason: chat.PausedByDeparture, Count: 6, Invite: chat.OpenInvite{Uses: 7}, NeedsMember: true}}}},
		{ID: 93, UserGroups: &replica.UserGroupList{More: true, List: []chat.UserGroup{{MayChange: true}, {
			ID: 1, Name: "oncall", Description: "a",
			Members: []chat.UserGroupMember{{UID: 2, Name: "b", Suspended: true}}, Managers: []chat.UserGroupMember{{UID: 3, Name: "c"}},
			MembersManage: true, Changed: 4, Created: 5, Updated: 6}}}},
		{ID: 94, Thread: &replica.Thread{Messages: []chat.Message{{Body: "@a", Mention: chat.Mentioned, MentionedAs: "a"},
			{Body: "@b", Mention: chat.NotMentioned}}}},
		{ID: 30, Scheduled: &replica.ScheduledList{More: true, List: []chat.Scheduled{{}, {
			ID: 1, Kind: chat.Reminder, State: chat.Failed, Due: 2, Repeat: chat.Repeat{Zone: "UTC", Minute: 3, Days: 4, MonthDay: 5,
				Interval: 6, Phase: 7},
			Created: 6, To: "#ops", ToUID: 7, Body: "hi", ReplyTo: 8, Placement: chat.InBoth,
			About: chat.Where{Name: "bob", ID: 9}, AboutSeq: 10,
			Files: &chat.Attachments{List: []chat.File{{ID: 11, Size: 1, Name: "a", State: chat.FileStored}}},
			Cause: chat.Suspended, Label: "token", LastDue: 12, SentIn: 13, SentSeq: 14}}}},
		{ID: 31, Hooks: &replica.HookList{Hooks: make([]chat.Hook, 2)}},
		{ID: 32, Hooks: &replica.HookList{}},
		{ID: 33, Thread: &replica.Thread{Messages: []chat.Message{{Body: "x", Program: true}}}, Identity: &chat.Identity{Bot: true}},
		{ID: 34, People: &replica.People{List: []chat.Person{{Bot: true}, {Unclaimed: true}}}},
		{ID: 35, Accounts: &replica.AccountList{Accounts: []chat.Account{{Bot: true}, {HasToken: true}, {Unclaimed: true}}}},
		{ID: 36, Rooms: &replica.RoomList{Rooms: []chat.RoomOverview{{Importing: true}}}},
	} {
		got, leader, err := DecodeReply(over(t, EncodeReply(&want, "h:1")))
		same(t, err, want, got)
		if leader != "h:1" {
			t.Errorf("leader is %q", leader)
		}
	}
}

// A client that knows only the body is told why a message has no text.
func TestBodyOfAMessageWithoutText(t *testing.T) {
	for want, m := range map[string]chat.Message{"[taken back]": {}, "[removed by ada]": {RemovedBy: "ada"}, "[erased]": {AuthorErased: true}} {
		if w := encodeMessage(&m); string(w.GetBody()) != want || !w.GetUnsent() {
			t.Errorf("got %v, want the body %s", w, want)
		}
	}
}

// A server that does not know erasure ignores fields that are new to it. It must not find a plain deletion in what is left.
func TestErasingAnAccountIsNoPlainDeletion(t *testing.T) {
	w, err := EncodeCall(&replica.Call{DSeq: 1, Command: chat.DeleteAccount{Erase: true}}, &secrets)
	if err != nil || w.GetDeleteAccount() != nil || LevelOf(w) != chat.Teams {
		t.Errorf("%v of level %d, %v", w, LevelOf(w), err)
	}
}

func same[T any](t *testing.T, err error, want, got T) {
	t.Helper()
	if err != nil {
		t.Error(err)
	} else if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// A proof is worth nothing for another link, another nonce, another secret or the other side.
func TestProofIsBound(t *testing.T) {
	hello := func(change func(*PeerHello)) *PeerHello {
		h := &PeerHello{Protocol: 1, Cluster: hash[:16], From: 1, To: 2, Boot: 3, Life: hash[:16]}
		change(h)
		return h
	}
	same := func(*PeerHello) {}
	s, n := []byte("s"), []byte("n")
	base := Prove(s, n, hello(same), nil)
	seen := map[string]string{string(base): "base"}
	for name, proof := range map[string][]byte{
		"secret":  Prove([]byte("t"), n, hello(same), nil),
		"nonce":   Prove(s, []byte("m"), hello(same), nil),
		"side":    Prove(s, n, hello(same), &PeerWelcome{}),
		"welcome": Prove(s, n, hello(same), &PeerWelcome{Boot: 1}),
		"life":    Prove(s, n, hello(same), &PeerWelcome{Life: hash[:16]}),
		"from":    Prove(s, n, hello(func(h *PeerHello) { h.From = 3 }), nil),
		"to":      Prove(s, n, hello(func(h *PeerHello) { h.To = 3 }), nil),
		"boot":    Prove(s, n, hello(func(h *PeerHello) { h.Boot = 4 }), nil),
		"bulk":    Prove(s, n, hello(func(h *PeerHello) { h.Bulk = true }), nil),
		"my life": Prove(s, n, hello(func(h *PeerHello) { h.Life = nil }), nil),
		"seen":    Prove(s, n, hello(func(h *PeerHello) { h.Seen = &PeerSeen{Acked: 1} }), nil),
		"my seen": Prove(s, n, hello(same), &PeerWelcome{Seen: &PeerSeen{Life: hash[:16]}}),
		"cluster": Prove(s, n, hello(func(h *PeerHello) { h.Cluster = nil }), nil),
	} {
		if other, dup := seen[string(proof)]; dup {
			t.Errorf("%s and %s have one proof", name, other)
		}
		seen[string(proof)] = name
	}
	if string(base) != string(Prove(s, n, hello(same), nil)) {
		t.Error("a proof cannot be repeated")
	}
}

// Whatever bytes come from a peer, reading them gives a message or an error; what is read can be
// said again and is then read the same.
func FuzzPeerFrame(f *testing.F) {
	for _, m := range peerMessages {
		b, _ := proto.Marshal(&PeerFrame{Messages: []*PeerMessage{EncodePeer(&m)}})
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame PeerFrame
		if proto.Unmarshal(b, &frame) != nil {
			return
		}
		for _, w := range frame.Messages {
			m, err := DecodePeer(w)
			if err != nil {
				continue
			}
			again, err := DecodePeer(over(t, EncodePeer(m)))
			same(t, err, m, again)
		}
	})
}

// The same for clients.
func FuzzClientFrame(f *testing.F) {
	for _, c := range calls() {
		w, _ := EncodeCall(&c, &secrets)
		b, _ := proto.Marshal(&ClientFrame{
			Calls: []*Call{w}, Attaches: []*Attach{EncodeAttach(&replica.Attach{Sub: 1}, secrets.Device)},
			Acks: []*Ack{EncodeAck(&replica.Ack{Marks: []chat.Mark{{Seq: 1}}})}, Detaches: []*Detach{{Sub: 1}},
		})
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame ClientFrame
		if proto.Unmarshal(b, &frame) != nil || CheckClientFrame(&frame) != nil {
			return
		}
		for _, w := range frame.Calls {
			c, s, err := DecodeCall(w)
			if err != nil {
				continue
			}
			encoded, err := EncodeCall(&c, &s)
			if err != nil {
				t.Fatal(err)
			}
			again, _, err := DecodeCall(over(t, encoded))
			same(t, err, c, again)
		}
		for _, w := range frame.Attaches {
			_, _ = DecodeAttach(w)
		}
		for _, w := range frame.Acks {
			_, _ = DecodeAck(w)
		}
	})
}

// The same for what a client hears.
func FuzzServerFrame(f *testing.F) {
	b, _ := proto.Marshal(&ServerFrame{
		Attached: []*Attached{{Sub: 1}}, Closings: []*Closing{{Sub: 1, Why: 1}},
		Pushes: []*Push{{Event: &Event{Kind: 1}, Message: &Message{Body: []byte("x")}},
			{Activity: &ActivityChange{Seq: 1, Activity: encodeActivity(&anActivity)}}, {Activity: &ActivityChange{}}, {Typist: &Typist{Name: "ada"}}},
		Replies: []*Reply{EncodeReply(&replica.Reply{
			ID: 1, Code: "E_X", Result: chat.Result{UID: 1}, Page: &replica.Page{Names: []string{"a"}},
			Thread: &replica.Thread{Messages: []chat.Message{{Seq: 1, Activity: &anActivity}}}, Identity: &chat.Identity{UID: 1},
		}, "h:1"), {People: &People{List: []*Person{{Name: "ada"}}}}},
	})
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame ServerFrame
		if proto.Unmarshal(b, &frame) != nil {
			return
		}
		for _, w := range frame.Replies {
			if r, leader, err := DecodeReply(w); err == nil {
				again, _, err := DecodeReply(over(t, EncodeReply(&r, leader)))
				same(t, err, r, again)
			}
		}
		for _, w := range frame.Pushes {
			if p, err := DecodePush(w); err == nil {
				again, err := DecodePush(over(t, EncodePush(&p)))
				same(t, err, p, again)
			}
		}
		for _, w := range frame.Closings {
			_, _ = DecodeClosing(w)
		}
		for _, w := range frame.Attached {
			_ = DecodeAttached(w)
		}
	})
}

// The head of a backup comes back as it went, and a bad one is refused.
func TestBackupHead(t *testing.T) {
	s := store.Snapshot{Mark: raft.Mark{Index: 9, Term: 3, Chain: raft.Chain{7}, Time: 5}, Digest: row.Digest{1: 11}, Size: 4, Whole: [32]byte{8}}
	if got, err := DecodeBackupHead(EncodeBackupHead(&s)); err != nil || got != s {
		t.Errorf("%+v came back as %+v: %v", s, got, err)
	}
	for _, bad := range []*BackupHead{nil, {}, {Mark: &RaftMark{}, Digest: []uint64{1}},
		{Mark: &RaftMark{}, Digest: make([]uint64, 3)}, {Mark: &RaftMark{Chain: []byte{1}}, Digest: make([]uint64, 2)}} {
		if _, err := DecodeBackupHead(bad); err == nil {
			t.Errorf("%v is accepted as the head of a backup", bad)
		}
	}
}

// Entries that are cut short, too many or followed by something are refused.
func TestHostileEntries(t *testing.T) {
	good := encodeEntries(nil, []raft.Entry{{Term: 3, Kind: raft.Command, Chain: aChain, Data: []byte("data")}, {Term: 3, Kind: raft.Noop}})
	if got, err := decodeEntries(7, good); err != nil || len(got) != 2 || got[1].Index != 9 || string(got[0].Data) != "data" {
		t.Fatalf("got %+v, %v", got, err)
	}
	for n := 1; n < len(good); n++ {
		if got, err := decodeEntries(7, good[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are taken for %+v", n, len(good), got)
		}
	}
	changed := func(at int, to byte) []byte {
		b := append([]byte(nil), good...)
		b[at] = to
		return b
	}
	for what, b := range map[string][]byte{
		"none": changed(0, 0), "one more": changed(0, 3), "one less": changed(0, 1), "another kind": changed(1, 9), "tail": append(changed(0, 2), 0),
	} {
		if got, err := decodeEntries(7, b); err == nil {
			t.Errorf("%s: taken for %+v", what, got)
		}
	}
}

var sampleMenu = chat.Button{Label: "a", Style: chat.UnavailableControl, Input: chat.Input{Kind: chat.SelectInput,
	Multiple: true, Options: []chat.InputOption{{Label: "b", Value: "c", Description: "d", Group: "e"}},
	Initial: []string{"c"}, Placeholder: "f", MinLength: 1, MaxLength: 2, Min: "3", Max: "4", Type: "g"}.Encode()}

// samplePrivateItem has every field of every kind of item.
var samplePrivateItem = chat.PrivateItem{ID: 1, Kind: chat.PrivateForm, Version: 2, Bot: 3, BotName: "a", Date: 4,
	Conversation: 5, Thread: 6, After: 7, Text: "b", Blocks: chat.Blocks{Buttons: []chat.Button{sampleMenu}}.Encode(),
	Seen: true, Trigger: 8, State: chat.FormSubmitted, Submission: 9,
	Form: chat.Form{Title: "c", Submit: "d", Close: "e", JSON: "{}", ExternalID: "f", NotifyOnClose: true, ClearOnClose: true,
		Root: 10, Below: 11, Fields: []chat.FormField{
			{Text: "g"}, {Button: sampleMenu, Hint: "h", Required: true, Sends: true, Error: "i"},
		}}.Encode()}
