package markup

// Servers recognise only account names in mentions, but users type the names that they see: @João, @田中さん, ＠aiko. A
// client therefore resolves typed names to accounts before it sends a message. The web app implements the same rules in
// typed_names.js.

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/text/accountname"
)

// Person is an entry in a Directory.
type Person struct {
	Name, DisplayName string
	UserGroup         bool // the entry is a user group, and its Name is in lower case
}

// TypedName is a piece of text that looks like a mention.
type TypedName struct {
	Start   int    // byte offset in the text
	Typed   string // the text as typed, including its @ or ＠
	Account string // the account name to send in its place, or empty if that is uncertain
	// Candidates lists the users that the name may refer to. If Account is set, Candidates is empty for @here and for a name that
	// no one has.
	Candidates []Person
}

// Directory looks up users by account name or display name.
type Directory struct {
	accounts   map[string]Person
	byFullName map[string][]Person // by account name or normalised display name
	byAnyName  map[string][]Person // like byFullName, and also by each word of the display name

	userGroups []string // names of the user groups, in lower case
}

var (
	nameSeparators = regexp.MustCompile(`[ ,()・·]+`)
	beginsWord     = regexp.MustCompile(`^\pL(?:[._-]*[\pL\pM\pN]){0,31}`)
	// likeSentence matches a typed name that could also be a mention followed by prose. This matters because any user
	// can choose the display name "bob please".
	likeSentence = regexp.MustCompile(` \p{Ll}[^ ]*$|[,:!?]`)
	honorific    = regexp.MustCompile(`^(?:さん|さま|くん|ちゃん|様|先生|님|씨)`)
)

// maxTypedNameLen is the maximum length of a typed name, in characters.
const maxTypedNameLen = 160

// NewDirectory indexes people.
func NewDirectory(people []Person) Directory {
	d := Directory{accounts: map[string]Person{}, byFullName: map[string][]Person{}, byAnyName: map[string][]Person{}}
	for _, p := range people {
		add := func(index map[string][]Person, keys []string) {
			for i, key := range keys {
				if key != "" && !slices.Contains(keys[:i], key) {
					index[key] = append(index[key], p)
				}
			}
		}
		account := strings.ToLower(p.Name)
		shown := accountname.Fold(p.DisplayName)
		whole := []string{account, shown, strings.ReplaceAll(shown, " ", "")}
		d.accounts[account] = p
		add(d.byFullName, whole)
		add(d.byAnyName, append(whole, slices.DeleteFunc(nameSeparators.Split(shown, -1), hasNoLetter)...))
	}
	return d
}

// WithUserGroups returns a directory that also contains the given user groups, whose names must be in lower case. Only
// the exact name that servers recognise refers to a user group, so a display name never resolves to one. @Dev is
// ambiguous if there is both a group dev and a user called Dev.
func (d Directory) WithUserGroups(names []string) Directory {
	d.userGroups = names
	return d
}

// lookUp returns the account or user group that servers resolve a name to.
func (d Directory) lookUp(name string) (_ Person, exists bool) {
	name = strings.ToLower(name)
	if slices.Contains(d.userGroups, name) {
		return Person{Name: name, DisplayName: "user group", UserGroup: true}, true
	}
	p, exists := d.accounts[name]
	return p, exists
}

// UserGroup returns the user group that the name mentions if it is sent as typed, or "". Such a group is always the
// last element of Candidates.
func (n TypedName) UserGroup() string {
	if len(n.Candidates) == 0 || !n.Candidates[len(n.Candidates)-1].UserGroup || n.Typed[0] != '@' {
		return ""
	}
	return n.Candidates[len(n.Candidates)-1].Name
}

func hasNoLetter(s string) bool { return !strings.ContainsFunc(s, unicode.IsLetter) }

// Lookup returns the users who have name as their account name, their display name, or a word of their display name.
func (d Directory) Lookup(name string) []Person { return d.byAnyName[accountname.Fold(name)] }

// WithAccountNames replaces each unambiguous typed name in text with its account name. earlier is as for TypedNames.
func (d Directory) WithAccountNames(text, earlier string) string {
	for _, n := range slices.Backward(d.TypedNames(text, earlier)) {
		text = n.Replace(text)
	}
	return text
}

// Replace replaces the typed name in text with Account, if that is set. This invalidates the Start of later names.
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

// TypedNames returns everything that looks like a mention, outside code and links. earlier is the text before an edit.
// A ＠ name that earlier already contains was not typed in this edit, so it is skipped.
func (d Directory) TypedNames(text, earlier string) (list []TypedName) {
	ats := parse(strings.ReplaceAll(text, "＠", "@")).mentionStarts
	shift := -len("\n") // converts offsets in the parser's text to offsets in text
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

// nameIn resolves the name at the start of rest, which is the text after an @.
func (d Directory) nameIn(rest string) TypedName {
	word := d.accountNameIn(rest)
	typed := d.longestName(rest)
	account, exists := d.lookUp(word)
	mayMeanPerson := account.UserGroup && typed == word && word != account.Name
	switch {
	case chat.MentionScopeOf("@"+word) != chat.ScopeNamed, typed == "" && !hasNoLetter(word) && !exists:
		return TypedName{Typed: word, Account: word}
	case exists && len(typed) <= len(word) && !mayMeanPerson:
		return TypedName{Typed: word, Account: word, Candidates: []Person{account}}
	case typed == "":
		return TypedName{Typed: beginsWord.FindString(rest)}
	}
	n := TypedName{Typed: typed, Candidates: d.Lookup(typed)}
	staysUserGroup := account.UserGroup && (typed == word || len(n.Candidates) > 1) // so the author must be told about it
	isRival := word == account.Name || likeSentence.MatchString(typed) || staysUserGroup
	if exists && !slices.Contains(n.Candidates, account) && isRival {
		n.Candidates = append(slices.Clip(n.Candidates), account)
	}
	// @Test may be source code, even if a user is called Test User.
	mayBeCode := typed == word && d.byFullName[accountname.Fold(typed)] == nil
	if len(n.Candidates) == 1 && !mayBeCode && endsName(typed, rest[len(typed):]) {
		n.Account = n.Candidates[0].Name
	}
	return n
}

// accountNameIn returns the name that a server would parse at the start of rest, or "".
func (d Directory) accountNameIn(rest string) string {
	word := nameCharacters(rest)
	if word == "" || !isAlphanumeric(word[0]) || chat.ContinuesWord(rest[len(word):]) {
		return ""
	}
	if _, exists := d.lookUp(word); exists {
		return word
	}
	return strings.TrimRight(word, "._-")
}

// longestName returns the longest prefix of rest that is a name of some user. In a script without spaces, a name may
// end at any character.
func (d Directory) longestName(rest string) (longest string) {
	end := 0
	for range maxTypedNameLen {
		r, size := utf8.DecodeRuneInString(rest[end:])
		if size == 0 || strings.ContainsRune("@＠\n", r) {
			break
		}
		end += size
		if (scriptOf(r) > otherScript || endsName(rest[:end], rest[end:])) && d.Lookup(rest[:end]) != nil {
			longest = rest[:end]
		}
	}
	return longest
}

// endsName reports whether name ends at a word boundary, rather than in the middle of a word in a single script.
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

// Results of scriptOf. Higher values identify the entries of unspacedScripts.
const (
	latinScript = iota
	otherScript
)

// unspacedScripts lists Hiragana, Katakana, Han, Hangul, and the scripts from Thai to Khmer. Each entry is a list of
// ranges, given as pairs of first and last code points.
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
