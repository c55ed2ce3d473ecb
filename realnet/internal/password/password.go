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

// typographic undoes what phones and word processors make of quotes and hyphens. They turn two hyphens into an em dash.
var typographic = strings.NewReplacer("‘", "'", "’", "'", "‚", "'", "‛", "'", "ʼ", "'", "“", `"`, "”",
	`"`, "„", `"`, "‟", `"`,
	"‐", "-", "‒", "-", "–", "-", "−", "-", "—", "--")

// Canonical gives one text for all that look the same. It applies NFKC (NIST SP 800-63B) and maps spaces as RFC 8265,
// section 4.2 does. It also drops invisible characters and a line end, and makes quotes and hyphens plain. Case counts.
// Stored hashes depend on this function.
func Canonical(typed string) string {
	visible := strings.Map(func(r rune) rune {
		switch {
		case unicode.In(r, unicode.Cf, unicode.Variation_Selector):
			return -1
		case unicode.Is(unicode.Zs, r):
			return ' '
		}
		return r
	}, bare(typed))
	return cmp.Or(typographic.Replace(norm.NFKC.String(visible)), typed) // or all invisible passwords would be one
}

// bare removes what a file puts around a password.
func bare(typed string) string {
	return strings.TrimRight(strings.TrimPrefix(typed, byteOrderMark), "\r\n")
}

// Forms lists the texts to try against a hash: two for ASCII, and at most five. The first fits every hash that this
// version makes. The others are for hashes of 0.1 and 0.2, which hold the password as it arrived, even with a file's
// byte-order mark. The list does not depend on the hash, so the time that a wrong guess takes says nothing about the
// account.
func Forms(typed string) (forms []string) {
	text := bare(typed)
	for _, form := range []string{
		Canonical(typed), typed, norm.NFC.String(text), norm.NFD.String(text), byteOrderMark + text,
	} {
		if !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	return forms
}

// Length counts characters. A letter with a separate accent counts as one, and so does a ligature.
func Length(typed string) int {
	return min(utf8.RuneCountInString(typed), utf8.RuneCountInString(Canonical(typed)))
}
