package importer

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/slack/archive"
)

// The first pass scans a small file only once. It finds the same messages, places and errors as decoding
// each record alone does.
func FuzzFirstPassDecodesAsTheSecond(f *testing.F) {
	for _, text := range []string{
		"", "null", "{}", " [ ]\n", "[,{}]", "[{},]", "[{} {}]", "[{},,{}]", "[{}", "[1", "[{}}", "[{}][]",
		`[{},{"a":[1,]}]`, `[{},{"ts":x}]`,
		"\ufeff[1, null ,[2],\r\n\t{\"ts\":1,\"ts\":\"2\",\"text\":\"\xff\",\"edited\":{\"ts\":1,\"ts\":2},\"blocks\":[ 1 ],\"user_profile\":{ }} ]\n",
		"\xff\xfe[\x00{\x00}\x00]\x00",
		`[{},{"a":` + strings.Repeat("[", 300) + strings.Repeat("]", 300) + "}]",
		"[{}," + strings.Repeat(" ", 1<<20) + "{}]",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		source, err := archive.FromFolder(fstest.MapFS{archive.Users: {}, archive.Channels: {},
			"ops/1970-01-01.json": {Data: []byte(text)}})
		if err != nil {
			t.Fatal(err)
		}
		day := source.TakeDays("ops", true)[0]
		var got, want []any
		gotErr := day.Messages(func(m *archive.Message, raw []byte, at archive.RecordSpan) error {
			got = append(got, *m, string(raw), at)
			clear(raw) // the message must not share these bytes
			return nil
		})
		wantErr := day.Records(func(raw []byte, at archive.RecordSpan) error {
			m, err := archive.Decode[archive.Message](raw)
			if err != nil {
				return day.ErrorAt(at, err)
			}
			want = append(want, *m, string(raw), at)
			return nil
		})
		if !reflect.DeepEqual(got, want) || fmt.Sprint(gotErr) != fmt.Sprint(wantErr) {
			t.Errorf("got %v, %v\nwant %v, %v", got, gotErr, want, wantErr)
		}
	})
}
