// Package password normalizes passwords, which determines when two strings count as the same password. Only servers use
// it, so the same rule applies to all clients.
package password

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

const byteOrderMark = "\ufeff"

// punctuationReplacer converts the typographic quotes and dashes that phones and word processors substitute back to
// ASCII. An em dash becomes two hyphens, which is what the user typed.
var punctuationReplacer = strings.NewReplacer("‘", "'", "’", "'", "‚", "'", "‛", "'", "ʼ", "'", "“", `"`, "”",
	`"`, "„", `"`, "‟", `"`,
	"‐", "-", "‒", "-", "–", "-", "−", "-", "—", "--")

// Canonical maps passwords that look the same to the same string. It applies NFKC (NIST SP 800-63B) and maps spaces as
// in RFC 8265, section 4.2. It also removes invisible characters and trailing newlines, and converts quotes and dashes
// to ASCII. It preserves case. Stored hashes depend on this function, so its results must not change.
func Canonical(typed string) string {
	visible := strings.Map(func(r rune) rune {
		switch {
		case unicode.In(r, unicode.Cf, unicode.Variation_Selector):
			return -1
		case unicode.Is(unicode.Zs, r):
			return ' '
		}
		return r
	}, trimFileArtefacts(typed))
	// Fall back to the input, or all passwords that consist only of invisible characters would be equal.
	return cmp.Or(punctuationReplacer.Replace(norm.NFKC.String(visible)), typed)
}

// trimFileArtefacts removes the byte-order mark and trailing newlines of a password that was read from a file.
func trimFileArtefacts(typed string) string {
	return strings.TrimRight(strings.TrimPrefix(typed, byteOrderMark), "\r\n")
}

// Forms returns the variants of a password to try against a stored hash: two for ASCII, and at most five. The first
// matches all hashes that this version creates. The others are for hashes from 0.1 and 0.2, which hashed the password
// exactly as received, even with a byte-order mark. The list doesn't depend on the hash, so the time taken by a wrong
// guess reveals nothing about the account.
func Forms(typed string) (forms []string) {
	text := trimFileArtefacts(typed)
	for _, form := range []string{
		Canonical(typed), typed, norm.NFC.String(text), norm.NFD.String(text), byteOrderMark + text,
	} {
		if !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	return forms
}

// Length returns the number of characters in a password. A letter with a combining accent counts as one character, as
// does a ligature.
func Length(typed string) int {
	return min(utf8.RuneCountInString(typed), utf8.RuneCountInString(Canonical(typed)))
}
