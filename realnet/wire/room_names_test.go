package wire

import (
	"reflect"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
	"parley/core/replica"
)

// A room's name has one form, however it was typed. ASCII, other names and bad texts stay as they are.
func TestRoomNamesHaveOneForm(t *testing.T) {
	tooLong := "#" + strings.Repeat("Ⱥ", 500) // its lower case has more than MaxText bytes
	for typed, want := range map[string]string{
		"#Ärger": "#ärger", "#A\u0308rger": "#ärger", "#a\u0308rger": "#ärger", "#ÄRGER": "#äRGER", "#ОТДЕЛ": "#отдел",
		"#ΟΔΟΣ": "#οδος", "#ΣΟΦΟΣ-2": "#σοφος-2", "#\u1112\u1161\u11ab": "#한", "#\u212a": "#K",
		"#Ops": "#Ops", "Ärger": "Ärger", "#Ä\xff": "#Ä\xff", "": "", tooLong: tooLong,
	} {
		if got := NormalizeRoomName(typed); got != want {
			t.Errorf("%+.40q becomes %+.40q, want %+.40q", typed, got, want)
		}
	}
}

// For each letter that has a case, the normal form is its own normal form, and that of the decomposed letter.
func TestNormalRoomNameIsIdempotent(t *testing.T) {
	for _, cases := range unicode.CaseRanges {
		for r := rune(cases.Lo); r <= rune(cases.Hi); r++ {
			for _, after := range []string{"", "\u0323\u0301x"} {
				typed := "#" + string(r) + after
				normal := NormalizeRoomName(typed)
				if again, decomposed := NormalizeRoomName(normal),
					NormalizeRoomName(norm.NFD.String(typed)); again != normal || decomposed != normal {
					t.Errorf("%+q becomes %+q, and then %+q; decomposed it becomes %+q",
						typed, normal, again, decomposed)
				}
			}
		}
	}
}

// Each field of a call that can name a room arrives in the normal form.
func TestCallsNameRoomsInNormalForm(t *testing.T) {
	named := func(name string) []any {
		in := chat.Where{Name: name}
		list := []any{chat.Send{To: name, Body: "#Ä"}, chat.ConfigureRoom{Op: chat.RenameRoom, Name: name},
			replica.History{With: name}, replica.Search{In: name}}
		var zeros []any
		for _, cmd := range chat.Commands() {
			zeros = append(zeros, cmd)
		}
		for _, q := range replica.Queries() {
			zeros = append(zeros, q)
		}
		for _, zero := range zeros {
			v := reflect.New(reflect.TypeOf(zero)).Elem()
			has := false
			for _, field := range v.Fields() {
				if field.Type() == reflect.TypeOf(in) {
					has = true
					field.Set(reflect.ValueOf(in))
				} else if field.Kind() == reflect.Uint8 { // an operation or a kind
					field.SetUint(1)
				}
			}
			if has {
				list = append(list, v.Interface())
			}
		}
		return list
	}
	want := named("#ärger")
	for i, typed := range named("#A\u0308rger") {
		var call replica.Call
		if call.Query, _ = typed.(replica.Query); call.Query == nil {
			call.Command = typed.(chat.Command)
			call.DSeq = 1
		}
		got, _, err := DecodeCall(callOf(t, call))
		if err != nil || (got.Command != want[i] && got.Query != want[i]) {
			t.Errorf("%T arrives as %+v%+v: %v", typed, got.Command, got.Query, err)
		}
	}
}
