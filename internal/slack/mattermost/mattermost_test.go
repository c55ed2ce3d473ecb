package mattermost

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/slack/archive"
	"parley/internal/testing/tier"
)

const (
	header = `{"type":"version","version":1}
{"type":"channel","channel":{"team":"acme","name":"dev","type":"O"}}
{"type":"user","user":{"username":"ada","teams":[{"name":"acme","channels":[{"name":"dev"}]}]}}
`
	sample = header + `{"type":"post","post":{"team":"acme","channel":"dev","user":"ada","message":"a","create_at":1000,` +
		`"attachments":[{"path":"20240101/Thumbs.db"}],"replies":[{"user":"ada","message":"b","create_at":1000}]}}
`
)

type memoryFile struct{ bytes.Buffer }

func (f *memoryFile) ReadAt(p []byte, offset int64) (int, error) {
	return bytes.NewReader(f.Bytes()).ReadAt(p, offset)
}

// summarize converts an export, reads the result back, and describes its messages and files.
func summarize(x *Export, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer x.Close()
	a, err := x.Convert(context.Background(), new(memoryFile), Options{})
	if err != nil {
		return "", err
	}
	var out strings.Builder
	for id, files := range a.Converted.Messages {
		for _, f := range files {
			err = errors.Join(err, f.Messages(func(m *archive.Message, _ []byte, _ archive.RecordSpan) error {
				fmt.Fprintf(&out, "%s %s %.9s; ", id, m.TS, a.Converted.Text(m, id, testNames))
				return nil
			}))
		}
	}
	return fmt.Sprintf("%s%d files", &out, len(a.Converted.Uploads)), err
}

func summarizeFile(data string) (string, error) {
	return summarize(FromFile(strings.NewReader(data), int64(len(data))))
}

func zipOf(t testing.TB, namesAndTexts ...string) string {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for i := 0; i < len(namesAndTexts); i += 2 {
		f, err := w.Create(namesAndTexts[i])
		if err == nil {
			_, err = f.Write([]byte(namesAndTexts[i+1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

const sampleMessages = "acme/dev 1.000000000 a; acme/dev 1.000000001 b; "

// Encodings, line endings, line lengths and the way an export is packed make no difference.
func TestAcceptedForms(t *testing.T) {
	for name, data := range map[string]string{
		"bare":       sample,
		"no newline": strings.TrimSpace(sample),
		"Windows":    "\ufeff" + strings.ReplaceAll(sample, "\n", "\r\n\r\n"),
		"UTF-16":     "\xff\xfe" + strings.Join(strings.Split(sample, ""), "\x00") + "\x00",
		"long line":  strings.Replace(sample, `"message"`, `"x":"`+strings.Repeat("x", 200_000)+`","message"`, 1),
		"upper case": strings.Replace(sample, `"channel":"dev"`, `"channel":"Dev"`, 1),
		"zip":        zipOf(t, "import.jsonl", sample, "data/20240101/Thumbs.db", "x", "data/a.jsonl", "x"),
		"zip again":  zipOf(t, `a\b.jsonl`, sample, `a\data\20240101\Thumbs.db`, "x", "a/._b.jsonl", "x", "__MACOSX/c.jsonl", "x"),
	} {
		want := sampleMessages + "0 files"
		if strings.HasPrefix(name, "zip") {
			want = sampleMessages + "1 files"
		}
		if got, err := summarizeFile(data); got != want {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func wantError(t *testing.T, data, want string) {
	t.Helper()
	_, err := summarizeFile(data)
	if problem, ok := errors.AsType[*archive.Error](err); !ok || problem.Hint == "" || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q and a hint", err, want)
	}
}

// Bad input gets an error that names the cause.
func TestRejectedInput(t *testing.T) {
	whole := zipOf(t, "import.jsonl", sample)
	corrupt := []byte(whole)
	corrupt[60] ^= 1
	for _, c := range [][2]string{
		{"", "is empty"},
		{"name,email\nada,a@example.com\n", "not a Mattermost export"},
		{`{"level":"info"}`, "not a Mattermost export"},
		{strings.Join(strings.Split(sample, ""), "\x00"), "NUL"},
		{`{"type":"version","version":2}`, `version "2"`},
		{`{"type":"version","version":1}`, "lists no users"},
		{sample[:len(sample)-9], "truncated: line 4"},
		{sample + sample, "line 5 of \"import.jsonl\" is invalid: a second export"},
		{strings.Replace(sample, "1000", "1700000000", 1), "milliseconds"},
		{strings.Replace(sample, "1000", `"2024-01-01"`, 1), "milliseconds"},
		{header + `{"type":"post"}`, "has no post"},
		{header + `{"type":"team","team":{"name":"a","allow_open_invite":"no"}}`, "/team/allow_open_invite"},
		{header + `{"type":"user","user":{"username":"a,b"}}`, "not a valid name"},
		{header + `{"type":"user","user":{"username":"Ada","email":"other@example.com"}}`, "two users are named ada"},
		{whole[:len(whole)-30], "truncated or corrupt"},
		{string(corrupt), "corrupt in the zip"},
		{zipOf(t, "users.json", "[]", "ops/attachments/F1-a.jsonl", "x"), "a Slack export"},
		{zipOf(t, "notes.txt", ""), "no .jsonl file"},
		{zipOf(t, "a.jsonl", sample, "b.jsonl", sample), "several exports"},
		{zipOf(t, "import.jsonl", sample, "data/../../a", ""), "points outside"},
		{zipOf(t, "import.jsonl", header+strings.Repeat(`{"type":"post","post":{}}`+"\n", 3000)), "records, but takes only"},
	} {
		wantError(t, c[0], c[1])
	}
}

// An export that is cut at the end of a line is rejected if its counts show it, but deleted posts are no such sign.
func TestCutAtEndOfLine(t *testing.T) {
	const (
		start = `{"type":"version","version":1,"info":{"generator":"mattermost-server"}}
{"type":"user","user":{"username":"ada","teams":[{"name":"acme","channels":[{"name":"dev","msg_count_root":3}]}]}}
`
		post   = `{"type":"post","post":{"team":"acme","channel":"dev","user":"ada","message":"a","create_at":1}}` + "\n"
		dm     = `{"type":"direct_channel","direct_channel":{"participants":[{"username":"ada","msg_count_root":3}]}}` + "\n"
		dmPost = `{"type":"direct_post","direct_post":{"channel_members":["ada"],"user":"ada","create_at":1}}` + "\n"
	)
	withoutDMs := start + post + post + post
	afterDeletions := start + post + dm + dmPost + dmPost
	for _, data := range []string{start, start + post + post, withoutDMs, withoutDMs + dm, withoutDMs + dm + dmPost,
		withoutDMs + strings.Replace(dm, ":3", ":0", 1),
		zipOf(t, "import.jsonl", start+post+post), zipOf(t, "import.jsonl", afterDeletions, "data/a/b.txt", "x")} {
		wantError(t, data, "seems to be truncated")
	}
	for _, data := range []string{afterDeletions, zipOf(t, "import.jsonl", withoutDMs)} {
		if _, err := summarizeFile(data); err != nil {
			t.Error(err)
		}
	}
	x, _ := FromFile(strings.NewReader(start), int64(len(start)))
	a, err := x.Convert(t.Context(), new(memoryFile), Options{NotTruncated: true})
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(a.Converted.Omitted, "\n"); !strings.Contains(got, "3 top-level posts in channels, including deleted ones, but contains 0") {
		t.Errorf("the report doesn't mention the missing posts:\n%s", got)
	}
}

// Input that would exhaust memory or the disk is rejected.
func TestHugeInput(t *testing.T) {
	tier.Slow(t)
	wantError(t, zipOf(t, "import.jsonl", header+strings.Repeat(" ", 40<<20)), "times its size")
	wantError(t, header+strings.Repeat(" ", 65<<20), "line 4 of \"import.jsonl\" is longer than 64 MiB")
	wantError(t, strings.Replace(sample, `"a"`, `"`+strings.Repeat("a", 8<<20)+`"`, 1), "a post is larger than 8 MiB")
}

// An unpacked export finds its attachments, and can't reach any other file.
func TestUnpackedExport(t *testing.T) {
	dir := t.TempDir()
	lines := strings.Replace(sample, `[{"path"`, `[{"path":"../../secret"},{"path":"/secret"},{"path":"keys"},{"path"`, 1)
	err := os.CopyFS(dir, fstest.MapFS{"secret": {}, "x/import.jsonl": {Data: []byte(lines)}, "x/data/keys": {},
		"x/data/20240101/Thumbs.db": {}})
	if err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(dir, "x")
	bare := filepath.Join(folder, "import.jsonl")
	for path, want := range map[string]string{folder: "2 files", bare: "1 files"} {
		if got, err := summarize(Open(path)); got != sampleMessages+want {
			t.Errorf("%s: got %q, %v", path, got, err)
		}
	}
	if err := os.Symlink(filepath.Join(dir, "secret"), filepath.Join(folder, "data", "20240101", "a")); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{folder, bare} {
		if _, err := Open(path); err == nil || !strings.Contains(err.Error(), "symbolic link") {
			t.Errorf("%s: got %v", path, err)
		}
	}
}

type fullDisk struct{ memoryFile }

func (*fullDisk) Write([]byte) (int, error) { return 0, fs.ErrPermission }

// Posts aren't dropped silently if the scratch file can't be written.
func TestScratchFailure(t *testing.T) {
	x, _ := FromFile(strings.NewReader(sample), int64(len(sample)))
	if _, err := x.Convert(t.Context(), new(fullDisk), Options{}); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("got %v", err)
	}
}

// Any input is either rejected with a hint, or converted to records that the importer can read.
func FuzzConvert(f *testing.F) {
	f.Add(sample)
	f.Add(zipOf(f, "import.jsonl", sample))
	f.Add(header + `{"type":"direct_post","direct_post":{"channel_members":[1,"a"],"create_at":1,"reactions":[{}],` +
		`"props":{"from_webhook":true,"override_username":"\u0000","attachments":[{"text":"*a*"}]}}}`)
	f.Fuzz(func(t *testing.T, data string) {
		got, err := summarizeFile(data)
		isUnreadable := got != "" && err != nil && !strings.Contains(err.Error(), "nested too deeply")
		if isUnreadable || (err != nil && !errors.As(err, new(*archive.Error))) {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
