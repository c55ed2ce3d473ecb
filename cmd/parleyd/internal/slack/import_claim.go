package slack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/cmd/internal/slackimport"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/progress"
)

// checkClaims refuses --claim-by-email before anything is imported.
func (f *importFlags) checkClaims(site chat.ImportSite) error {
	switch {
	case !f.claimByEmail || f.data == "":
	case site.OpenAuth:
		return cli.Usage("this cluster has no passwords, and so no company sign-in: leave out --claim-by-email")
	case site.Level < chat.Upkeep:
		return cli.Fail(cli.ExitNo, errors.New("--claim-by-email needs feature level 8. Nothing was imported"),
			"parleyd upgrade puts it in force")
	}
	return nil
}

// welcome gives each account that waits for its person a way to be claimed: its address if the operator wants that, or
// else an invite.
func (f *importFlags) welcome(ctx context.Context, cluster *realnet.Import, r *importResult) (err error) {
	if f.claimByEmail {
		r.Claimable, err = storeAddresses(ctx, cluster, r.Accounts)
	}
	waiting := r.needInvites()
	if err == nil && f.emailInvites {
		waiting, err = r.queueInvites(ctx, cluster)
	}
	if err == nil && !f.noInvites {
		r.Invites, err = f.invite(ctx, cluster, waiting)
	}
	return err
}

// needInvites lists the accounts that no address can claim, and all unclaimed guests, who seldom have an account at the
// company's provider.
func (r *importResult) needInvites() []slackimport.Account {
	return slices.DeleteFunc(slices.Clone(r.Accounts), func(a slackimport.Account) bool {
		_, claimable := slices.BinarySearch(r.Claimable, a.Name)
		return !a.Unclaimed || (claimable && a.Role != "guest")
	})
}

// ownAddresses gives the address of each unclaimed account, by its name. It leaves out one that two
// people of the export have.
func ownAddresses(accounts []slackimport.Account) map[string]string {
	bearers := map[string]int{}
	own := map[string]string{}
	for _, a := range accounts {
		if a.Role != "deleted" { // often the same person's earlier account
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

// storeAddresses replaces those of an earlier run. It returns the sorted names of the accounts that have one now.
func storeAddresses(
	ctx context.Context, cluster *realnet.Import, accounts []slackimport.Account,
) (names []string, err error) {
	asking, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	site, err := cluster.Site(asking)
	if err != nil {
		return nil, err
	}
	uids := map[string]chat.UID{}
	addresses := ownAddresses(accounts)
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

// storeAddress takes a malformed address for none.
func storeAddress(ctx context.Context, cluster *realnet.Import, uid chat.UID, address string) (stored bool, err error) {
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	did, err := cluster.Operate(ctx, chat.SetClaimAddress{Account: uid, Address: address})
	if did.Code == chat.BadImport && address != "" {
		return storeAddress(ctx, cluster, uid, "")
	}
	return address != "", err
}
