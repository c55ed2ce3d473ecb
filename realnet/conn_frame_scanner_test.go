package realnet

import (
	"slices"
	"testing"
)

// The scanner counts the bytes of DATA frames and no others, in whatever pieces they arrive.
func FuzzFrameScanner(f *testing.F) {
	for piece := range uint8(30) {
		f.Add([]byte{4, 0, 0, 5, 1, 90, 0, 0, 0, 255, 8, 4, 0, 1}, piece)
	}
	f.Fuzz(func(t *testing.T, frames []byte, piece uint8) {
		b := make([]byte, prefaceLen)
		want := 0
		for ; len(frames) >= 2; frames = frames[2:] {
			kind := frames[0]
			size := 3 * int(frames[1])
			b = append(append(b, 0, byte(size>>8), byte(size), kind, 0, 0, 0, 0, 1), make([]byte, size)...)
			if kind == dataFrame {
				want += size
			}
		}
		var s frameScanner
		got := 0
		for part := range slices.Chunk(b, 1+int(piece)) {
			n, _ := s.scan(part)
			got += n
		}
		if got != want {
			t.Errorf("%d bytes, want %d", got, want)
		}
	})
}
