package diary

import (
	"maps"
	"reflect"

	"parley/core/chat"
	"parley/core/replica"
)

// An input log stores the name of a value's type wherever the value is held in an interface. The names are part of the
// file format, so they must not change when a type moves to another package or is renamed.

// framesAndInputs maps the stored name of each frame and each replica.Input to its type.
var framesAndInputs = map[string]reflect.Type{
	"diary.begin": reflect.TypeFor[begin](),
	"diary.told":  reflect.TypeFor[told](),
	"diary.did":   reflect.TypeFor[did](),

	"replica.AbsentStored":     reflect.TypeFor[replica.AbsentStored](),
	"replica.Ack":              reflect.TypeFor[replica.Ack](),
	"replica.Attach":           reflect.TypeFor[replica.Attach](),
	"replica.BackedUp":         reflect.TypeFor[replica.BackedUp](),
	"replica.Calls":            reflect.TypeFor[replica.Calls](),
	"replica.ClockRead":        reflect.TypeFor[replica.ClockRead](),
	"replica.Detach":           reflect.TypeFor[replica.Detach](),
	"replica.Dialed":           reflect.TypeFor[replica.Dialed](),
	"replica.Disk":             reflect.TypeFor[replica.Disk](),
	"replica.Drain":            reflect.TypeFor[replica.Drain](),
	"replica.Exported":         reflect.TypeFor[replica.Exported](),
	"replica.Fetched":          reflect.TypeFor[replica.Fetched](),
	"replica.FileDamaged":      reflect.TypeFor[replica.FileDamaged](),
	"replica.FileDone":         reflect.TypeFor[replica.FileDone](),
	"replica.FilesDisk":        reflect.TypeFor[replica.FilesDisk](),
	"replica.FilesFound":       reflect.TypeFor[replica.FilesFound](),
	"replica.Hangup":           reflect.TypeFor[replica.Hangup](),
	"replica.Hashed":           reflect.TypeFor[replica.Hashed](),
	"replica.Knows":            reflect.TypeFor[replica.Knows](),
	"replica.Loaded":           reflect.TypeFor[replica.Loaded](),
	"replica.MailDone":         reflect.TypeFor[replica.MailDone](),
	"replica.Matched":          reflect.TypeFor[replica.Matched](),
	"replica.NotificationDone": reflect.TypeFor[replica.NotificationDone](),
	"replica.Peer":             reflect.TypeFor[replica.Peer](),
	"replica.PeerDown":         reflect.TypeFor[replica.PeerDown](),
	"replica.ProofChecked":     reflect.TypeFor[replica.ProofChecked](),
	"replica.Purged":           reflect.TypeFor[replica.Purged](),
	"replica.RefreshDone":      reflect.TypeFor[replica.RefreshDone](),
	"replica.Resign":           reflect.TypeFor[replica.Resign](),
	"replica.RetainLog":        reflect.TypeFor[replica.RetainLog](),
	"replica.Scrubbed":         reflect.TypeFor[replica.Scrubbed](),
	"replica.SpareKey":         reflect.TypeFor[replica.SpareKey](),
	"replica.Staged":           reflect.TypeFor[replica.Staged](),
	"replica.Stored":           reflect.TypeFor[replica.Stored](),
	"replica.Taken":            reflect.TypeFor[replica.Taken](),
	"replica.Tick":             reflect.TypeFor[replica.Tick](),
	"replica.Verified":         reflect.TypeFor[replica.Verified](),
}

// known maps every stored name to its type. Commands and queries come from their own lists, so that a new one needs no
// line in this file. Their prefixes don't depend on their packages, and TestReleasedFormatIsClosed detects a rename.
var known = func() map[string]reflect.Type {
	types := maps.Clone(framesAndInputs)
	for _, command := range chat.Commands() {
		t := reflect.TypeOf(command)
		types["chat."+t.Name()] = t
	}
	for _, query := range replica.Queries() {
		t := reflect.TypeOf(query)
		types["replica."+t.Name()] = t
	}
	return types
}()

// storedNames is the inverse of known.
var storedNames = func() map[reflect.Type]string {
	names := map[reflect.Type]string{}
	for name, t := range known {
		names[t] = name
	}
	return names
}()

// storedName returns the name that an input log stores for a type. An unlisted type gets a name that the decoder
// rejects, because recording must not crash a server.
func storedName(t reflect.Type) string {
	if name, ok := storedNames[t]; ok {
		return name
	}
	return "unlisted " + t.String()
}
