package admin

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet/operator"
)

// This file prints advice on how a change affects SSO. The change has already been made by then, so an unresponsive
// server only means that the advice is skipped.

const adviceTimeout = 5 * time.Second

// admitsWithoutInvite reports whether signing in at the provider can create an account without an invite.
func admitsWithoutInvite(p chat.Provider) bool {
	return p.Everybody || len(p.Domains)+len(p.Groups) > 0
}

// warnOfFlags warns about flag values that may not do what the operator expects.
func (f *ssoSetFlags) warnOfFlags(next chat.Provider) {
	for _, group := range f.provider.Groups {
		if strings.Contains(group, ",") {
			fmt.Fprintf(f.io.Err,
				"\nnote: %q is treated as one group, because a group's name may contain commas. For several groups, repeat --allow-group\n", group)
		}
	}
	if f.provider.Everybody {
		fmt.Fprintln(f.io.Err, "\nwarning: "+everybodyWarning)
	}
	if len(f.options.Scopes) > 0 && openid.MissingOfflineScope(next.Issuer, f.options.Scopes) {
		fmt.Fprintln(f.io.Err,
			"\nwarning: --scopes replaces the default list and doesn't include offline_access. The provider may then issue no refresh token, or one that expires with its own session")
	}
}

const everybodyWarning = "some providers check access only at sign-in, so with --allow-everybody a user who loses access stays signed in. Use --allow-group, which Parley checks whenever it refreshes a token"

// unlinkedUsers returns the active members and administrators whose accounts are not linked to an SSO identity.
// Imported users who have never signed in are returned as unclaimed.
func unlinkedUsers(ctx context.Context, data string) (claimed, unclaimed []string) {
	ctx, stop := context.WithTimeout(ctx, adviceTimeout)
	defer stop()
	for a, err := range operator.ReadAccounts(ctx, data, "") {
		if err != nil {
			continue
		}
		isActiveMember := !a.Guest && !a.Bot && !a.Suspended
		switch {
		case a.Linked || !isActiveMember:
		case a.Unclaimed:
			unclaimed = append(unclaimed, a.Name)
		default:
			claimed = append(claimed, a.Name)
		}
	}
	return claimed, unclaimed
}

func abbreviateNames(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", abbreviateNames(names[:most]), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// warnOfSecondAccounts lists the users who would get a second, empty account if they used the SSO sign-in button.
func warnOfSecondAccounts(ctx context.Context, w io.Writer, data string) {
	claimed, unclaimed := unlinkedUsers(ctx, data)
	if len(claimed) > 0 {
		fmt.Fprintf(w, "\nwarning: signing in with SSO would give these users a second, empty account: %s\nAsk them to link their existing account first, in the web app under Settings > Sign-in methods.\n",
			abbreviateNames(claimed))
	}
	if len(unclaimed) > 0 {
		fmt.Fprintf(w,
			"\nwarning: these imported users will get a second account unless they open their personal invite first: %s\nTo prevent this, run the import again with --claim-by-email.\n",
			abbreviateNames(unclaimed))
	}
}

// warnOfUnlinked lists the users who can no longer sign in now that SSO is required.
func warnOfUnlinked(ctx context.Context, w io.Writer, data string) {
	if claimed, _ := unlinkedUsers(ctx, data); len(claimed) > 0 {
		fmt.Fprintf(w,
			"warning: these users stay signed in, but cannot sign in again until they link their account: %s\nAnyone who is not signed in to the web app needs a reset link to do that: %s\n",
			abbreviateNames(claimed),
			cli.DirOf(data).Command("parleyd user reset NAME"))
	}
}

// remindOfSecret reminds the operator to install the SSO client secret on a new server, because the secret isn't
// replicated.
func remindOfSecret(ctx context.Context, w io.Writer, data string) {
	ctx, stop := context.WithTimeout(ctx, adviceTimeout)
	defer stop()
	if p, _, _ := readProvider(ctx, data); p.Issuer != "" {
		fmt.Fprintln(w,
			"Once the new server is running, store the SSO client secret on it:  parleyd sso set --client-secret-file FILE")
	}
}
