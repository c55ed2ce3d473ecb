// Package emojiname has the rules for the names of custom emoji that need Unicode's tables, which core may not use.
// The page's parts/picker/emoji_names.js follows Typed and OfFile.
package emojiname

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
	"parley/realnet/emoji"
)

var (
	// foreign matches what a name cannot have. The rest is what package markup takes between colons.
	foreign  = regexp.MustCompile(`[^\p{Ll}\p{Lm}\p{Lo}\p{M}\p{N}_+'-]+`)
	skinTone = regexp.MustCompile(`^skin-tone-[1-6]$`)
	// extensions matches the ends of names such as logo.png.png, which a second download or a conversion leaves.
	extensions = regexp.MustCompile(`(\.(a?png|gif|jpe?g|webp))+$`)
)

// Check says why a custom emoji cannot have a name, if it cannot. See IsStandard for the names that are taken.
func Check(name string) error {
	switch other := foreign.FindString(name); {
	case name == "":
		return errors.New("the name is empty")
	case len(name) > chat.MaxEmojiName:
		return fmt.Errorf("the name has %d bytes, and may have %d", len(name), chat.MaxEmojiName)
	case other != "":
		return fmt.Errorf("the name has %q, and may have only lower-case letters, digits and _ - + '", other)
	case !norm.NFC.IsNormalString(name):
		return errors.New("the name's accents must be composed (Unicode NFC)")
	case !chat.ValidEmojiName(name):
		return errors.New("the name has an invisible character")
	}
	return nil
}

// IsStandard says whether a name belongs to a standard emoji, or to a skin tone.
func IsStandard(name string) bool {
	code := ":" + name + ":"
	return emoji.Typed(code) != code || skinTone.MatchString(name)
}

// Typed returns the name that somebody means by a word such as :Party: or party.
func Typed(word string) string {
	return norm.NFC.String(strings.ToLower(strings.Trim(word, ":")))
}

// OfFile makes a name of a file's name: "Party Parrot.v2.GIF" gives party_parrot_v2. The result may still fail Check.
func OfFile(file string) string {
	file = Typed(file)
	stem := extensions.ReplaceAllString(file, "")
	if stem == file {
		stem = strings.TrimSuffix(file, path.Ext(file))
	}
	words := strings.Fields(foreign.ReplaceAllString(stem, " "))
	return strings.Join(words, "_")
}
