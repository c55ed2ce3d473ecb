package markup

// Where a mark may begin or end a style. The page has the same in style_edges.js.

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const weekdays = "月火水木金土日曜월화수목금토일"

const maxPhrases = 8 // that endsPhrases reads, so that parsing takes linear time

var (
	restOfFileName = regexp.MustCompile(`^[\pL\pM\pN_-]{1,40}\.[a-zA-Z]`)
	endsInAmount   = regexp.MustCompile(`[\d０-９]\pL{0,2}$`) // a number and its unit
	endsInTime     = regexp.MustCompile(`[\d０-９]\pL?$`)

	// A tilde after a greeting, or after a particle that ends a sentence, sets a tone: 好的~谢谢~明天见.
	endsInParticle = regexp.MustCompile(`(?:[啊呀哦喔哟啦呢吧嘛哈嗯ねよ요네]|好的|[你您]好|谢谢|謝謝|니다)$`)
)

// opens says whether a mark between two texts stands before a word. Those in 2*3, a/*/b, count(*), *.log
// and "*" do not.
func opens(before, mark, after string) bool {
	outside, inside := neighbours(before, after)
	quoted := outside == inside && (outside == '"' || outside == '\'')
	if quoted || strings.ContainsRune("\t\n )]},;./", inside) {
		return false
	}
	return isEdge(outside, "([{>") || (isUnspacedEdge(mark, outside, inside) && !meansItself(before, mark, after))
}

func closes(before, mark, after string) bool {
	inside, outside := neighbours(before, after)
	return inside != ' ' && inside != '\t' && (isEdge(outside, ")]}.,;:!?-") || isUnspacedEdge(mark, outside, inside))
}

// neighbours gives the characters on both sides of a mark. The end of the text counts as a newline.
func neighbours(before, after string) (left, right rune) {
	left, _ = utf8.DecodeLastRuneInString(before)
	if after == "" {
		return left, '\n'
	}
	right, _ = utf8.DecodeRuneInString(after)
	return left, right
}

// isEdge says whether r may stand outside of a styled word.
func isEdge(r rune, also string) bool {
	if r >= utf8.RuneSelf {
		return !isWordCharacter(r)
	}
	return isOneOf(byte(r), "\t\n \"'*_~") || isOneOf(byte(r), also)
}

// isUnspacedEdge is for writing without spaces, where a word may end at any character. user_名前_id is one word.
func isUnspacedEdge(mark string, outside, inside rune) bool {
	return unspacedScript.MatchString(string(outside)) || (mark != "_" && unspacedScript.MatchString(string(inside)))
}

// meansItself finds the usual other meanings of a mark within such writing: a long vowel (はい~。), a file's name
// (資料_最終_版.pdf), a product (3個*2箱) and a range (9時~午後5時, 月~金).
func meansItself(before, mark, after string) bool {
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
	return betweenDays || endsInTime.MatchString(tail) || endsInParticle.MatchString(tail) || endsPhrases(after)
}

// endsPhrases says whether the tildes that follow one in its line set a friendly tone: 好的~谢谢~再见~. Then no word
// follows the last of them, whereas the sentence goes on behind a correction: 会議は~月曜~火曜に.
func endsPhrases(after string) bool {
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
