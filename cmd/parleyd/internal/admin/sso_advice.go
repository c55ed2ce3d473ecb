package admin

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/openid"
	"parley/realnet"
)

// What a change means for company sign-in. The change is made by then, so a server that does not answer
// costs only the advice.

const adviseWithin = 5 * time.Second

// admitsWithoutInvite reports whether a sign-in at the provider can make an account by itself.
func admitsWithoutInvite(p chat.Provider) bool {
	return p.Everybody || len(p.Domains)+len(p.Groups) > 0
}

// warnOfFlags names the given flags that may not do what the operator expects.
func (f *ssoSetFlags) warnOfFlags(next chat.Provider) {
	for _, group := range f.provider.Groups {
		if strings.Contains(group, ",") {
			fmt.Fprintf(f.io.Err, "\nnote: %q is one group, because a comma is part of a group's name. "+
				"For several, repeat --allow-group\n", group)
		}
	}
	if f.provider.Everybody {
		fmt.Fprintln(f.io.Err, "\nwarning:", everybodyWarning)
	}
	if len(f.options.Scopes) > 0 && openid.LacksOffline(next.Issuer, f.options.Scopes) {
		fmt.Fprintln(f.io.Err, "\nwarning: --scopes replaces the usual list, and lacks offline_access. "+
			"The provider may then give no refresh token, or one that ends with its own session")
	}
}

const everybodyWarning = "some providers check who may use Parley only at a sign-in. With --allow-everybody, " +
	"somebody who loses that right there then stays signed in. Parley checks --allow-group at each renewal"

// unlinkedPeople names the members and administrators without a company account. Those who have never
// signed in are unclaimed.
func unlinkedPeople(ctx context.Context, data string) (claimed, unclaimed []string) {
	ctx, stop := context.WithTimeout(ctx, adviseWithin)
	defer stop()
	for a, err := range realnet.ReadAccounts(ctx, data, "") {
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

func someNames(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", someNames(names[:most]), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// warnOfSecondAccounts names those to whom the provider's button would give a new, empty account.
func warnOfSecondAccounts(ctx context.Context, w io.Writer, data string) {
	claimed, unclaimed := unlinkedPeople(ctx, data)
	if len(claimed) > 0 {
		fmt.Fprintf(w, "\nwarning: the new button gives these people a second, empty account: %s\n"+
			"Ask them to link theirs first, in the page under Settings, Signing in\n", someNames(claimed))
	}
	if len(unclaimed) > 0 {
		fmt.Fprintf(w,
			"\nwarning: these imported people get a second account unless they open their personal invite: %s\n"+
				"That does not happen after an import with --claim-by-email, which you can still add by repeating it\n",
			someNames(unclaimed))
	}
}

// warnOfUnlinked names those whose password no longer signs them in.
func warnOfUnlinked(ctx context.Context, w io.Writer, data string) {
	if claimed, _ := unlinkedPeople(ctx, data); len(claimed) > 0 {
		fmt.Fprintf(w,
			"warning: these people stay signed in, but cannot sign in again until they link their account: %s\n"+
				"Whoever is signed in to no page needs a reset link for that: %s\n", someNames(claimed),
			cli.DirOf(data).Command("parleyd user reset NAME"))
	}
}

// remindOfSecret is for a new server, which does not get the client secret from the others.
func remindOfSecret(ctx context.Context, w io.Writer, data string) {
	ctx, stop := context.WithTimeout(ctx, adviseWithin)
	defer stop()
	if p, _, _ := readProvider(ctx, data); p.Issuer != "" {
		fmt.Fprintln(w,
			"once the new server runs, give it the client secret of company sign-in. Run this there:  parleyd sso set --client-secret-file FILE")
	}
}
