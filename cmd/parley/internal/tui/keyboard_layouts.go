package tui

import (
	"slices"
	"unicode"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
)

// A terminal with the keyboard protocol of kitty or xterm reports Ctrl+й where a Latin keyboard has Ctrl+Q. Some add
// the Latin key. For the others, and for keys without Ctrl, a table says where the letters of a script are.

const latinKeys = "qwertyuiopasdfghjklzxcvbnm"

// keyboardLayouts have the letters that stand in the places of latinKeys.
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

// signsAtLetters has the ASCII signs that Greek and Hebrew put in the places of Latin letters.
var signsAtLetters = map[rune]rune{';': 'q', '/': 'q', '\'': 'w'}

// latinKey gives the key of a Latin keyboard in the place of the one that was pressed. It is 0 if that is not known,
// and if the key counts by its own label: Dvorak's Ctrl+' is not Ctrl+Q.
func latinKey(k tea.Key) rune {
	switch {
	case k.Code <= unicode.MaxASCII && signsAtLetters[k.Code] != k.BaseCode:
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

// keyNames lists what a key may be meant as. Its own label comes first, so Dvorak's Ctrl+K is where its K is.
// In a question a letter without Ctrl counts only as itself: the Russian word for no begins with the
// letter in the place of Y.
func keyNames(k tea.Key, isQuestion bool) []string {
	names := []string{k.Text}
	if k.Text == "" || k.Text == " " {
		names[0] = tea.Key{Code: unicode.ToLower(k.Code), Mod: k.Mod}.Keystroke()
	}
	isSign := unicode.IsPrint(k.Code) && !unicode.IsLetter(k.Code)
	if k.Text == "" && isSign && k.Mod.Contains(tea.ModShift) { // Ctrl+^ comes as Ctrl+Shift+6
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

// isInUnknownLayout reports whether Ctrl came with a letter whose place is not known.
func isInUnknownLayout(k tea.Key) bool {
	isForeign := unicode.In(k.Code, unicode.L, unicode.M) && !unicode.Is(unicode.Latin, k.Code)
	return k.Mod.Contains(tea.ModCtrl) && isForeign && latinKey(k) == 0
}

// usePlainKeys turns both keyboard protocols off. The terminal knows the layout, and then sends Ctrl+K as
// it always has.
func (m *model) usePlainKeys() {
	m.cmds = append(m.cmds, tea.Raw(ansi.KittyKeyboard(0, 1)+ansi.ResetModifyOtherKeys))
	m.brief("Press the key again. " + m.keys.spelled("new-line") + " inserts a new line, and Shift+Enter may send.")
}
