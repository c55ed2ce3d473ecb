package archive

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/testing/encodingtest"
)

type files map[string]string

const (
	dayName = "ops/2020-09-13.json"
	dayText = "[\n{\"ts\": \"1600000000.000100\", \"text\": \"grüß dich\"},\n{\"ts\": \"1600000001.000100\", \"text\": \"two\"}\n]\n"
)

// with gives a small export, changed. "-" removes a file.
func with(changes files) files {
	all := files{Users: `[]`, Channels: `[{"id":"C1","name":"ops"}]`, dayName: dayText}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_, text string) bool { return text == "-" })
	return all
}

// zipped does not compress, so a test can find a text in the zip. The raw entries are written as their headers say.
func zipped(all files, raw ...zip.FileHeader) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w, _ := z.CreateHeader(&zip.FileHeader{Name: name, NonUTF8: true})
		_, _ = io.WriteString(w, all[name])
	}
	for _, h := range raw {
		w, _ := z.CreateRaw(&h)
		_, _ = w.Write(bytes.Repeat([]byte(" "), int(h.CompressedSize64)))
	}
	z.Close()
	return b.Bytes()
}

// texts reads the messages of a folder twice, as an import does.
func texts(data []byte, folder string) (string, error) {
	a, err := FromZip(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return "", err
	}
	var found []string
	for _, day := range a.TakeDays(folder, false) {
		var places []RecordSpan
		if err := day.Records(func(_ []byte, at RecordSpan) error { places = append(places, at); return nil }); err != nil {
			return "", err
		}
		c, err := day.Text()
		if err != nil {
			return "", err
		}
		defer c.Close()
		for _, at := range places {
			record := make([]byte, at.Size)
			if err := c.Record(at, record); err != nil {
				return "", err
			}
			m, err := Decode[Message](record)
			if err != nil {
				return "", day.ErrorAt(at, err)
			}
			found = append(found, string(m.Body))
		}
	}
	return strings.Join(found, "|"), nil
}

// However an export was saved and packed, it has the same records.
func TestVariantsGiveTheSameRecords(t *testing.T) {
	moved := func(to string) files { return with(files{dayName: "-", to: dayText}) }
	inFolder := files{"__MACOSX/my export/._users.json": "junk", "my export/ops/._2020-09-13.json": "junk"}
	for name, text := range with(nil) {
		inFolder["./my export/"+name] = text
	}
	for name, c := range map[string]struct {
		files  files
		folder string
	}{
		"plain":      {with(nil), "ops"},
		"top folder": {inFolder, "ops"},
		"other files": {with(files{"ops/canvas_in_the_conversation.json": "{", "ops/2020-09-14.json": "null"}),
			"ops"},
		"backslashes": {moved(`ops\2020-09-13.json`), "ops"},
		"decomposed":  {moved("sto\u0308rung/2020-09-13.json"), "störung"},
		"composed":    {moved("störung/2020-09-13.json"), "sto\u0308rung"},
		"upper case":  {moved("OPS/2020-09-13.json"), "ops"},
	} {
		if got, err := texts(zipped(c.files), c.folder); got != "grüß dich|two" || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// Bad input is named.
func TestBadExportsAreNamed(t *testing.T) {
	good := zipped(with(nil))
	day := func(text string) []byte { return zipped(with(files{dayName: text})) }
	link := zip.FileHeader{Name: "ops/2020-09-14.json"}
	link.SetMode(fs.ModeSymlink)
	for _, c := range []struct {
		want string
		zip  []byte
	}{
		{"not a zip", []byte("hello")},
		{"not a zip", nil},
		{"truncated", good[:len(good)-30]},
		{`"ops/2020-09-13.json" is corrupt in the zip`, bytes.Replace(good, []byte("two"), []byte("owt"), 1)},
		{`"ops/2020-09-13.json" is corrupt in the zip`, bytes.Replace(good, []byte(`"two"`), []byte(`"two}`), 1)},
		{`"../x.json" points outside`, zipped(with(files{"../x.json": "[]"}))},
		{"points outside", zipped(with(files{`ops\..\..\x`: ""}))},
		{"points outside", zipped(with(files{"/etc/x": ""}))},
		{"points outside", zipped(with(files{`C:\x`: ""}))},
		{"symbolic link", zipped(with(nil), link)},
		{"is encrypted", zipped(with(nil), zip.FileHeader{Name: "x", Flags: 1})},
		{"method 9", zipped(with(nil), zip.FileHeader{Name: "ops/2020-09-14.json", Method: 9})},
		{"expands from 100 B to 1.0 GiB", zipped(with(nil),
			zip.FileHeader{Name: "ops/2020-09-14.json", CompressedSize64: 100, UncompressedSize64: 1 << 30})},
		{"expands to more than 300 times", zipped(with(nil), zip.FileHeader{Name: "a.json",
			UncompressedSize64: 30 << 20}, zip.FileHeader{Name: "b.json", UncompressedSize64: 30 << 20})},
		{"beyond its declared size", zipped(with(nil),
			zip.FileHeader{Name: "ops/2020-09-14.json", CompressedSize64: 100, UncompressedSize64: 2})},
		{"Enterprise Grid", zipped(with(files{"org_users.json": "[]", Users: "-"}))},
		{"contain users.json", zipped(with(files{Users: "-"}))},
		{"no channels.json", zipped(with(files{Channels: "-"}))},
		{"not a Slack export", zipped(files{"notes.txt": ""})},
		{"several exports", zipped(files{"a/users.json": "[]", "b/users.json": "[]"})},
		{`invalid JSON in "ops/2020-09-13.json", line 2, column 8: invalid character 'x'`, day("[{},\n{\"ü\":  x}]")},
		{"ends too early", day(dayText[:40])},
		{"ends too early", day("[{}")},
		{"invalid JSON", day("[{},]")},
		{"is empty", day("")},
		{"not a list of records", day("{}")},
		{"unexpected data after", day("[][]")},
		{"the limit is 200 levels", day(strings.Repeat("[", 300) + strings.Repeat("]", 300))},
		{"the limit is 200 levels", day(strings.Repeat("[", 20_000))},
		{"the limit is 8 MiB", day("[" + strings.Repeat(" ", MaxRecordBytes+9) + "]")},
	} {
		if _, err := texts(c.zip, "ops"); !errors.As(err, new(*Error)) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

// A folder's link could lead to any file that the operator may read.
func TestLinkInAFolderIsRefused(t *testing.T) {
	_, err := FromFolder(fstest.MapFS{Users: {}, Channels: {},
		"__uploads/F1/key.pem": {Mode: fs.ModeSymlink, Data: []byte("../../users.json")}})
	if err == nil || !strings.Contains(err.Error(), `"__uploads/F1/key.pem" is a symbolic link`) {
		t.Error(err)
	}
}

// No name of a file reaches the terminal as it is.
func TestErrorsQuoteNames(t *testing.T) {
	_, badName := FromFolder(fstest.MapFS{"\xff\x1b[2J/a": {}})
	_, gone := (&File{Name: "\x1b[2J/a", folder: fstest.MapFS{}}).Open()
	for _, err := range []error{badName, gone} {
		if fault, _ := errors.AsType[*Error](err); fault == nil || fault.Hint == "" ||
			!strings.Contains(fault.Text, `\x1b[2J`) || strings.Contains(fault.Text, "\x1b") {
			t.Errorf("%q", err)
		}
	}
}

// A field of an unexpected type is left out, and the rest is read.
func TestOddTypesAreLeftOut(t *testing.T) {
	m, err := Decode[Message](
		[]byte(`{"ts":1600000000.000001,"user":{"id":1},"files":[null,7,{"size":"12"}],"reactions":{},"edited":null,"file":[],"text":"hi"}`),
	)
	readsRest := err == nil && m.TS.Time() == 1600000000_000001000 &&
		m.Files[2].Is.Size.Number() == 12 && m.Body == "hi"
	if !readsRest || m.User != "" || bool(m.Edited.Is) {
		t.Errorf("%+v, %v", m, err)
	}
	for _, ts := range []String{"", "NaN", "-1.5", "1e9", "1.5x", "1600000000000"} {
		if ts.Time() != 0 {
			t.Errorf("%q is the time %d", ts, ts.Time())
		}
	}
}

// Any bytes are read or named as bad.
func FuzzZip(f *testing.F) {
	f.Add(zipped(with(nil)))
	f.Add(zipped(with(files{"__uploads/F1/a": "a", "ops/attachments/F2-b": "b"}),
		zip.FileHeader{Name: "ops/2020-09-14.json", Method: zip.Deflate, CompressedSize64: 9}))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := texts(data, "ops"); err != nil && !errors.As(err, new(*Error)) {
			t.Errorf("%v is no *Error", err)
		}
	})
}

// A record lies where Records says, and decodes as each kind of record.
func FuzzRecords(f *testing.F) {
	f.Add(dayText)
	f.Add("\ufeff[1, null ,\r\n{\"topic\":\"x\",\"members\":[1],\"profile\":{\"title\":[]},\"files\":[{}],\"text\":\"\xff\"}]")
	f.Fuzz(func(t *testing.T, text string) {
		day := &File{Name: "day", folder: fstest.MapFS{"day": {Data: []byte(text)}}}
		c, _ := day.Text()
		defer c.Close()
		err := day.Records(func(record []byte, at RecordSpan) error {
			again := make([]byte, at.Size)
			_, asUser := Decode[User](record)
			_, asConversation := Decode[Conversation](record)
			_, asMessage := Decode[Message](record)
			if err := errors.Join(c.Record(at, again), asUser, asConversation, asMessage); err != nil ||
				!bytes.Equal(record, again) {
				t.Errorf("%q at %v is read again as %q: %v", record, at, again, err)
			}
			return nil
		})
		if err != nil && !strings.Contains(err.Error(), `invalid JSON in "day", line `) {
			t.Error(err)
		}
	})
}

// No text with a value is blank.
func FuzzIsBlank(f *testing.F) {
	f.Add(`{"a":[null,""]}`)
	f.Fuzz(func(t *testing.T, text string) {
		if IsBlank([]byte(text)) && IsBlank([]byte(`[`+text+`,{"a":"b"}]`)) {
			t.Errorf("a value behind %q is missed", text)
		}
	})
}

// A JSON file may have a byte order mark, CRLF or UTF-16.
func TestJSONEncodings(t *testing.T) {
	encodingtest.Check(t, dayText, func(file string) (string, error) {
		return texts(zipped(with(files{dayName: file})), "ops")
	})
}

// A tiny zip can't contain a huge number of records, whether its file is read whole or streamed.
func TestRecordCountIsLimited(t *testing.T) {
	for count, isRefused := range map[int]bool{recordAllowance: false, 100_000: true, 1_000_000: true} {
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for name, text := range with(files{dayName: "[" + strings.Repeat("{},", count-1) + "{}]"}) {
			w, _ := z.Create(name)
			_, _ = io.WriteString(w, text)
		}
		z.Close()
		a, err := FromZip(bytes.NewReader(b.Bytes()), int64(b.Len()))
		if err != nil {
			t.Fatal(err)
		}
		read := 0
		err = a.TakeDays("ops", true)[0].Messages(func(*Message, []byte, RecordSpan) error { read++; return nil })
		if (err != nil) != isRefused || read > recordAllowance+b.Len() {
			t.Errorf("%d records in %d bytes: read %d, error %v", count, b.Len(), read, err)
		}
	}
}
