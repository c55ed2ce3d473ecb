package slack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/slack/importer"
	"parley/internal/terminal/overview"
	"parley/realnet"
	"parley/realnet/progress"
)

// checkEmailInvites rejects --email-invites before anything is imported.
func (f *importFlags) checkEmailInvites(ctx context.Context, site chat.ImportSite) error {
	switch {
	case !f.emailInvites || f.data == "":
		return nil
	case site.OpenAuth:
		return cli.Usage("this cluster doesn't use passwords, so users need no invites; omit --email-invites")
	}
	return cli.RequireMail(ctx, f.data)
}

// splitByAddress divides the accounts that need an invite into those with a valid address of their own and the rest.
func (r *importResult) splitByAddress() (reachable, rest []importer.Account) {
	addresses := uniqueAddresses(r.Accounts)
	for _, a := range r.accountsNeedingInvites() {
		if chat.CheckEmail(addresses[a.Name]) == nil {
			reachable = append(reachable, a)
		} else {
			rest = append(rest, a)
		}
	}
	return reachable, rest
}

// planEmails lists the recipients for a dry run.
func (r *importResult) planEmails() {
	reachable, _ := r.splitByAddress()
	for _, a := range reachable {
		r.Emailed = append(r.Emailed, a.Name)
	}
}

// queueInvites emails the personal invites, and returns the accounts whose invites must be printed instead. It skips
// accounts that have a valid invite, so repeating an import sends no duplicates.
func (r *importResult) queueInvites(ctx context.Context, cluster *realnet.Import) ([]importer.Account, error) {
	reachable, rest := r.splitByAddress()
	line := progress.From(ctx)
	defer line.Start("queueing emails", int64(len(reachable)), progress.Items)()
	for _, a := range reachable {
		line.Add(1)
		asking, stop := context.WithTimeout(ctx, time.Minute)
		did, err := cluster.Operate(asking,
			chat.MailInvite{Address: strings.TrimSpace(a.Email), Name: a.Name, LifeNs: chat.MaxClaimLifeNs, KeepOpen: true})
		stop()
		switch code := cmp.Or(did.Code, cli.RejectionCode(err)); {
		case code == chat.NotAllowed || code == chat.NoSuchUser || code == chat.Suspended:
			// The account was claimed, deleted or suspended in the meantime.
		case err != nil:
			return nil, fmt.Errorf("email the invite for %s: %w", a.Name, err)
		case did.Sent:
			r.Emailed = append(r.Emailed, a.Name)
		default:
			r.AlreadyInvited = append(r.AlreadyInvited, a.Name)
		}
	}
	return rest, nil
}

func (r importResult) printEmailed(w io.Writer) {
	switch count := overview.Count(len(r.Emailed), "personal invite"); {
	case len(r.Emailed) == 0:
	case r.DryRun:
		fmt.Fprintf(w, "\nIt would email up to %s.\n", count)
	default:
		fmt.Fprintf(w, "\nQueued %s for delivery by email. To follow the progress, run parleyd status\n", count)
	}
	if len(r.AlreadyInvited) > 0 {
		fmt.Fprintf(w, "\nSkipped %s whose earlier invite is still valid.\n", overview.Count(len(r.AlreadyInvited), "user"))
	}
}
