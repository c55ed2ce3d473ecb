package openid

import (
	"slices"
	"strings"

	"parley/internal/text/accountname"
)

// proposeName returns the preferred name for a new account, or "". A name grants no access, so an unverified email
// address is acceptable as a last resort.
func proposeName(all claimSet, verifiedAddress string) string {
	return accountname.ForPerson(
		accountname.Mailbox(all.text("preferred_username")),
		accountname.Mailbox(verifiedAddress),
		accountname.Mailbox(all.text("name")), // some providers put the email address here
		all.text("given_name")+" "+all.text("family_name"),
		accountname.Mailbox(all.text("email")),
		all.text("nickname"),
	)
}

// aliasesOf returns the user's usernames and email addresses as the provider spells them, except for those in known. It
// also returns each address without its tag, because lea+chat@example.org reaches the mailbox of lea@example.org.
func aliasesOf(all claimSet, known ...string) (aliases []string) {
	add := func(text string) {
		if text != "" && !slices.Contains(known, text) && !slices.Contains(aliases, text) {
			aliases = append(aliases, text)
		}
	}
	add(all.text("preferred_username"))
	for _, claim := range []string{"preferred_username", "email", "upn", "name"} {
		text := strings.TrimSpace(all.text(claim))
		if _, domain, isAddress := strings.Cut(text, "@"); isAddress {
			add(text)
			add(accountname.Mailbox(text) + "@" + domain)
		}
	}
	return aliases
}
