package chat

import (
	"crypto/sha256"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// withFiles is a world at the newest level, with ada, bob and cy.
func withFiles(t failer) *world {
	w := newWorld(t)
	w.at.Level = Teams
	w.internal(Raise{Level: Teams})
	w.signup("ada", "bob", "cy")
	return w
}

func (w *world) reservation(owner, name string, size int64) ReserveFile {
	upload := Upload{Owner: w.uid(owner), Key: w.at.Index, Size: size, Sum: sha256.Sum256([]byte(name)), Name: name}
	return ReserveFile{Upload: upload, Type: "image/png", Width: 4, Height: 3, LifeNs: 60 * second}
}

// upload reserves and stores a file, which then waits for an hour.
func (w *world) upload(owner, name string, size int64) FileID {
	w.t.Helper()
	w.internal(w.reservation(owner, name, size))
	if w.out.Result.Code != OK {
		w.t.Fatalf("reserve %q: got %s", name, w.out.Result.Code)
	}
	id := FileID(w.at.Index)
	w.internal(StoreFiles{Files: FileIDsOf(id), LifeNs: 3600 * second})
	return id
}

func sharing(to, name string, id FileID) Send {
	return Send{To: to, Body: WithFiles("look", name), Files: FileIDsOf(id)}
}

// A message names only stored files that its sender has uploaded, each of them once, and its text names them too.
func TestMessageNamesOwnStoredFiles(t *testing.T) {
	w := withFiles(t)
	w.internal(w.reservation("ada", "early.png", 1))
	early := FileID(w.at.Index)
	a := w.upload("ada", "a.png", 1)
	b := w.upload("ada", "@bob`.png", 2)
	both := Send{To: General, Body: WithFiles("", "@bob`.png", "a.png"), Files: FileIDsOf(b, a)}

	w.refused(dev("ada"), sharing("bob", "early.png", early), NoSuchFile)
	w.refused(dev("bob"), sharing("ada", "a.png", a), NoSuchFile)
	w.refused(dev("ada"), sharing("bob", "other.png", a), BadFile)
	w.refused(dev("ada"), sharing("nobody", "a.png", a), NoSuchUser)
	w.refused(dev("ada"), Send{To: "bob", Body: WithFiles("", "a.png", "a.png"), Files: FileIDsOf(a, a)}, NoSuchFile)
	w.refused(dev("ada"), Send{To: "bob", Body: "x", Files: FileIDsOf(make([]FileID, MaxFiles+1)...)}, BadFile)

	w.must(dev("ada"), both)
	msg := *w.out.Message
	equal(t, "body", msg.Body, "[file: ＠bob'.png]\n[file: a.png]")
	equal(t, "text", msg.Text(), "")
	equal(t, "files after a restart", strings.Join(w.reload().files.Attachments(msg.Index).Names(), " "), "@bob`.png a.png")
	general, _ := w.s.Find(w.uid("bob"), Where{Name: General})
	equal(t, "mentions", general.Mentions, 0)
	w.refused(dev("ada"), both, NoSuchFile)
}

// The rights to a file are those of its message, at each moment. Taking the message back removes the file.
func TestFileHasTheRightsOfItsMessage(t *testing.T) {
	w := withFiles(t)
	ops := Where{Name: "#ops"}
	id := w.upload("ada", "plan.pdf", 10)
	readers := func() string {
		return strings.Join(slices.DeleteFunc([]string{"ada", "bob", "cy"}, func(name string) bool {
			return !w.s.files.MayRead(w.uid(name), id)
		}), " ")
	}
	equal(t, "before the message", readers(), "ada")
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: ops, Private: true})
	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: ops, User: "bob"})
	seq := w.must(dev("ada"), sharing("#ops", "plan.pdf", id)).Seq
	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: ops, User: "cy"})
	equal(t, "with a newcomer", readers(), "ada bob")
	w.must(dev("ada"), ChangeRoom{Op: RemoveMember, Room: ops, User: "bob"})
	equal(t, "without bob", readers(), "ada")

	w.must(dev("ada"), Edit{In: ops, Seq: seq, Body: "an older client has dropped the line"})
	equal(t, "text after an edit", w.out.Edited.Text(), "an older client has dropped the line")
	equal(t, "files after an edit", len(w.out.Edited.Files.List), 1)
	w.must(dev("ada"), Unsend{In: ops, Seq: seq})
	equal(t, "after unsend", readers(), "")
	equal(t, "rows", len(w.store.rows(fileTable))+len(w.store.rows(sharedFileTable)), 0)
}

// A reservation that is repeated makes no second file. Files that nothing names expire, and named ones never do.
func TestUnnamedFilesExpire(t *testing.T) {
	w := withFiles(t)
	stalled := w.reservation("ada", "stalled", 1)
	w.internal(stalled)
	w.internal(stalled)
	w.upload("ada", "forgotten", 10)
	w.must(dev("ada"), sharing("bob", "sent", w.upload("ada", "sent", 100)))
	w.must(dev("ada"), SetPhoto{w.upload("ada", "me", 1000)})
	for _, c := range []struct{ afterSec, bytes int64 }{{0, 1111}, {60, 1110}, {3600, 1100}, {1e8, 1100}} {
		w.at.Time += c.afterSec * second
		w.internal(ExpireFiles{})
		equal(t, "bytes", w.s.files.Totals().All.Bytes, c.bytes)
	}
}

// Each limit refuses with its name. A retry does not count twice, and what is dropped is free again.
func TestFileLimits(t *testing.T) {
	w := withFiles(t)
	for name, value := range map[string]string{"max-file": "1 kib", "file-quota": "1500", "file-quota-cluster": "2kB"} {
		w.internal(ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: Set{name, value}})
	}
	key := w.at.Index
	id := w.upload("ada", "a", 1000)
	for _, c := range []struct {
		who  string
		size int64
		want Result
	}{
		{"ada", 0, Result{Code: Empty}},
		{"bob", 1025, Result{Code: TooLarge, Label: "max-file=1KiB"}},
		{"ada", 501, Result{Code: Quota, Label: "file-quota=1500B"}},
		{"bob", 1001, Result{Code: Quota, Label: "file-quota-cluster=2kB"}},
	} {
		equal(t, "before the upload", w.s.files.CheckUpload(w.uid(c.who), 0, c.size), c.want)
		w.internal(w.reservation(c.who, "b", c.size))
		equal(t, "after it", w.out.Result, c.want)
	}
	equal(t, "a retry", w.s.files.CheckUpload(w.uid("ada"), key, 1000), Result{})
	w.refused(dev("bob"), DropFile{id}, NoSuchFile)
	w.must(dev("ada"), DropFile{id})
	for range maxUnattachedFiles {
		w.upload("ada", "small", 1)
	}
	equal(t, "one more", w.s.files.CheckUpload(w.uid("ada"), 0, 1).Label, "waiting-files=100")
	for _, bad := range []string{"0", "-1", "1.5GiB", "GiB", "9999999TiB", ""} {
		if (Set{"file-quota", bad}).Check() == nil {
			t.Errorf("a quota of %q is taken", bad)
		}
	}
}

// A new photo replaces the old one. An account takes its photo and its waiting files with it, but not
// those of its messages.
func TestPhotoGoesWithItsAccount(t *testing.T) {
	w := withFiles(t)
	huge := w.reservation("bob", "huge", 1)
	huge.Width = 1 << 16
	huge.Height = 1 << 16
	w.internal(huge)
	id := FileID(w.at.Index)
	w.internal(StoreFiles{Files: FileIDsOf(id), LifeNs: 60 * second})
	w.refused(dev("bob"), SetPhoto{id}, BadFile)
	w.must(dev("bob"), DropFile{id})

	w.must(dev("ada"), SetPhoto{w.upload("ada", "old", 1)})
	photo := w.upload("ada", "new", 10)
	w.must(dev("ada"), SetPhoto{photo})
	ada, _ := w.s.Person(w.uid("bob"), "ada")
	equal(t, "photo", ada.Photo.ID, photo)
	equal(t, "bob may see it", w.s.files.MayRead(w.uid("bob"), photo), true)
	w.upload("ada", "waiting", 100)
	w.must(dev("ada"), sharing("bob", "sent", w.upload("ada", "sent", 1000)))
	equal(t, "bytes", w.s.files.Totals().All.Bytes, 1110)
	w.must(dev("ada"), DeleteAccount{})
	equal(t, "bytes without ada", w.reload().files.Totals().All.Bytes, 1000)
}

// What a bucket has acknowledged counts only while it is the one in force. A lost file that comes back from the disks
// is not in it.
func TestBucketCountsWhileInForce(t *testing.T) {
	w := withFiles(t)
	set := func(url string, epoch uint64) Bucket {
		w.internal(ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: SetBucket{url, "f" + url[:1], epoch}})
		return w.s.files.Bucket()
	}
	files := FileIDsOf(w.upload("ada", "a", 1))
	first := set("a/?region=x", 1)
	equal(t, "place", first.FolderURL(), "a/fa?region=x")
	equal(t, "the same again", set("a/?region=x", 1), first)
	w.internal(StoreFiles{Files: files, Bucket: first.Since})
	equal(t, "in the first", w.s.files.Totals().InBucket.Files, 1)

	second := set("b", 1)
	equal(t, "folder", second.Folder, first.Folder)
	w.internal(StoreFiles{Files: files, Bucket: first.Since})
	equal(t, "a late acknowledgement", w.reload().files.Totals().InBucket.Files, 0)
	w.internal(StoreFiles{Files: files, Bucket: second.Since})
	w.internal(LoseFiles{Files: files})
	w.internal(LoseFiles{Files: files, GiveUp: true})
	equal(t, "given up", w.reload().files.Totals().GivenUp, FileCount{1, 1})
	w.internal(StoreFiles{Files: files})
	equal(t, "revived", w.reload().files.Totals(), FileTotals{All: FileCount{1, 1}})
}

// A damaged store keeps each file whose message or account stands, and lists it again.
func TestSoundFilesStand(t *testing.T) {
	w := withFiles(t)
	w.must(dev("ada"), sharing("bob", "sent", w.upload("ada", "sent", 1)))
	w.must(dev("bob"), SetPhoto{w.upload("bob", "me", 10)})
	all := w.store.all()
	for i, gone := range all {
		rows, _ := Salvage(SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index,
			Rows: slices.Delete(slices.Clone(all), i, i+1)})
		stands(t, rows)
		files, _ := FilesOf(rows)
		listed := slices.ContainsFunc(rows, func(r row.Row) bool { return r.Table == sharedFileTable })
		if gone.Table != fileTable && (!listed || (len(files) < 2 && gone.Table != accountTable)) {
			t.Errorf("without %s: %d files, listed: %t", storeKey(gone), len(files), listed)
		}
	}
}

func TestFileName(t *testing.T) {
	for raw, want := range map[string]string{
		"report 2.pdf": "report 2.pdf", "../../etc/passwd": "passwd", `C:\tmp\a.txt`: "a.txt", "..": "file",
		"": "file", "dir/": "file",
		"two\r\nlines": "two  lines", "evil\u202egnp.exe": "evilgnp.exe", "\x1b[31m\"red\"": `[31m"red"`,
		"\xff.png": "_.png", "👩‍💻.png": "👩‍💻.png",
		strings.Repeat("é", 200) + ".jpeg": strings.Repeat("é", 125) + ".jpeg",
	} {
		equal(t, "name", SanitizeFileName(raw), want)
	}
}

// Any name becomes one short line of text that is no path and mentions nobody, and stays as it is from then on.
func FuzzFileName(f *testing.F) {
	for _, seed := range []string{"a.png", " .. ", "@here\n`", strings.Repeat(" a", 200),
		strings.Repeat(".", 300) + "\u202e" + strings.Repeat("x", 20)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		name := SanitizeFileName(raw)
		isShortLine := len(name) <= maxFileName && utf8.ValidString(name) && !strings.ContainsFunc(name, chars.IsHidden)
		if SanitizeFileName(name) != name || !isShortLine || strings.ContainsAny(name, `/\`) {
			t.Fatalf("%q becomes %q, and then %q", raw, name, SanitizeFileName(name))
		}
		for who := range mentionedNames(WithFiles("", name), Teams) {
			t.Fatalf("%q mentions %q", name, who)
		}
		msg := Message{Body: WithFiles(raw, name), Files: &Attachments{List: []File{{Name: name}}}}
		equal(t, "text", msg.Text(), raw)
	})
}

// Each key has one spelling.
func FuzzParseFileKey(f *testing.F) {
	key := FileKey{12, sha256.Sum256(nil)}.String()
	for _, seed := range []string{key, "0" + key, "+" + key, strings.ToUpper(key), key + "00", key[2:], "12-", "-"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, ok := ParseFileKey(text); (ok && got.String() != text) || (!ok && text == key) {
			t.Fatalf("%q is read as %v, %t", text, got, ok)
		}
	})
}
