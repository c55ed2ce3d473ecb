package e2e

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/geotagtest"
	"parley/internal/testing/tier"
)

// squarePNG differs for each side.
func squarePNG(side int) string {
	var b strings.Builder
	_ = png.Encode(&b, image.NewGray(image.Rect(0, 0, side, side)))
	return b.String()
}

// An emoji is added, listed, given as a reaction and removed. Each refusal has its cause, and leaves no file behind.
func TestEmojiCommands(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.write("one.png", squarePNG(1))
	p.write("two.png", squarePNG(2))
	p.write("wide.png", squarePNG(1025))
	p.write("heavy.png", squarePNG(1)+strings.Repeat("x", chat.MaxEmojiBytes))
	p.write("empty.png", "")
	p.play([]step{
		{"ada", 0, "emoji list", `no custom emoji`},
		{"ada", 0, "emoji add :Party: $D/one.png", `\AAdded :party:\.\n\z`},
		{"bob", 0, "emoji add party $D/one.png --json", `"state":"unchanged","name":"party","by":"ada"`},
		{"bob", 0, "emoji add 了解 $D/two.png --json",
			`"added","name":"了解","by":"bob","type":"image/png",.*"width":2,.*"pos":\d+`},
		{"bob", exit.NameTaken, "emoji add party $D/two.png", `an emoji named "party" already exists`},
		{"bob", exit.NameTaken, "emoji add tada $D/two.png", `belongs to a standard emoji`},
		{"bob", exit.Data, "emoji add a.b $D/two.png", `is not a valid emoji name: the name has "\."`},
		{"bob", exit.Data, "emoji add x1 $D/a.txt", `cannot use "a.txt" as an emoji: it is a text file`},
		{"bob", exit.Data, "emoji add x1 $D/wide.png", `1025×1025 pixels`},
		{"bob", exit.Data, "emoji add x1 $D/heavy.png", `the limit for an emoji is 256 ?KiB`},
		{"bob", exit.Data, "emoji add x1 $D/empty.png", `is empty`},
		{"bob", exit.NoInput, "emoji add x1 $D/absent.png", `no such file`},
		{"bob", exit.NoInput, "emoji add $D/out", `has no files`},
		{"bob", 0, "emoji list", `\A:party: +png +1×1 +by ada\n:了解: +png +2×2 +by bob\n\z`},
		{"ada", 0, "send #ops :party:", `:party:`},
		{"bob", 0, "react #ops last Party", `You reacted with :party: `},
		{"bob", 0, "react #ops last 了解", `You reacted with :了解: `},
		{"bob", exit.Refused, "emoji remove party", `only the member who added "party"`},
		{"ada", 0, "emoji remove :party:", `Removed :party:`},
		{"ada", exit.NoSuch, "emoji remove party", `there is no custom emoji named "party"`},
		{"ada", 0, "history #ops --json", `"emoji":":party:","count":1`},
	})
	p.operate(chat.Set{Name: "add-emoji", Value: "admins"})
	p.play([]step{{"ada", exit.Refused, "emoji add x1 $D/one.png", `only administrators can add emoji`}})
	p.stores(1)
	tab := parley(t, filepath.Join(p.dir, "bob"), p.servers.addresses(), "__complete", "--timeout", "10m",
		"emoji", "remove", "了")
	if offered, err := tab.Output(); !strings.HasPrefix(string(offered), "了解\n:") {
		t.Errorf("a shell's Tab offers %q; error %v", offered, err)
	}
}

// A folder goes on after a refusal and past the rate limit, can be repeated, and gives away no location.
func TestEmojiFolder(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.operate(chat.Set{Name: "send-rate", Value: "5"})
	p.operate(chat.Set{Name: "send-burst", Value: "1"})
	for i := range 10 {
		p.write(fmt.Sprintf("e%d.png", i), squarePNG(1+i))
	}
	p.write("E1.GIF", squarePNG(30))
	p.write("My Holiday.jpg.JPG", string(geotagtest.JPEG()))
	p.write(".hidden.png", squarePNG(1))
	p.write("out/nested.png", squarePNG(1))
	p.play([]step{
		{"ada", exit.NameTaken, "emoji add $D",
			`(?s)Added :e1:.*Added :my_holiday:.*"a\.txt": the name "a" belongs.*"b\.txt".*Refused: "e1\.png": an emoji named`},
		{"ada", exit.NameTaken, "emoji add $D",
			`(?s)skipped the subfolder "out".*of 14 files, 0 added, 11 unchanged, 3 refused`},
		{"ada", exit.NameTaken, "emoji add $D --json",
			`"state":"refused","name":"e1","path":".*e1\.png","code":"E_EMOJI_TAKEN","why":`},
	})
	p.stores(11)
	copies, _ := filepath.Glob(filepath.Join(p.servers.nodes[0].home, "files", "??", "*"))
	var stored []byte
	for _, path := range copies {
		content, err := os.ReadFile(path)
		ok(t, err)
		stored = append(stored, content...)
	}
	if bytes.Contains(stored, []byte(geotagtest.Place)) || !bytes.Contains(stored, []byte(geotagtest.Harmless)) {
		t.Error("the server has the photo's location, or not the photo")
	}
}
