package openid

import "parley/internal/accountname"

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
