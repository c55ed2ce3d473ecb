package invites

import (
	"regexp"
	"strings"
)

var (
	quotedName   = regexp.MustCompile(`"[^"\n]*" *<`) // may contain separators
	namedAddress = regexp.MustCompile(`^[^@<]*<([^<>]+)>\s*$`)
)

// SplitAddresses returns the distinct entries of address lists as people copy them from a spreadsheet or an email
// client: separated by commas, semicolons, lines or spaces, and possibly written as "Ada <ada@example.com>". It doesn't
// validate them. The web app's addressesIn follows the same rules.
func SplitAddresses(lists ...string) (addresses []string) {
	text := quotedName.ReplaceAllString(strings.Join(lists, "\n"), "<")
	isSeparator := func(r rune) bool { return strings.ContainsRune(",;\r\n\ufeff", r) }
	seen := map[string]bool{}
	for entry := range strings.FieldsFuncSeq(text, isSeparator) {
		for address := range strings.FieldsSeq(namedAddress.ReplaceAllString(entry, "$1")) {
			if key := strings.ToLower(address); !seen[key] {
				seen[key] = true
				addresses = append(addresses, address)
			}
		}
	}
	return addresses
}
