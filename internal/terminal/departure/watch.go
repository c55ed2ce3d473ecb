package departure

import (
	"context"
	"slices"
	"strings"

	"parley/core/chat"
)

// Revoking access also ends what that access created. The cluster does this in the same command, and a ChangeTracker
// finds out what has stopped by comparing the account's belongings before and after.

// Cluster is a program's connection to the cluster.
type Cluster struct {
	// Belongings returns what an account owns, or nil if the query fails.
	Belongings func(ctx context.Context, name string) *chat.Belongings
	Command    CommandFormatter
}

// RefuseOwnAddress adds the account's address to those that an offboarding refuses. With SSO, the user could otherwise
// sign in there and get a new account.
func RefuseOwnAddress(b *chat.Belongings, cmd chat.Offboard, hasSSO bool) chat.Offboard {
	isListed := slices.ContainsFunc(strings.Split(cmd.Refuse, ","), func(address string) bool {
		return strings.EqualFold(address, b.Address)
	})
	mayRefuse := hasSSO && !b.Deleted
	if !mayRefuse || b.Address == "" || isListed {
		return cmd
	}
	refusing := cmd
	refusing.Refuse = strings.TrimPrefix(cmd.Refuse+","+b.Address, ",")
	if refusing.CheckAddresses() != nil { // the plan shows which addresses are refused
		return cmd
	}
	return refusing
}

// LeavingRoom returns what happens to a member's webhooks in a private room when the member leaves it.
func LeavingRoom(hooks []chat.Hook) RevocationEffects {
	return RevocationEffects{PausedHooks: each(hooks, describeHook)}
}

// ChangeTracker observes one change to an account's access. Call one of its methods after the change has been applied.
type ChangeTracker struct {
	Before *chat.Belongings // nil if the query failed

	cluster Cluster
	name    string
}

// TrackChange records what an account owns before a change.
func (c Cluster) TrackChange(ctx context.Context, name string) *ChangeTracker {
	return &ChangeTracker{c.Belongings(ctx, name), c, name}
}

// FinishRevocation reports what a password change, a forced sign-out or the replacement of a token has stopped.
func (w *ChangeTracker) FinishRevocation(ctx context.Context) RevocationEffects {
	return w.compare(ctx)
}

// FinishDeparture reports what a suspension, a deletion, or a member's change to the guest role has stopped.
func (w *ChangeTracker) FinishDeparture(ctx context.Context) RevocationEffects {
	s := w.FinishChange(ctx)
	if s.Unchecked && w.Before != nil {
		s.RevokedInvites = describeInvites(w.Before.Invites, w.Before.SharedInvites)
	}
	return s
}

// FinishChange reports what any other change has stopped.
func (w *ChangeTracker) FinishChange(ctx context.Context) RevocationEffects {
	s := w.compare(ctx)
	s.Held = 0 // only a revocation holds the account's own items
	return s
}

// FinishOffboarding reports what an offboarding has stopped. The webhooks may have a new holder, so their fate follows
// from the plan.
func (w *ChangeTracker) FinishOffboarding(ctx context.Context, planned chat.Offboard) RevocationEffects {
	s := w.FinishDeparture(ctx)
	if w.Before == nil {
		return s
	}
	s.LeftRooms = nil
	s.LeftOtherRooms = 0
	own := each(w.Before.Hooks, describeHook)
	isOwn := func(h hookJSON) bool { return slices.Contains(own, h) }
	s.PausedHooks = slices.DeleteFunc(s.PausedHooks, isOwn)
	s.RevokedHooks = nil
	switch {
	case planned.EndHooks:
		s.RevokedHooks = own
	case !planned.KeepHooks:
		s.PausedHooks = append(own, s.PausedHooks...)
	}
	return s
}

// compare looks up what has stopped.
func (w *ChangeTracker) compare(ctx context.Context) RevocationEffects {
	c := w.cluster
	s := RevocationEffects{name: w.name, command: c.Command}
	after := c.Belongings(ctx, w.name)
	if after == nil || (w.Before != nil && after.UID != w.Before.UID) {
		s.Unchecked = w.Before == nil || hasAnythingToStop(w.Before)
		return s
	}
	before := w.Before
	if before == nil {
		before = after
	}
	s.addLosses(before, after)
	s.Held = after.HeldItems
	s.PausedBots = after.PausedBots
	ofBots := FindBotHooks(ctx, &chat.Belongings{Name: before.Name, Bots: before.Bots}, c.Belongings)
	for _, h := range slices.Concat(after.Hooks, ofBots.hooks) {
		if h.Paused != 0 {
			s.PausedHooks = append(s.PausedHooks, describeHook(h))
		}
	}
	return s
}

func hasAnythingToStop(b *chat.Belongings) bool {
	return len(b.Hooks)+len(b.Bots)+len(b.SharedInvites) > 0 || b.Scheduled > 0
}
