package chat

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

func examples() []Command {
	token := Token(bytes.Repeat([]byte{0xab}, 32))
	return []Command{
		Signup{Name: "Ada", Token: token, Label: "laptop"},
		Signup{},
		Login{Name: "ada", Token: token, Label: "phone"},
		Login{Name: "ada", Token: token, Takeover: true},
		Logout{},
		Passwd{},
		Passwd{CloseOthers: true},
		DeleteAccount{},
		Send{To: "bob", Body: "hi"},
		Send{To: "b\xff\x00", ToUID: 1 << 63, Body: strings.Repeat("é", 70), ReplyTo: 300},
		Void{},
		Heard{},
		Heard{Items: []HeardItem{
			{Device: dev("a"), Epoch: 1, Cursor: 128},
			{Device: dev("b"), Epoch: 2, Marks: []Mark{{Conversation: 7, Seq: 1 << 40}, {}}},
		}},
		Expire{},
		Expire{Leases: []Lapse{{Device: dev("a"), Epoch: 3}}},
		CloseIdle{},
		CloseIdle{Devices: []DeviceID{dev("a"), dev("b")}},
		Raise{Level: 2},
		ChangeRoom{Op: SetMemberRole, Room: Where{"#ops", 300}, User: "bob", Topic: "on call", Private: true},
		Edit{In: Where{Name: "bob"}, Seq: 2, Body: "hi"},
		Unsend{In: Where{ID: 7}, Seq: 2},
		MarkRead{In: Where{Name: "#ops"}, Seq: 2, Back: true},
		Block{Name: "eve"},
		Unblock{Name: "Eve"},
		CreateInvite{Hash: InviteHash(token), Uses: 300, LifeNs: FirstInviteLifeNs, Admin: true},
		SetRole{Name: "bob", Admin: true},
		Suspend{Name: "eve"},
		Resume{Name: "eve"},
		ResetPassword{Name: "bob"},
		ByOperator{Seq: 7, Command: SetRole{Name: "ada"}},
		React{In: Where{Name: "#ops"}, Seq: 2, Emoji: "👍", Remove: true},
		Pin{In: Where{ID: 7}, Seq: 2, Remove: true},
		Follow{In: Where{Name: "ada,bob"}, Seq: 2, Stop: true},
		MarkThread{In: Where{Name: "bob"}, Root: 2, Seq: 300},
		SetProfile{Parts: ProfileName | ProfileStatus, DisplayName: "Zoë", Title: "CTO", Status: "away"},
		ConfigureRoom{Op: RenameRoom, Room: Where{"#ops", 300}, Name: "#ärger"},
		ReserveFile{Upload: Upload{Owner: 12, Key: 1 << 63, Size: 300, Sum: token, Name: "ü.png"}, Type: "image/png", Width: 4, Height: 3, LifeNs: second},
		StoreFiles{Files: FileIDsOf(7, 300), Bucket: 5, LifeNs: second},
		LoseFiles{Files: FileIDsOf(7)},
		ExpireFiles{},
		DropFile{File: 300},
		SetPhoto{File: 300},
		AddEmoji{Name: "party", File: 300},
		RemoveEmoji{Name: "party"},
		SetBucket{URL: "https://s3.example.com/chat", Folder: "f", Epoch: 2},
		SetNotify{Parts: NotifyPause | NotifyText, Settings: NotifySettings{PausedUntil: 300, QuietFrom: 1320, QuietTo: 420, Zone: "America/Lima", OffsetMin: -300, HideText: true}},
		SetNotifyLevel{In: Where{"#ops", 300}, Level: NotifyNothing},
		SetChoice{Key: "star:300", Value: "1"},
		ChangeSidebar{Op: CreateSection, Section: 12, Name: "Späße", Before: RoomsSection, Conversation: 300},
		Schedule{ScheduledMessage, 300, Repeat{}, "#ops", 12, "hi", 3, InThread, FileIDsOf(40), Where{}, 0},
		Schedule{Kind: Reminder, Due: 300, Repeat: Repeat{Zone: "Europe/Berlin", Minute: 540, Days: WorkDays},
			About: Where{"#ops", 300}, AboutSeq: 3},
		ChangeScheduled{300, ScheduledText | ScheduledTime, "hi", FileIDsOf(40), 400,
			Repeat{Zone: "UTC", MonthDay: 31}},
		ManageScheduled{300, PutOffReminder, 400},
		Fire{12, 300, 301, 400, 500, 200, "evidence"},
		TellWriter{12},
		ManageReminder{300, TakeOverReminder, "#ops", 400, "hi"},
		Rewind{12, 300, 301, 500, 400},
		SetRoomOption{Room: Where{"#ops", 300}, Option: AutoJoin, On: true},
		AskPushKey{},
		Subscribe{Endpoint: "https://push.example.com/a", PublicKey: "\x04key", Auth: "auth", ServerKey: "public", Page: "https://chat.example.com"},
		Unsubscribe{},
		SetPushKey{Key: PushKey{"private", "public"}, Epoch: 2},
		Notified{Items: []NotifiedItem{{12, 300, 400, false}, {12, 301, 0, true}}},
		RemoveMessage{In: Where{ID: 7}, Seq: 2},
		ReportMessage{In: Where{Name: "bob"}, Seq: 2, Reason: "rude"},
		DismissReport{In: Where{ID: 7}, Seq: 2},
		DeleteRoom{Room: 300, Name: "#ops"},
		EraseUser{Name: "eve", UID: 12},
		SetRetention{Room: 300, Seconds: KeepForever},
		ExpireMessages{Items: []Expiry{{7, 300, -5}}},
		AgeImports{DateMs: 300},
		ExpireImported{Items: []Expiry{{7, 300, -5}}},
		DeleteErased{Conversation: 7, From: 1, To: 2, Rows: []RowKey{{0, [2]uint64{1 << 20}}, {3, [2]uint64{7, 2}}}},
		BlankErased{Walk: 300, Done: Cursor{7, 2}, Messages: []Blanked{{Message{Index: 9, Conversation: 7, Seq: 2, Author: 4, Notice: true}, true, "a"}}},
		IndexThreads{Conversation: 7, From: 1, To: 2, Changed: 300, Threads: []UnreadThread{{2, 9, 11, []UID{4, 300}}}},
		CreateHook{Room: Where{"#ops", 300}, Name: "alerts", Hash: InviteHash(token)},
		RevokeHook{ID: 300},
		CreateBot{Name: "ci", Hash: InviteHash(token)},
		SetBotToken{Name: "ci", Hash: InviteHash(token)},
		Post{Hash: InviteHash(token), Key: PostKey{1, 2}, To: "#ops", Body: "hi", Date: -5, Since: 300},
		RecordImport{Accounts: 50, Conversations: 300},
		RecordExport{Private: true, Conversations: 300},
		ImportAccount{Source: "T1/U1", Name: "ada", Role: AsGuest, DisplayName: "Ada", Title: "CTO", Existing: 12},
		BeginImport{Source: "T1/D1", Name: "#dm", Private: true, Pair: [2]UID{12, 300}},
		ImportMessage{Conversation: 300, Seq: 9, Mark: "1.000200", Author: 12, Date: -5, Body: "hi", Notice: true, Edited: true, Quote: 3, Root: 2, Placement: InBoth,
			OpensThread: true, EndsThread: true, Reactions: []ImportedReaction{{":party:", []UID{12, 300}}}, PinnedBy: 12, Files: FileIDsOf(7)},
		UpdateImport{End: 400}, NoteImport{Key: "room 300", Note: "{}"}, RematchImport{Source: "T1/U1", UID: 12},
		AdjustImport{Op: AdjustName, Room: 300, User: 12, Text: "#ops"},
		FinishImport{Conversation: 300, Name: "#ops", Topic: "on call", Archived: true, Members: []UID{12, 300}, Owners: []UID{12}},
	}
}

// extendedCommands have a field that their kinds have gained. Without it they are the older form.
func extendedCommands() []Command {
	return []Command{
		Send{To: "#ops", Body: "hi", ReplyTo: 2, Placement: InThread},
		Send{To: "ada,bob", Body: "hi", ReplyTo: 2, Placement: InBoth},
		SetRole{Name: "bob", Guest: true},
		CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: 1, Guest: true},
		ByOperator{Seq: 7, Command: SetRole{Name: "ada", Guest: true}},
		Send{To: "bob", Body: "[file: a]", ReplyTo: 2, Placement: InThread, Files: FileIDsOf(300)},
		DeleteAccount{Erase: true},
		ByOperator{Seq: 7, Command: Suspend{Name: "eve"}, Date: 1_700_000_000_000},
	}
}

// extendedEvidences have more behind their messages.
func extendedEvidences() []Evidence {
	root := &Message{Index: 1, Conversation: 2, Seq: 3, Author: 4}
	return []Evidence{
		{Message: &Message{Index: 9, Conversation: 2, Seq: 4, Author: 4, ReplyTo: 3, Placement: InBoth}, Activity: string(busyActivity.appendTo(nil))},
		{Message: root, Named: " @bob"},
		{Message: root, Unsent: true},
	}
}

// busyActivity has every field.
var busyActivity = activity{changed: 300, reactions: []reaction{{"👍", []UID{12, 11}}, {"🎉", []UID{13}}}, pinnedBy: 12,
	threadOfReplies: threadOfReplies{replies: 40, lastIndex: 290, lastDate: -5, recent: []reply{{7, 11}, {9, 12}},
		followers: []follower{{uid: 11, read: 7}, {uid: 13, stopped: true}}}}

func evidences() []Evidence {
	return []Evidence{{}, {Version: 12}, {Hash: "$argon2id$x"}, {Hash: "$argon2id$x", Version: 1 << 63},
		{Invite: InviteHash{1}}, {Hash: "$argon2id$x", Invite: InviteHash{31: 2}},
		{Message: &Message{Index: 1, Conversation: 2, Seq: 3, Author: 4, Time: 5, Date: -6, ReplyTo: 7, Chain: Chain{8}, Notice: true}}}
}

func results() []Result {
	return []Result{
		{},
		{Code: NoSuchUser},
		{UID: 12, Recreated: -1},
		{UID: 12, Epoch: 3, Cursor: 500, Queued: 2},
		{Code: LoggedInElsewhere, Label: "phone", Since: 1_700_000_000_000},
		{Conversation: 40, Members: [2]UID{12, 30}, Seq: 9, Date: 1_700_000_000_000, Chain: Chain{1, 2}, Sent: true},
		{Discarded: 10},
		{
			Code: Recreated, UID: 1, Recreated: 1, Epoch: 1, Cursor: 1, Queued: 1, Label: "x", Since: 1,
			Conversation: 1, Members: [2]UID{0, 1}, Seq: 1, Date: 1, Chain: Chain{15: 1}, Sent: true, Discarded: 1,
		},
	}
}

// golden compares lines with testdata/name.golden: bytes that were once written stay readable.
func golden(t *testing.T, name string, lines []string) {
	t.Helper()
	path := filepath.Join("testdata", name+".golden")
	got := strings.Join(lines, "\n") + "\n"
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, path, got, string(want))
}

// Every command, evidence and result comes back from its bytes as it was, and the bytes are those of
// the golden files.
func TestGoldenBytes(t *testing.T) {
	var lines []string
	for _, cmd := range append(examples(), extendedCommands()...) {
		b := EncodeCommand(cmd)
		lines = append(lines, fmt.Sprintf("%x fingerprint %016x %T", b, Fingerprint(b), cmd))
		got, err := DecodeCommand(b)
		if err != nil || !reflect.DeepEqual(got, cmd) {
			t.Fatalf("%+v came back as %+v, %v", cmd, got, err)
		}
	}
	golden(t, "command", lines)

	lines = nil
	for _, ev := range append(evidences(), extendedEvidences()...) {
		b := AppendEvidence(nil, ev)
		lines = append(lines, fmt.Sprintf("%x {Hash:%s Version:%d}", b, ev.Hash, ev.Version))
		got, err := DecodeEvidence(b)
		equal(t, "error", err, nil)
		equal(t, "the same evidence", reflect.DeepEqual(got, ev), true)
	}
	golden(t, "evidence", lines)

	lines = nil
	for _, r := range results() {
		b := AppendResult(nil, r)
		lines = append(lines, fmt.Sprintf("%x %s", b, r.Code))
		got, err := DecodeResult(b)
		equal(t, "error", err, nil)
		equal(t, "result", got, r)
	}
	golden(t, "result", lines)
}

// Every strict prefix of good bytes is refused, and so are good bytes with something behind them.
func TestCutAndTrailing(t *testing.T) {
	check := func(what string, b []byte, decode func([]byte) error, shortest int) {
		t.Helper()
		for n := shortest; n < len(b); n++ {
			if decode(b[:n]) == nil {
				t.Fatalf("%s: took %d of %d bytes", what, n, len(b))
			}
		}
		if decode(append(bytes.Clone(b), 0)) == nil {
			t.Fatalf("%s: took a byte behind the end", what)
		}
	}
	for _, cmd := range examples() {
		check(fmt.Sprintf("%T", cmd), EncodeCommand(cmd), func(b []byte) error { _, err := DecodeCommand(b); return err }, 0)
	}
	for _, ev := range evidences() {
		check("evidence", AppendEvidence(nil, ev), func(b []byte) error { _, err := DecodeEvidence(b); return err }, 1)
	}
	for _, r := range results() {
		check("result", AppendResult(nil, r), func(b []byte) error { _, err := DecodeResult(b); return err }, 0)
	}
}

// There is one encoding for each value: everything else is refused, and huge claims cost nothing.
func TestNotCanonical(t *testing.T) {
	token := strings.Repeat("00", 32)
	for _, c := range []struct{ hex, why string }{
		{"", "ends too early"},
		{"00", "unknown kind"},
		{"3e", "unknown kind"},
		{"0f09000000000000", "unknown kind"},        // no RoomOp
		{"1c06000000", "unknown kind"},              // no ConfigureOp
		{"060000000003", "not in canonical form"},   // no Placement
		{"06000000000400", "not in canonical form"}, // an empty list of files
		{"0b000004", "bytes behind the end"},        // an unknown later flag
		{"0b00000200", "not in canonical form"},     // an empty list of rooms
		{"3f", "unknown kind"},
		{"7f", "unknown kind"},
		{"0402", "not in canonical form"},           // a flag of 2
		{"06810000000000", "not in canonical form"}, // a length in two bytes
		{"01ffffffffffffffffff7f0000" + token, "not in canonical form"},
		{"01ffffffffffffffff7f00" + token, "ends too early"},
		{"40ffffff7f", "ends too early"},
		{"41ffffffffffffffff7f", "ends too early"},
		{"42ffffffffffffff7f", "ends too early"},
		{"40018000", "ends too early"},
		{"0500", "bytes behind the end"},
	} {
		b, _ := hex.DecodeString(c.hex)
		if _, err := DecodeCommand(b); err == nil || !strings.HasSuffix(err.Error(), c.why) {
			t.Errorf("%s: got %v, want %s", c.hex, err, c.why)
		}
	}
	if _, err := DecodeCommand(make([]byte, MaxCommand+1)); err == nil {
		t.Error("took more than MaxCommand bytes")
	}
	for _, s := range []string{"", "0200", "8000", "0100", "80800100", "8004" + "0000", "808002", "8020" + strings.Repeat("00", 16)} {
		b, _ := hex.DecodeString(s)
		if r, err := DecodeResult(b); err == nil {
			t.Errorf("result %s: got %+v", s, r)
		}
	}
	if _, err := DecodeEvidence([]byte{0, 0}); err == nil {
		t.Error("took empty evidence of two bytes")
	}
}

// The fingerprint knows everything but the token, whose hash would help a guesser.
func TestFingerprint(t *testing.T) {
	of := func(cmd Command) uint64 { return Fingerprint(EncodeCommand(cmd)) }
	a := Login{Name: "ada", Label: "x", Token: Token{1}}
	b := a
	b.Token = Token{2}
	equal(t, "other token", of(a), of(b))
	b.Takeover = true
	equal(t, "other command", of(a) == of(b), false)
	equal(t, "signup", of(Signup{Name: "ada", Token: Token{1}}), of(Signup{Name: "ada"}))
	equal(t, "kinds differ", of(Logout{}) == of(Void{}), false)
	equal(t, "bodies differ", of(Send{Body: "a"}) == of(Send{Body: "b"}), false)
	Fingerprint(nil)
}

// A state decodes as DecodeCommand does. The texts it gives stay as they are, however much comes after.
func TestAStateDecodesTheSame(t *testing.T) {
	s := New(DefaultSettings())
	var kept []Send
	for i := range 1000 {
		for _, want := range append(examples(), Send{To: "ada", Body: strings.Repeat(string(rune('a'+i%26)), i*37)}) {
			got, err := s.Decode(EncodeCommand(want))
			if err != nil {
				t.Fatal(err)
			}
			if lent, ok := got.(*Send); ok {
				kept, got = append(kept, *lent), *lent
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	}
	for i := 2; i < len(kept); i += 3 {
		if want := strings.Repeat(string(rune('a'+i/3%26)), i/3*37); kept[i].To != "ada" || kept[i].Body != want {
			t.Fatalf("text %d is now %.20q, was %.20q", i/3, kept[i].Body, want)
		}
	}
	if _, err := s.Decode([]byte{Send{}.info().Kind, 3, 'b'}); err == nil {
		t.Error("half a command is taken")
	}
}

// Whatever a decoder takes is exactly what the encoder gives for it.
func FuzzDecodeCommand(f *testing.F) {
	for _, cmd := range append(examples(), extendedCommands()...) {
		f.Add(EncodeCommand(cmd))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		Fingerprint(b)
		cmd, err := DecodeCommand(b)
		if err != nil {
			return
		}
		if again := EncodeCommand(cmd); !bytes.Equal(again, b) {
			t.Fatalf("%x came back as %x", b, again)
		}
	})
}

func FuzzDecodeEvidence(f *testing.F) {
	for _, ev := range append(evidences(), extendedEvidences()...) {
		f.Add(AppendEvidence(nil, ev))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if ev, err := DecodeEvidence(b); err == nil && !bytes.Equal(AppendEvidence(nil, ev), b) {
			t.Fatalf("%x came back as %x", b, AppendEvidence(nil, ev))
		}
	})
}

// An activity that is read has these bytes and no others, and can be shown.
func FuzzDecodeActivity(f *testing.F) {
	f.Add(string(new(activity).appendTo(nil)))
	f.Add(string(busyActivity.appendTo(nil)))
	f.Fuzz(func(t *testing.T, b string) {
		a, err := decodeActivity(b)
		if err != nil || b == "" {
			return
		}
		if again := string(a.appendTo(nil)); again != b {
			t.Fatalf("%x came back as %x", b, again)
		}
		New(DefaultSettings()).Activity(11, &StoredActivity{activity: a})
	})
}

func FuzzDecodeResult(f *testing.F) {
	for _, r := range results() {
		f.Add(AppendResult(nil, r))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := DecodeResult(b); err == nil && !bytes.Equal(AppendResult(nil, r), b) {
			t.Fatalf("%x came back as %x", b, AppendResult(nil, r))
		}
	})
}

// Rows of messages and events come back as they were, and other rows are refused.
func TestRows(t *testing.T) {
	m := Message{
		Index: 1<<47 + 5, Conversation: 3, Seq: 9, Author: 1, Time: -4, Date: 5, Body: "x", ReplyTo: 1 << 63,
		Chain: Chain{1, 15: 2},
	}
	got, err := MessageOf(MessageRow(m))
	equal(t, "message", got, m)
	equal(t, "error", err, nil)
	bad := MessageRow(m)
	bad.Values[8].Str += "x"
	if _, err := MessageOf(bad); err == nil {
		t.Error("took a chain of 17 bytes")
	}
}

// A block of a feed holds its events as they were; the first ones behind it are the mailbox's. What is
// damaged, too short or too long is refused.
func TestBlocks(t *testing.T) {
	a := &account{uid: 7}
	var want []Event
	for n := range uint64(blockEvents) {
		e := Event{Account: 7, N: n + 1, Kind: 1 + EventKind(n%3), Index: 1 << (3 * n), Conversation: 4, From: n, To: 3 * n}
		want, a.tail = append(want, e), appendEvent(a.tail, &e)
		a.length++
		if n == 4 {
			got, err := EventsOf(New(DefaultSettings()).mailboxRow(a))
			equal(t, "tail", fmt.Sprint(got, err), fmt.Sprint(want, nil))
		}
	}
	block := New(DefaultSettings()).insertBlock(a).Row
	got, err := EventsOf(block)
	equal(t, "block", fmt.Sprint(got, err), fmt.Sprint(want, nil))
	if _, err := MessageOf(block); err == nil {
		t.Error("took events for a message")
	}
	bytes := block.Values[2].Str
	for what, bad := range map[string]string{
		"ends": bytes[:len(bytes)-1], "behind": bytes + "x", "kind": "\x04" + bytes[1:], "canonical": "\x01\x81\x00" + bytes[2:],
	} {
		block.Values[2].Str = bad
		if _, err := EventsOf(block); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("%q: got %v", what, err)
		}
	}
	block.Values = block.Values[:2]
	if _, err := EventsOf(block); err == nil {
		t.Error("took half a row")
	}
}

// Ranges ask for what they say.
func TestRanges(t *testing.T) {
	thread := ThreadRange(5, 1, 17)
	equal(t, "thread", [3]int64{thread.Eq, thread.From, thread.To}, [3]int64{5, 0, 1})
	at := MessageAt(3)
	equal(t, "at", [2]int64{at.From, at.To}, [2]int64{3 << 16, 4<<16 - 1})
	feed := FeedRange(7, 16, 33)
	equal(t, "feed", [3]int64{feed.Eq, feed.From, feed.To}, [3]int64{7, 0, 2})
}
