package released

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A feature level that a release knows gains no command, field, setting or event, and loses none. The release's servers
// would claim to know it, and then apply the log by other rules. Tables have no level, so TestReleasedFormatIsClosed
// looks at those.
//
// A new release begins with an empty levels.txt, and this test prints its lines.
func TestReleasedLevelsAreClosed(t *testing.T) {
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		r.promisedData(t)
		was := linesOf(t, "testdata", r.Commit, "levels.txt")
		is := describeLevels(r.Level)
		if added := without(is, was); len(added) > 0 {
			t.Errorf("level %d is closed. Give these a higher one, as core/chat/level.go says:\n%s",
				r.Level, strings.Join(added, "\n"))
		}
		if lost := without(was, is); len(lost) > 0 {
			t.Errorf("level %d is closed, but these have changed or are gone:\n%s", r.Level, strings.Join(lost, "\n"))
		}
	})
}

// describeLevels has a line for each command, field, setting and event that needs at most the given level.
func describeLevels(highest uint8) (lines []string) {
	note := func(level uint8, format string, args ...any) {
		if level <= highest {
			lines = append(lines, fmt.Sprintf("%d %s", level, fmt.Sprintf(format, args...)))
		}
	}
	for _, c := range chat.Commands() {
		v := reflect.New(reflect.TypeOf(c)).Elem()
		note(chat.LevelOf(c), "command %s %d", v.Type().Name(), chat.InfoOf(c).Kind)
		setEachField(v, v.Type().Name(), func(name string, field reflect.Value) {
			isForReaders := strings.HasSuffix(name, ".Message.Mention") ||
				strings.HasSuffix(name, ".Message.MentionedAs") || strings.HasSuffix(name, ".Message.Blocks")
			if level := chat.LevelOf(v.Interface().(chat.Command)); !isForReaders || reachesLog(v, field) {
				note(level, "field %s", name)
			}
		})
	}
	for _, s := range chat.New(chat.DefaultSettings()).DescribeSettings() {
		note(chat.LevelOf(chat.Set{Name: s.Name, Value: s.Value}), "setting %s", s.Name)
	}
	for kind := range 256 {
		if level := chat.EventKind(kind).Level(); level > 0 {
			note(level, "event %d", kind)
		}
	}
	return lines
}

// reachesLog says whether the bytes of a command change when one of its fields is cleared. It leaves the field cleared.
func reachesLog(command, field reflect.Value) bool {
	with := chat.EncodeCommand(command.Interface().(chat.Command))
	field.SetZero()
	return !slices.Equal(with, chat.EncodeCommand(command.Interface().(chat.Command)))
}

// setEachField calls visit once for each field of v, at any depth, while only that field is set.
func setEachField(v reflect.Value, name string, visit func(name string, field reflect.Value)) {
	if !v.CanSet() {
		visit(name, v)
		return
	}
	defer v.SetZero()
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			setEachField(v.Field(i), name+"."+v.Type().Field(i).Name, visit)
		}
		return
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setEachField(v.Elem(), name, visit)
		return
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fallthrough
	case reflect.Array:
		setEachField(v.Index(0), name, visit)
		return
	case reflect.Interface:
		v.Set(reflect.ValueOf(chat.Void{}))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
	visit(name, v)
}

// Each field of the latest release's wire protocol keeps its name, number and type. Package wire holds its golden
// file to the .proto.
func TestReleasedWireFields(t *testing.T) {
	tier.Slow(t)
	r := latest(t)
	const golden = "realnet/wire/testdata/fields.golden"
	was := linesOf(t, r.Source(t), golden)
	var differences []string
	for _, field := range without(was, linesOf(t, "../../..", golden)) {
		differences = append(differences, "the wire protocol has no "+field)
	}
	reportBreaks(t, differences)
}

func linesOf(t *testing.T, path ...string) []string {
	t.Helper()
	return strings.FieldsFunc(textOf(t, path...), func(r rune) bool { return r == '\n' || r == '\r' })
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}
