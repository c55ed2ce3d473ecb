package openid

import (
	"context"
	"net/url"
	"slices"
)

// SignOutAddress returns the provider's page for signing out (RP-Initiated Logout), or "". It names no address to
// return to, because providers refuse one that the operator has not registered.
func (c *Client) SignOutAddress(ctx context.Context) string {
	var offered struct {
		Address string `json:"end_session_endpoint"`
	}
	d, err := c.discover(ctx)
	if err != nil || d.provider.Claims(&offered) != nil {
		return ""
	}
	u, err := url.Parse(offered.Address)
	if err != nil || !isSecure(offered.Address, c.transport.allowsLoopback) {
		return ""
	}
	query := u.Query()
	query.Set("client_id", c.provider.ClientID)
	u.RawQuery = query.Encode()
	return u.String()
}

// hostedDomain tells Google which accounts to offer: those of one domain, or with "*" those of any company.
// It is empty if private accounts are admitted too. It is only a hint, and the claims decide.
func (c *Client) hostedDomain() string {
	switch domains := c.provider.Domains; {
	case c.vendor != google || c.provider.Everybody || len(domains) == 0 || slices.Contains(domains, "gmail.com"):
		return ""
	case len(domains) == 1:
		return domains[0]
	}
	return "*"
}
