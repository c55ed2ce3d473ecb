package trust

import (
	"bytes"
	"testing"

	"parley/realnet/wire"
)

// What is read as an invitation is written and read again as the same.
func FuzzInvitation(f *testing.F) {
	in := ClusterKeys{Servers: map[string]Key{"a:1": {}, "[::1]:2": {2}, "c:3": {3}}}.Invitation(bytes.Repeat([]byte{7},
		wire.InviteLen))
	text := in.String()
	for _, dressed := range []string{text, "'" + text + "'\r\n", "<" + text[:40] + "\n  " + text[40:] + ">."} {
		if got, err := ParseInvitation(dressed); err != nil || got.String() != text ||
			got.ClusterKeys().Servers["c:3"] != (Key{3}) {
			f.Errorf("%q is read as %v, %v", dressed, got, err)
		}
		f.Add(dressed)
	}
	for _, cut := range []string{text[1:], text[:len(text)-2], text[:40], text[:20]} {
		if _, err := ParseInvitation(cut); err == nil {
			f.Errorf("%q is taken for an invitation", cut)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		if in, err := ParseInvitation(text); err == nil {
			if again, err := ParseInvitation(in.String()); err != nil || again.String() != in.String() {
				t.Errorf("%v is read as %v, %v", in, again, err)
			}
		}
	})
}
