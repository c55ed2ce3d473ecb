package openid

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// SignOutURL returns the URL of the provider's sign-out page (RP-Initiated Logout), or "". It sets no redirect URI,
// because providers reject one that the operator has not registered.
func (c *Client) SignOutURL(ctx context.Context) string {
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

// BeginSignOut returns the URL at which a browser gets an authorization code for FinishSignOut, or "" if there is no
// SignOutURL. It requests only the scope openid. That keeps the ID token short and avoids issuing a refresh token
// that could displace the cluster's.
func (c *Client) BeginSignOut(ctx context.Context, state, challenge string, silent bool) string {
	d, err := c.discover(ctx)
	if err != nil || c.SignOutURL(ctx) == "" {
		return ""
	}
	config := c.config(d)
	config.Scopes = []string{oidc.ScopeOpenID}
	params := pkceParams(challenge)
	if silent {
		params = append(params, oauth2.SetAuthURLParam("prompt", "none"))
	}
	return config.AuthCodeURL(state, params...)
}

// FinishSignOut redeems the code in a Proof, and returns SignOutURL with the resulting ID token as id_token_hint.
func (c *Client) FinishSignOut(ctx context.Context, secret, proofJSON string) (*url.URL, error) {
	proof, err := parseProof(proofJSON)
	if err != nil {
		return nil, err
	}
	address, err := url.Parse(c.SignOutURL(ctx))
	if err != nil || address.Host == "" {
		return nil, errors.New("the provider has no sign-out page, or is not responding")
	}
	ctx = oidc.ClientContext(ctx, c.http)
	d, tokens, err := c.exchange(ctx, secret, proof)
	if err != nil {
		return nil, c.redactForLog(c.explainRejectedClient(err, secret), secret, proof.Code, proof.Verifier)
	}
	idToken, _ := tokens.Extra("id_token").(string)
	if _, err := c.verifyIDToken(ctx, d, idToken, nonceOf(proof.Challenge())); err != nil {
		return nil, c.redactForLog(fmt.Errorf("check the ID token: %w", err), secret, idToken)
	}
	query := address.Query()
	query.Set("id_token_hint", idToken)
	address.RawQuery = query.Encode()
	return address, nil
}

// hostedDomain returns the hd parameter, which tells Google which accounts to offer: those of one domain or, with "*",
// those of any organisation. It returns "" if personal accounts are also admitted. The parameter is only a hint;
// admission depends on the claims.
func (c *Client) hostedDomain() string {
	switch domains := c.provider.Domains; {
	case c.vendor != google || c.provider.Everybody || len(domains) == 0 || slices.Contains(domains, "gmail.com"):
		return ""
	case len(domains) == 1:
		return domains[0]
	}
	return "*"
}
