// Package emoji looks up emoji by shortcode, such as tada in :tada:. The terminal client uses it directly, and the
// server sends its table to the web app.
//
// The names come from github.com/kyokomi/emoji, which combines Slack's, GitHub's and Unicode's. State machines must not
// use them, because the set grows with each Unicode version.
package emoji

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	source "github.com/kyokomi/emoji/v2"
)

const (
	variationSelector = "\ufe0f"     // requests emoji presentation of a character that also has a text form
	lightestSkinTone  = '\U0001f3fb' // the first of the five skin tones, which Slack numbers 2 to 6

	// extraToneBases are emoji that accept a skin tone, although the emoji module has no names for their variants.
	extraToneBases = "👫👬👭💏💑🤌🤏🤝🥷🦵🦶🦸🦹🦻🧍🧎🧏🫃🫄🫅🫰🫱🫲🫳🫴🫵🫶\U0001faf7\U0001faf8"
)

type shortcodeTable struct {
	byName    map[string]string
	toneBases []rune // the emoji that accept a skin tone, sorted
}

var loadTable = sync.OnceValue(func() shortcodeTable {
	t := shortcodeTable{byName: map[string]string{}}
	// fullest holds the longest spelling of each emoji, because the sources use variationSelector inconsistently.
	fullest := map[string]string{}
	for code, emoji := range source.CodeMap() {
		name := strings.Trim(code, ":")
		if strings.Contains(name, "_tone") { // such as wave_tone3, which is :wave::skin-tone-4: in Slack
			first, _ := utf8.DecodeRuneInString(emoji)
			t.toneBases = append(t.toneBases, first)
			continue
		}
		if key := stripVariation(emoji); len(emoji) > len(fullest[key]) ||
			(len(emoji) == len(fullest[key]) && emoji < fullest[key]) {
			fullest[key] = emoji
		}
		if country, ok := strings.CutPrefix(name, "flag_"); ok && len(country) == 2 {
			name = "flag-" + country // Slack's spelling
		}
		if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_+-") == "" {
			t.byName[name] = emoji
		}
	}
	for name, emoji := range t.byName {
		t.byName[name] = fullest[stripVariation(emoji)]
	}
	// The emoji module maps this name differently from Slack.
	t.byName["pencil"] = "📝"
	for pair := range strings.FieldsSeq(slackAliases) {
		alias, name, _ := strings.Cut(pair, "=")
		t.byName[alias] = t.byName[name]
	}
	t.toneBases = append(t.toneBases, []rune(extraToneBases)...)
	slices.Sort(t.toneBases)
	t.toneBases = slices.Compact(t.toneBases)
	return t
})

func stripVariation(emoji string) string { return strings.ReplaceAll(emoji, variationSelector, "") }

// Typed returns the emoji for the shortcode :name: or :name::skin-tone-N:, or text unchanged if there is no such emoji.
func Typed(text string) string {
	name, number, _ := strings.Cut(strings.Trim(text, ":"), "::skin-tone-")
	tone, _ := strconv.Atoi(number)
	return cmp.Or(lookUp(name, tone), text)
}

var skinTonePattern = regexp.MustCompile(`^skin-tone-[1-6]$`)

// IsStandard reports whether a name, without colons, belongs to a standard emoji or a skin tone.
func IsStandard(name string) bool {
	code := ":" + name + ":"
	return Typed(code) != code || skinTonePattern.MatchString(name)
}

// lookUp returns the emoji with the given name, or "". tone is 0, or the number from :skin-tone-2: to :skin-tone-6:.
// The web app's page/chat/emoji.js implements the same logic.
func lookUp(name string, tone int) string {
	t := loadTable()
	emoji := t.byName[name]
	if emoji == "" || tone == 0 {
		return emoji
	}
	skin := string(lightestSkinTone + rune(tone-2))
	first, size := utf8.DecodeRuneInString(emoji)
	if !slices.Contains(t.toneBases, first) {
		return emoji + skin // the font combines the two if it can
	}
	return emoji[:size] + skin + strings.TrimPrefix(emoji[size:], variationSelector)
}

// Code is the inverse of Typed. It returns :name: or :name::skin-tone-N: using Slack's name, or emoji unchanged if it
// has no name. If there are several skin tones, it keeps the first.
func Code(emoji string) string {
	tone := ""
	plain := strings.Map(func(r rune) rune {
		if r < lightestSkinTone || r > lightestSkinTone+4 {
			return r
		}
		tone = cmp.Or(tone, ":skin-tone-"+strconv.Itoa(int(r-lightestSkinTone)+2)+":")
		return -1
	}, stripVariation(emoji))
	if name := preferredNames()[plain]; name != "" {
		return ":" + name + ":" + tone
	}
	return emoji
}

// preferredNames maps each emoji, without variation selectors, to its preferred name.
var preferredNames = sync.OnceValue(func() map[string]string {
	names := map[string]string{}
	for name, emoji := range loadTable().byName {
		if other, ok := names[stripVariation(emoji)]; !ok || isPreferredName(name, other) {
			names[stripVariation(emoji)] = name
		}
	}
	for name := range strings.FieldsSeq(slackPreferredNames) {
		names[stripVariation(loadTable().byName[name])] = name
	}
	return names
})

// isPreferredName guesses whether a rather than b is Slack's name for an emoji, because the emoji module doesn't record
// that. Only Slack's names contain hyphens.
func isPreferredName(a, b string) bool {
	if hyphen := strings.Contains(a, "-"); hyphen != strings.Contains(b, "-") {
		return hyphen
	}
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) < 0
}

// JSON returns the emoji table for the web app: {"names": {"🎉": "party_popper tada", …}, "people": "☝⛹…"}.
func JSON() string {
	t := loadTable()
	lists := map[string][]string{}
	for name, emoji := range t.byName {
		lists[emoji] = append(lists[emoji], name)
	}
	names := map[string]string{}
	for emoji, list := range lists {
		slices.Sort(list)
		names[emoji] = strings.Join(list, " ")
	}
	text, _ := json.Marshal(map[string]any{"names": names, "people": string(t.toneBases)}) // can't fail
	return string(text)
}

// Names returns the sorted emoji names that begin with prefix.
func Names(prefix string) (names []string) {
	for name := range loadTable().byName {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
