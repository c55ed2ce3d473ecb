package openid

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/oauth2"

	"parley/core/chat"
)

// Person holds what an identity provider reports about a user.
type Person struct {
	chat.Claims
	All             map[string]any   // the claims from the ID token and UserInfo, as the provider sent them
	Warnings        []string         // warnings for the operator: why Claims has no email address or groups
	UserInfoFailure *UserInfoFailure // set if UserInfo failed; the caller decides whether the claims suffice
}

// claimSet is a JSON object. A claim of an unexpected type counts as missing.
type claimSet map[string]any

func (s claimSet) text(name string) string {
	text, _ := s[name].(string)
	return text
}

func (s claimSet) number(name string) int64 {
	n, _ := s[name].(float64)
	return int64(min(max(n, 0), 1<<53))
}

// isTrue reports whether a claim is true. It also accepts the strings that some providers send for a boolean.
func (s claimSet) isTrue(name string) bool {
	return s[name] == true || s[name] == "true" || s[name] == "1"
}

// find returns a claim by its name, or else by a path such as realm_access.roles. The names in a path may themselves
// contain dots.
func (s claimSet) find(path string) any {
	found := s[path]
	for i := 0; i < len(path) && found == nil; i++ {
		if inner, ok := s[path[:i]].(map[string]any); ok && path[i] == '.' {
			found = claimSet(inner).find(path[i+1:])
		}
	}
	return found
}

// list returns the strings in a claim. Some providers send a one-element list as a string, and some send an object
// whose keys are the roles.
func (s claimSet) list(path string) (texts []string) {
	if roles, ok := s.find(path).(map[string]any); ok {
		for _, name := range slices.Sorted(maps.Keys(roles)) {
			if !slices.Contains([]any{nil, false, "false", "", "0", 0.0}, roles[name]) {
				texts = append(texts, name)
			}
		}
		return texts
	}
	values, ok := s.find(path).([]any)
	if !ok {
		values = []any{s.find(path)}
	}
	for _, v := range values {
		if text, ok := v.(string); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// identify verifies a token response and returns the user. nonce is set for the response to an authorization code and
// empty for the response to a refresh token. Only the latter may omit the ID token.
func (c *Client) identify(ctx context.Context, d *discovery, tokens *oauth2.Token, nonce string) (_ Person, err error) {
	var all claimSet
	if text, _ := tokens.Extra("id_token").(string); text != "" {
		if all, err = c.verifyIDToken(ctx, d, text, nonce); err != nil {
			return Person{}, fmt.Errorf("check the ID token: %w", err)
		}
	} else if nonce != "" {
		return Person{}, errors.New("the provider sent no ID token; it must allow the openid scope")
	}
	oldSession := nonce != "" && c.isOldSession(d, all)
	all, gap, err := c.completeClaims(ctx, d, tokens.AccessToken, all)
	if err != nil {
		return Person{}, err
	}
	person := c.personOf(all)
	if gap != nil {
		person.UserInfoFailure = gap
		person.Warnings = append(person.Warnings, "only the ID token was read: "+gap.Cause.Error())
	}
	if person.Subject == "" {
		return Person{}, errors.New("the provider sent no subject (sub, or oid at Entra)")
	}
	person.RefreshToken = tokens.RefreshToken
	person.OldSession = oldSession
	return person, nil
}

// freshSignInSec is the maximum time between a user's sign-in at the provider and the ID token for the sign-in to count
// as fresh.
const freshSignInSec = 600

// isOldSession reports whether the user's sign-in at the provider is too old to count as fresh. It compares two times
// from the provider's own clock. A browser can remove max_age from the URL, so a missing auth_time counts as old if the
// provider advertises that claim. Other providers are trusted, because their users could otherwise never
// reauthenticate. Google is also trusted, because it can't be asked for a new sign-in.
func (c *Client) isOldSession(d *discovery, idToken claimSet) bool {
	signedIn := idToken.number("auth_time")
	canTell := c.vendor != google && (signedIn != 0 || slices.Contains(d.Claims, "auth_time"))
	return canTell && idToken.number("iat")-signedIn > freshSignInSec
}

func (c *Client) groupsClaim() string { return cmp.Or(c.options.GroupsClaim, "groups") }

func (c *Client) needsUserInfo(all claimSet) bool {
	if c.vendor == entra { // Entra's UserInfo has fewer claims than its ID token
		return false
	}
	lacksEmail := all["email"] == nil || all["email_verified"] == nil
	lacksName := all["name"] == nil && all["preferred_username"] == nil
	return lacksEmail || lacksName || (len(c.provider.Groups) > 0 && all.find(c.groupsClaim()) == nil)
}

// withUserInfo fetches UserInfo and adds the claims that are missing from the ID token. ofToken is nil if there was no
// ID token.
func withUserInfo(ctx context.Context, d *discovery, accessToken string, ofToken claimSet) (claimSet, error) {
	var all claimSet
	info, err := d.provider.UserInfo(ctx, oauth2.StaticTokenSource(&oauth2.Token{AccessToken: accessToken}))
	if err == nil {
		err = info.Claims(&all)
	}
	if err != nil {
		return nil, providerUnavailableError("ask UserInfo", err)
	}
	if all.text("sub") == "" || (ofToken != nil && all.text("sub") != ofToken.text("sub")) {
		return nil, errors.New("the subjects in UserInfo and the ID token differ")
	}
	// email and email_verified must come from the same source.
	if ofToken["email"] == nil || (ofToken["email_verified"] == nil && all["email_verified"] != nil) {
		delete(ofToken, "email")
		delete(ofToken, "email_verified")
	}
	maps.Copy(all, ofToken)
	return all, nil
}

// subjectOf returns the user's stable ID. For Entra that is oid, because its sub depends on the client ID.
func (c *Client) subjectOf(all claimSet) string {
	if c.vendor == entra {
		return all.text("oid")
	}
	return all.text("sub")
}

func (c *Client) personOf(all claimSet) Person {
	p := Person{All: all, Subject: c.subjectOf(all), Groups: all.list(c.groupsClaim()),
		DisplayName: all.text("name"), Session: all.text("sid"), IssuedAt: all.number("iat")}
	var doubt string
	if p.Address, p.Domain, doubt = c.addressOf(all); doubt != "" {
		p.Warnings = append(p.Warnings, doubt)
	}
	p.Username = proposeName(all, p.Address)
	p.Aliases = aliasesOf(all, p.Username, p.Address)
	switch {
	case len(c.provider.Groups) == 0 || p.Groups != nil:
	case all.find("_claim_names."+c.groupsClaim()) != nil || (c.groupsClaim() == "groups" && all.isTrue("hasgroups")):
		p.GroupsOmitted = true
		p.Warnings = append(p.Warnings,
			"the provider omitted the groups, as Entra does for more than 200. Use application roles, with --groups-claim roles")
	default:
		p.Warnings = append(p.Warnings, fmt.Sprintf("the %s claim contains no groups", c.groupsClaim()))
	}
	return p
}

// addressOf returns the email address and domain that the provider has verified, or else the reason why there are none.
func (c *Client) addressOf(all claimSet) (address, domain, doubt string) {
	address = all.text("email")
	verified := "email_verified"
	if c.vendor == entra {
		verified = "xms_edov"
	}
	local, domain, _ := strings.Cut(address, "@")
	switch {
	case local == "" || domain == "" || strings.Contains(domain, "@"):
		return "", "", "the email claim is empty"
	case !all.isTrue(verified):
		return "", "", "the address is not verified: the claim " + verified + " is missing or false"
	case c.vendor != google:
		return address, domain, ""
	case all.text("hd") == "" && domain != "gmail.com":
		// A personal Google account keeps a company address after its owner has left the company.
		return "", "", "the address belongs to a personal Google account (the hd claim is missing)"
	}
	return address, all.text("hd"), ""
}
