package linearizability

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// sentAndRead is a history in which a message is sent in line 6 and read in line 9. SENT and READ stand for its bodies.
func sentAndRead(t *testing.T) string {
	var b bytes.Buffer
	if err := script(t, never0, annAndBob+`
		d1 send bob SENT = 11,12#1 @13
		d2 history 11,12 0 50 = 1:11:READ@13 last 1 @14`).Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func refusedAt(err error) int {
	if format := new(FormatError); errors.As(err, &format) {
		return format.Line
	}
	return 0
}

// Escapes and bytes that are no character are refused with their line. Those that are characters are judged.
func TestReadRefusesWhatIsNotUnicode(t *testing.T) {
	clean := sentAndRead(t)
	for _, test := range []struct {
		sent, read string
		line       int
		verdict    Verdict
	}{
		{sent: `\ud800`, read: `\ud801`, line: 6},
		{sent: `\ufffd`, read: `\uDC00`, line: 9},
		{sent: `\ude00\ud83d`, read: `x`, line: 6},
		{sent: `\ud83d\u0041`, read: `x`, line: 6},
		{sent: `\ud83d\ud83d\ude00`, read: `x`, line: 6},
		{sent: `\ud83d\\ude00`, read: `x`, line: 6},
		{sent: `\ud83d\ude00\\\ude00`, read: `x`, line: 6},
		{sent: `x","x-note":"\ud800`, read: `x`, line: 6},
		{sent: "\xed\xa0\x80", read: `x`, line: 6},
		{sent: "\ufffd", read: "\xc0\xaf", line: 9},
		{sent: `\ud83d\uDE00`, read: "😀", verdict: Pass},
		{sent: `\ufffd`, read: "\ufffd", verdict: Pass},
		{sent: `\\ud800`, read: `\u005cud800`, verdict: Pass},
		{sent: `\ud83d\ude00`, read: `\ud83d\ude01`, verdict: Illegal},
	} {
		h, err := Read(strings.NewReader(strings.NewReplacer("SENT", test.sent, "READ", test.read).Replace(clean)))
		switch {
		case refusedAt(err) != test.line:
			t.Errorf("%q and %q: %v, want line %d", test.sent, test.read, err, test.line)
		case err == nil && Check(h, Options{}).Verdict != test.verdict:
			t.Errorf("%q and %q: want %v\n%v", test.sent, test.read, test.verdict, Check(h, Options{}))
		}
	}
}

// In UTF-16, half of a surrogate pair is refused with its line. A whole pair is read, also in segments, and a cut file
// is a cut history.
func TestReadRefusesHalfAPairInUTF16(t *testing.T) {
	whole := utf16.Encode([]rune("\ufeff" + strings.NewReplacer("SENT", "😀", "READ", "😀").Replace(sentAndRead(t))))
	at := slices.Index(whole, 0xd83d)
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		file := func(units []uint16) (b []byte) {
			for _, u := range units {
				b = order.AppendUint16(b, u)
			}
			return b
		}
		if h, err := Read(iotest.OneByteReader(bytes.NewReader(file(whole)))); err != nil ||
			Check(h, Options{}).Verdict != Pass {
			t.Errorf("%v: whole pairs: %v", order, err)
		}
		for half := at; half < at+2; half++ {
			if _, err := Read(
				bytes.NewReader(file(slices.Delete(slices.Clone(whole), half, half+1))),
			); refusedAt(err) != 6 {
				t.Errorf("%v: without unit %d: %v, want line 6", order, half, err)
			}
		}
		for size := 2 * at; size < 2*at+4; size++ {
			if _, err := Read(bytes.NewReader(file(whole)[:size])); err != nil {
				t.Errorf("%v: cut after %d bytes: %v", order, size, err)
			}
		}
	}
}
