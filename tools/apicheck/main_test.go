package main

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// released is a small module, by the directories of its packages.
var released = map[string]string{
	"net": `package net
		type Key [18]byte
		func (Key) String() string { return "" }
		type Config struct { Keys []Key; Window int }
		type Client struct{}
		func (*Client) Do(Command, Config) error { return nil }
		func (*Client) Close() {}
		func New(Config) *Client { return nil }
		type Store interface { Load() Key }
		type Command interface { isCommand() }
		type Send struct{}
		func (Send) isCommand() {}
		type Late struct{}
		type Lost struct{}`,
	"record":         `package record; import "m/net"; func Of(*net.Client) (k net.Key) { return }`,
	"internal/disk":  `package disk; func Sync() {}`,
	"cmd/thecommand": `package main; func Run() {}; func main() {}`,
}

// moved is a later version that breaks nothing. Types have moved to a public and to an internal package, and one has a
// new name. A struct has a new field, a sealed interface has other unexported methods, and what nobody can import is
// gone.
var moved = map[string]string{
	"net": `package net; import ("m/client"; "m/internal/trust")
		type (Key = trust.Fingerprint; Config = client.Config; Client = client.Client; Store = client.Store)
		type (Command = client.Command; Send = client.Send; Late = client.Late; Lost = client.Lost)
		func New(c Config) *Client { return nil }`,
	"client": `package client; import "m/internal/trust"
		type Config struct { Keys []trust.Fingerprint; Window int; Level uint8 }
		type Client struct{}
		func (*Client) Do(Command, Config) error { return nil }
		func (*Client) Close() {}
		type Store interface { Load() trust.Fingerprint }
		type Command interface { info(); apply() }
		type Send struct{}
		func (Send) info() {}
		func (Send) apply() {}
		type Late struct{}
		type Lost struct{}`,
	"internal/trust": `package trust
		type Fingerprint [18]byte
		func (Fingerprint) String() string { return "" }`,
	"record": `package record; import ("m/client"; "m/internal/trust"); func Of(*client.Client) (k trust.Fingerprint) { return }`,
}

func write(t *testing.T, module map[string]string) string {
	files := fstest.MapFS{"go.mod": {Data: []byte("module m\ngo 1.26\n")}}
	for dir, source := range module {
		files[dir+"/source.go"] = &fstest.MapFile{Data: []byte(source)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

// wholeManual shows every name of the released module.
const wholeManual = "`net.Key` `net.Config` `net.Client` `net.New` `net.Store` `net.Command` `net.Send` `net.Late` " +
	"`net.Lost` `record.Of` `String` `Keys` `Window` `Do` `Close` `Load`"

// A change is reported only if the manual shows the name.
func TestOnlyShownNames(t *testing.T) {
	before := write(t, released)
	after := write(t, map[string]string{"net": `package net
		type Config struct{}
		type Client struct{}
		func New(Config) *Client { return nil }`})
	for manual, want := range map[string][]string{
		"net.Late is not code, and `Late` has no package": nil,
		"```sh\nnet.Late\n```":                            nil,
		"`net.Late`":                                      {"./net.Late: removed"},
		"## Package net\n`Late`":                          {"./net.Late: removed"},
		"`record`":                                        {"package m/record: removed"},
		"`c.Close()` of an unknown type":                  nil,
		"```go\nc := net.New(cfg)\nc.Close()\n```":        {"./net.(*Client).Close: removed"},
		"`net.New` takes `Config.Window`":                 {"./net.Config.Window: removed"},
	} {
		if got, err := incompatible(before, after, manual); err != nil || !slices.Equal(got, want) {
			t.Errorf("with the manual %q: got %q and %v, want %q", manual, got, err, want)
		}
	}
}

// Moving types behind aliases is no change. Each break that is planted in the moved version is reported.
func TestPlantedBreaks(t *testing.T) {
	before := write(t, released)
	for _, c := range []struct{ name, dir, from, to, want string }{
		{name: "nothing"},
		{"removed method", "client", "Close()", "close()", "./net.(*Client).Close: removed"},
		{"removed method in an internal package", "internal/trust", "String()", "Text()", "./net.Key.String: removed"},
		{"removed field", "client", "Window int;", "", "./net.Config.Window: removed"},
		{"changed field type", "client", "Window int", "Window uint", "./net.Config.Window: changed from int to uint"},
		{"changed signature of a method", "client", "Do(Command, Config)", "Do(Command, *Config)",
			"./net.(*Client).Do: changed from func(Command, Config) error to func(Command, *Config) error"},
		{"changed underlying type", "internal/trust", "[18]byte", "[32]byte",
			"./net.Key: changed from [18]byte to [32]byte"},
		{"method added to an open interface", "client", "Load()", "Save(); Load()", "./net.Store.Save: added"},
		{"type left behind by a sealed interface", "client", "func (Send) apply() {}", "",
			"./net.Send: no longer implements ./net.Command"},
		{"two types made one", "net", "Lost = client.Lost", "Lost = client.Late",
			"./net.Lost: now the same type as ./net.Late"},
		{"copy instead of alias", "net", "Client = client.Client", "Client client.Client",
			"./net.(*Client).Do: removed"},
		{"removed alias", "net", "; Store = client.Store", "", "./net.Store: removed"},
		{"removed function", "net", "func New", "func Open", "./net.New: removed"},
		{"changed signature in another package", "record", "*client.Client", "*client.Config",
			"./record.Of: changed from func(*m/net.Client) m/net.Key to func(*m/net.Config) m/net.Key"},
		{"package made a command", "record", "package record", "package main", "package m/record: removed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			after := maps.Clone(moved)
			if c.dir != "" {
				after[c.dir] = strings.Replace(after[c.dir], c.from, c.to, 1)
			}
			got, err := incompatible(before, write(t, after), wholeManual)
			if err != nil {
				t.Fatal(err)
			}
			if (c.want == "" && len(got) > 0) || (c.want != "" && !slices.Contains(got, c.want)) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// A field's type may move between internal packages, but it may not become another type.
func TestInternalPackageMayMove(t *testing.T) {
	version := func(dir, name string) string {
		return write(t, map[string]string{
			dir:   `package host; type (Network interface{ Dial() }; Disk interface{ Sync() })`,
			"net": `package net; import "m/` + dir + `"; type Config struct { Network host.` + name + ` }`,
		})
	}
	before := version("internal/host", "Network")
	for name, want := range map[string]int{"Network": 0, "Disk": 1} {
		got, err := incompatible(before, version("internal/sys/host", name), "`net.Config` has `Config.Network`")
		if err != nil || len(got) != want {
			t.Errorf("with host.%s: got %q and %v, want %d changes", name, got, err, want)
		}
	}
}
