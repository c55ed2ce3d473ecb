package diary

import (
	"bytes"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// diaries are those of a cluster of real servers that talk, import, hand over and restart.
func diaries(t *testing.T) [][]byte {
	t.Helper()
	dir := t.TempDir()
	c := realnettest.Start(t, realnettest.Options{Diary: func(int) realnet.Diary { return New(dir) }, Tuning: realnettest.Patient})
	ada := realnettest.NewPerson("ada", "secret", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	for _, body := range []string{"one", "two", "three"} {
		ada.Say(t, "ada", body)
	}
	lead := c.Leader()
	importAt(t, c.Dir((lead+1)%3))
	c.Stop(lead)
	ada.Say(t, "ada", "four")
	c.Restart(lead)
	c.Level()
	c.Close()
	names, err := filepath.Glob(filepath.Join(dir, "*.diary"))
	if err != nil || len(names) != 4 {
		t.Fatalf("%q, %v: want the diaries of four lives", names, err)
	}
	var files [][]byte
	for _, name := range names {
		file, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// importAt has the server in dir relay an imported message.
func importAt(t *testing.T, dir string) {
	im, err := realnet.OpenImport(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer im.Close()
	room, err := im.Operate(t.Context(), chat.BeginImport{Source: "C1", Name: "#old"})
	if err == nil {
		_, err = im.Messages(t.Context(), []chat.ImportMessage{{Conversation: room.Conversation, Seq: 1, Body: "imported"}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// relive plays a diary to its end, and gives how that ended.
func relive(file []byte, after func(p *Player)) (*Player, error) {
	p, err := Play(bytes.NewReader(file))
	for err == nil {
		if _, err = p.Next(); err == nil && after != nil {
			after(p)
		}
	}
	return p, err
}

// The lives of real servers can be had again: every output is what it was. Who does something else is found out,
// a changed byte is noticed, and a diary that breaks off is good up to there.
func TestALifeCanBeHadAgain(t *testing.T) {
	furthest, found := replica.Status{}, 0
	for i, file := range diaries(t) {
		p, err := relive(file, nil)
		if err != io.EOF || p.Steps < 5 {
			t.Fatalf("life %d: %v after %d inputs", i, err, p.Steps)
		}
		if s := p.Machine.Status(); s.Applied > furthest.Applied {
			furthest = s
		}
		if _, err := relive(file[:len(file)-3], nil); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("life %d, cut off: %v", i, err)
		}
		if changed := bytes.Replace(file, []byte("three"), []byte("Three"), 1); !bytes.Equal(changed, file) {
			if _, err := relive(changed, nil); err == nil || err == io.EOF {
				t.Errorf("life %d: a changed byte is not noticed", i)
			}
		}
		_, err = relive(file, func(p *Player) { // somebody decides beside the inputs
			if p.Steps == 3 {
				p.Machine.Step(p.Now+time.Hour, replica.Tick{}, &p.Out)
			}
		})
		if differs := (*Different)(nil); errors.As(err, &differs) && differs.Steps >= 3 {
			found++
		}
	}
	if furthest.Applied < 6 || furthest.Accounts != 1 || found == 0 {
		t.Errorf("the lives came to %d entries and %d accounts; %d differences were found", furthest.Applied, furthest.Accounts, found)
	}
}

// The diary of a server of commit 0423539 is decoded to its end.
func TestReleasedDiary(t *testing.T) {
	file, err := os.ReadFile("testdata/0423539.diary")
	if err != nil {
		t.Fatal(err)
	}
	p, err := relive(file, nil)
	if err != io.EOF || p.Steps != 655 || !p.ListsOnly {
		t.Errorf("%v after %d inputs: want the end after 655, which are only listed", err, p.Steps)
	}
}

// So are input logs of formats 2, 3 and 4, each written at the commit in its name. A leader compacts its log while a peer is away,
// and sends it a snapshot. A new field fails here until formerly knows of it.
func TestStoredFormats(t *testing.T) {
	for _, commit := range []string{"636dd8f", "df8fe1a", "b6e3092"} {
		file, err := os.ReadFile("testdata/" + commit + ".diary")
		if err != nil {
			t.Fatal(err)
		}
		p, err := Play(bytes.NewReader(file))
		exported := false
		for err == nil {
			var in replica.Input
			in, err = p.Next()
			if _, ok := in.(replica.Exported); ok {
				exported = true
			}
		}
		if err != io.EOF || !exported {
			t.Errorf("%s: %v, snapshot exported: %t; want the end, after a snapshot", commit, err, exported)
		}
	}
}

// What may stand behind an interface is known, and whatever can be reached from there can be written.
func TestAllIsKnown(t *testing.T) {
	var names []string
	files, err := filepath.Glob("../../core/replica/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range parsed.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Name.Name == "isInput" && f.Recv != nil {
				names = append(names, f.Recv.List[0].Type.(*ast.Ident).Name)
			}
		}
	}
	var listed []string
	for _, typ := range framesAndInputs {
		if typ.Implements(reflect.TypeFor[replica.Input]()) {
			listed = append(listed, typ.Name())
		}
	}
	for _, name := range names {
		if !slices.Contains(listed, name) {
			t.Errorf("the input %s is not in framesAndInputs", name)
		}
	}
	if len(names) != len(listed) {
		t.Errorf("%d inputs in the core, %d in the list", len(names), len(listed))
	}
	if want := len(framesAndInputs) + len(chat.Commands()) + len(replica.Queries()); len(storedNames) != want {
		t.Errorf("%d stored names for %d types", len(storedNames), want)
	}
	seen := map[reflect.Type]bool{}
	plain(t, reflect.TypeFor[replica.Output](), seen, nil)
	for _, typ := range known {
		plain(t, typ, seen, nil)
	}
}

// plain demands that a type is data, with nothing hidden.
func plain(t *testing.T, typ reflect.Type, seen map[reflect.Type]bool, path []string) {
	if seen[typ] || typ == tableType {
		return
	}
	seen[typ] = true
	path = append(path, typ.String())
	switch typ.Kind() {
	case reflect.Struct:
		for f := range typ.Fields() {
			if !f.IsExported() {
				t.Errorf("%s has a hidden field %s", strings.Join(path, ", "), f.Name)
			}
			plain(t, f.Type, seen, path)
		}
	case reflect.Slice, reflect.Array, reflect.Pointer:
		plain(t, typ.Elem(), seen, path)
	case reflect.Interface:
		switch typ {
		case reflect.TypeFor[replica.Input](), reflect.TypeFor[replica.Query](), reflect.TypeFor[chat.Command]():
		default:
			t.Errorf("%s is an interface whose types have no stored names", strings.Join(path, ", "))
		}
	case reflect.Map, reflect.Func, reflect.Chan, reflect.Float32, reflect.Float64, reflect.UnsafePointer:
		t.Errorf("%s is no plain data", strings.Join(path, ", "))
	}
}

// Whatever is in a file, reading it gives frames or an error.
func FuzzFrames(f *testing.F) {
	w := Writer{file: discard{}, pending: []byte(newest.title())}
	w.frame(told{1, replica.Calls{List: []replica.Call{{ID: 7, Query: replica.List{Prefix: "a"}}}}})
	w.frame(did{})
	f.Add(w.pending)
	f.Fuzz(func(t *testing.T, file []byte) {
		r, err := newReader(bytes.NewReader(file))
		for err == nil {
			_, err = r.next()
		}
		// Without the sums, which random bytes rarely have.
		var v any
		d := decoder{format: newest, b: file}
		if d.value(reflect.ValueOf(&v).Elem()); d.err == nil && v != nil {
			again := encode(nil, reflect.ValueOf(&v).Elem(), false)
			var w any
			d := decoder{format: newest, b: again}
			if d.value(reflect.ValueOf(&w).Elem()); d.err != nil || !reflect.DeepEqual(v, w) {
				t.Errorf("%+v is written, and read as %+v, %v", v, w, d.err)
			}
		}
	})
}

type discard struct{}

func (discard) Write(b []byte) (int, error) { return len(b), nil }
func (discard) Close() error                { return nil }
