package tui

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"
)

// Reading a window of a text finds the same first character as reading all of it.
func TestFirstCharacterIgnoresItsWindow(t *testing.T) {
	pieces := []string{"👩", "\u200d", "\u0301", "\ufe0f", "🏽", "🇨", "é", "a", strings.Repeat("\u0301", 13)}
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		text := ""
		for range 1 + random.IntN(40) {
			text += pieces[random.IntN(len(pieces))]
		}
		cluster, _ := ansi.FirstGraphemeCluster(text, ansi.WcWidth)
		if got, want := firstCharacter(text), firstJoined(cluster); got != want {
			t.Fatalf("the first character of %+q is %+q, want %+q", text, got, want)
		}
	}
}

// The time to wrap a chain of joined emoji is proportional to its length.
func BenchmarkWrapJoinedEmoji(b *testing.B) {
	for _, n := range []int{228, 2280} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			text := strings.Repeat("👩\u200d", n)
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				textMeasurer{ansi.WcWidth}.wrap(text, 100)
			}
		})
	}
}
