package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/slack/exporter"
	"parley/internal/testing/slacktest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

var (
	keepExport = flag.String("keep-export", "",
		"`DIR` that gets the round trip's export and its summary, for .ci/export")
	slackSample = flag.String("slack-sample", "",
		"an export of Slack for TestExportOfAnImport, instead of the generated one")
)

// exportSite is a cluster that is exported, or that an export is imported into.
type exportSite struct {
	*realnettest.Cluster
	t       *testing.T
	o       operatorCLI
	gateway chan *realnet.Gateway
	uploads uint64
}

func newExportSite(t *testing.T, servers int) *exportSite {
	settings := realnettest.Settings()
	settings.OpenAuth = true
	settings.MultiLogin = true
	s := &exportSite{t: t, gateway: make(chan *realnet.Gateway, servers)}
	s.Cluster = realnettest.Start(t, realnettest.Options{Size: servers, NoSearch: true, Settings: &settings,
		Web: func(ctx context.Context, g *realnet.Gateway) { s.gateway <- g; <-ctx.Done() }})
	s.Cluster.Upgraded()
	s.o = operatorCLI{t: t, dir: s.Dir(0)}
	return s
}

func (s *exportSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *exportSite) logIn(name, password string) member {
	m := member{realnettest.NewPerson(name, password, s.Addresses()), s.t}
	s.t.Cleanup(m.Close)
	m.does(chat.Login{Name: name})
	return m
}

// attach sends a message with files. Each is a name, and then its bytes.
func (s *exportSite) attach(by member, send chat.Send, files ...string) (seq uint64, list []chat.File) {
	for file := range slices.Chunk(files, 2) {
		s.uploads++
		f, err := by.Upload(patient(s.t), s.Addresses()[len(s.Addresses())-1], s.uploads, file[0], []byte(file[1]))
		s.must(err)
		list = append(list, f)
	}
	return by.does(client.Attach(send, list...)).Result.Seq, list
}

// post writes as a webhook does.
func (s *exportSite) post(hash chat.InviteHash, text string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	defer listener.Close()
	sender, err := net.Dial("tcp", listener.Addr().String())
	s.must(err)
	defer sender.Close()
	g := <-s.gateway
	conn, err := g.LimitListener(listener, func(netip.Addr) bool { return false }).Accept()
	s.must(err)
	defer conn.Close()
	r, err := g.Post(patient(s.t), conn.(*realnet.GatewayConn), netip.MustParseAddr("127.0.0.1"),
		replica.Post{Hash: hash, Key: [16]byte{1}, Body: text})
	if err != nil || r.Code != "" {
		s.t.Fatalf("post: %q, %v", r.Code, err)
	}
}

// export gives the zip, and what --json has printed.
func (s *exportSite) export(flags ...string) (file string, result exporter.Summary) {
	s.t.Helper()
	file = filepath.Join(s.t.TempDir(), "export.zip")
	var out, errs bytes.Buffer
	if code := run(
		append([]string{"export", file, "--json", "--data", s.o.dir}, flags...),
		cli.Stdio{In: nil, Out: &out, Err: &errs},
	); code != cli.ExitOK {
		s.t.Fatalf("export: exit %d:\n%s%s", code, &out, &errs)
	}
	s.must(json.Unmarshal(out.Bytes(), &result))
	left, _ := os.ReadDir(filepath.Dir(file))
	if info, err := os.Stat(file); err != nil || len(left) != 1 ||
		(runtime.GOOS != "windows" && info.Mode().Perm() != 0o600) {
		s.t.Fatalf("the folder has %v, and the export is %v; error %v", left, info, err)
	}
	return file, result
}

// rewriteZip gives all names and contents of a zip as one text, and a copy of the zip in which change has
// edited each entry.
func rewriteZip(t *testing.T, file string, change func(string) string) (text, changed string) {
	t.Helper()
	r, err := zip.OpenReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, f := range r.File {
		from, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(from)
		if err != nil {
			t.Fatal(err)
		}
		text += f.Name + "\n" + string(content) + "\n"
		to, _ := w.Create(f.Name) // into memory
		_, _ = io.WriteString(to, change(string(content)))
	}
	changed = filepath.Join(t.TempDir(), "changed.zip")
	_ = w.Close()
	if os.WriteFile(changed, out.Bytes(), 0o600) != nil {
		t.Fatal("cannot write", changed)
	}
	return text, changed
}

// zipHas demands texts in a zip, and that those behind a ! are not there.
func zipHas(t *testing.T, file string, texts ...string) {
	t.Helper()
	all, _ := rewriteZip(t, file, strings.Clone)
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(all, text) == not {
			t.Errorf("%q is in the export: %v\n%s", text, not, all)
		}
	}
}

// An export has private conversations only with the flag, and nothing that was taken back. It is
// recorded, and replaces no file.
func TestExport(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	ada := signUp(t, "ada", s.Addresses())
	s.attach(ada, chat.Send{To: chat.General, Body: "public words"}, "a.txt", "public bytes")
	seq, _ := s.attach(ada, chat.Send{To: chat.General, Body: "regretted words"}, "regretted.txt", "regretted bytes")
	ada.does(chat.Unsend{In: chat.Where{Name: chat.General}, Seq: seq})
	s.attach(ada, chat.Send{To: "ada", Body: "private words"}, "private.txt", "private bytes")
	ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#private"}, Private: true})
	ada.does(chat.SetProfile{Parts: chat.ProfileZone, Zone: "Asia/Tokyo"})

	file, _ := s.export()
	zipHas(t, file, "public words", "public bytes", "!regretted", "!private.", "!private ", "!#private",
		"!private/", "!dms.json", "Asia/Tokyo")
	s.o.sees("export "+file, cli.ExitConfig, "never overwritten")
	s.o.sees("export "+filepath.Join(file, "a.zip"), cli.ExitConfig, "is a file, not a directory")
	s.o.sees("export - --json", cli.ExitUsage, "cannot be used")
	s.o.sees("export "+file+".2 --private", cli.ExitOK,
		"1 account, 1 public room, 1 private room, 1 direct conversation, 3 messages, 2 files (25 B)")
	zipHas(t, file+".2", "private words", "private bytes", "#private", "!regretted")

	s.o.sees("user role ada admin", cli.ExitOK, "")
	r, err := ada.Query(patient(t), replica.ListActions{})
	s.must(err)
	if got := fmt.Sprint(r.Actions); strings.Count(got, "exported") != 2 ||
		!strings.Contains(got, "exported 1 public room") ||
		!strings.Contains(got, "3 conversations, with all private") {
		t.Errorf("the record of actions has %s", got)
	}
}

// On a stopped server, an export says why it cannot be made, and leaves nothing.
func TestExportRefusals(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	c.Leader()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	dir := t.TempDir()

	c.Stop(0)
	o.sees("export "+filepath.Join(dir, "a.zip"), cli.ExitNoServer, "start it: parleyd serve")
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}

// A file whose bytes are gone is listed, and the export has all else.
func TestExportWithoutAFile(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newExportSite(t, 1)
	_, files := s.attach(signUp(t, "ada", s.Addresses()), chat.Send{To: chat.General}, "damaged.txt", "first bytes",
		"sound.txt", "second bytes")
	s.must(filepath.WalkDir(filepath.Join(s.Dir(0), "files"), func(path string, _ os.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); err == nil && sha256.Sum256(content) == files[0].Sum {
			return os.Remove(path)
		}
		return err
	}))
	file := filepath.Join(t.TempDir(), "a.zip")
	var out bytes.Buffer
	code := run([]string{"export", file, "--data", s.o.dir}, cli.Stdio{In: nil, Out: &out, Err: &out})
	// The server gives the file up as lost before or during the export.
	if said := out.String(); !strings.Contains(said, `not exported: file "damaged.txt" of message 1 in "general"`) ||
		(code == cli.ExitOK) != strings.Contains(said, "it is lost") {
		t.Errorf("exit %d:\n%s", code, said)
	}
	zipHas(t, file, "damaged.txt", "second bytes", "!first bytes")
}

// fillForExport writes all that an export can hold. What must not be in it has the word "erased".
func (s *exportSite) fillForExport() {
	t := s.t
	people := map[string]member{}
	for _, name := range []string{"ada", "Bob", "cy", "gil", "dan", "eve"} {
		people[name] = signUp(t, name, s.Addresses())
	}
	ada := people["ada"]
	bob := people["Bob"]
	cy := people["cy"]
	gil := people["gil"]
	dan := people["dan"]
	eve := people["eve"]
	in := func(name string) chat.Where { return chat.Where{Name: name} }
	create := func(name, topic string, private bool, members ...string) chat.ConversationID {
		id := ada.does(chat.ChangeRoom{Op: chat.CreateRoom, Room: in(name), Topic: topic,
			Private: private}).Result.Conversation
		if private { // an import shares the history of every private room
			ada.does(chat.ConfigureRoom{Op: chat.ShareHistory, Room: in(name)})
		}
		for _, m := range members {
			ada.does(chat.ChangeRoom{Op: chat.InviteMember, Room: in(name), User: m})
		}
		return id
	}
	say := func(by member, to, text string) uint64 { return by.Say(t, to, text).Result.Seq }
	s.o.sees("user role gil guest", cli.ExitOK, "")
	ada.does(chat.SetProfile{Parts: chat.ProfileName | chat.ProfileTitle, DisplayName: "Ada Lovelace",
		Title: "Countess & <analyst>"})
	say(cy, chat.General, "hello all")

	for _, text := range []string{"first life", "second life"} {
		create("#ops", "", false, "Bob")
		say(bob, "#ops", text)
		ada.changes(chat.ArchiveRoom, "#ops")
	}
	create("#operations", "a < b, **see** #general", false, "Bob", "cy", "gil", "dan", "eve")
	ada.does(chat.ConfigureRoom{Op: chat.RenameRoom, Room: in("#operations"), Name: "#Ops"})
	ada.does(chat.ChangeRoom{Op: chat.SetMemberRole, Room: in("#ops"), User: "cy", Owner: true})
	for _, text := range []string{
		"@bob, @Bob and @nobody: **bold** _it_ ~~no~~ in #ops, @here", "a < b && c > d, &amp; <@U1> <!channel>",
		"```go\nif a < b {\n}\n```\n> quote\n- list",
		"[plan](https://example.com/a?b=1&c=2) www.example.com https://example.com/x|y", "  spaces \t around  ",
		"日本語 🎉 :tada:", "[file: none.txt]",
		strings.Repeat("long ", chat.DefaultSettings().MaxBody/5),
	} {
		say(ada, "#ops", text)
	}
	root := say(bob, "#ops", "a thread")
	cy.does(chat.Send{To: "#ops", Body: "in the thread", ReplyTo: root, Placement: chat.InThread})
	gil.does(chat.Send{To: "#ops", Body: "a quote", ReplyTo: root})
	both := dan.does(chat.Send{To: "#ops", Body: "in both", ReplyTo: root, Placement: chat.InBoth}).Result.Seq
	s.attach(cy, chat.Send{To: "#ops", ReplyTo: root, Placement: chat.InThread}, "Bericht März.txt", "report",
		"con.json", "\x00\xff"+strings.Repeat("\x00", 300_000))
	s.attach(bob, chat.Send{To: "#ops", ReplyTo: both}, "only.txt", "a quote without text")
	for _, by := range []member{cy, dan, eve, ada} {
		by.does(chat.React{In: in("#ops"), Seq: root, Emoji: "👍🏽"})
	}
	bob.does(chat.React{In: in("#ops"), Seq: both, Emoji: "❤"})
	cy.does(chat.Pin{In: in("#ops"), Seq: root})
	bob.does(chat.Edit{In: in("#ops"), Seq: say(bob, "#ops", "erased by an edit"), Body: "as edited"})
	regret, _ := s.attach(bob, chat.Send{To: "#ops", Body: "erased root"}, "erased.txt", "erased bytes")
	ada.does(chat.Send{To: "#ops", Body: "reply that stays", ReplyTo: regret, Placement: chat.InThread})
	ada.does(chat.Send{To: "#ops", Body: "quote that stays", ReplyTo: regret})
	bob.does(chat.Unsend{In: in("#ops"), Seq: regret})
	ada.does(chat.RemoveMessage{In: in("#ops"), Seq: say(gil, "#ops", "erased by an owner")})
	s.attach(eve, chat.Send{To: "#ops", Body: "erased with eve"}, "erased.png", "erased picture")

	_, hook := trust.NewToken()
	ada.does(chat.CreateHook{Room: in("#ops"), Name: "alerts", Hash: hook})
	s.post(hook, "*disk full* on db1")
	token, hash := trust.NewToken()
	_, err := operator.Operate(patient(t), s.Dir(0), chat.CreateBot{Name: "deploy", Hash: hash})
	s.must(err)
	bot := s.logIn("deploy", token)
	bot.changes(chat.JoinRoom, "#ops")
	bot.does(chat.React{In: in("#ops"), Seq: say(bot, "#ops", "deployed"), Emoji: "🚀"})

	create("#Störungen", "größer", false, "cy")
	say(cy, "#Störungen", "läuft")
	create("#plans", "quiet", true, "Bob", "gil")
	s.attach(gil, chat.Send{To: "#plans", Body: "private plan"}, "plan.txt", "the plan")
	doomed := create("#erased-room", "erased topic", false)
	say(ada, "#erased-room", "erased with its room")
	_, err = operator.Operate(patient(t), s.Dir(0), chat.DeleteRoom{Room: doomed, Name: "#erased-room"})
	s.must(err)

	cy.does(chat.Pin{In: in("ada,Bob"), Seq: say(cy, "ada,Bob", "to the group")})
	say(dan, "ada,Bob", "to a group that will end")
	direct := say(ada, "Bob", "direct words")
	bob.does(chat.Send{To: "ada", Body: "direct reply", ReplyTo: direct, Placement: chat.InThread})
	bob.does(chat.Unsend{In: in("ada"), Seq: say(bob, "ada", "erased in private")})
	say(ada, "ada", "note to self")
	say(dan, "ada", "goodbye")
	s.o.sees("user delete dan --yes", cli.ExitOK, "")
	s.o.sees("user delete eve --erase --confirm eve", cli.ExitOK, "")
	newDan := signUp(t, "dan", s.Addresses())
	say(newDan, "ada", "another dan")
}

// readBy is all that people's clients can read, in sorted lines, without the ids and positions that each
// cluster has of its own.
func (s *exportSite) readBy(names ...string) (lines []string) {
	for _, name := range names {
		m := s.logIn(name, "")
		ask := func(q replica.Query) replica.Reply {
			r, err := m.Query(patient(s.t), q)
			if err != nil || r.Code != "" || (r.Listing != nil && r.Listing.More) {
				s.t.Fatalf("%s: %+v: %q, %v, or more than a page", name, q, r.Code, err)
			}
			return r
		}
		for _, p := range ask(replica.ListPeople{}).People.List {
			lines = append(lines, fmt.Sprintf("%s sees %s %q %q guest=%v bot=%v",
				name, p.Name, p.DisplayName, p.Title, p.Guest, p.Bot))
		}
		for _, c := range slices.Concat(ask(replica.ListConversations{Groups: true}).Listing.Conversations,
			ask(replica.ListRooms{}).Listing.Conversations) {
			head := fmt.Sprintf("%s reads %s archived=%v", name, c.Name, c.Archived)
			about := fmt.Sprintf("%s: %q private=%v group=%v messages %d-%d",
				head, c.Topic, c.Private, c.Group, c.First, c.Last)
			if c.Partner == 0 {
				for _, member := range ask(replica.ListMembers{Room: chat.Where{ID: c.ID}}).Listing.Members {
					about += fmt.Sprintf(" %s(owner=%v)", member.Name, member.Owner)
				}
			}
			lines = append(lines, about)
			for after := c.First - 1; after < c.Last; {
				page := ask(replica.History{Conversation: c.ID, After: after, Limit: 500}).Thread
				for i := range page.Messages {
					lines = append(lines, head+": "+s.describe(m, page.Author(i), &page.Messages[i]))
					after = page.Messages[i].Seq
				}
			}
		}
	}
	slices.Sort(lines)
	return lines
}

func (s *exportSite) describe(reader member, author string, m *chat.Message) string {
	text := fmt.Sprintf("%5d %d %s program=%v notice=%v edited=%v to=%d/%d %q",
		m.Seq, m.Date, author, m.Program, m.Notice, m.Edited != 0 && !m.Unsent(), m.ReplyTo, m.Placement, m.Body)
	if a := m.Activity; a != nil && (len(a.Reactions) > 0 || a.PinnedBy != "" || a.Replies > 0) {
		text += fmt.Sprintf(" %v pin=%q replies=%d last=%d at %d by %q",
			a.Reactions, a.PinnedBy, a.Replies, a.LastReply, a.LastReplyDate, a.Repliers)
	}
	for i := 0; m.Files != nil && i < len(m.Files.List); i++ {
		f := m.Files.List[i]
		content, err := reader.Download(patient(s.t), s.Addresses()[0], f.Key(), 0)
		s.must(err)
		text += fmt.Sprintf(" file %q %s %x", f.Name, f.Type, sha256.Sum256(content))
	}
	return text
}

// importedFrom is a new cluster that has imported a zip.
func importedFrom(t *testing.T, file string) *exportSite {
	s := newExportSite(t, 1)
	s.o.sees("import slack --skip-files "+file, cli.ExitOK, "")
	return s
}

// differences lists the lines that only one side has, or has more often.
func differences(before, after []string) (list []string) {
	for len(before)+len(after) > 0 {
		switch {
		case len(before) > 0 && len(after) > 0 && before[0] == after[0]:
			before = before[1:]
			after = after[1:]
		case len(after) == 0 || (len(before) > 0 && before[0] < after[0]):
			list = append(list, fmt.Sprintf("- %.400s", before[0]))
			before = before[1:]
		default:
			list = append(list, fmt.Sprintf("+ %.400s", after[0]))
			after = after[1:]
		}
	}
	return list
}

// A cluster is exported through one of three servers and imported into a new one, where people read the same. The
// comparison finds each difference that is planted in the export.
func TestExportRoundTrip(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	old := newExportSite(t, 3)
	old.fillForExport()
	readers := []string{"ada", "Bob", "cy", "gil", "dan"}
	want := old.readBy(readers...)
	file, result := old.export("--private")
	zipHas(t, file, "!erased", "!$token$")
	t.Logf("%v; %d lines are compared", result, len(want))
	if *keepExport != "" {
		summary, _ := json.Marshal(result)
		content, err := os.ReadFile(file)
		old.must(err)
		old.must(os.WriteFile(filepath.Join(*keepExport, "export.zip"), content, 0o600))
		old.must(os.WriteFile(filepath.Join(*keepExport, "summary.json"), summary, 0o600))
	}
	if list := differences(want, importedFrom(t, file).readBy(readers...)); len(list) > 0 {
		t.Fatalf("the new cluster differs:\n%s", strings.Join(list, "\n"))
	}

	planted := []struct{ old, new, found string }{
		{"läuft", "steht", "steht"},
		{"the plan", "THE PLAN", "plan.txt"},
		{`"rocket"`, `"tada"`, "🎉"},
		{`"thread_broadcast"`, `""`, "in both"},
		{`"edited"`, `"unknown"`, "as edited"},
		{`"quote"`, `"unknown"`, "a quote"},
		{"Countess", "Baroness", "Baroness"},
	}
	_, changed := rewriteZip(t, file, func(text string) string {
		for _, p := range planted {
			text = strings.ReplaceAll(text, p.old, p.new)
		}
		return text
	})
	found := strings.Join(differences(want, importedFrom(t, changed).readBy(readers...)), "\n")
	for _, p := range planted {
		if !strings.Contains(found, p.found) {
			t.Errorf("the comparison misses that %s became %s", p.old, p.new)
		}
	}
}

// What was imported from Slack reads the same after it has been exported and imported again.
func TestExportOfAnImport(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	t.Parallel()
	sample := *slackSample
	if sample == "" {
		sample = filepath.Join(t.TempDir(), "slack.zip")
		if _, err := slacktest.WriteFile(sample, 200); err != nil {
			t.Fatal(err)
		}
	}
	first := importedFrom(t, sample)
	var readers []string
	for a, err := range operator.ReadAccounts(patient(t), first.Dir(0), "") {
		first.must(err)
		if !a.Bot && !a.Suspended && len(readers) < 8 {
			readers = append(readers, a.Name)
		}
	}
	want := first.readBy(readers...)
	file, result := first.export("--private")
	t.Logf("%v; %d lines are compared", result, len(want))
	if list := differences(want, importedFrom(t, file).readBy(readers...)); len(list) > 0 || result.Messages == 0 {
		t.Errorf("the second cluster differs:\n%s", strings.Join(list, "\n"))
	}
}
