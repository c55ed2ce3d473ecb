package bootstrapio

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"parley/internal/server/bootstrap"
)

// A message that is read survives another encoding. No single one makes a server of a founder that has not promised,
// or changes a promise.
func FuzzFounderMessage(f *testing.F) {
	for _, seed := range []string{
		`{"Founders":["a:1","b:1"],"Request":{"Round":1,"Place":1,"From":3}}`,
		`{"Request":{"Round":2,"Place":1,"From":5,"To":7}}`,
		`{"Request":{"Round":3,"Place":1,"From":3,"To":7,"Cluster":"c"}}`,
		`{"Request":{"Round":3,"Place":1,"To":7,"Cluster":"c"}}`,
		`{"Request":{"Round":255,"Place":-1,"From":3}}`,
		`{"Founders":[],"Answer":{"Volume":7,"Promised":3}}`,
		`{"Founders":`, `null`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := readMessage(bytes.NewReader(data))
		if err != nil {
			return
		}
		text, _ := json.Marshal(m)
		again, err := readMessage(bytes.NewReader(text))
		if len(text) <= maxMessageBytes && (err != nil || !reflect.DeepEqual(again, m)) {
			t.Fatalf("%+v comes back as %+v, %v", m, again, err)
		}
		for _, promised := range []bootstrap.Volume{0, 3} {
			machine := bootstrap.New(bootstrap.Config{Place: 1, Founders: 2},
				bootstrap.State{Volume: 7, Promised: promised})
			var out bootstrap.Output
			machine.Step(0, m.Request, &out)
			mayCreate := promised != 0 && m.Request.From == promised
			if (out.Create != "" && !mayCreate) || (out.Save != nil && promised != 0) {
				t.Fatalf("after a promise to %d, %+v leads to %+v", promised, m.Request, out)
			}
		}
	})
}
