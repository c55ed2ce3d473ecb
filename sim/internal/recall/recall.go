// Package recall makes simulated users reuse old values. It remembers the values in their calls, regardless of whether
// those were accepted or have since been consumed or revoked, and substitutes them into later calls. Values are matched
// by type and field name, so new commands are covered automatically.
package recall

import (
	"math/bits"
	"reflect"
	"slices"

	"parley/core/chat"
)

// Memory holds old values by their kind. Its zero value is empty.
type Memory struct {
	values map[string][]any // the last used last; looked up only
}

// Keep remembers the values of a command, a query, or a struct that holds one.
func (m *Memory) Keep(call any) {
	if m.values == nil {
		m.values = map[string][]any{}
	}
	edit(call, func(kind string, field reflect.Value) {
		if value := field.Interface(); kind != text {
			m.values[kind] = append(slices.DeleteFunc(m.values[kind], func(old any) bool { return old == value }),
				value)
		}
	})
}

// WithOldValue returns the call with one of its values replaced by an old one of that kind, from any call.
func WithOldValue[T any](m *Memory, call T, upTo func(int) int) T {
	places := 0
	edit(call, func(kind string, _ reflect.Value) { places += min(1, len(m.values[kind])) })
	chosen := upTo(max(1, places))
	return edit(call, func(kind string, field reflect.Value) {
		if old := m.values[kind]; len(old) > 0 {
			if chosen == 0 {
				field.Set(reflect.ValueOf(Pick(old, upTo)))
			}
			chosen--
		}
	})
}

// WithText returns the call with another text, if it has one. Checkers tell messages and searches apart by their texts.
func WithText[T any](call T, unique string) T {
	return edit(call, func(kind string, field reflect.Value) {
		if kind == text {
			field.SetString(unique)
		}
	})
}

// Pick draws from a list that is not empty, with the newest item last. That one is as likely as the whole older half.
func Pick[T any](list []T, upTo func(int) int) T {
	least := 1 << upTo(bits.Len(uint(len(list))))
	return list[len(list)-least-upTo(min(least, len(list)+1-least))]
}

// Repeatable says that people may give a command again at any time. The others set the cluster up, or are steps of an
// import or an order, which their own workloads repeat.
func Repeatable(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Set:
		return false
	case chat.ManageRoom, chat.DeleteUser, chat.CreateRescue, chat.EndProviderSession:
		return true
	}
	return chat.InfoOf(cmd).From.Any(chat.FromClients)
}

const text = "text"

// kindOf returns a name that all fields share whose values fit each other. It is empty for a field that names nothing.
func kindOf(in reflect.Type, f reflect.StructField) string {
	switch reflect.Zero(f.Type).Interface().(type) {
	case chat.InviteHash, chat.DeviceID, chat.UID, chat.ConversationID, chat.Where, chat.FileID,
		chat.FileIDs, chat.Approval,
		chat.ScheduledID:
		return f.Type.Name()
	}
	switch f.Name {
	case "Body", "Words":
		return text
	case "Seq", "Root", "ReplyTo":
		return "message " + f.Type.Name()
	case "ID", "Endpoint", "Emoji", "To", "User", "After", "Before":
		return in.Name() + "." + f.Name
	}
	return ""
}

// edit copies a call, and visits each field of the copy that has a kind and is not zero.
func edit[T any](call T, visit func(kind string, field reflect.Value)) T {
	walk(reflect.ValueOf(&call).Elem(), visit)
	return call
}

func walk(v reflect.Value, visit func(string, reflect.Value)) {
	switch {
	case v.Kind() == reflect.Interface && !v.IsNil():
		inner := reflect.New(v.Elem().Type()).Elem()
		inner.Set(v.Elem())
		walk(inner, visit)
		v.Set(inner)
	case v.Kind() == reflect.Struct:
		for f, field := range v.Fields() {
			if !f.IsExported() || field.IsZero() {
				continue
			}
			if kind := kindOf(v.Type(), f); kind != "" {
				visit(kind, field)
			} else {
				walk(field, visit)
			}
		}
	}
}
