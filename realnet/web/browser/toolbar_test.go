//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/internal/tier"
)

// Each button of the toolbar formats the selection. The toolbar works by keyboard, is in every composer, and stays
// open after a reload.
func TestFormattingToolbar(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.click("Formatting toolbar")
	for label, want := range map[string]string{
		"Bold": "*word*", "Italic": "_word_", "Strikethrough": "~word~", "Link": "[word]()", "Numbered list": "1. word",
		"Bulleted list": "- word", "Block quote": "> word", "Code": "`word`", "Code block": "```\nword\n```",
	} {
		ada.write("#text", "word")
		ada.until("all('#text')[0].select(), true")
		ada.clickAmong(".toolbar button", label)
		ada.hasDraft(want)
		ada.hasFocusOn("#text")
	}
	ada.write("#text", "word")
	ada.keys("\t" + kb.ArrowRight + "\r")
	ada.hasDraft("_word_")
	ada.keys("\r")
	ada.act("word", "Reply in thread")
	ada.until("all('.toolbar').length === 2")
	ada.keys("a reply")
	ada.look("toolbar")
	for _, width := range []int64{1920, 1366, 1340, 1310, 1280, 1250, 1220, 1190, 1160, 1100, 1024, 900, 720, 360} {
		ada.do(chromedp.EmulateViewport(width, 650))
		ada.sees("#thread .check .name", "Also send to #general")
		// The label is not cut off. Some fonts overflow their line by a pixel or two.
		ada.is("all('#thread .check .name').every((e) => e.scrollWidth <= e.clientWidth && e.scrollHeight < e.clientHeight + 4)")
		// A composer's buttons wrap together.
		ada.is(`all('.formats').every((first) => all('.send-later').every((last) =>
			last.form !== first.form || Math.abs(last.offsetTop - first.offsetTop) < 8))`)
	}
	ada.do(chromedp.Reload())
	ada.until("all('.toolbar').length === 2")
	ada.click("Formatting toolbar")
	ada.seesNo(".toolbar")
}
