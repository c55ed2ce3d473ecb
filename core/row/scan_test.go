package row

import (
	"bytes"
	"slices"
	"testing"
)

// Scan accepts exactly the bytes that Decode accepts, and yields the same row and digest.
func FuzzScanMatchesDecode(f *testing.F) {
	whole := Row{people, []Value{S("Ulm"), I(-7), S(string(make([]byte, 130)))}}.Append(nil)
	for _, n := range []int{0, 2, 4, 11, 13, len(whole) - 1, len(whole)} {
		f.Add(whole[:n])
	}
	f.Add(append([]byte{0x83, 0}, whole[1:]...)) // a padded length
	f.Add(bytes.Repeat([]byte{0xff}, 20))
	f.Fuzz(func(t *testing.T, b []byte) {
		want, wantRest, err := Decode(people, b)
		got := Row{people, []Value{S("old"), I(1), S("old")}}
		rest, ok := got.Scan(b, func(b []byte) string { return string(b) })
		if ok != (err == nil) {
			t.Fatalf("Scan returned %v, Decode %v", ok, err)
		}
		if !ok {
			return
		}
		var digest Digest
		digest.AddEncoded(people, b[:len(b)-len(rest)], []byte("old"))
		if !slices.Equal(got.Values, want.Values) || !bytes.Equal(rest, wantRest) || digest != want.Hash() {
			t.Errorf("got %v and rest %x, want %v and %x, with equal digests", got.Values, rest, want.Values, wantRest)
		}
	})
}
