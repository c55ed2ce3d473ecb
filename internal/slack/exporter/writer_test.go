package exporter

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
)

const (
	ada     chat.UID = 1
	bob     chat.UID = 2
	oldAda  chat.UID = 3
	alerts  chat.UID = 4
	unnamed chat.UID = 5

	noon = 1_700_049_600_000 // 2023-11-15 12:00 UTC
	day  = 24 * 3600 * 1000
)

var accounts = map[chat.UID]Account{
	ada: {Name: "Ada", Kind: Member, DisplayName: "Ada Lovelace"}, bob: {Name: "bob", Kind: Guest, Suspended: true},
	oldAda: {Name: "ada", Kind: Deleted}, alerts: {Name: "alerts", Kind: Label},
	unnamed: {Name: "secret-project", Kind: Label},
}

// sourceOf gives each conversation the same messages. A file's bytes are its name.
func sourceOf(conversations []Conversation, messages ...Message) Source {
	return Source{Cluster: "one", Conversations: conversations, ExistingAccounts: []chat.UID{ada, bob},
		Account: func(uid chat.UID) Account { return accounts[uid] },
		Messages: func(*Conversation) iter.Seq2[Message, error] {
			return func(yield func(Message, error) bool) {
				for i := 0; i < len(messages) && yield(messages[i], nil); i++ {
				}
			}
		},
		Fetch: func(f chat.File, to io.Writer) (string, error) {
			_, err := io.WriteString(to, f.Name)
			if f.Name == "breaks off" {
				return "no server has it", err
			}
			return "", err
		}}
}

var ops = []Conversation{{ID: 9, Name: "#ops", Topic: "a < b", Members: []chat.UID{ada, bob}, Owners: []chat.UID{bob}}}

// write gives the entries of an export, with "_" for the cluster's part of each id.
func write(t *testing.T, from Source) (map[string]string, Summary) {
	t.Helper()
	var out bytes.Buffer
	scratch := t.TempDir()
	sum, err := Write(t.Context(), &out, scratch, from)
	if left, _ := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Fatalf("error %v, and %v are left", err, left)
	}
	r, err := zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len()))
	if err != nil {
		t.Fatal(err)
	}
	entries := map[string]string{}
	short := strings.NewReplacer(string(newNameTable(&from).cluster), "_")
	for _, f := range r.File {
		content, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(content)
		name := short.Replace(f.Name)
		if _, twice := entries[name]; err != nil || twice || (!strings.HasPrefix(name, "__") && !json.Valid(text)) {
			t.Fatalf("%s: twice %v, error %v:\n%s", name, twice, err, text)
		}
		entries[name] = short.Replace(string(text))
	}
	return entries, sum
}

func fileOf(id chat.FileID, name string, state chat.FileState) chat.File {
	return chat.File{ID: id, Name: name, Size: int64(len(name)), Type: "text/plain", State: state}
}

// Each kind of message has the fields that Slack gives it. Exports are kept for years, so these may only gain fields.
func TestRecords(t *testing.T) {
	got, sum := write(t, sourceOf(ops,
		Message{Seq: 5, Author: oldAda, Date: noon, Text: "made the room", Notice: true},
		Message{Seq: 6, Author: ada, Date: noon, Text: "**hi** @bob & #ops", Edited: true, Pinned: true, PinnedBy: bob,
			Reactions: []Reaction{{Emoji: "👍🏽", By: []chat.UID{bob}, Count: 30}}},
		Message{Seq: 7, Author: bob, Date: noon + 1000, Deleted: true, Text: "taken back",
			Files: []chat.File{fileOf(1, "gone", chat.FileStored)}},
		Message{Seq: 8, Author: alerts, Date: noon + 2000, Text: "down", ReplyTo: 6},
		Message{Seq: 9, Author: bob, Date: noon + day, Text: "both", ReplyTo: 6, Placement: chat.InBoth},
		Message{Seq: 10, Author: bob, Date: noon + day + 1000, Text: "late", ReplyTo: 2, Placement: chat.InThread},
		Message{Seq: 11, Author: ada, Date: noon + day + 2000, ReplyTo: 3,
			Files: []chat.File{fileOf(2, "a:b.txt", chat.FileStored), fileOf(3, "breaks off", chat.FileStored),
				fileOf(4, "lost", chat.FileLost)}},
	))
	const file = `"mimetype":"text/plain","filetype":"%s","size":%d,"created":1700136002,"timestamp":1700136002,"user":"U_1"`
	want := map[string]string{
		"__uploads/F_2/a_b.txt": "a:b.txt",
		"ops/2023-11-15.json": `[
{"type":"message","subtype":"me_message","ts":"1700049600.000000","user":"U_3","text":"made the room","parley":{"notice":true}}
,{"type":"message","ts":"1700049600.001000","user":"U_1","text":"*hi* <@U_2> &amp; <#C_9|ops>","edited":{"user":"U_1","ts":"1700049600.001000"},` +
			`"reactions":[{"name":"+1::skin-tone-4","users":["U_2"],"count":30}],"pinned_to":["C_9"],"pinned_info":{"channel":"C_9","pinned_by":"U_2","pinned_ts":1700049600},` +
			`"thread_ts":"1700049600.001000","reply_count":1,"reply_users_count":1,"reply_users":["U_2"],"latest_reply":"1700136000.000000",` +
			`"replies":[{"user":"U_2","ts":"1700136000.000000"}],"parley":{"text":"**hi** @bob & #ops","date":1700049600000}}
,{"type":"message","subtype":"tombstone","ts":"1700049601.000000","user":"U_2","text":"This message was deleted.","parley":{"deleted":true}}
,{"type":"message","subtype":"bot_message","ts":"1700049602.000000","user":"U_4","bot_id":"U_4","username":"alerts","text":"down",` +
			`"attachments":[{"is_share":true,"ts":"1700049600.001000","author_name":"Ada","text":"*hi* @bob &amp; #ops","fallback":"Ada: *hi* @bob &amp; #ops"}],` +
			`"parley":{"text":"down","quote":"1700049600.001000"}}
]
`,
		"ops/2023-11-16.json": `[
{"type":"message","subtype":"thread_broadcast","ts":"1700136000.000000","user":"U_2","text":"both","thread_ts":"1700049600.001000","parent_user_id":"U_1"}
,{"type":"message","ts":"1700136000.999000","user":"U_0","text":"This message was deleted.","thread_ts":"1700136000.999000","reply_count":1,` +
			`"reply_users_count":1,"reply_users":["U_2"],"latest_reply":"1700136001.000000","replies":[{"user":"U_2","ts":"1700136001.000000"}],"parley":{"deleted":true}}
,{"type":"message","ts":"1700136001.000000","user":"U_2","text":"late","thread_ts":"1700136000.999000","parent_user_id":"U_0"}
,{"type":"message","ts":"1700136002.000000","user":"U_1","text":"","files":[` +
			`{"id":"F_2","name":"a:b.txt","title":"a:b.txt","mode":"hosted",` + fmt.Sprintf(file, "txt", 7) +
			`,"url_private":"__uploads/F_2/a_b.txt"},` +
			`{"id":"F_3","name":"breaks off","title":"breaks off","mode":"tombstone",` +
			fmt.Sprintf(file, "", 10) + `},` +
			`{"id":"F_4","name":"lost","title":"lost","mode":"tombstone",` + fmt.Sprintf(file, "", 4) + `}]}
]
`,
		"channels.json": `[
{"id":"C_9","created":1700049600,"members":["U_1","U_2"],"name":"ops","creator":"U_2","updated":1700136002000,"is_archived":false,"is_general":false,` +
			`"topic":{"value":"a &lt; b","creator":"","last_set":0},"purpose":{"value":"","creator":"","last_set":0},"parley":{"name":"#ops","topic":"a < b","owners":["U_2"]},` +
			`"pins":[{"id":"1700049600.001000","type":"C","created":1700049600,"user":"U_2","owner":"U_1"}]}
]
`,
		"users.json": `[
{"id":"U_1","team_id":"T_0","name":"ada","real_name":"Ada Lovelace","deleted":false,"is_admin":false,"is_restricted":false,"is_bot":false,` +
			`"profile":{"real_name":"Ada Lovelace","display_name":"Ada Lovelace","title":""},"parley":{"name":"Ada","kind":"member"}}
,{"id":"U_2","team_id":"T_0","name":"bob","real_name":"bob","deleted":true,"is_admin":false,"is_restricted":true,"is_bot":false,` +
			`"profile":{"real_name":"bob","display_name":"","title":""},"parley":{"name":"bob","kind":"guest","suspended":true}}
,{"id":"U_0","team_id":"T_0","name":"system","real_name":"system","deleted":false,"is_admin":false,"is_restricted":false,"is_bot":true,` +
			`"profile":{"real_name":"system","display_name":"","title":"","bot_id":"U_0"},"parley":{"name":"system","kind":"system"}}
,{"id":"U_3","team_id":"T_0","name":"ada-2","real_name":"ada","deleted":true,"is_admin":false,"is_restricted":false,"is_bot":false,` +
			`"profile":{"real_name":"ada","display_name":"","title":""},"parley":{"name":"ada","kind":"deleted"}}
,{"id":"U_4","team_id":"T_0","name":"alerts","real_name":"alerts","deleted":false,"is_admin":false,"is_restricted":false,"is_bot":true,` +
			`"profile":{"real_name":"alerts","display_name":"","title":"","bot_id":"U_4"},"parley":{"name":"alerts","kind":"label"}}
]
`,
	}
	for name := range got {
		if got[name] != want[name] {
			t.Errorf("%s has\n%swant\n%s", name, got[name], want[name])
		}
	}
	text := sum.String()
	countsGaps := sum.Deleted == 2 && len(sum.Missing) == 2 && sum.Unexpected() == 1
	if len(got) != len(want) || text != "4 accounts, 1 public room, 6 messages, 1 file (7 B)" || !countsGaps {
		t.Errorf("%d entries: %s, %d deleted, missing %v", len(got), text, sum.Deleted, sum.Missing)
	}
}

// Each conversation has a folder of its own on any disk, under the name in its list. A living room keeps its name.
func TestFolders(t *testing.T) {
	long := strings.Repeat("𝔞", 79)
	cases := []struct {
		Conversation
		folder string
	}{
		{Conversation{Name: "#ops", Archived: true}, "ops-4"},
		{Conversation{Name: "#OPS", Archived: true, Type: PrivateRoom}, "ops-5"},
		{Conversation{Name: "#Ops"}, "ops"},
		{Conversation{Name: "#ops-2"}, "ops-2"},
		{Conversation{Name: "#störung"}, "störung"},
		{Conversation{Name: "#STO\u0308RUNG"}, "störung-2"},
		{Conversation{Name: "#maße"}, "maße"},
		{Conversation{Name: "#masse"}, "masse-2"},
		{Conversation{Name: "#con"}, "_con"},
		{Conversation{Name: "#ops."}, "ops-3"},
		{Conversation{Name: "#Users.JSON"}, "users-json"},
		{Conversation{Name: "#" + long + "a"}, long[:maxFolderBytes]},
		{Conversation{Name: "#" + long + "b"}, long[:maxFolderBytes] + "-2"},
		{Conversation{Name: "#mpdm-ada--bob--ada-1"}, "mpdm-ada--bob--ada-1"},
		{Conversation{Type: Group, Members: []chat.UID{ada, bob, oldAda}}, "mpdm-ada--bob--ada-1-2"},
		{Conversation{Type: Direct, Members: []chat.UID{ada, ada}}, "D_G"},
	}
	var list []Conversation
	for i, c := range cases {
		c.ID = chat.ConversationID(i + 1)
		list = append(list, c.Conversation)
	}
	got, _ := write(t, sourceOf(list, Message{Seq: 1, Author: ada, Date: noon, Text: "hi"}))
	for _, c := range cases {
		if got[c.folder+"/2023-11-15.json"] == "" || !strings.Contains(got[listFiles[c.Type]], `"`+c.folder+`"`) {
			t.Errorf("%q is not in the folder %q: %q", c.Name, c.folder, slices.Sorted(maps.Keys(got)))
		}
	}
	if !strings.Contains(got["dms.json"], `"members":["U_1"]}`) {
		t.Errorf("a conversation with oneself is %s", got["dms.json"])
	}
}

// Ids look like Slack's, and those of two clusters differ.
func TestIDsOfTwoClusters(t *testing.T) {
	one := newNameTable(&Source{Cluster: "one"}).user(1 << 40)
	other := newNameTable(&Source{Cluster: "two"}).user(1 << 40)
	if one == other || !regexp.MustCompile(`^U[A-Z0-9]+$`).MatchString(one) {
		t.Errorf("the ids are %s and %s", one, other)
	}
}

// A ts rises with the number, and is the date unless that repeats or was wrong.
func TestTimestamps(t *testing.T) {
	for _, c := range []struct{ dates, want []int64 }{
		{nil, []int64{}},
		{[]int64{10, 10, 10, 11, 20}, []int64{10, 11, 12, 13, 20}},
		{[]int64{10, 9000, 20, 30}, []int64{10, 11, 20, 30}},
		{[]int64{100, 200, 5, 300}, []int64{100, 200, 201, 300}},
		{[]int64{9000, 9001, 20, 30, 40}, []int64{18, 19, 20, 30, 40}},
		{[]int64{-5, 0, 1 << 62}, []int64{1, 2, maxDate}},
	} {
		if got := timestamps(c.dates); !slices.Equal(got, c.want) {
			t.Errorf("%d get %d, want %d", c.dates, got, c.want)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		dates := make([]int64, random.IntN(20))
		for i := range dates {
			dates[i] = random.Int64N(30) - 5
		}
		last := formatTS(0)
		for _, ts := range timestamps(dates) {
			if formatTS(ts) <= last {
				t.Fatalf("%d get %d", dates, timestamps(dates))
			}
			last = formatTS(ts)
		}
	}
}

type fullDisk struct{}

var errBroken = errors.New("broken")

func (fullDisk) Write([]byte) (int, error) { return 0, errBroken }

// No failure gives an export that looks whole.
func TestFailures(t *testing.T) {
	whole := sourceOf(ops,
		Message{Seq: 1, Author: ada, Date: noon, Files: []chat.File{fileOf(1, "a", chat.FileStored)}})
	unreadable := whole
	unfetched := whole
	short := whole
	unreadable.Messages = func(*Conversation) iter.Seq2[Message, error] {
		return func(yield func(Message, error) bool) { yield(Message{}, errBroken) }
	}
	unfetched.Fetch = func(chat.File, io.Writer) (string, error) { return "", errBroken }
	short.Fetch = func(chat.File, io.Writer) (string, error) { return "", nil }
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for i, c := range []struct {
		ctx  context.Context
		out  io.Writer
		from Source
		want error
	}{
		{t.Context(), fullDisk{}, whole, errBroken},
		{t.Context(), io.Discard, unreadable, errBroken},
		{t.Context(), io.Discard, unfetched, errBroken},
		{t.Context(), io.Discard, short, io.EOF},
		{ended, io.Discard, whole, context.Canceled},
	} {
		if _, err := Write(c.ctx, c.out, t.TempDir(), c.from); !errors.Is(err, c.want) {
			t.Errorf("case %d: error %v, want %v", i, err, c.want)
		}
	}
}

func BenchmarkWrite(b *testing.B) {
	messages := make([]Message, 100_000)
	for i := range messages {
		messages[i] = Message{Seq: uint64(i + 1), Author: ada, Date: noon + int64(i)*60_000,
			Text: fmt.Sprint("@bob the *build* is green again, see https://example.com/", i)}
	}
	for b.Loop() {
		if _, err := Write(b.Context(), io.Discard, b.TempDir(), sourceOf(ops, messages...)); err != nil {
			b.Fatal(err)
		}
	}
}

// An emoji's file is safe on every disk, and differs from its name only by what an import drops.
func TestEmojiKeepTheirNames(t *testing.T) {
	for name, want := range map[string]string{"shipit": "shipit.png", "-_-": "(-_-).png", "aux": "(aux).png"} {
		from := sourceOf(nil)
		from.Emoji = []chat.CustomEmoji{
			{Name: name, File: chat.File{ID: 1, Name: name, Size: int64(len(name)), Type: "image/png"}},
		}
		entries, _ := write(t, from)
		if entries["__emoji/"+want] != name {
			t.Errorf("%s is not in %s: %q", name, want, slices.Sorted(maps.Keys(entries)))
		}
	}
}

// A private room's record gives each member's first readable message as a ts.
func TestFirstReadableMessages(t *testing.T) {
	room := ops[0]
	room.Type = PrivateRoom
	for first, ts := range map[uint64]string{1: "1700049600.000000", 6: "1700049601.000000", 7: "1700049601.001000"} {
		room.FirstReadable = map[chat.UID]uint64{bob: first}
		got, _ := write(t, sourceOf([]Conversation{room},
			Message{Seq: 5, Author: ada, Date: noon, Text: "a"}, Message{Seq: 6, Author: ada, Date: noon + 1000, Text: "b"}))
		if want := `"first_readable":[{"user":"U_2","ts":"` + ts + `"}]`; !strings.Contains(got["groups.json"], want) {
			t.Errorf("from message %d: no %s in %s", first, want, got["groups.json"])
		}
	}
}
