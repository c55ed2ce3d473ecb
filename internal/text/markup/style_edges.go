package markup

// This file decides where a delimiter (a mark) may open or close a style. The web app implements the same rules in
// style_edges.js.

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const weekdays = "月火水木金土日曜월화수목금토일"

// maxPhrases limits how many phrases tildesEndPhrases reads, so that parsing takes linear time.
const maxPhrases = 8

var (
	restOfFileName = regexp.MustCompile(`^[\pL\pM\pN_-]{1,40}\.[a-zA-Z]`)
	endsInAmount   = regexp.MustCompile(`[\d０-９]\pL{0,2}$`) // a number and its unit
	endsInTime     = regexp.MustCompile(`[\d０-９]\pL?$`)

	// endsInParticle matches a greeting or sentence-final particle, after which a tilde conveys tone: 好的~谢谢~明天见.
	endsInParticle = regexp.MustCompile(`(?:[啊呀哦喔哟啦呢吧嘛哈嗯ねよ요네]|好的|[你您]好|谢谢|謝謝|니다)$`)
)

// canOpenStyle reports whether a mark between two texts is at the start of a word. The marks in 2*3, a/*/b, count(*),
// *.log and "*" are not.
func canOpenStyle(before, mark, after string) bool {
	outside, inside := neighbours(before, after)
	quoted := outside == inside && (outside == '"' || outside == '\'')
	if quoted || strings.ContainsRune("\t\n )]},;./", inside) {
		return false
	}
	return isEdge(outside, "([{>") || (isUnspacedEdge(mark, outside, inside) && !isLiteralMark(before, mark, after))
}

func canCloseStyle(before, mark, after string) bool {
	inside, outside := neighbours(before, after)
	return inside != ' ' && inside != '\t' && (isEdge(outside, ")]}.,;:!?-") || isUnspacedEdge(mark, outside, inside))
}

// neighbours returns the characters on both sides of a mark. The end of the text counts as a newline.
func neighbours(before, after string) (left, right rune) {
	left, _ = utf8.DecodeLastRuneInString(before)
	if after == "" {
		return left, '\n'
	}
	right, _ = utf8.DecodeRuneInString(after)
	return left, right
}

// isEdge reports whether r may appear directly outside a styled word.
func isEdge(r rune, also string) bool {
	if r >= utf8.RuneSelf {
		return !isWordCharacter(r)
	}
	return isOneOf(byte(r), "\t\n \"'*_~") || isOneOf(byte(r), also)
}

// isUnspacedEdge reports whether a mark is at a word boundary in a script without spaces, where a word may end at any
// character. As an exception, user_名前_id is one word.
func isUnspacedEdge(mark string, outside, inside rune) bool {
	return unspacedScript.MatchString(string(outside)) || (mark != "_" && unspacedScript.MatchString(string(inside)))
}

// isLiteralMark reports whether a mark has one of its common literal meanings in a script without spaces: a long vowel
// (はい~。), part of a file name (資料_最終_版.pdf), multiplication (3個*2箱) or a range (9時~午後5時, 月~金).
func isLiteralMark(before, mark, after string) bool {
	left, right := neighbours(before, after)
	tail := before[max(len(before)-3*utf8.UTFMax, 0):]
	switch {
	case strings.ContainsRune("!?、。，！？：；）」』\u3000", right):
		return true
	case mark == "_":
		return restOfFileName.MatchString(after[:min(len(after), 42*utf8.UTFMax)])
	case len(mark) == 1 && endsInAmount.MatchString(tail) && endsInAmount.MatchString(string(right)):
		return true
	case mark != "~":
		return false
	}
	betweenDays := strings.ContainsRune(weekdays, left) && strings.ContainsRune(weekdays, right)
	return betweenDays || endsInTime.MatchString(tail) || endsInParticle.MatchString(tail) || tildesEndPhrases(after)
}

// tildesEndPhrases reports whether the later tildes in a line convey a friendly tone, as in 好的~谢谢~再见~. In that case no
// word follows the last tilde, whereas a sentence continues after a struck-through correction: 会議は~月曜~火曜に.
func tildesEndPhrases(after string) bool {
	rest := strings.TrimLeftFunc(after, func(r rune) bool { return r != '~' && r != '\n' })
	for range maxPhrases {
		phrase, found := strings.CutPrefix(rest, "~")
		if !found {
			return false
		}
		rest = strings.TrimLeftFunc(phrase, isWordCharacter)
		if len(rest) == len(phrase) {
			return rest == "" || !isOneOf(rest[0], "~*_")
		}
	}
	return false
}
