//go:build slow || nightly

package browser

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// dancingGIF is a disc that moves. Each number gives another colour.
func dancingGIF(n int) []byte {
	const side = 64
	colours := color.Palette{color.Transparent, color.RGBA{uint8(230 - 37*n), uint8(80 + 53*n), uint8(40 + n/4), 255},
		color.White}
	animation := &gif.GIF{Delay: []int{20, 20}, Disposal: []byte{gif.DisposalBackground, gif.DisposalBackground}}
	for _, shift := range []int{-3, 3} {
		frame := image.NewPaletted(image.Rect(0, 0, side, side), colours)
		for i := range frame.Pix {
			x := i%side - side/2 + shift
			y := i/side - side/2
			if eye := max(x, -x) - 10; eye*eye+(y+7)*(y+7) < 25 {
				frame.Pix[i] = 2
			} else if x*x+y*y < 28*28 {
				frame.Pix[i] = 1
			}
		}
		animation.Image = append(animation.Image, frame)
	}
	var b bytes.Buffer
	_ = gif.EncodeAll(&b, animation)
	return b.Bytes()
}

func (p person) addEmoji(name string, n int) {
	p.t.Helper()
	picture := dancingGIF(n)
	u := client.Upload{Name: name, Size: int64(len(picture)), Content: bytes.NewReader(picture), ForEmoji: true}
	f, err := p.Upload(p.t.Context(), u)
	check(p.t, err)
	p.do(chat.AddEmoji{Name: name, File: f.ID})
}

// addManyEmoji adds e0 and the following ones.
func (p person) addManyEmoji(n int) {
	for i := range n {
		p.addEmoji(fmt.Sprint("e", i), i)
	}
}

// chooseEmojiFiles gives the dialog files, as the browser's own dialog would. files is a list of [name,
// bytes] that may use makers.
func (p *tab) chooseEmojiFiles(files string) {
	p.t.Helper()
	p.sees(".team-emoji button", "Add images")
	value[bool](p, `(() => { `+makers+`
		const chosen = new DataTransfer();
		for (const [name, bytes] of `+files+`) chosen.items.add(new File([bytes], name));
		return Object.assign(document.querySelector('.team-emoji [type=file]'), {files: chosen.files}).dispatchEvent(new Event('change'));
	})()`)
}

// seesEmoji waits until exactly these pictures have arrived.
func (p *tab) seesEmoji(css, alts string) {
	p.t.Helper()
	p.until("all(`${$[0]} .custom img`).map((i) => (i.naturalWidth && i.title === i.alt ? i.alt : '?')).join('') === $[1]", css, alts)
}

func (p *tab) prefersMotion(value string) {
	devtools(p, emulation.SetEmulatedMedia, `{"features":[{"name":"prefers-reduced-motion","value":%q}]}`, value)
}

// History that is already drawn follows the emoji that come and go, and the setting for reduced motion.
// No line changes its height.
func TestCustomEmojiInTexts(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	first := bob.say("#general",
		"We are live :partyparrot: :tada: :了解::+1-ish: and `:partyparrot:` is code, :nothing: is text")
	ada.sees(".body .emoji", "🎉")
	height := value[float64](ada, "all('.body').at(-1).getBoundingClientRect().height")
	for i, name := range []string{"partyparrot", "了解", "+1-ish"} {
		bob.addEmoji(name, i)
	}
	bob.do(chat.React{In: general, Seq: first.Seq, Emoji: ":partyparrot:"})
	ada.seesEmoji("article", ":partyparrot::了解::+1-ish::partyparrot:")
	ada.is("all('.body').at(-1).getBoundingClientRect().height === $[0]", height)
	ada.sees(".body", ":partyparrot: is code, :nothing: is text")

	const stills = "all('.custom img').filter((i) => i.complete && i.currentSrc.endsWith('/preview')).length === $[0]"
	ada.prefersMotion("reduce")
	ada.until(stills, 4)
	ada.prefersMotion("no-preference")
	ada.until(stills, 0)

	ada.keys("see :partyp")
	ada.offers("*:partyparrot:")
	ada.seesEmoji("[role=option]", ":partyparrot:")
	ada.keys("\t\r")
	ada.seesEmoji(".body", ":partyparrot::了解::+1-ish::partyparrot:")
	ada.lookIfAsked("custom-emoji")
	ada.click("Search")
	ada.submit("words", "live")
	ada.seesEmoji("a.stack", ":partyparrot::了解::+1-ish:")
	ada.click("Close")

	bob.do(chat.RemoveEmoji{Name: "partyparrot"})
	ada.seesEmoji("article", ":了解::+1-ish:")
	ada.reactionsAre(":partyparrot: 1 Bob Okafor")
}

// People add one picture or several, react with them, and remove them. Each refusal says its cause, and
// names stay text.
func TestManageCustomEmoji(t *testing.T) {
	tier.Nightly(t, "page")
	c, _ := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	bob.say("hello")
	bob.clicks("Settings", "Custom emoji")
	bob.chooseEmojiFiles("[['Tada.png', hills(64, 64, 10)]]")
	bob.hasValue("name", "tada")
	bob.submit("name", "tada")
	bob.sees("dialog .error", "A standard emoji already has that name.")
	bob.submit("name", ":Dawn:")
	bob.seesEmoji(".team-emoji", ":dawn:")

	bob.chooseEmojiFiles(`[['dawn.png', hills(64, 64, 10)], ['High Noon.PNG', hills(128, 64, 130)], ['high_noon.png', hills(9, 9, 1)],
		['.DS_Store', 'x'], ['<img src=x>.png', 'words'], ['cut.png', hills(64, 64, 1).slice(0, 99)],
		['empty.png', '']]`)
	bob.sees(".team-emoji [role=status]", "6 files: 1 added, 1 unchanged, 4 rejected.")
	for _, cause := range []string{
		"<img src=x>.pngIt is a text file", "truncated", "is empty", "Another emoji",
	} {
		bob.sees(".team-emoji li", cause)
	}
	bob.lookIfAsked("emoji-folder")
	bob.click("Show all emoji")
	bob.seesEmoji(".team-emoji", ":dawn::high_noon:")
	bob.lookIfAsked("emoji-list")
	bob.click("Close")

	bob.until("(await importFile('chat/custom_emoji.js')).customKey('high_noon')")
	bob.act("hello", "Add a reaction")
	bob.sees(".picker h3", "Custom")
	bob.keys("noon\r")
	bob.seesEmoji(".reactions", ":high_noon:")
	bob.clicks("Settings", "Custom emoji", "Remove :high_noon:", "Remove")
	bob.seesEmoji(".team-emoji", ":dawn:")
	bob.click("Close")
	bob.reactionsAre("*:high_noon: 1 You")

	c.give(chat.Set{Name: "add-emoji", Value: "admins"})
	bob.clicks("Settings", "Custom emoji")
	bob.sees(".team-emoji .hint", "Only administrators can add emoji.")
}

// A return visit draws pictures at once and asks nothing about them. The picker fetches only those in sight.
func TestManyCustomEmoji(t *testing.T) {
	tier.Nightly(t, "page")
	const many = 200
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	bob.addManyEmoji(many)
	bob.say("#general", "two of them :e7: :e199:")
	ada.seesEmoji("article", ":e7::e199:")

	again := ada.returnTo(c.url)
	again.roundTrip("whoami", "listEmoji") // whatever the page sends later stays held
	again.seesEmoji("article", ":e7::e199:")

	const fetched = "performance.getEntriesByType('resource').filter((e) => e.name.includes('/api/files/')).length"
	devtools(ada, page.BringToFront, "{}")
	ada.is("performance.clearResourceTimings(), true")
	ada.click("Insert an emoji")
	ada.sees(".picker h3", "Custom")
	ada.is(fetched + " === 0")
	ada.clickAmong(".picker .tabs button", "Custom")
	ada.until("all('.picker .grid img').length > 40 && all('.picker .grid img').every((i) => i.naturalWidth)")
	ada.is(fetched+" < $[0] && all('.picker section').at(-1).querySelectorAll('button').length === $[1]", many/2, many)
	ada.write(".picker input", "e1")
	ada.until("all('.picker .grid img').some((i) => i.alt === ':e1:' && i.naturalWidth)")
	ada.lookIfAsked("emoji-picker")

	// After a lone +, the picker completes a reaction.
	ada.keys(kb.Escape)
	ada.write("#text", "+")
	ada.click("Insert an emoji")
	ada.write(".picker input", "e199")
	ada.until("all('.picker .grid img').some((i) => i.alt === ':e199:')")
	ada.keys("\r")
	ada.hasDraft("+:e199: ")
	ada.keys("\r")
	ada.seesEmoji(".reactions", ":e199:")
}

// A page that has left its server gets new pictures from the next one.
func TestCustomEmojiAfterFailover(t *testing.T) {
	tier.Nightly(t, "failover")
	c, ada := startForFailover(t)
	bob := c.named("bob", "Bob Okafor")
	c.kill(1)
	realnettest.Until(t, "the page to leave its server", func() bool {
		return value[bool](ada, "(await importFile('net/servers.js')).chosenServer().address !== location.origin")
	})
	bob.addEmoji("party", 0)
	bob.say("#general", "still here :party:")
	ada.seesEmoji("article", ":party:")
	ada.prefersMotion("reduce")
	ada.until("all('.custom img').some((i) => i.complete && i.naturalWidth && i.currentSrc.endsWith('/preview'))")
}
