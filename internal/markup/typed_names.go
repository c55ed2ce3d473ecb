package markup

// Servers know only the names of accounts, and people type the names that they see: @João, @田中さん, ＠aiko. So a
// client finds out whom they mean before it sends a text. The page has the same in typed_names.js.

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/accountname"
)

// Person is an entry of the directory.
type Person struct {
	Name, DisplayName string
	UserGroup         bool // it stands for one, and its Name is in lower case
}

// TypedName is what looks like a mention.
type TypedName struct {
	Start   int      // in bytes
	Typed   string   // with its @ or ＠
	Account string   // what to send behind an @ in its place; empty if that is not certain
	Fits    []Person // whom it may mean. With an Account, it is empty for @here and for a name that nobody has
}

// Directory finds people by what they are called.
type Directory struct {
	accounts map[string]Person
	whole    map[string][]Person // by the account's name or the display name, made plain
	called   map[string][]Person // also by a word of the display name

	userGroups []string // their names, in lower case
}

var (
	betweenNames = regexp.MustCompile(`[ ,()・·]+`)
	beginsWord   = regexp.MustCompile(`^\pL(?:[._-]*[\pL\pM\pN]){0,31}`)
	// Anybody can take the display name "bob please".
	likeSentence = regexp.MustCompile(` \p{Ll}[^ ]*$|[,:!?]`)
	honorific    = regexp.MustCompile(`^(?:さん|さま|くん|ちゃん|様|先生|님|씨)`)
)

// maxTyped bounds the characters of a typed name.
const maxTyped = 160

// NewDirectory indexes people.
func NewDirectory(people []Person) Directory {
	d := Directory{accounts: map[string]Person{}, whole: map[string][]Person{}, called: map[string][]Person{}}
	for _, p := range people {
		add := func(index map[string][]Person, keys []string) {
			for i, key := range keys {
				if key != "" && !slices.Contains(keys[:i], key) {
					index[key] = append(index[key], p)
				}
			}
		}
		account := strings.ToLower(p.Name)
		shown := accountname.Plain(p.DisplayName)
		whole := []string{account, shown, strings.ReplaceAll(shown, " ", "")}
		d.accounts[account] = p
		add(d.whole, whole)
		add(d.called, append(whole, slices.DeleteFunc(betweenNames.Split(shown, -1), hasNoLetter)...))
	}
	return d
}

// WithUserGroups also knows these names, which are in lower case. A user group is meant only by the name that servers
// read: no display name turns into one. And @Dev is not certain to be the group dev if somebody is called Dev.
func (d Directory) WithUserGroups(names []string) Directory {
	d.userGroups = names
	return d
}

// named finds whom servers take a name for.
func (d Directory) named(name string) (_ Person, exists bool) {
	name = strings.ToLower(name)
	if slices.Contains(d.userGroups, name) {
		return Person{Name: name, DisplayName: "user group", UserGroup: true}, true
	}
	p, exists := d.accounts[name]
	return p, exists
}

// UserGroup is the one that the name mentions if it is sent as typed, or "". It is the last of Fits.
func (n TypedName) UserGroup() string {
	if len(n.Fits) == 0 || !n.Fits[len(n.Fits)-1].UserGroup || n.Typed[0] != '@' {
		return ""
	}
	return n.Fits[len(n.Fits)-1].Name
}

func hasNoLetter(s string) bool { return !strings.ContainsFunc(s, unicode.IsLetter) }

// Called lists those who have a name, as that of their account, as their display name, or as a word of that.
func (d Directory) Called(name string) []Person { return d.called[accountname.Plain(name)] }

// WithAccountNames replaces the names that are certain. earlier is as for TypedNames.
func (d Directory) WithAccountNames(text, earlier string) string {
	for _, n := range slices.Backward(d.TypedNames(text, earlier)) {
		text = n.Replace(text)
	}
	return text
}

// Replace puts the Account, if there is one, in the place of the typed name. That moves the names behind it.
func (n TypedName) Replace(text string) string {
	if n.Account == "" || n.Typed == "@"+n.Account {
		return text
	}
	after := text[n.Start+len(n.Typed):]
	if chat.ContinuesWord(strings.TrimLeft(after, "._-")) || strings.IndexAny(after, "@＠") == 0 {
		after = " " + after
	}
	return text[:n.Start] + "@" + n.Account + after
}

// TypedNames lists what looks like a mention, outside of code and links. earlier is the text before an edit: a ＠ that
// it has was not typed now, and stays.
func (d Directory) TypedNames(text, earlier string) (list []TypedName) {
	ats := parse(strings.ReplaceAll(text, "＠", "@")).ats
	shift := -len("\n") // from the parser's text to this one
	for start, sign := range text {
		_, mayBeName := slices.BinarySearch(ats, start-shift)
		if sign == '＠' {
			shift += len("＠") - len("@")
		}
		if !mayBeName {
			continue
		}
		n := d.nameIn(text[start+utf8.RuneLen(sign):])
		isStored := sign == '＠' && strings.Contains(earlier, "＠"+n.Typed)
		if n.Typed != "" && !isStored {
			n.Start = start
			n.Typed = string(sign) + n.Typed
			list = append(list, n)
		}
	}
	return list
}

// nameIn reads what follows an @.
func (d Directory) nameIn(rest string) TypedName {
	word := d.accountNameIn(rest)
	typed := d.longestName(rest)
	account, exists := d.named(word)
	mayMeanPerson := account.UserGroup && typed == word && word != account.Name
	switch {
	case chat.ReachOf("@"+word) != chat.ReachesNamed, typed == "" && !hasNoLetter(word) && !exists:
		return TypedName{Typed: word, Account: word}
	case exists && len(typed) <= len(word) && !mayMeanPerson:
		return TypedName{Typed: word, Account: word, Fits: []Person{account}}
	case typed == "":
		return TypedName{Typed: beginsWord.FindString(rest)}
	}
	n := TypedName{Typed: typed, Fits: d.Called(typed)}
	staysUserGroup := account.UserGroup && (typed == word || len(n.Fits) > 1) // so the writer must hear of it
	isRival := word == account.Name || likeSentence.MatchString(typed) || staysUserGroup
	if exists && !slices.Contains(n.Fits, account) && isRival {
		n.Fits = append(slices.Clip(n.Fits), account)
	}
	// @Test may be code, though somebody is called Test User.
	mayBeCode := typed == word && d.whole[accountname.Plain(typed)] == nil
	if len(n.Fits) == 1 && !mayBeCode && endsName(typed, rest[len(typed):]) {
		n.Account = n.Fits[0].Name
	}
	return n
}

// accountNameIn gives the name that a server reads at the beginning of a text, or "".
func (d Directory) accountNameIn(rest string) string {
	word := nameCharacters(rest)
	if word == "" || !isAlphanumeric(word[0]) || chat.ContinuesWord(rest[len(word):]) {
		return ""
	}
	if _, exists := d.named(word); exists {
		return word
	}
	return strings.TrimRight(word, "._-")
}

// longestName gives the longest beginning of a text by which somebody is called. In a script without spaces, a name may
// end anywhere.
func (d Directory) longestName(rest string) (longest string) {
	end := 0
	for range maxTyped {
		r, size := utf8.DecodeRuneInString(rest[end:])
		if size == 0 || strings.ContainsRune("@＠\n", r) {
			break
		}
		end += size
		if (scriptOf(r) > otherScript || endsName(rest[:end], rest[end:])) && d.Called(rest[:end]) != nil {
			longest = rest[:end]
		}
	}
	return longest
}

// endsName is false inside a word of one script.
func endsName(name, after string) bool {
	last, _ := utf8.DecodeLastRuneInString(strings.TrimRightFunc(name, unicode.IsMark))
	next, _ := utf8.DecodeRuneInString(strings.TrimLeft(after, "._-"))
	switch {
	case !isWordCharacter(next), honorific.MatchString(after):
		return true
	case unicode.IsMark(next):
		return false
	case unicode.IsNumber(next):
		return scriptOf(last) > otherScript
	}
	return scriptOf(last) != scriptOf(next)
}

// Higher numbers than these are the scripts of unspacedScripts.
const (
	latinScript = iota
	otherScript
)

// unspacedScripts has Hiragana, Katakana, Han, Hangul, and those from Thai to Khmer. It lists ranges as pairs.
var unspacedScripts = [][]rune{
	{0x3040, 0x309f}, {0x30a0, 0x30ff, 0xff66, 0xff9f},
	{0x3005, 0x3007, 0x3400, 0x9fff, 0xf900, 0xfaff, 0x20000, 0x3ffff},
	{0x1100, 0x11ff, 0xac00, 0xd7ff}, {0xe00, 0x109f, 0x1780, 0x17ff},
}

func scriptOf(r rune) int {
	if chat.ContinuesWord(string(r)) {
		return latinScript
	}
	for i, ranges := range unspacedScripts {
		for pair := range slices.Chunk(ranges, 2) {
			if pair[0] <= r && r <= pair[1] {
				return otherScript + 1 + i
			}
		}
	}
	return otherScript
}
