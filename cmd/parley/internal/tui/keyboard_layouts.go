package tui

import (
	"slices"
	"unicode"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
)

// This file makes shortcuts work in non-Latin keyboard layouts. A terminal that uses the kitty or xterm keyboard
// protocol reports Ctrl+й for the key that is Ctrl+Q on a Latin keyboard. Some terminals also report the Latin key. For
// the others, and for keys without Ctrl, a table maps each layout's letters to Latin key positions.

const latinKeys = "qwertyuiopasdfghjklzxcvbnm"

// keyboardLayouts lists, for each layout, the letters at the positions of latinKeys.
var keyboardLayouts = []string{
	"йцукенгшщзфывапролдячсмить", // Russian
	"йцукенгшўзфівапролдячсмить", // Ukrainian and Belarusian
	"-ςερτυθιοπασδφγηξκλζχψωβνμ", // Greek
	"--קראטוןםפשדגכעיחלךזסבהנמצ", // Hebrew
	"ضصثقفغعهخحشسيبلاتنمئءؤر-ىة", // Arabic
	"ضصثقفغعهخحشسیبلاتنمظطزرذدپ", // Persian
	"ქწერტყუიოპასდფგჰჯკლზხცვბნმ", // Georgian
	"ๆไำพะัีรนยฟหกดเ้่าสผปแอิืท", // Thai
	"ㅂㅈㄷㄱㅅㅛㅕㅑㅐㅔㅁㄴㅇㄹㅎㅗㅓㅏㅣㅋㅌㅊㅍㅠㅜㅡ", // Korean
}

// punctuationOnLetterKeys maps the ASCII punctuation that Greek and Hebrew layouts put on letter keys to the Latin
// letters.
var punctuationOnLetterKeys = map[rune]rune{';': 'q', '/': 'q', '\'': 'w'}

// latinKey returns the Latin key at the position of the pressed key. It returns 0 if that is unknown or if the key must
// be identified by its own label: Dvorak's Ctrl+' is not Ctrl+Q.
func latinKey(k tea.Key) rune {
	switch {
	case k.Code <= unicode.MaxASCII && punctuationOnLetterKeys[k.Code] != k.BaseCode:
		return 0
	case k.Code <= unicode.MaxASCII, k.BaseCode != 0:
		return k.BaseCode
	}
	for _, layout := range keyboardLayouts {
		if i := slices.Index([]rune(layout), unicode.ToLower(k.Code)); i >= 0 {
			return rune(latinKeys[i])
		}
	}
	return 0
}

// keyNames returns the names under which a key press can match a binding. Its own label comes first, so that Dvorak's
// Ctrl+K is on its K key. In a yes/no dialog, a letter without Ctrl matches only as itself, because the Russian word
// for "no" starts with the letter at the position of Y.
func keyNames(k tea.Key, isQuestion bool) []string {
	names := []string{k.Text}
	if k.Text == "" || k.Text == " " {
		names[0] = tea.Key{Code: unicode.ToLower(k.Code), Mod: k.Mod}.Keystroke()
	}
	isSign := unicode.IsPrint(k.Code) && !unicode.IsLetter(k.Code)
	if k.Text == "" && isSign && k.Mod.Contains(tea.ModShift) { // Ctrl+^ arrives as Ctrl+Shift+6
		sign := tea.Key{Code: k.Code, Mod: k.Mod &^ tea.ModShift}
		if k.ShiftedCode != 0 {
			sign.Code = k.ShiftedCode
		}
		names = append(names, sign.Keystroke())
	}
	goesByPlace := !isQuestion || k.Mod.Contains(tea.ModCtrl)
	if latin := latinKey(k); latin != 0 && goesByPlace {
		names = append(names, tea.Key{Code: latin, Mod: k.Mod}.Keystroke())
	}
	return names
}

// isInUnknownLayout reports whether k is Ctrl with a non-Latin letter whose key position is unknown.
func isInUnknownLayout(k tea.Key) bool {
	isForeign := unicode.In(k.Code, unicode.L, unicode.M) && !unicode.Is(unicode.Latin, k.Code)
	return k.Mod.Contains(tea.ModCtrl) && isForeign && latinKey(k) == 0
}

// usePlainKeys disables both keyboard protocols. The terminal, which knows the layout, then sends traditional control
// characters.
func (m *model) usePlainKeys() {
	m.cmds = append(m.cmds, tea.Raw(ansi.KittyKeyboard(0, 1)+ansi.ResetModifyOtherKeys))
	m.flash("Press the key again. " + m.keys.keyName("new-line") + " inserts a new line, and Shift+Enter may send.")
}
