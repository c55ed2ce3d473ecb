// Package valuereuse makes simulated users reuse old values. It remembers the values in their calls, regardless of whether
// those were accepted or have since been consumed or revoked, and substitutes them into later calls. Values are matched
// by type and field name, so new commands are covered automatically.
package valuereuse

import (
	"math/bits"
	"reflect"
	"slices"

	"parley/core/chat"
)

// Pool holds previously used values by kind. Its zero value is empty and ready to use.
type Pool struct {
	values map[string][]any // most recently used last; the map is never iterated
}

// Remember remembers the values in a command, a query, or a struct that contains one.
func (m *Pool) Remember(call any) {
	if m.values == nil {
		m.values = map[string][]any{}
	}
	editFields(call, func(kind string, field reflect.Value) {
		if value := field.Interface(); kind != textKind {
			m.values[kind] = append(slices.DeleteFunc(m.values[kind], func(old any) bool { return old == value }),
				value)
		}
	})
}

// WithOldValue returns a copy of the call in which one value is replaced by a remembered value of the same kind.
func WithOldValue[T any](m *Pool, call T, upTo func(int) int) T {
	places := 0
	editFields(call, func(kind string, _ reflect.Value) { places += min(1, len(m.values[kind])) })
	chosen := upTo(max(1, places))
	return editFields(call, func(kind string, field reflect.Value) {
		if old := m.values[kind]; len(old) > 0 {
			if chosen == 0 {
				field.Set(reflect.ValueOf(Pick(old, upTo)))
			}
			chosen--
		}
	})
}

// WithText returns a copy of the call with its text, if it has one, replaced by unique. Checkers identify messages and
// searches by their texts.
func WithText[T any](call T, unique string) T {
	return editFields(call, func(kind string, field reflect.Value) {
		if kind == textKind {
			field.SetString(unique)
		}
	})
}

// Pick returns a random item from a non-empty list that has its newest item last. The newest item is about as likely as
// the whole older half.
func Pick[T any](list []T, upTo func(int) int) T {
	least := 1 << upTo(bits.Len(uint(len(list))))
	return list[len(list)-least-upTo(min(least, len(list)+1-least))]
}

// Repeatable reports whether users may submit a command again at any time. The other commands configure the cluster, or
// are steps of an import or a certificate order, which their own workloads repeat.
func Repeatable(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Set:
		return false
	case chat.ManageRoom, chat.DeleteUser, chat.CreateRescue, chat.EndProviderSession:
		return true
	}
	return chat.InfoOf(cmd).From.Any(chat.FromClients)
}

const textKind = "text"

// kindOf returns a name that is shared by all fields with interchangeable values. It returns "" for a field that is
// neither an identifier nor a text.
func kindOf(in reflect.Type, f reflect.StructField) string {
	switch reflect.Zero(f.Type).Interface().(type) {
	case chat.InviteHash, chat.DeviceID, chat.UID, chat.ConversationID, chat.Where, chat.FileID,
		chat.FileIDs, chat.ApprovalCode,
		chat.ScheduledID:
		return f.Type.Name()
	}
	switch f.Name {
	case "Body", "Words":
		return textKind
	case "Seq", "Root", "ReplyTo":
		return "message " + f.Type.Name()
	case "ID", "Endpoint", "Emoji", "To", "User", "After", "Before":
		return in.Name() + "." + f.Name
	}
	return ""
}

// editFields copies a call, and visits each non-zero field of the copy that has a kind.
func editFields[T any](call T, visit func(kind string, field reflect.Value)) T {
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
