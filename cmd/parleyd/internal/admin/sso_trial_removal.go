package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet/wire"
)

// This file tests whether Parley would notice that a user was removed at the identity provider.
//
// A working refresh token doesn't prove that, because some providers keep refreshing tokens for a disabled user.
// parleyd sso test therefore reports a detection time only after it has observed a removal. It waits for one only with
// --removal, because scripts supply just one line of input, even at a terminal.

// checkRenewals runs the refresh token checks. first is the reply to the test sign-in, which the server has already
// refreshed once.
func (t ssoTestRun) checkRenewals(ctx context.Context, first *wire.ProviderReply, removal bool) error {
	renewed := first.GetRefresh()
	switch {
	case renewed == nil:
		fmt.Fprintln(t.io.Out,
			"Removal: the provider issued no refresh token, so users must sign in every day, and a removed user keeps access for up to a day. "+
				cmp.Or(t.scopeAdvice(), "Allow the offline_access scope at the provider"))
		if removal {
			return errors.New("cannot test a removal without a refresh token")
		}
		return nil
	case renewed.GetCode() != "" && first.GetSignIn().GetCode() == "":
		fmt.Fprintln(t.io.Out, "\nAfter refreshing the token:")
		t.printVerdict(renewed)
		return fmt.Errorf("the provider returns different claims when it refreshes a token, so users would be signed out after %v",
			refreshInterval(t.provider))
	}
	t.printLifetime(tokenLifetime(first))
	dead := t.tryInvalidToken(ctx)
	fmt.Fprintln(t.io.Err, describeInvalidToken(dead))
	if t.provider.Everybody {
		fmt.Fprintln(t.io.Err, "warning: "+everybodyWarning)
	}
	if !removal {
		fmt.Fprintln(t.io.Out,
			"The refresh token works. To check that Parley detects a removed user, run parleyd sso test --removal.")
		return nil

	}
	return t.testUserRemoval(ctx, first, dead)
}

// scopeAdvice suggests adding the offline_access scope. It returns "" if the test already requested a long-lived token.
func (t ssoTestRun) scopeAdvice() string {
	scopes := strings.Fields(t.authParams.Get("scope"))
	if !openid.MissingOfflineScope(t.provider.Issuer, scopes) {
		return ""
	}
	return "Parley did not request offline_access, which some providers support without listing it. Try parleyd sso set --scopes " +
		strings.Join(append(scopes, "offline_access"), ",")
}

// tokenLifetime returns the lifetime of the refresh token in the identity provider's reply, or 0 if the provider didn't
// report one.
func tokenLifetime(r *wire.ProviderReply) time.Duration {
	return time.Duration(cmp.Or(r.GetRefresh().GetTokenLifeSec(), r.GetSignIn().GetTokenLifeSec())) * time.Second
}

func (t ssoTestRun) printLifetime(life time.Duration) {
	switch every := refreshInterval(t.provider); {
	case life == 0:
		fmt.Fprintf(t.io.Err,
			"Refresh token lifetime: not reported. Check at the provider that it is longer than %s.\n", every)
	case life < 2*time.Duration(t.provider.RefreshNs()):
		fmt.Fprintf(t.io.Err,
			"warning: the refresh token lasts only %s, so Parley renews it sooner than --refresh-every %s. "+
				"An outage of %s can make people sign in again\n", shortDuration(life), every, shortDuration(life/2))
	default:
		fmt.Fprintln(t.io.Err, "Refresh token lifetime: "+shortDuration(life))
	}
	if advice := t.scopeAdvice(); advice != "" {
		fmt.Fprintln(t.io.Err, "warning: the token may expire with the user's session at the provider. "+advice)
	}
}

// tryInvalidToken tries to refresh a random token, to see how the provider rejects it. The real token isn't revoked or
// replayed for this, because some providers would then revoke the user's other tokens.
func (t ssoTestRun) tryInvalidToken(ctx context.Context) *wire.ProviderReply {
	reply, err := askProvider(ctx, t.data, &wire.ProviderRequest{Renew: rand.Text()})
	if err != nil {
		return &wire.ProviderReply{Failure: uint32(chat.TokenNoResponse), Reason: err.Error()}
	}
	return reply
}

func tokenFailureOf(r *wire.ProviderReply) chat.TokenFailure {
	return chat.TokenFailure(r.GetFailure())
}

var httpStatus = regexp.MustCompile(`status \d{3}`)

// providerResponse returns the identity provider's own part of a failure reason, without Parley's prefix.
func providerResponse(r *wire.ProviderReply) string {
	reason := cli.OneLine(r.GetReason())
	if at := httpStatus.FindStringIndex(reason); at != nil && !strings.Contains(reason, "UserInfo") {
		return reason[at[0]:]
	}
	return reason
}

func describeInvalidToken(r *wire.ProviderReply) string {
	switch tokenFailureOf(r) {
	case 0:
		return "warning: the provider accepted an invalid refresh token, so Parley cannot detect removed users"
	case chat.TokenNoResponse:
		return fmt.Sprintf("warning: the provider did not clearly reject an invalid token (%s), so Parley would mistake a removal for an outage",
			providerResponse(r))
	case chat.TokenRejected:
		return fmt.Sprintf("Invalid tokens: rejected with %q. Parley treats this as a removal if it persists while other users' tokens still work.",
			providerResponse(r))
	}
	return fmt.Sprintf("Invalid tokens: rejected as expected (%q).", providerResponse(r))
}

// testUserRemoval waits for the operator to remove the test user, then checks that refreshing the token detects it. At a
// terminal, the operator can retry, because the provider may need time or a different kind of removal.
func (t ssoTestRun) testUserRemoval(ctx context.Context, first, dead *wire.ProviderReply) error {
	fmt.Fprintln(t.io.Err,
		"\nNow remove this user at the provider, as you would a departing employee. Then press Enter.")
	token := first.GetToken()
	life := tokenLifetime(first)
	renewedAt := time.Now()
	if _, err := cli.PromptLine(ctx, t.io, "", false); err != nil {
		return err
	}
	for {
		reply, err := askProvider(ctx, t.data, &wire.ProviderRequest{Renew: token})
		if err != nil {
			return err
		}
		token = reply.GetToken()
		if tokenFailureOf(reply) == 0 {
			life = tokenLifetime(reply)
			renewedAt = time.Now()
		}
		if tokenFailureOf(reply) == chat.TokenExpired || (life != 0 && time.Since(renewedAt) >= life) {
			return errors.New("the refresh token expired during the test; run the test again")
		}
		text, seen := t.evaluateUserRemoval(ctx, first, dead, reply)
		fmt.Fprintln(t.io.Out, "Removal: "+text)
		if failure := tokenFailureOf(reply); seen && failure.IsRejection() && failure != chat.TokenAccountDisabled {
			fmt.Fprintln(t.io.Err,
				"note: this response doesn't say that the user was removed, so administrators are only told of a sign-out and must offboard the user themselves")
		}
		if seen {
			return nil
		}
		if !t.askYesNo(ctx, "Ask the provider again?") {
			return errors.New("the removal was not detected")
		}
	}
}

// evaluateUserRemoval describes how the leader would interpret the result of refreshing the test user's token. seen
// reports that it would detect the user's removal at the identity provider.
func (t ssoTestRun) evaluateUserRemoval(ctx context.Context, first, dead, r *wire.ProviderReply) (text string, seen bool) {
	const effect = "A user who is removed in this way is signed out everywhere within about "
	const condition = ", as long as other users' tokens still work."
	every := time.Duration(t.provider.RefreshNs())
	noRuleMatches := chat.Code(r.GetRefresh().GetCode()) == chat.NotAdmitted && r.GetRefresh().GetAccount() == ""
	switch failure := tokenFailureOf(r); {
	case noRuleMatches && first.GetSignIn().GetCode() == "":
		return "detected, because no allowed domain or group matches any more. " + effect + shortDuration(every) + ".", true
	case failure == 0:
		return "not detected. The provider still refreshes the token, so the user stays signed in. Delete the user, revoke their tokens, or remove them from the groups in --allow-group.", false
	case !failure.IsRejection() || t.invalidTokenStatusChanged(ctx, dead):
		return fmt.Sprintf("not detected, because the response looks like an outage (%s)", providerResponse(r)), false
	case failure == chat.TokenRejected:
		every *= 3
	}
	return fmt.Sprintf("detected (the provider responded %q). %s",
		providerResponse(r), effect+shortDuration(every)+condition), true
}

// invalidTokenStatusChanged reports whether an invalid token now gets a different HTTP status than before. This is how
// the test distinguishes an outage from a rejection, since it has no second account to compare with.
func (t ssoTestRun) invalidTokenStatusChanged(ctx context.Context, before *wire.ProviderReply) bool {
	return httpStatus.FindString(t.tryInvalidToken(ctx).GetReason()) != httpStatus.FindString(before.GetReason())
}
