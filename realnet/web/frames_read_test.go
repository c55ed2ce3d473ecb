package web

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"parley/realnet/wire"
)

// The frames that a page sends all day.
var plainFrames = []string{
	`{"calls":[{"dseq":7,"through":6,"epoch":1,"check":9007199254740991,"send":{"to":"#büro","toUid":12,"body":"aGVsbG8="},"id":31}]}`,
	`{"calls":[{"whoami":{},"id":0},{"history":{"conversation":3,"latest":true,"limit":50,"withoutReplies":false},"id":2}]}`,
	`{"acks":[{"sub":1,"n":70,"marks":[{"conversation":4,"seq":2},{"conversation":5,"seq":1}]}]}`,
	`{"screen":{"conversations":[4,5]},"acks":[]}`,
}

// The usual frames take the short way.
func TestUsualFramesArePlain(t *testing.T) {
	for _, text := range plainFrames {
		r := plainJSON{rest: []byte(text)}
		r.readMessage(nil, clientFrameFields)
		if r.failed || len(r.rest) > 0 {
			t.Errorf("%s is left to protojson from %q on", text, r.rest)
		}
	}
}

// The short way takes only what protojson takes, and reads the same.
func FuzzPlainFrame(f *testing.F) {
	for _, text := range append(plainFrames, ``, `{}x`, `{,}`, `{"acks":[,]}`, `{"acks":[{}{}]}`,
		`{"acks":[],"acks":[]}`, `{"acks":[{"n":01}]}`,
		`{"acks":[{"n":1e3}]}`, `{"acks":[{"n":"1"}]}`, `{"acks":[{"n":99999999999999999999}]}`,
		`{"acks":[{"now":truex}]}`, `{"later":1}`,
		`{"calls":[{"whoami":{},"logout":{}}]}`, `{"calls":[{"history":{"limit":4294967296}}]}`,
		`{"calls":[{"send":{"to":"a\u007b"}}]}`,
		"{\"calls\":[{\"send\":{\"to\":\"\xff\"}}]}", "{\"calls\":[{\"send\":{\"body\":\"aG\nk=\"}}]}",
		`{"calls":[{"send":{"body":"aGk"}}]}`) {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		got, want := &wire.ClientFrame{}, &wire.ClientFrame{}
		err := readFrame(text, got)
		wantErr := protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, want)
		if (err == nil) != (wantErr == nil) || (err == nil && !proto.Equal(got, want)) {
			t.Errorf("%q gives %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
	})
}
