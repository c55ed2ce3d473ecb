package store

import (
	"bytes"
	"testing"

	"parley/core/chat"
	"parley/core/session"
)

// An entry is unchanged after encoding and decoding.
func TestEntriesRoundTrip(t *testing.T) {
	for _, e := range []Entry{
		{Date: -5, Command: []byte{1, 2, 3}},
		{Date: 1 << 40, Numbered: true, Request: session.Request{Device: session.DeviceID{9}, DSeq: 300, Through: 299},
			Command: []byte{3}, Evidence: []byte("e")},
	} {
		got, err := DecodeEntry(e.Encode(), chat.NewestLevel)
		if err != nil {
			t.Fatal(err)
		}
		if e.Numbered {
			e.Request.Fingerprint = chat.Fingerprint(e.Command)
		}
		hasSameBytes := bytes.Equal(got.Command, e.Command) && bytes.Equal(got.Evidence, e.Evidence)
		if got.Date != e.Date || got.Request != e.Request || !hasSameBytes {
			t.Errorf("%+v came back as %+v", e, got)
		}
	}
}

// No input makes the decoder panic, and a decoded entry survives another round trip.
func FuzzDecodeEntry(f *testing.F) {
	f.Add((&Entry{Date: 7, Command: []byte{3}}).Encode())
	f.Add((&Entry{Numbered: true, Request: session.Request{DSeq: 1}, Command: chat.EncodeCommand(chat.Void{})}).Encode())
	f.Add([]byte{1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 255})
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := DecodeEntry(b, chat.NewestLevel)
		if err != nil {
			return
		}
		again, err := DecodeEntry(e.Encode(), chat.NewestLevel)
		if err != nil || again.Request != e.Request || !bytes.Equal(again.Command, e.Command) {
			t.Errorf("%x reads as %+v, written and read again as %+v, %v", b, e, again, err)
		}
	})
}
