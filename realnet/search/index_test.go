package search

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/internal/searchtext"
)

// fixture is a chat whose rows are in memory, and an index that the test steps itself.
type fixture struct {
	testing.TB
	*Index
	chat   *chat.State
	tables map[*row.Table][]row.Row // by key
	at     chat.Stamp
	spare  int64
	filter replica.Filter // of the next searches

	forgiving bool
	aliases   string

	excludeForms bool
	notFrom      []chat.UID
	notIn        []chat.ConversationID
}

func newFixture(t testing.TB, names ...string) *fixture {
	settings := chat.DefaultSettings()
	settings.MaxQueue = 1_000_000
	f := &fixture{TB: t, chat: chat.New(settings), tables: map[*row.Table][]row.Row{},
		at: chat.Stamp{Index: 1, Level: chat.Rooms}}
	f.Index = New(Config{Dir: filepath.Join(t.TempDir(), "a ?#%"), Rows: f.rows, FreeBytes: func() int64 { return f.spare },
		Log: slog.New(slog.DiscardHandler)}, false)
	t.Cleanup(f.close)
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Rooms}, new(chat.Outcome))
	for _, name := range names {
		f.do(name, chat.Signup{Name: name}, nil)
	}
	return f
}

func (f *fixture) do(who string, cmd chat.Command, about *chat.Message) *chat.Message {
	var device chat.DeviceID
	var out chat.Outcome
	copy(device[:], who)
	f.at.Index++
	f.chat.Apply(f.at, device, cmd, chat.Evidence{Message: about}, &out)
	if out.Result.Code != chat.OK {
		f.Fatalf("%s: %+v: %s", who, cmd, out.Result.Code)
	}
	f.store(out.Effects)
	return out.Message
}

func (f *fixture) store(effects []row.Effect) {
	for _, e := range f.chat.Flush(effects) {
		t := e.Row.Table
		switch i, found := slices.BinarySearchFunc(f.tables[t], e.Row, func(a, b row.Row) int {
			return row.CompareKeys(t, a.Key(), b.Key())
		}); {
		case e.Op == row.Delete && found:
			f.tables[t] = slices.Delete(f.tables[t], i, i+1)
		case e.Op == row.Delete:
		case found:
			f.tables[t][i] = e.Row
		default:
			f.tables[t] = slices.Insert(f.tables[t], i, e.Row)
		}
	}
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) say(who, to, body string) *chat.Message {
	return f.do(who, chat.Send{To: to, Body: body}, nil)
}

func (f *fixture) rows(ranges []row.Range) (store.Rows, error) {
	view := store.Rows{Index: raft.Index(f.at.Index), Sets: make([][]row.Row, len(ranges))}
	for i, r := range ranges {
		inOrder := slices.All(f.tables[r.Table])
		if r.Desc {
			inOrder = slices.Backward(f.tables[r.Table])
		}
		for _, v := range inOrder {
			n := v.Values[r.Table.Key-1].Int
			inRange := r.From <= n && n <= r.To && (r.Table.Key == 1 || v.Values[0].Int == r.Eq)
			if inRange && (r.Limit == 0 || len(view.Sets[i]) < r.Limit) {
				view.Sets[i] = append(view.Sets[i], v)
			}
		}
	}
	return view, nil
}

func (f *fixture) query(who string) *replica.Match {
	uid, _ := f.chat.Lookup(who)
	return &replica.Match{Account: uid, Spans: f.chat.PrivateRooms(uid), Before: f.at.Index + 1,
		Limit: 3, Filter: f.filter,
		NotFrom: f.notFrom, NotIn: f.notIn}
}

func (f *fixture) parse(query string) searchtext.Query {
	f.Helper()
	parsed, err := searchtext.ParseQuery(query, f.forgiving)
	if err != nil && query != "" {
		f.Fatal(err)
	}
	if f.excludeForms {
		parsed = parsed.ExcludingInflections()
	}
	return parsed.WithAliases(f.aliases)
}

// finds demands that the index, once it is level, gives exactly these as its first three hits.
func (f *fixture) finds(who, query string, want ...*chat.Message) {
	f.Helper()
	if b, err := f.indexNextBatch(); err != nil || b == nil || b.indexedThrough() != b.storeIndex {
		f.Fatalf("the index is not level: %v", err)
	}
	got, err := f.file.find(f.Context(), f.parse(query), f.query(who))
	if err != nil || !slices.EqualFunc(got, want, func(entry uint64, m *chat.Message) bool {
		return entry == m.Index
	}) {
		f.Errorf("%s searches %q: entries %v, %v; want %d others", who, query, got, err, len(want))
	}
}

// Case, width and accents do not count. Chinese and Japanese are found inside sentences. FTS5's syntax is text.
func TestWords(t *testing.T) {
	f := newFixture(t, "ada")
	for _, c := range []struct{ body, found, missed string }{
		{"Deploy the Café at Straße 9", `cafe DEPLOY|strasse|dep*|"the cafe"|“at straße|ｄｅｐｌｏｙ`,
			`dep|"cafe the"|deploy OR other|_public|_u2|terms:deploy`},
		{"明天在北京开会, use Go语言", "北京|京|开会 明天|go|北*", "京北|南京"},
		{"サーバーが落ちました", "サーバー|落ち|ｻｰﾊﾞｰ", "サーハー|か"},
		{"서울에서 만나요 👍🏽", "서울|👍", "부산"},
		{"a NOT b; see example.org/x_y", "a NOT b|(see|example.org|x_y|-a ^b", "org.example|NEAR(a b)"},
	} {
		m := f.say("ada", "ada", c.body)
		for query := range strings.SplitSeq(c.found, "|") {
			f.finds("ada", query, m)
		}
		for query := range strings.SplitSeq(c.missed, "|") {
			f.finds("ada", query)
		}
	}
	for _, bad := range []string{
		"", `" * ?`, "a*", strings.Repeat("a ", 17), strings.Repeat("a.", 65), strings.Repeat("a", 257),
	} {
		if parsed, err := searchtext.ParseQuery(bad, false); err == nil {
			t.Errorf("%q is taken as %v", bad, parsed)
		}
	}
}

// Case and marks do not count where people leave them out, and count where they make another word. Names keep their
// signs, and every emoji is found. What is highlighted agrees with what is found.
func TestEveryScript(t *testing.T) {
	f := newFixture(t, "ada")
	for _, c := range []struct{ body, found, missed string }{
		{"IŞIK açık, İstanbul Diyarbakır", "ışık|isik|ACIK|istanbul|DİYARBAKIR", ""},
		{"Łódź Tromsø Ærø Þórður Åland cœur GRÜẞE", "lodz|tromso|aero|thordur|aland|coeur|grüße|grusse", ""},
		{"Đà Nẵng, Vie\u0323\u0302t, Gəncə, col·legi", `"da nang"|việt|gence|collegi`, ""},
		{"ΟΔΟΣ Αθήνα ᾠδῇ", "οδός|αθηνα|ωδη|οδοσ", ""},
		{"Ёлка мой за́мок раи\u0306он Київ", "елка|МОЙ|замок|район|київ", "мои|раион|киів"},
		{"مُحَمَّد أحمد إلى مدرسة كتـــاب ٢٠٢٤ ﻻ", "محمد|احمد|الي|مدرسه|کتاب|2024|۲۰۲۴|لا", ""},
		{"می\u200cخواهم", "میخواهم|می خواهم|می\u200cخواهم", ""},
		{"שָׁלוֹם צה״ל", "שלום|שלומ*|צהל", ""},
		{"काल क्\u200dष അവന്\u200d", "काल|क्ष|അവൻ", "कल|काली"},
		{"ไฟไหม้ ข้าว น้ำ", "ไหม้|ข้าว|น้ำ", "ไหม|ขาว"},
		{"か\u3099っこう 아ㅠㅠㅠ \u1112\u1161\u11ab \U0002ebf0", "がっこう|ㅠㅠ|한|\U0002ebf0", "かっこう|하"},
		{"Parley™ chat ﬁle Ｗｉｄｅ Donau\u00addampfer note¹ m²",
			`parley|Parley™|™|"parley chat"|file|wide|donaudampfer|note|m2`, "®|parleytm"},
		{"don’t l'homme Hawaiʻi", `don't|donʼt|dont|homme|hawaii|"don't l’homme"`, `"hawaii dont"`},
		{"I like C++, F♯ and .NET +1", `C++|"C++"|c++,|"like C++"|Ｃ＋＋|F#|.net|.net*|(.NET)|+1|c|net|like?|and,|...and`,
			"C#|F++|C+|.and"},
		{"plan C is bad...net 1 issue #12", "c|issue#12|bad.", `C++|"C++"|C#|.NET|+1|C++*`},
		{"ASP.NET, C#10 and C++17", ".NET|asp.net|C#|C++|c++17", ""},
		{"wow‼️ ⁉ ℹ️ ↔️ 〰️ ❤️ 🈁", "‼|‼️|⁉️|ℹ|↔|〰|❤|wow|🈁", "i|ココ"},
		{"new\U0001fae9\U0001faea 1️⃣ #⃣ *️⃣ 🏽", "\U0001fae9|\U0001faea\ufe0f|new|1⃣|#️⃣|*️⃣|🏽", "2️⃣|\U0001faeb"},
		{"🇸🇩🇪🇸 👩🏽\u200d💻 🏴\U000e0067\U000e0062\U000e0065\U000e007f",
			"🇪🇸|👩\u200d💻|💻|🏴\U000e0067\U000e0062\U000e0065\U000e007f", "🇩🇪|🏴\U000e0067\U000e0062\U000e0073\U000e007f"},
		{"bitte roll back jetzt", "„roll back“|«roll back»|rol＊", "„back roll“"},
		{"shipped :tada: today :+1::skin-tone-3::flag-de: :woman_technologist: :tm:",
			`🎉|:tada:|:party_popper:|tada|"shipped 🎉 today"|"shipped tada"|👍|:thumbsup:|🇩🇪|™|` + "👩\u200d💻",
			`"today 🎉"|"tm shipped"`},
		{"done 🎉 👍🏽 ✅ 12:100:5 a::key::b :nosuch:",
			`:tada:|"done :tada:"|:+1:|:white_check_mark:|:nosuch:`, "tada|💯|🔑"},
	} {
		m := f.say("ada", "ada", c.body)
		for query := range strings.SplitSeq(c.found, "|") {
			f.finds("ada", query, m)
			if len(f.parse(query).Matches(c.body)) == 0 {
				t.Errorf("%q highlights nothing in %q", query, c.body)
			}
		}
		for _, query := range strings.FieldsFunc(c.missed, func(r rune) bool { return r == '|' }) {
			f.finds("ada", query)
			if len(f.parse(query).Matches(c.body)) > 0 {
				t.Errorf("%q highlights a part of %q", query, c.body)
			}
		}
		f.do("ada", chat.Unsend{In: chat.Where{Name: "ada"}, Seq: m.Seq}, m)
	}
}

// The index filters by author and date, with words and without, so its pages are full. That holds for edited messages,
// and after a clock was put back. No filter opens a conversation of others.
func TestFilters(t *testing.T) {
	f := newFixture(t, "ada", "bob", "eve")
	say := func(date int64, who, to string) *chat.Message {
		f.at.Date = date
		return f.say(who, to, "plan")
	}
	first := say(dayMs, "bob", "ada")
	second := say(dayMs+1, "ada", chat.General)
	f.finds("ada", "plan", second, first) // so the day goes on in another batch
	third := say(dayMs+2, "bob", chat.General)
	ahead := say(9*dayMs, "bob", "ada")
	back := say(2*dayMs, "ada", "bob")
	f.do("bob", chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#closed"}, Private: true}, nil)
	say(2*dayMs, "bob", "#closed")
	f.do("bob", chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#closed"}, User: "ada"}, nil)
	say(2*dayMs, "bob", "eve")
	for range 4 {
		say(3*dayMs, "eve", chat.General)
	}
	f.do("bob", chat.Edit{In: chat.Where{Name: "ada"}, Seq: first.Seq, Body: "another plan"}, first)
	for _, c := range []struct {
		filter replica.Filter
		want   []*chat.Message
	}{
		{replica.Filter{Author: first.Author}, []*chat.Message{ahead, third, first}},
		{replica.Filter{Until: 3 * dayMs}, []*chat.Message{back, third, second}},
		{replica.Filter{Until: dayMs + 1}, []*chat.Message{first}},
		{replica.Filter{Since: dayMs + 1, Until: dayMs + 3}, []*chat.Message{third, second}},
		{replica.Filter{Since: 4 * dayMs}, []*chat.Message{ahead}},
		{replica.Filter{Author: second.Author, Since: 2 * dayMs}, []*chat.Message{back}},
		{replica.Filter{Since: 10 * dayMs}, nil},
	} {
		f.filter = c.filter
		f.finds("ada", "plan", c.want...)
		f.finds("ada", "", c.want...)
		f.finds("ada", fmt.Sprint("_a", first.Author))
	}
}

// An index of 0.2 is built again without a failure. Ours is marked so that 0.2 does not take it for its own.
func TestIndexOfAnotherVersion(t *testing.T) {
	f := newFixture(t, "ada")
	m := f.say("ada", "ada", "Łódź")
	f.finds("ada", "lodz", m)
	as02 := "1 " + f.cfg.History
	changed, err := f.file.Exec("DELETE FROM part; UPDATE progress SET history = ?1 WHERE history != ?1", as02)
	if err != nil {
		t.Fatal(err)
	}
	if n, _ := changed.RowsAffected(); n != 1 {
		t.Error("0.2 would use this index")
	}
	f.close()
	var log strings.Builder
	f.cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	f.finds("ada", "lodz", m)
	f.finds("ada", "lodz", m)
	if strings.Count(log.String(), "is up to date again") != 1 {
		t.Errorf("the log should tell of the end once:\n%s", &log)
	}
}

// BenchmarkIndex writes batches of 1,000 messages into the index.
func BenchmarkIndex(b *testing.B) {
	for name, text := range map[string]string{
		"English": "We don't deploy on Friday, see example.org for the migration plan",
		"Russian": "Мы не выкатываем в пятницу, ещё раз посмотри план миграции",
		"Chinese": "我们周五不上线，请再看一下迁移计划 👍",
	} {
		b.Run(name, func(b *testing.B) {
			f := newFixture(b)
			entry := uint64(0)
			if err := f.open(); err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				next := &batch{audiences: map[chat.ConversationID]chat.Audience{1: {Public: true}},
					erasures: new(erasures)}
				for range 1000 {
					entry++
					next.add(document{logIndex: entry, conversation: 1, seq: entry,
						body: fmt.Sprint(text, " n", entry%5000)})
				}
				if err := f.file.writeBatch(next, partBytes); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Whatever is typed is refused or runs without an error, and finds nothing of other people.
func FuzzQuery(f *testing.F) {
	f.Add(`x") OR ("secret`)
	f.Add(`-x -"y) OR (secret" -_u3`)
	f.Add("secret* \x00\xff ＂ ＿public")
	f.Fuzz(func(t *testing.T, query string) {
		if _, err := searchtext.ParseQuery(query, true); err == nil {
			x := newFixture(t, "ada", "eve")
			x.say("ada", "ada", "secret _public _u3")
			for _, x.forgiving = range []bool{false, true} {
				x.finds("eve", query)
			}
		}
	})
}

// The index itself keeps to the rights, and hidden messages take no place on a page.
func TestRightsArePartOfTheQuery(t *testing.T) {
	f := newFixture(t, "ada", "bob", "eve")
	room := chat.Where{Name: "#ops"}
	public := f.say("ada", chat.General, "word")
	direct := f.say("ada", "bob", "word")
	f.do("ada", chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Private: true}, nil)
	for range 10 {
		f.say("ada", "#ops", "word")
	}
	f.do("ada", chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "bob"}, nil)
	f.finds("bob", "word", f.say("ada", "#ops", "word"), direct, public)
	f.finds("eve", "word", public)
	f.do("bob", chat.ChangeRoom{Op: chat.LeaveRoom, Room: room}, nil)
	f.finds("bob", "word", direct, public)
	f.do("bob", chat.Logout{}, nil)
	uid, _ := f.chat.Lookup("bob")
	f.chat.ApplyInternal(f.at, chat.ByOperator{Seq: 1, Command: chat.DeleteUser{Name: "bob", UID: uid}},
		new(chat.Outcome))
	f.do("bob", chat.Signup{Name: "bob"}, nil)
	f.finds("bob", "word", public)
}

// Edits and unsends are followed, over several reads of the store, and a new index comes to the same.
func TestEditsAreFollowed(t *testing.T) {
	f := newFixture(t, "ada")
	in := chat.Where{Name: "ada"}
	edited := f.say("ada", "ada", "first")
	unsent := f.say("ada", "ada", "first")
	f.finds("ada", "first", unsent, edited)
	var said []*chat.Message
	for i := range rowsPerRead + 2 {
		said = append(said, f.say("ada", "ada", fmt.Sprint("n", i)))
		f.do("ada", chat.Edit{In: in, Seq: edited.Seq, Body: "between"}, edited)
		f.do("ada", chat.Edit{In: in, Seq: edited.Seq, Body: "second"}, edited)
	}
	f.do("ada", chat.Unsend{In: in, Seq: unsent.Seq}, unsent)
	for range 2 {
		f.finds("ada", "first")
		f.finds("ada", "between")
		f.finds("ada", "second", edited)
		for i, m := range said {
			f.finds("ada", fmt.Sprint("n", i), m)
		}
		_ = f.discard(errIndexFailed)
	}
}

// An index that cannot be trusted is deleted, and the next step builds it again.
func TestIndexIsBuiltAgain(t *testing.T) {
	overwrite := func(f *fixture, from int) {
		f.close()
		path := filepath.Join(f.cfg.Dir, fileName)
		b, _ := os.ReadFile(path)
		copy(b[from:], bytes.Repeat([]byte{0xa5}, 4096))
		_ = os.WriteFile(path, b, 0o600)
	}
	for name, harm := range map[string]func(*fixture){
		"removed":        func(f *fixture) { _ = os.RemoveAll(f.cfg.Dir) },
		"no database":    func(f *fixture) { overwrite(f, 0) },
		"other epoch":    func(f *fixture) { f.close(); f.cfg.History = "other" },
		"store put back": func(f *fixture) { f.publish(logPosition{1000, 1000}, nil) },
		"wrong rows": func(f *fixture) {
			f.Saved(&store.Save{Condemn: true})
			f.Saved(&store.Save{Install: new(store.Snapshot)})
		},
		"damaged parts": func(f *fixture) { overwrite(f, 2*4096) },
		"a search meets damage": func(f *fixture) {
			overwrite(f, 2*4096) // the list of parts
			f.must(f.open())
			for err := errSearchTimeout; err == errSearchTimeout; {
				_, _, err = f.find(f.Context(), f.parse("word"), f.query("ada"))
			}
		},
	} {
		f := newFixture(t, "ada")
		m := f.say("ada", "ada", "word")
		f.finds("ada", "word", m)
		harm(f)
		if _, err := f.indexNextBatch(); err == nil {
			t.Errorf("%s: not noticed", name)
		}
		f.finds("ada", "word", m)
	}
}

// On a disk that fills up the index gives its room back. It returns only when there is more room than that.
func TestIndexYieldsItsRoom(t *testing.T) {
	f := newFixture(t, "ada")
	m := f.say("ada", "ada", "word")
	f.finds("ada", "word", m)
	for _, f.spare = range []int64{-1, 1 << 20} {
		_, _ = f.indexNextBatch()
		_, _, err := f.find(t.Context(), f.parse("word"), f.query("ada"))
		if _, gone := os.Stat(f.cfg.Dir); gone == nil || err != errNoSpace {
			t.Fatalf("%d bytes to spare: %v, %v", f.spare, gone, err)
		}
	}
	f.spare = 1 << 30
	f.finds("ada", "word", m)
}

// As many private rooms as an account can have fit into one query: an error of FTS5 would count as damage.
func TestSearchInMostRooms(t *testing.T) {
	f := newFixture(t, "ada")
	for i := 1; i < chat.MaxRoomsPerAccount; i++ {
		f.do("ada", chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#" + strconv.Itoa(i)}, Private: true},
			nil)
	}
	f.finds("ada", "word", f.say("ada", "#500", "word"))
}
