package slack

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/slack/importer"
	"parley/realnet"
	"parley/realnet/progress"
)

// checkClaims rejects --claim-by-email before anything is imported, if the cluster doesn't support it.
func (f *importFlags) checkClaims(site chat.ImportSite) error {
	if f.claimByEmail && f.data != "" && site.OpenAuth {
		return cli.Usage("--claim-by-email requires SSO, which a cluster without passwords doesn't support")

	}
	return nil
}

// setUpClaims gives the user of each unclaimed account a way to claim it: by email address with --claim-by-email, or
// otherwise with an invite.
func (f *importFlags) setUpClaims(ctx context.Context, cluster *realnet.Import, r *importResult) (err error) {
	if f.claimByEmail {
		r.Claimable, err = storeAddresses(ctx, cluster, r.Accounts)
	}
	waiting := r.accountsNeedingInvites()
	if err == nil && f.emailInvites {
		waiting, err = r.queueInvites(ctx, cluster)
	}
	if err == nil && !f.noInvites {
		r.Invites, err = f.createInvites(ctx, cluster, waiting)
	}
	return err
}

// accountsNeedingInvites returns the unclaimed accounts that can't be claimed by email address, plus all unclaimed
// guests, who rarely have an account at the identity provider.
func (r *importResult) accountsNeedingInvites() []importer.Account {
	return slices.DeleteFunc(slices.Clone(r.Accounts), func(a importer.Account) bool {
		_, claimable := slices.BinarySearch(r.Claimable, a.Name)
		return !a.Unclaimed || (claimable && a.Role != "guest")
	})
}

// uniqueAddresses returns the email address of each unclaimed account, by account name. It omits addresses shared by
// several users in the export.
func uniqueAddresses(accounts []importer.Account) map[string]string {
	bearers := map[string]int{}
	own := map[string]string{}
	for _, a := range accounts {
		if a.Role != "deleted" { // a deleted account is often the same user's earlier one
			bearers[chat.Key(strings.TrimSpace(a.Email))]++
		}
	}
	for _, a := range accounts {
		if address := chat.Key(strings.TrimSpace(a.Email)); a.Unclaimed && address != "" && bearers[address] == 1 {
			own[a.Name] = address
		}
	}
	return own
}

// storeAddresses stores the claim addresses, replacing those of an earlier run. It returns the sorted names of the
// accounts that now have one.
func storeAddresses(
	ctx context.Context, cluster *realnet.Import, accounts []importer.Account,
) (names []string, err error) {
	asking, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	site, err := cluster.Site(asking)
	if err != nil {
		return nil, err
	}
	uids := map[string]chat.UID{}
	addresses := uniqueAddresses(accounts)
	line := progress.From(ctx)
	for _, a := range site.Living {
		uids[a.Name] = a.UID
	}
	defer line.Start("storing addresses", int64(len(accounts)), progress.Items)()
	for _, a := range accounts {
		line.Add(1)
		if !a.Unclaimed {
			continue
		}
		if stored, err := storeAddress(ctx, cluster, uids[a.Name], addresses[a.Name]); err != nil {
			return nil, fmt.Errorf("store the address of %s: %w", a.Name, err)
		} else if stored {
			names = append(names, a.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// storeAddress sets an account's claim address. A malformed address clears it.
func storeAddress(ctx context.Context, cluster *realnet.Import, uid chat.UID, address string) (stored bool, err error) {
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	did, err := cluster.Operate(ctx, chat.SetClaimAddress{Account: uid, Address: address})
	if did.Code == chat.BadImport && address != "" {
		return storeAddress(ctx, cluster, uid, "")
	}
	return address != "", err
}
