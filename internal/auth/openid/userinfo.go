package openid

import (
	"context"
	"time"

	"parley/core/chat"
)

// UserInfoFailure records that the UserInfo request failed, so that a Person has only the claims from the ID token. Some providers
// never allow a client to call UserInfo, so this alone is no reason to reject a user.
type UserInfoFailure struct {
	Cause      error
	MayAdmit   bool   // no admission rule matches, but a claim that a rule needs is missing
	Unverified string // the email address in the ID token, if any
}

// optionalUserInfoTimeout is how long a sign-in waits for claims that no admission rule needs.
const optionalUserInfoTimeout = 4 * time.Second

// completeClaims adds the claims from UserInfo if they are needed. ofToken is nil if there was no ID token.
func (c *Client) completeClaims(
	ctx context.Context, d *discovery, accessToken string, ofToken claimSet,
) (claimSet, *UserInfoFailure, error) {
	if d.provider.UserInfoEndpoint() == "" || !c.needsUserInfo(ofToken) {
		return ofToken, nil, nil
	}
	mayAdmit := c.lacksClaimsForRules(ofToken)
	if ofToken != nil && !mayAdmit {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, optionalUserInfoTimeout)
		defer cancel()
	}
	all, err := withUserInfo(ctx, d, accessToken, ofToken)
	if ofToken == nil || CodeOf(err) != chat.ProviderAway {
		return all, nil, err
	}
	return ofToken, &UserInfoFailure{c.redactForLog(classifyClaims(err), "", accessToken), mayAdmit, ofToken.text("email")}, nil
}

func (c *Client) lacksClaimsForRules(ofToken claimSet) bool {
	lacksAddress := len(c.provider.Domains) > 0 && (ofToken["email"] == nil || ofToken["email_verified"] == nil)
	lacksGroups := len(c.provider.Groups) > 0 && ofToken.find(c.groupsClaim()) == nil
	return (lacksAddress || lacksGroups) && !c.provider.MatchesRules(c.personOf(ofToken).Claims)
}
