package webclient

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A call is written as the real page writes it: numbers without quotes, a body in base64, and no device.
func TestCallIsPlainJSON(t *testing.T) {
	call, err := encodeCall(&replica.Call{ID: 7, DSeq: 2, Through: 1, Command: chat.Send{To: "ann", Body: "hi"}})
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"dseq":2,"id":7,"send":{"body":"aGk=","to":"ann"},"through":1}`
	if got := string(encode(call)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A body is read as text, also if it looks like a field.
func TestBodyIsReadAsText(t *testing.T) {
	f, err := decodeFrame(
		[]byte(`{"pushes":[{"message":{"body":"ö \"body\":\"x\"","chain":null}},{"message":{"body":""}}]}`),
	)
	if err != nil || len(f.Pushes) != 2 || string(f.Pushes[0].GetMessage().GetBody()) != `ö "body":"x"` {
		t.Errorf("got %v and the error %v", f, err)
	}
}

// The list of servers is no field of protobuf's frame, and is read all the same.
func TestFrameWithServers(t *testing.T) {
	f, err := decodeFrame([]byte(`{"address":"https://n2.test","servers":["https://n1.test","https://n2.test"]}`))
	if err != nil || slices.Index(f.servers, f.address) != 1 {
		t.Errorf("got %q among %q, and the error %v", f.address, f.servers, err)
	}
}
