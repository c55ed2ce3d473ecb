package diary

import (
	"reflect"
	"slices"
	"sync"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// Fields are stored by position, so the decoder needs a placeholder for each field that a type has lost.

// lastWithRemoved is the last format that contains the fields in removed.
const lastWithRemoved format = 10

// removedField is a field that the decoder reads and discards.
type removedField struct {
	after string // the field that precedes it, which may be a removed one too
	name  string
	zero  any
}

var removed = map[reflect.Type][]removedField{
	reflect.TypeFor[raft.Config](): {
		{"SlowSave", "EagerReads", false}, {"EagerReads", "GiveWay", false}, {"GiveWay", "Adaptive", false},
	},
	reflect.TypeFor[replica.Config](): {
		{"Moved", "CutWithRows", false}, {"TakeBursts", "UseReserve", false}, {"UseReserve", "CheckResetLinks", false},
		{"CheckResetLinks", "CompareRenewals", false}, {"CompareRenewals", "TrackLost", false},
		{"ShortDelay", "CountQueued", false}, {"Fork", "GuardBallast", false}, {"GuardBallast", "NoLegacy", uint8(0)},
		{"StartDate", "RetryOnSpace", false}, {"RetryOnSpace", "ExpectDuplicates", false},
		{"ExpectDuplicates", "LegacyMail", false},
	},
	reflect.TypeFor[chat.BotOptions](): {
		{"EditEvents", "LegacyAPI", false}, {"RetryForever", "LegacyMentions", false},
		{"LegacyMentions", "LegacyRetries", false},
	},
	reflect.TypeFor[chat.Hook](): {{"RoomArchived", "LegacyMentions", false}},
}

type layoutKey struct {
	format format
	t      reflect.Type
}

var layouts sync.Map // caches layout, by layoutKey

// layout returns the fields that a struct has in an input log of this format. A removed field has no Index.
func (f format) layout(t reflect.Type) []reflect.StructField {
	if cached, ok := layouts.Load(layoutKey{f, t}); ok {
		return cached.([]reflect.StructField)
	}
	fields := slices.Collect(t.Fields())
	if f <= lastWithRemoved {
		for _, r := range removed[t] {
			i := slices.IndexFunc(fields, func(field reflect.StructField) bool { return field.Name == r.after })
			fields = slices.Insert(fields, i+1, reflect.StructField{Name: r.name, Type: reflect.TypeOf(r.zero)})
		}
	}
	if counts := formerly[t]; int(f) <= len(counts) {
		fields = fields[:counts[f-1]]
	}
	layouts.Store(layoutKey{f, t}, fields)
	return fields
}
