//go:build slow || nightly

package browser

// The page with other scripts, keyboards and time zones.

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"

	"parley/internal/testing/tier"
)

// The key for a style takes the selected word in any script, and a second press undoes it. Keys work on any layout.
func TestKeysInOtherLanguages(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	for selected, want := range map[string]string{
		"会議は[月曜]火曜に": "会議は~月曜~火曜に", "[회의]는": "~회의~는", "ที่[สำคัญ]มาก": "ที่~สำคัญ~มาก", "这是A[P]I文档": "这是~API~文档",
		"API[仕様]v2": "API~仕様~v2", "3日[10時]から": "3日~~10時~~から", "в д[ом]е": "в ~доме~", "hi @a[d]a!": "hi ~@ada~!",
		"好的[谢谢]": "好的~~谢谢~~",
	} {
		plain := strings.NewReplacer("[", "", "]", "").Replace(selected)
		ada.write("#text", plain)
		ada.is("!all('#text')[0].setSelectionRange($[0].indexOf('['), $[0].indexOf(']') - 1)", selected)
		ada.withCtrl("X", "KeyX", true)
		ada.hasDraft(want)
		ada.is("(await import('/chat/text.js')).renderText($[0]).textContent === $[1]", want, plain)
		ada.withCtrl(")", "KeyX", true) // Thai
		ada.hasDraft(plain)
	}
	ada.write("#text", "eins")
	ada.withCtrl("/", "Digit7", true)
	ada.hasDraft("1. eins")
	const isTaken = "!all('#text')[0].dispatchEvent(new KeyboardEvent('keydown', {bubbles: true, cancelable: true, ...$[0]}))"
	type key = map[string]any
	// German zooms out
	ada.is("!"+isTaken, key{"key": "-", "code": "Slash", "ctrlKey": true})
	// Polish types
	ada.is("!"+isTaken, key{"key": "Ć", "code": "KeyC", "ctrlKey": true, "altKey": true, "shiftKey": true})
	ada.is(isTaken, key{"key": "С", "code": "KeyC", "ctrlKey": true, "altKey": true, "shiftKey": true}) // Russian
	for _, help := range []key{{"key": ".", "code": "Slash", "ctrlKey": true}, {"key": "F1", "code": "F1"}} {
		ada.is(isTaken, help)
		ada.sees(".help", "F1")
		ada.click("Close")
	}
}

// Most of a line's letters decide its direction, in a message, a quote and the text field.
func TestMostLettersDecideTheDirection(t *testing.T) {
	tier.Nightly(t, "page")
	ada, bob := withSecret(t, startCluster(t, 1))
	const hebrew = "API החדש לא עובד היום!"
	const directions = "all($[0]).map((e) => getComputedStyle(e)).map((s) => s.unicodeBidi === 'plaintext' || s.direction).join() === $[1]"
	bob.say("#secret", "שלום means peace.\n\nPDF الملف جاهز https://a.example/a/long/address\n123\n> OK בסדר גמור")
	bob.say("#secret", "会議は~月曜~火曜に*必ず*開きます")
	bob.say("#secret", hebrew)
	ada.act(hebrew, "Quote")
	ada.write("#text", hebrew)
	ada.until(directions, ".body > *", "ltr,rtl,rtl,ltr,rtl")
	ada.until(directions, "#context .quote > bdi, #text", "rtl,rtl")
	ada.look("directions")
}

// Times and the headings of days follow the computer into another time zone.
func TestTimesFollowTheZone(t *testing.T) {
	tier.Nightly(t, "page")
	ada, bob := withSecret(t, startCluster(t, 1))
	const shown = "texts('.messages :is(time, h2:not(.new))').join()"
	for _, zone := range []string{"Pacific/Kiritimati", "Pacific/Pago_Pago"} { // never the same day
		devtools(ada, emulation.SetTimezoneOverride, `{"timezoneId":%q}`, zone)
		m := bob.say("#secret", zone)
		ada.sees(".body", zone)
		ada.until("texts('.messages time').includes(new Date($[0]).toLocaleTimeString([], {timeStyle: 'short'}))",
			m.Date)
		ada.sees(".messages h2", "Today")
	}
	before := value[string](ada, shown)
	ada.reloadAnew()
	ada.until(shown+" === $[0]", before)
}
