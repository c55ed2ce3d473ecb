package openid

import (
	"slices"
	"strings"

	"parley/internal/accountname"
)

// proposeName gives the wish for a new account, or "". A name admits nobody, so an address that is not verified
// will do as the last choice.
func proposeName(all claimSet, verifiedAddress string) string {
	return accountname.ForPerson(
		accountname.Mailbox(all.text("preferred_username")),
		accountname.Mailbox(verifiedAddress),
		accountname.Mailbox(all.text("name")), // some providers fill it with the address
		all.text("given_name")+" "+all.text("family_name"),
		accountname.Mailbox(all.text("email")),
		all.text("nickname"),
	)
}

// aliasesOf gives the usernames and addresses as the provider spells them, except the known ones. An address also
// counts without its tag: lea+chat@example.org reaches the mailbox of lea@example.org.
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
