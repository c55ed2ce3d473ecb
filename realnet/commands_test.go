package realnet_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet"
	"parley/realnet/diary"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

var rewrite = flag.Bool("rewrite", false, "rewrite testdata/commands.golden")

// TestEveryCommand takes each command and each query through all layers, and says which part of a new one is missing.
// docs/internals/extending.md has the checklist.
func TestEveryCommand(t *testing.T) {
	t.Run("is listed", func(t *testing.T) {
		wantListed(t, "../core/chat", `info\(\) Info`, chat.Commands(), "commands in core/chat/command.go")
		wantListed(t, "../core/replica", `answer\(\w* ?\*Machine, \w* ?asking\)`,
			replica.Queries(), "queries in core/replica/query.go")
	})
	for _, cmd := range examples(chat.Commands()) {
		t.Run(typeName(cmd), func(t *testing.T) {
			wantInfo(t, cmd)
			wantBytes(t, cmd)
			if !chat.InfoOf(cmd).From.Any(chat.FromClients) {
				if _, err := wire.EncodeCall(&replica.Call{Command: cmd}, &wire.Secrets{}); err == nil {
					t.Error("it has a row in realnet/wire/calls.go, but Info.From names no client")
				}
				return
			}
			wantWire(t, cmd)
			wantJudged(t, cmd)
		})
	}
	for _, q := range clientQueries() {
		t.Run(typeName(q), func(t *testing.T) { wantWire(t, q) })
	}
	if !t.Failed() { // these would only repeat what is missing
		t.Run("is decided by a real server", wantDecided)
		t.Run("keeps its bytes", wantGolden)
	}
	t.Run("has its places", wantPlaces)
}

func typeName(v any) string { return reflect.TypeOf(v).Name() }

// clientQueries gives an example of each query but those that only the server's shell asks.
func clientQueries() []replica.Query {
	return slices.DeleteFunc(examples(replica.Queries()), func(q replica.Query) bool {
		return slices.Contains([]string{"Barrier", "Require", "Operate", "Change", "MayUpload", "Upload", "OpenFile",
			"SurveyFiles", "PreviewForOperator", "ReportsForOperator",
			"Post", "ImportMessages", "FindAttachments"}, typeName(q))
	})
}

// wantListed demands that each type of a package that has a method is in a list.
func wantListed[T any](t *testing.T, dir, method string, list []T, where string) {
	declares := regexp.MustCompile(`(?m)^func \((?:\w+ )?\*?(\w+)\) ` + method)
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	declared := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range declares.FindAllStringSubmatch(string(source), -1) {
			declared++
			if !slices.ContainsFunc(list, func(v T) bool { return typeName(v) == m[1] }) {
				t.Errorf("%s is declared in %s, but is missing from the list of %s", m[1], filepath.Base(file), where)
			}
		}
	}
	if declared < len(list) {
		t.Errorf("found only %d of the %d %s in the source", declared, len(list), where)
	}
}

func wantInfo(t *testing.T, cmd chat.Command) {
	info := chat.InfoOf(cmd)
	for _, field := range []string{"Kind", "Name", "Level", "From", "Rate"} {
		if reflect.ValueOf(info).FieldByName(field).IsZero() {
			t.Errorf("Info.%s is not set", field)
		}
	}
	if info.Name != "" && info.Name != strings.ToLower(strings.TrimPrefix(typeName(cmd), "Record")) {
		t.Errorf("Info.Name is %q, want the name of the type in lower case, or of what it records", info.Name)
	}
	if info.Level > chat.NewestLevel {
		t.Errorf("Info.Level is %d, want at most NewestLevel", info.Level)
	}
	if info.Kind != 0 && (64 <= info.Kind && info.Kind < 128) != (info.From == chat.FromLeader) {
		t.Errorf("Info.Kind is %d: kinds from 64 to 127 are the leader's, and only these", info.Kind)
	}
	for _, field := range reflect.ValueOf(cmd).Fields() {
		// that makes no events
		if where, ok := field.Interface().(chat.Where); ok && info.In != where && typeName(cmd) != "DismissReport" {
			t.Error("Info.In is not set, so the events that it makes in a room would not be counted")
		}
	}
	if info.NeedsMessage && (info.Seq == 0 || info.In == chat.Where{}) {
		t.Error("Info.NeedsMessage is set without In and Seq")
	}
	ofImport := slices.Contains([]string{"BeginImport", "FinishImport", "UpdateImport", "NoteImport",
		"SetClaimAddress", "FinishRestore", "FinishLimitedImport"},
		typeName(cmd)) // RecordImport tells of them all at once
	ofServer := slices.Contains([]string{"NoteRefusal", "NoteDelivery", "NoteSkipped", "RequestReset", "StopMail"},
		typeName(cmd))
	if info.From.Any(chat.FromAdmins|chat.FromOperators) && !ofImport && !ofServer &&
		chat.Audit(cmd, &chat.Outcome{Name: "eve", Result: chat.Result{Sent: true}}) == "" {
		t.Error("it has no method audit, so the server's log would not tell of it")
	}
	if info.FirstContact && (info.Token == chat.Token{} || !bytes.HasSuffix(chat.EncodeCommand(cmd), info.Token[:])) {
		t.Error("Info.Token is not set, or is not the last of its bytes")
	}
}

func wantBytes(t *testing.T, cmd chat.Command) {
	got, err := chat.DecodeCommand(chat.EncodeCommand(cmd))
	if err != nil {
		t.Errorf("decode does not read what appendTo wrote: %v", err)
	} else if diff := cmp.Diff(cmd, got); diff != "" {
		t.Errorf("appendTo or decode leaves out a field (-sent +read):\n%s", diff)
	}
}

// exampleSecrets are those of the device that sends the examples.
var exampleSecrets = wire.Secrets{Device: [wire.SecretLen]byte{7}}

func callOf(what any) *replica.Call {
	if cmd, ok := what.(chat.Command); ok {
		return &replica.Call{DSeq: 1, Command: cmd}
	}
	return &replica.Call{Query: what.(replica.Query)}
}

// wantWire demands that a command or a query arrives as it was sent, and that each of its texts is bounded and counted.
func wantWire(t *testing.T, what any) {
	sent := callOf(what)
	w, err := wire.EncodeCall(sent, &exampleSecrets)
	if err != nil {
		t.Errorf("it has no row in realnet/wire/calls.go: %v", err)
		return
	}
	got, _, err := wire.DecodeCall(w)
	switch c := sent.Command.(type) { // a client must not be able to choose the code of an emailed link
	case chat.SetEmail:
		c.Link = chat.MailLink{}
		sent.Command = c
	case chat.ResendInvite:
		c.Link = chat.MailLink{}
		sent.Command = c
	case chat.MailInvite:
		c.Link = chat.MailLink{}
		sent.Command = c
	}
	if diff := cmp.Diff(sent.Command, got.Command) + cmp.Diff(sent.Query, got.Query); err != nil || diff != "" {
		t.Errorf("its row in realnet/wire/calls.go leaves out a field (error: %v; -sent +read):\n%s", err, diff)
	}
	value := reflect.New(reflect.TypeOf(what)).Elem()
	value.Set(reflect.ValueOf(what))
	eachText(value, "", func(name string, text reflect.Value) {
		defer text.SetString(text.String())
		passes := func(bytes int) bool {
			text.SetString(strings.Repeat("x", bytes))
			c := callOf(value.Interface())
			return wire.Check(c.Command, c.Query, &exampleSecrets) == nil
		}
		switch {
		case passes(wire.MaxBody + 1):
			t.Errorf("its row in realnet/wire/calls.go does not check the length of %s", name)
		case passes(wire.MaxText+1) && chat.InfoOf(callOf(value.Interface()).Command).Bytes <= wire.MaxText:
			t.Errorf("%s may be longer than a name, but Info.Bytes does not count it", name)
		}
	})
}

func eachText(v reflect.Value, name string, visit func(string, reflect.Value)) {
	switch v.Kind() {
	case reflect.String:
		visit(strings.TrimPrefix(name, "."), v)
	case reflect.Slice:
		eachText(v.Index(0), name, visit)
	case reflect.Struct:
		for field, value := range v.Fields() {
			eachText(value, name+"."+field.Name, visit)
		}
	}
}

// wantDecided gives each example to a server, from each of its senders. The server's input log must replay all that.
func wantDecided(t *testing.T) {
	logs := t.TempDir()
	c := realnettest.Start(t, realnettest.Options{Size: 1, Diary: func(int) realnet.Diary { return diary.New(logs) }})
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	person := func(name string) *realnettest.Person {
		p := realnettest.NewPerson(name, "secret", c.Addresses())
		t.Cleanup(p.Close)
		p.Signup(t)
		return p
	}
	decided := func(what any, r replica.Reply, err error) {
		if err != nil || (r.Class != session.Applied && r.Class != session.Rejected) {
			t.Fatalf("%T is not decided: %s %s, %v", what, r.Code, r.Why, err)
		}
	}
	for _, cmd := range examples(chat.Commands()) {
		info := chat.InfoOf(cmd)
		if info.From.Any(chat.FromOperators) {
			if _, err := operator.Operate(ctx, c.Dir(0), cmd); err != nil &&
				!errors.As(err, new(*operator.RejectedError)) {
				t.Errorf("%T of an operator is not decided: %v", cmd, err)
			}
		}
		if !info.From.Any(chat.FromClients) {
			continue
		}
		member := person(info.Name)
		if info.SetsPassword {
			member.Secrets.NewPassword = "another"
		}
		switch own := cmd.(type) { // these examples would name somebody else
		case chat.EndDevices:
			own.Name = member.Name
			cmd = own
		case chat.HoldScheduled:
			cmd = chat.HoldScheduled{}
		case chat.RemoveEmail:
			cmd = chat.RemoveEmail{}
		case chat.ChangeUserGroup: // or is only for administrators
			own.Op = chat.AddToUserGroup
			cmd = own
		case chat.UseReset:
			code, create := trust.NewReset(member.Name, time.Hour)
			if _, err := operator.Operate(ctx, c.Dir(0), create); err != nil {
				t.Fatal(err)
			}
			own.Name = member.Name
			member.Secrets.Invite = string(code)
			cmd = own
		}
		r, err := member.Command(ctx, cmd)
		decided(cmd, r, err)
		if refused := r.Result.Code == chat.NotAdmin; refused == info.From.Any(chat.FromAccounts) {
			t.Errorf("%T of a member is answered with %q", cmd, r.Code)
		}
	}
	reader := person("reader")
	for _, q := range clientQueries() {
		r, err := reader.Query(ctx, q)
		decided(q, r, err)
	}
	c.Close()
	replayed(t, logs)
}

// replayed plays the only input log in dir to its end.
func replayed(t *testing.T, dir string) *diary.Player {
	names, _ := filepath.Glob(filepath.Join(dir, "*.diary"))
	if len(names) != 1 {
		t.Fatalf("the input logs are %q, want one", names)
	}
	file, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	p, err := diary.Play(bytes.NewReader(file))
	for err == nil {
		_, err = p.Next()
	}
	if err != io.EOF {
		t.Fatalf("replay the input log: %v", err)
	}
	return p
}

// wantGolden checks that each recorded command keeps its level, senders, rate and bytes, so that old logs stay readable.
// New commands need no line until a release, which records them.
func wantGolden(t *testing.T) {
	const path = "testdata/commands.golden"
	var lines []string
	list := examples(chat.Commands())
	for _, cmd := range append(list, withoutLaterFields(list)...) {
		info := chat.InfoOf(cmd)
		lines = append(lines, fmt.Sprintf("%s level %d from %04b rate %d bytes %x\n",
			info.Name, info.Level, info.From, info.Rate, chat.EncodeCommand(cmd)))
	}
	slices.Sort(lines)
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(want)) {
		if !slices.Contains(lines, line) {
			t.Errorf("a command in %s is gone or has changed. Clear a new field in withoutLaterFields.\n%s", path, line)
		}
	}
	if *rewrite && !t.Failed() { // only adds lines
		if err := os.WriteFile(path, []byte(strings.Join(lines, "")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// withoutLaterFields gives the commands that have gained a field since their release, in the form that they had then.
func withoutLaterFields(list []chat.Command) (older []chat.Command) {
	for _, cmd := range list {
		switch c := cmd.(type) {
		case chat.Send:
			c.Blocks = ""
			older = append(older, c)
			c.Placement = chat.InConversation
			c.Files = ""
			older = append(older, c)
		case chat.Interact:
			older = append(older, chat.Interact{In: c.In, Seq: c.Seq, Version: c.Version, Button: c.Button,
				Command: c.Command, Text: c.Text, Date: c.Date})
		case chat.Edit:
			c.Blocks = ""
			older = append(older, c)
		case chat.NoteDelivery:
			c.Socket = 0
			c.Replaces = 0
			c.Delivery.Open = slices.Clone(c.Delivery.Open)
			for i := range c.Delivery.Open {
				c.Delivery.Open[i].Reaction = chat.ReportedReaction{}
				c.Delivery.Open[i].EditDate = 0
			}
			older = append(older, c)
		case chat.Post:
			c.Files = ""
			older = append(older, c)
			c.AttachmentsLine = 0
			older = append(older, c)
			c.Command = ""
			c.Evidence = ""
			older = append(older, c)
		case chat.SetNotify:
			c.Settings.Keywords = ""
			older = append(older, c)
			c.Settings.QuietDays = 0
			older = append(older, c)
		case chat.Refreshed:
			c.Claims.TokenLifeSec = 0
			c.Claims.Aliases = nil
			c.Date -= 2 // the sample numbers its fields in turn
			older = append(older, c)
			c.Claims.OldSession = false
			older = append(older, c)
		case chat.Schedule:
			c.Repeat.Interval = 0
			c.Repeat.Phase = 0
			older = append(older, c)
		case chat.ChangeScheduled:
			c.Repeat.Interval = 0
			c.Repeat.Phase = 0
			older = append(older, c)
		case chat.Raise:
			c.NoLegacy = 0
			older = append(older, c)
		case chat.Offboard:
			c.KeepHooks = false
			older = append(older, c)
			c.Refuse = ""
			older = append(older, c)
		case chat.FinishRestore:
			c.OwnersOnly = false
			older = append(older, c)
		case chat.MarkThread:
			c.Back = false
			older = append(older, c)
		case chat.CleanRooms:
			c.Spam = false
			older = append(older, c)
		case chat.DeleteAccount:
			older = append(older, chat.DeleteAccount{})
		case chat.ImportMessage:
			c.Note = ""
			c.Time = 0
			c.Late = chat.LateImport{}
			older = append(older, c)
		case chat.ByOperator:
			c.Date = 0
			older = append(older, c)
		case chat.SetRole:
			c.Rooms = ""
			older = append(older, c)
			c.Guest = false
			older = append(older, c)
		case chat.Passwd, chat.ResetPassword, chat.SetPassword, chat.EndDevices, chat.SetBotToken:
			v := reflect.New(reflect.TypeOf(c)).Elem()
			v.Set(reflect.ValueOf(c))
			v.FieldByName("Keep").SetZero()
			older = append(older, v.Interface().(chat.Command))
		case chat.SetProfile:
			c.Zone = ""
			older = append(older, c)
		case chat.MailInvite:
			c.Rooms = ""
			older = append(older, c)
		case chat.CreateInvite:
			c.Rooms = ""
			older = append(older, c)
			c.Guest = false
			older = append(older, c)
		}
	}
	return older
}

// examples gives a value of each type in which no field is zero, and no two numbers or texts are equal.
func examples[T any](zeros []T) (list []T) {
	for _, zero := range zeros {
		v := reflect.New(reflect.TypeOf(zero)).Elem()
		fill(v, new(0))
		list = append(list, v.Interface().(T))
	}
	return list
}

func fill(v reflect.Value, n *int) {
	switch {
	case v.Type() == reflect.TypeFor[chat.Token](): // the wire puts the caller's there
		v.Set(reflect.ValueOf(chat.Token(wire.TokenOf(exampleSecrets.Device))))
	case v.Type() == reflect.TypeFor[chat.Command]():
		v.Set(reflect.ValueOf(chat.SetRole{Name: "ada"}))
	case v.Type() == reflect.TypeFor[chat.FileIDs]():
		v.SetString(string(chat.FileIDsOf(chat.FileID(*n))))
	case v.Type() == reflect.TypeFor[chat.EncodedValues]():
		v.SetString(string(chat.Values{nil, {"a", "b"}}.Encode()))
	case v.Type() == reflect.TypeFor[chat.Keep]():
		v.Set(reflect.ValueOf(chat.KeepAll))
	case v.Type() == reflect.TypeFor[chat.Placement](): // a counted value would be unknown
		v.Set(reflect.ValueOf(chat.InBoth))
	case v.Type() == reflect.TypeFor[chat.Message](): // as evidence, which has no text
		v.Set(reflect.ValueOf(chat.Message{Index: 1, Conversation: 2, Seq: 3, Author: 4, Time: 5, Date: 6, ReplyTo: 7,
			Chain: chat.Chain{8}, Placement: chat.InBoth}))
	case v.Type() == reflect.TypeFor[chat.Envelope](): // its later fields must not renumber the fields after it
		v.Set(reflect.ValueOf(chat.Envelope{EditDate: 103,
			Reaction: chat.ReportedReaction{Actor: 101, Emoji: "🎉", Removed: true, Date: 102}}))
		for i := range 4 {
			fill(v.Field(i), n)
		}
	case v.Type() == reflect.TypeFor[chat.Repeat](): // its later fields must not renumber the fields after it
		v.Set(reflect.ValueOf(chat.Repeat{Interval: 101, Phase: 102}))
		for i := range 4 {
			fill(v.Field(i), n)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, n)
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case v.Kind() == reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), n)
		}
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		*n++
		v.SetString(fmt.Sprint("text", *n))
	default:
		*n++
		v.Set(reflect.ValueOf(*n).Convert(v.Type()))
	}
}
