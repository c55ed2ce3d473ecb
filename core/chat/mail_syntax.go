package chat

import (
	"fmt"
	"strings"

	"parley/core/chat/internal/chars"
)

// BadEmail means that the email address is invalid.
// Rejected: enter a single ASCII address without a display name, such as `ada@example.com`.
const BadEmail Code = "E_BAD_EMAIL"

// CheckEmail returns an error if an email address is not accepted. It accepts a subset of RFC 5321, section 4.1.2, that
// never needs quoting in a header or an SMTP command.
func CheckEmail(address string) error {
	if problem := emailProblem(address); problem != "" {
		return fmt.Errorf("invalid email address %.80q: %s", address, problem)
	}
	return nil
}

func emailProblem(address string) string {
	local, domain, _ := strings.Cut(address, "@")
	switch {
	case len(address) > 254 || (domain != "" && len(local) > 64):
		return "it is too long"
	case strings.ContainsFunc(address, func(r rune) bool { return r >= 0x80 }):
		return "only ASCII is supported, so write an international domain in its xn-- form"
	// %, ! and ? are excluded, because some relays route by % and !, and some decode =?…?= even inside an address.
	case !isDotSeparated(local, "#$&'*+-/=^_`{|}~"), !isDotSeparated(domain, "-"), local[0] == '-':
		return "expected one address like ada@example.com, without a name or spaces"
	}
	for label := range strings.SplitSeq(domain, ".") {
		if len(label) > 63 || strings.Trim(label, "-") != label {
			return "the domain is invalid"
		}
	}
	if !strings.Contains(domain, ".") {
		return "the domain is incomplete"
	}
	return ""
}

// isDotSeparated reports whether an ASCII string consists of words separated by single dots. The words may contain only
// letters, digits and the given symbols.
func isDotSeparated(text, symbols string) bool {
	isInvalid := func(r rune) bool { return !chars.IsAlphanumeric(byte(r)) && !strings.ContainsRune(symbols, r) }
	for word := range strings.SplitSeq(text, ".") {
		if word == "" || strings.ContainsFunc(word, isInvalid) {
			return false
		}
	}
	return true
}
