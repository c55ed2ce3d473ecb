//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/htmlindex"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// What is open, scrolled, selected, focused or playing in a row stays so, whatever else changes in it.
func TestRowKeepsItsState(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 1)
	bob := c.named("bob", "Bob Okafor")
	general := chat.Where{Name: "#general"}
	table := "the log\n\n" + strings.Repeat("| column ", 40) + "|\n" + strings.Repeat("|--", 40) + "|"
	m, _ := ada.share(table, sample{"build.log", `'step\n'.repeat(900)`}, sample{"hum.wav", "hum(9)"})
	ada.click("Show build.log")
	ada.until("all('.file-text section')[0].scrollTop = 3000, all('.table')[0].scrollLeft = 200")
	ada.until("Object.assign(all('audio')[0], {muted: true, loop: true}), all('article').at(-1).focus(), true")
	ada.tabTo("More actions")
	ada.until("await all('audio')[0].play(), getSelection().selectAllChildren(all('.body p')[0]), true")
	const filesStay = "all('.file-text section')[0].scrollTop === 3000 && !all('audio')[0].paused &&" +
		" document.activeElement.title === 'More actions'"
	for _, change := range []struct {
		command   chat.Command
		css, text string
	}{
		{chat.React{In: general, Seq: m.Seq, Emoji: "👀"}, ".reactions", "👀"},
		{chat.Pin{In: general, Seq: m.Seq}, ".pinned", "Bob"},
		{chat.Send{To: "#general", ReplyTo: m.Seq, Placement: chat.InThread, Body: "seen"}, ".replies", "1 reply"},
	} {
		bob.do(change.command)
		ada.sees(change.css, change.text)
		ada.is(filesStay + " && all('.table')[0].scrollLeft === 200 && `${getSelection()}`.trim() === 'the log'")
	}
	ada.client.do(chat.Edit{In: general, Seq: m.Seq, Body: chat.WithFiles("another text", "build.log", "hum.wav")})
	ada.shows("another text")
	ada.is(filesStay)
}

// encoded is the expression for a text's bytes in an encoding.
func encoded(t *testing.T, name, text string) string {
	encoding, err := htmlindex.Get(name)
	check(t, err)
	bytes, err := encoding.NewEncoder().Bytes([]byte(text))
	check(t, err)
	return "new Uint8Array(" + strings.ReplaceAll(fmt.Sprint(bytes), " ", ",") + ")"
}

// A CSV in a code page is shown as UTF-8 until the reader chooses its encoding.
func TestTextFileInACodePage(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	ada.share("", sample{"sales.csv", encoded(t, "shift_jis", "請求書,1200\r\n")})
	ada.click("Show sales.csv")
	ada.sees(".file-text", "This file is not UTF-8")
	ada.look("text-file-encoding")
	ada.until("Object.assign(all('.file-text select')[0], {value: 'shift_jis'}).dispatchEvent(new Event('change'))")
	ada.sees(".file-text pre", "請求書,1200\n")
}

// A byte order mark, CRLF and UTF-16 don't change a preview. UTF-16 without the mark is named as the cause.
func TestTextFileEncodings(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	const text = "Tür 🎉\r\n1200\r\n"
	const same = "all('.file-text pre')[0]?.textContent === 'Tür 🎉\\n1200\\n' && !all('.file-text select').length"
	for i, c := range []struct{ encoding, mark, want string }{
		{"utf-8", "", same},
		{"utf-8", "\ufeff", same},
		{"utf-16le", "\ufeff", same},
		{"utf-16be", "\ufeff", same},
		{"utf-16le", "", "all('.file-text')[0]?.textContent.includes('UTF-16 without a byte order mark')"},
	} {
		name := fmt.Sprintf("%d.txt", i)
		ada.share("", sample{name, encoded(t, c.encoding, c.mark+text)})
		ada.click("Show " + name)
		ada.until(c.want)
		ada.click("Show " + name)
		ada.until("!all('.file-text').length")
	}
}

// A log shows its colours, and none of its escape sequences.
func TestLogHasItsColours(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	ada.share("", sample{"build.log", `'\x1b]0;title\x07\x1b[2K\x1b[32mPASS\x1b[0m a \x1b[1;91mFAIL\x1b(B\x1b[m b\n' +
		'\x1b[38;5;220mwarn\x1b[39m \x1b[48;2;1;31;1;38:2::0:90:255mblue\x1b[35m pink\x1b[36m cyan\x1b[30;42m black\x1b[0m ' +
		'\x1b]8;;https://a.example\x1b\\<link>\x1b]8;;\x1b\\\x1b[3'`})
	ada.click("Show build.log")
	ada.hasTexts(".file-text pre", "PASS a FAIL b\nwarn blue pink cyan black <link>")
	ada.is("all('.file-text pre *').map((e) => e.localName + '.' + e.className).join(' ') === $[0]",
		"span.hue2 b.hue1 span.hue3 span.hue4 span.hue5 span.hue6")
	ada.look("text-file-colours")
}

// The day is Today until midnight, and then Yesterday. It covers no message.
func TestTodayBecomesYesterday(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	bob.reply("#general", bob.fill("#general", 40), "a reply")
	const days = "#talk :is(h2.line, .day-in-sight) time"
	ada.sees(".replies", "1 reply")
	ada.hasTexts(days, "Today,Today")
	ada.is("all('.day-in-sight')[0].getBoundingClientRect().bottom <= all('.scroller')[0].getBoundingClientRect().top")
	ada.until("((now) => Date.now = () => now() + 86400000)(Date.now), dispatchEvent(new Event('focus'))")
	ada.hasTexts(days, "Yesterday,Yesterday")
	ada.sees(".replies", "Last reply yesterday")
	ada.look("yesterday")
}

// A message that continues its author's group hides only its own time, not the time of its last reply.
func TestGroupedMessageShowsTimeOfLastReply(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	bob.reply("#general", bob.fill("#general", 2), "a reply")
	ada.sees(".follows .replies", "1 reply")
	ada.is("getComputedStyle(all('.follows .replies time')[0]).opacity === '1'")
	ada.is("getComputedStyle(all('.follows header time')[0]).opacity === '0'")
}

// A long name of a room loses its end. It keeps its last part if another one begins alike.
func TestLongRoomNames(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	const incidents = "#incidents-payments-gateway"
	for _, name := range []string{
		"#customer-northwind-traders-migration", incidents + "-staging", incidents + "-production",
	} {
		bob.createRoom(name, "ada")
	}
	ada.sees("#rooms", "migration")
	ada.hasTexts(".halves > :last-child", "-production,-staging")
	ada.until("document.getElementById('open-menu').click(), true")
	ada.look("long-names")
}

// Sizes and times in the settings have units that people know, and the page takes them back as it writes them.
func TestSettingsHaveUnits(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	ada.click("Administration")
	ada.clickAmong(".tabs a", "Settings")
	for _, s := range []struct{ name, title, shown, typed, stored string }{
		{"daily-bytes", "Text per day", "64 MiB", "1.5 mb", "1572864"},
		{"max-file", "Maximum file size", "100 MiB", "2 GiB", "2GiB"},
		{"unconfirmed-max", "SSO outage grace period", "3 days", "12 hours", "12h"},
		{"push-delay", "Notification delay", "10 seconds", "1 minute", "1m"},
	} {
		ada.write("[name=find]", s.title)
		ada.hasTexts("#setting-"+s.name+" .value", s.shown)
		ada.click(s.title)
		ada.hasValue("value", s.shown)
		ada.submit("value", s.typed)
		ada.sees("#toast", s.title)
		if out := c.operate("set"); !strings.Contains(strings.Join(strings.Fields(out), " "), s.name+" "+s.stored+" ") {
			t.Errorf("%s is not %s in:\n%s", s.name, s.stored, out)
		}
	}
	ada.look("settings-units")
}
