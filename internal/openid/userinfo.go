package openid

import (
	"context"
	"time"

	"parley/core/chat"
)

// Gap says that UserInfo has failed, so that a Person has only the claims of the ID token. Some providers never let
// a client ask it, so that alone refuses nobody.
type Gap struct {
	Cause      error
	MayAdmit   bool   // no rule matches, and a claim that one of them reads is missing
	Unverified string // the address in the ID token, if it has one
}

// optionalWithin is how long a person waits for claims that no rule reads.
const optionalWithin = 4 * time.Second

// complete adds the claims of UserInfo. ofToken is nil if there was no ID token.
func (c *Client) complete(
	ctx context.Context, d *discovery, accessToken string, ofToken claimSet,
) (claimSet, *Gap, error) {
	if d.provider.UserInfoEndpoint() == "" || !c.needsUserInfo(ofToken) {
		return ofToken, nil, nil
	}
	mayAdmit := c.lacksForRules(ofToken)
	if ofToken != nil && !mayAdmit {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, optionalWithin)
		defer cancel()
	}
	all, err := withUserInfo(ctx, d, accessToken, ofToken)
	if ofToken == nil || CodeOf(err) != chat.ProviderAway {
		return all, nil, err
	}
	return ofToken, &Gap{c.forLog(classifyClaims(err), "", accessToken), mayAdmit, ofToken.text("email")}, nil
}

func (c *Client) lacksForRules(ofToken claimSet) bool {
	lacksAddress := len(c.provider.Domains) > 0 && (ofToken["email"] == nil || ofToken["email_verified"] == nil)
	lacksGroups := len(c.provider.Groups) > 0 && ofToken.find(c.groupsClaim()) == nil
	return (lacksAddress || lacksGroups) && !c.provider.Passes(c.personOf(ofToken).Claims)
}
