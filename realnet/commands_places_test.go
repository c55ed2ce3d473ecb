package realnet_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/realnet/wire"
)

// The parts of TestEveryCommand about the code that no call to a server runs: the judge, workloads and programs.

// wantPlaces demands that each command, field, event and code is named where the recipe says. That finds a forgotten
// place. Whether the code there is right is for the tests of that place.
func wantPlaces(t *testing.T) {
	ofClients := commandsWith(func(i chat.Info) bool { return i.From.Any(chat.FromClients) })
	ofClients = slices.DeleteFunc(ofClients, func(name string) bool { return name == "SetHookOption" }) // always rejected
	wantChaosDecision(t, ofClients)
	ofOperators := commandsWith(func(i chat.Info) bool { return i.From.Any(chat.FromOperators) })
	signIns := commandsWith(func(i chat.Info) bool { return i.FirstContact })
	var events, codes []string
	for kind := chat.MessageEvent; kind.Level() != 0; kind++ {
		events = append(events, strings.TrimPrefix(wire.EventKind(kind).String(), "EVENT_KIND_"))
	}
	for _, m := range regexp.MustCompile(`Code += "(E_\w+)"`).FindAllStringSubmatch(sourceIn(t, "core/chat"), -1) {
		codes = append(codes, m[1])
	}
	for _, place := range []struct {
		names       []string
		paths, form string
		leftOut     string
	}{
		{ofClients, "sim/internal/chatfuzz", "chat.%s{", `SignIn Subscribe`}, // the next two rows cover these
		{[]string{"SignIn"}, "sim/internal/chatfuzz", "Command: chat.%s(", ``},
		{[]string{"Subscription"}, "sim/internal/chatfuzz", ".%s()", ``},
		{ofClients, "cmd/parley internal/terminal realnet/trust", "chat.%s{",
			`Void HandleInteraction LinkProvider ApproveDevice CreateSinglePassword AskPushKey Subscribe Unsubscribe`},
		{jsonNames(ofClients), "realnet/web/page", "{ %s: ", `handleInteraction setSlashCommand holdScheduled`},
		{ofOperators, "cmd/parleyd internal/slack internal/terminal/departure internal/terminal/invites " +
			"internal/terminal/overview realnet/trust", "chat.%s{",
			`SetPassword SetDomain BeginOrder UpdateOrder EndProviderSession NoteRefusal NoteDelivery NoteSkipped RemoveEmoji
			RequestReset StopMail HoldScheduled`},
		{signIns, "realnet/web/frames.go", "Get%s()", ``},
		{signIns, "internal/terminal/cluster/login.go", "chat.%s{", ``},
		{signIns, "sim/internal/check/accounts.go", "chat.%s", ``},
		{fieldsOf[replica.Reply](), "realnet/wire/wire_test.go", "%s:", `Conn Long Check File Survey`},
		{fieldsOf[replica.Reply](reflect.Pointer), "core/replica/accounting.go", "r.%s != nil",
			`Identity Invites Notify File Survey Preview Email`},
		{fieldsOf[chat.Message](), "realnet/wire/wire_test.go", "%s:", ``},
		{fieldsOf[chat.Message](), "internal/terminal/event", ".%s", `Index Time Date Chain Program Blocks`},
		{events, "realnet/web/page", "'EVENT_KIND_%s'", `JOINED LEFT OWNER MEMBER INTERACTION REACTION_ADDED REACTION_REMOVED`},
		{codes, "realnet/web/page", "%s", `E_ORDER_NOT_DUE E_ORDER_ENDED E_BAD_DOMAIN E_NO_DOMAIN E_BAD_FILE E_QUOTA E_BAD_IMPORT E_DEVICE_IN_USE
			E_NOT_BLOCKED E_BAD_INVITE E_BAD_BLOCKS`},
	} {
		source := strings.ToLower(sourceIn(t, place.paths))
		source = strings.Join(strings.Fields(source), " ") // a formatter may break a line within a form
		for _, name := range place.names {
			text := fmt.Sprintf(place.form, name)
			if !strings.Contains(source, strings.ToLower(text)) &&
				!slices.Contains(strings.Fields(place.leftOut), name) {
				t.Errorf("no code in %s contains %q: add it (see docs/internals/extending.md), or add %s to that row's leftOut list",
					strings.ReplaceAll(place.paths, " ", " or "), text, name)
			}
		}
	}
}

// wantChaosDecision checks that each command is either in the chaos test's workload or listed as only simulated. The
// list is in a file that every new command changes anyway.
func wantChaosDecision(t *testing.T, commands []string) {
	const listFile = "sim/internal/chatfuzz/swarm_topics.go"
	var onlySimulated []string
	for line := range strings.Lines(sourceIn(t, listFile)) {
		if names, ok := strings.CutPrefix(line, "// Only simulated:"); ok {
			onlySimulated = append(onlySimulated, strings.Fields(names)...)
		}
	}
	workload := sourceIn(t, "cmd/parleystorm")
	for _, name := range commands {
		if !strings.Contains(workload, "chat."+name+"{") && !slices.Contains(onlySimulated, name) {
			t.Errorf("add %s to the workload of cmd/parleystorm, or list it as only simulated at the end of %s", name, listFile)
		}
	}
}

// jsonNames returns the spelling that the web app uses for each command, such as setProfile.
func jsonNames(commands []string) (names []string) {
	for _, name := range commands {
		names = append(names, strings.ToLower(name[:1])+name[1:])
	}
	return names
}

func commandsWith(has func(chat.Info) bool) (names []string) {
	for _, cmd := range chat.Commands() {
		if has(chat.InfoOf(cmd)) {
			names = append(names, typeName(cmd))
		}
	}
	return names
}

// fieldsOf names the exported fields of a struct: those of some kinds, or all.
func fieldsOf[T any](kinds ...reflect.Kind) (names []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		if field.IsExported() && (kinds == nil || slices.Contains(kinds, field.Type.Kind())) {
			names = append(names, field.Name)
		}
	}
	return names
}

// virtualTimeOnly begins the chaos test's files for virtual time. A command there is no part of the shared workload.
const virtualTimeOnly = "//go:build linux && (slow || nightly)"

// sourceIn reads some files of the module, and the code below some directories without its tests.
func sourceIn(t *testing.T, paths string) string {
	var source strings.Builder
	module := os.DirFS("..")
	for root := range strings.FieldsSeq(paths) {
		err := fs.WalkDir(module, root, func(path string, _ fs.DirEntry, err error) error {
			ext := filepath.Ext(path)
			isCode := ext == ".go" || ext == ".js"
			if err != nil || !isCode || (path != root && strings.HasSuffix(path, "_test.go")) {
				return err
			}
			text, err := fs.ReadFile(module, path)
			if !strings.HasPrefix(string(text), virtualTimeOnly) {
				source.Write(text)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return source.String()
}

// unjudged are the commands and fields whose examples may lose a value without a change to their line in a history.
var unjudged = strings.Fields(`SetProfile SetPhoto DropFile SetNotify Subscribe RevokeInvite Offboard.Refuse MarkThread.Back
	Signup.Token Signup.Label Login.Token Login.Label UseReset.Token UseReset.Label Send.ToUID Send.Files Send.Blocks Edit.Blocks ChangeRoom.User ChangeRoom.Owner
	CreateInvite.Hash CreateInvite.Uses CreateInvite.LifeNs CreateInvite.Admin SetRole.Guest EndDevices.Device CreateReset.Hash
	CreateReset.LifeNs SetNotifyLevel.Level SetRoomOption.Option ReportMessage.Reason SetRetention.Seconds SignIn.Token SignIn.Label
	Schedule.Kind Schedule.Due Schedule.ToUID Schedule.Files Schedule.About Schedule.AboutSeq ChangeScheduled.Body ChangeScheduled.Due
	ChangeScheduled.Files ManageScheduled.Due ChangeUserGroup.ID ChangeUserGroup.NewName
	MailInvite.Address MailInvite.Name MailInvite.LifeNs MailInvite.Admin MailInvite.KeepOpen MailInvite.Link
	ResendInvite AnswerEmailOffer
	Passwd.Keep ResetPassword.Keep EndDevices.Keep SetBotToken.Keep SetRole.Rooms Offboard.KeepHooks
	ManageReminder.Op ManageReminder.Room ManageReminder.Due ManageReminder.Body
	ChangeUserGroup.Description ChangeUserGroup.People ChangeUserGroup.MembersManage`)

// wantJudged demands that a history has a word for a command and for its fields, and that the judge reads these as they
// were written.
func wantJudged(t *testing.T, cmd chat.Command) {
	call := transcribe.Command(cmd)
	if call.Op == "" {
		t.Error("histories have no word for it: transcribe must record it as \"other\"")
		return
	}
	for field := range reflect.TypeOf(cmd).Fields() {
		less := reflect.New(reflect.TypeOf(cmd)).Elem()
		name := typeName(cmd) + "." + field.Name
		less.Set(reflect.ValueOf(cmd))
		less.FieldByIndex(field.Index).SetZero()
		excused := call.Kind == lin.AdminOther || slices.Contains(unjudged, name) ||
			slices.Contains(unjudged, typeName(cmd))
		if !excused && cmp.Equal(call, transcribe.Command(less.Interface().(chat.Command))) {
			t.Errorf("histories lack %s: add it to linearizability/transcribe, or to unjudged in this test", name)
		}
	}
	call.E = lin.Inv
	call.ID = 1
	call.P = 1
	call.T = 1
	call.Dev = "d1"
	call.Dseq = 1
	meta := lin.Meta{Clock: lin.ClockEvent, Positions: lin.PositionsEvery,
		Rules: lin.Rules{Login: lin.LoginMulti, Expiry: lin.ExpiryNever}}
	written := lin.History{Meta: meta, Events: []lin.Event{call}}
	file := new(bytes.Buffer)
	written.End(2)
	if err := written.Write(file); err != nil {
		t.Fatal(err)
	}
	if read, err := lin.Read(file); err != nil {
		t.Errorf("the judge cannot read it: %v", err)
	} else if diff := cmp.Diff(written.Events, slices.Collect(read.All()), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("linearizability/shape.go or pack.go leaves out a field (-written +read):\n%s", diff)
	}
}
