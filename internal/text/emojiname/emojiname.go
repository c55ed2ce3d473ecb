// Package emojiname validates and normalises the names of custom emoji. These rules need Unicode tables, which core
// must not use. The web app reimplements Normalize and FromFileName in parts/team_emoji/emoji_names.js.
package emojiname

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
)

var (
	// invalidChars matches the characters that a name can't contain. The allowed characters are those that package
	// markup accepts between colons.
	invalidChars = regexp.MustCompile(`[^\p{Ll}\p{Lm}\p{Lo}\p{M}\p{N}_+'-]+`)
	// extensions matches a run of image extensions, as in logo.png.png after a second download or a conversion.
	extensions = regexp.MustCompile(`(\.(a?png|gif|jpe?g|webp))+$`)
)

// Check returns an error if name is not a valid name for a custom emoji. It accepts the names of standard emoji, which
// callers detect with IsStandard in realnet/emoji.
func Check(name string) error {
	switch other := invalidChars.FindString(name); {
	case name == "":
		return errors.New("the name is empty")
	case len(name) > chat.MaxEmojiName:
		return fmt.Errorf("the name has %d bytes, but the limit is %d", len(name), chat.MaxEmojiName)
	case other != "":
		return fmt.Errorf("the name has %q, but may contain only lower-case letters, digits and _ - + '", other)
	case !norm.NFC.IsNormalString(name):
		return errors.New("the name's accents must be composed (Unicode NFC)")
	case !chat.ValidEmojiName(name):
		return errors.New("the name has an invisible character")
	}
	return nil
}

// Normalize normalises a name that a user typed, such as :Party: or party.
func Normalize(word string) string {
	return norm.NFC.String(strings.ToLower(strings.Trim(word, ":")))
}

// FromFileName derives an emoji name from a file name: "Party Parrot.v2.GIF" becomes party_parrot_v2. The result may still
// fail Check.
func FromFileName(file string) string {
	file = Normalize(file)
	stem := extensions.ReplaceAllString(file, "")
	if stem == file {
		stem = strings.TrimSuffix(file, path.Ext(file))
	}
	words := strings.Fields(invalidChars.ReplaceAllString(stem, " "))
	return strings.Join(words, "_")
}
