package departure

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
)

// Revoking access also ends what that access created. From feature level chat.Level13 on, the cluster does this in
// the same command, and a ChangeTracker finds out what has stopped by comparing the account's belongings before and after.
// Below that level, the ChangeTracker submits the follow-up commands that the cluster supports, and reports what still works.

// Cluster is a program's connection to the cluster.
type Cluster struct {
	Level  uint8 // the feature level in force
	HasSSO bool  // needed only by PlanOffboarding
	// Belongings returns what an account owns, or nil if the query fails.
	Belongings func(ctx context.Context, name string) *chat.Belongings
	Submit     func(context.Context, chat.Command) (chat.Result, error)
	Command    CommandFormatter
}

func (c Cluster) pauses() bool { return c.Level >= chat.Level13 }

// Keep returns the value for a command's Keep field, which older feature levels don't accept.
func (c Cluster) Keep(keep chat.Keep) chat.Keep {
	if !c.pauses() {
		return 0
	}
	return keep
}

// PlanOffboarding adapts an offboarding to the cluster. Webhooks are revoked if they can't be paused. With SSO, the
// account's address is refused, because the user could otherwise sign in there and get a new account.
func (c Cluster) PlanOffboarding(b *chat.Belongings, cmd chat.Offboard) chat.Offboard {
	cmd.EndHooks = cmd.EndHooks || (!cmd.KeepHooks && !c.pauses())
	isListed := slices.ContainsFunc(strings.Split(cmd.Refuse, ","), func(address string) bool {
		return strings.EqualFold(address, b.Address)
	})
	mayRefuse := c.HasSSO && !b.Deleted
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

// Offboarding returns the command to submit for a planned offboarding.
func (c Cluster) Offboarding(planned chat.Offboard) chat.Offboard {
	planned.KeepHooks = planned.KeepHooks && c.pauses()
	return planned
}

// LeavingRoom returns what happens to a member's webhooks in a private room when the member leaves it.
func (c Cluster) LeavingRoom(hooks []chat.Hook) RevocationEffects {
	if !c.pauses() {
		return RevocationEffects{WorkingHooks: each(hooks, describeHook)}
	}
	return RevocationEffects{PausedHooks: each(hooks, describeHook)}
}

// ChangeTracker observes one change to an account's access. Call one of its methods after the change has been applied. They
// return what has stopped even if a follow-up command fails.
type ChangeTracker struct {
	Before *chat.Belongings // nil if the query failed

	cluster Cluster
	name    string
}

// TrackChange records what an account owns before a change.
func (c Cluster) TrackChange(ctx context.Context, name string) *ChangeTracker {
	return &ChangeTracker{c.Belongings(ctx, name), c, name}
}

// FinishRevocation completes a password change, a forced sign-out or the replacement of a token.
func (w *ChangeTracker) FinishRevocation(ctx context.Context, keep chat.Keep) (RevocationEffects, error) {
	held, err := w.revokeBelowLevel(ctx, keep)
	s := w.compare(ctx, keep&chat.KeepCreated == 0)
	s.Held = max(s.Held, held)
	return s, err
}

func (w *ChangeTracker) revokeBelowLevel(ctx context.Context, keep chat.Keep) (held uint64, _ error) {
	c := w.cluster
	if c.pauses() {
		return 0, nil
	}
	if keep&chat.KeepCreated == 0 {
		result, err := c.Submit(ctx, chat.HoldScheduled{Name: w.name})
		if err != nil {
			return 0, fmt.Errorf("access is revoked, but scheduled messages may still be sent, so repeat the command: %w", err)
		}
		held = result.Discarded
		if w.Before != nil {
			err = w.revokeInvites(ctx, w.Before.Invites)
		}
		if err != nil {
			return held, err
		}
	}
	if keep&chat.KeepAddress == 0 && w.Before != nil && w.Before.Address != "" {
		if _, err := c.Submit(ctx, chat.RemoveEmail{Name: w.name}); err != nil {
			return held, fmt.Errorf("access is revoked, but the email address may remain, so repeat the command: %w", err)
		}
	}
	return held, nil
}

// FinishDeparture completes a suspension, a deletion, or a member's change to the guest role.
func (w *ChangeTracker) FinishDeparture(ctx context.Context) (RevocationEffects, error) {
	err := w.revokeSharedInvites(ctx)
	s := w.compare(ctx, true)
	s.Held = 0 // a departure holds none of the account's own items
	if s.Unchecked && w.Before != nil && err == nil {
		s.RevokedInvites = describeInvites(w.Before.Invites, w.Before.SharedInvites)
	}
	return s, err
}

func (w *ChangeTracker) revokeSharedInvites(ctx context.Context) error {
	if w.cluster.pauses() || w.Before == nil {
		return nil
	}
	return w.revokeInvites(ctx, w.Before.SharedInvites)
}

func (w *ChangeTracker) revokeInvites(ctx context.Context, invites []chat.OpenInvite) error {
	for _, v := range invites {
		if _, err := w.cluster.Submit(ctx, chat.RevokeInvite{Hash: v.Hash}); err != nil {
			return fmt.Errorf("the account is changed, but the invite %s may still be open: %w", v.Hash.ID(), err)
		}
	}
	return nil
}

// FinishChange reports what any other change has stopped.
func (w *ChangeTracker) FinishChange(ctx context.Context) RevocationEffects {
	s := w.compare(ctx, false)
	s.Held = 0
	return s
}

// FinishOffboarding completes an offboarding. The webhooks may have a new holder, so their fate follows from the plan.
func (w *ChangeTracker) FinishOffboarding(ctx context.Context, planned chat.Offboard) (RevocationEffects, error) {
	s, err := w.FinishDeparture(ctx)
	if w.Before == nil {
		return s, err
	}
	s.WorkingBots = nil // only if --keep-tokens asked for that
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
	return s, err
}

// compare looks up what has stopped. shouldStop is true if the change is meant to stop webhooks and bots.
func (w *ChangeTracker) compare(ctx context.Context, shouldStop bool) RevocationEffects {
	c := w.cluster
	s := RevocationEffects{name: w.name, command: c.Command}
	after := c.Belongings(ctx, w.name)
	if after == nil || (w.Before != nil && after.UID != w.Before.UID) {
		s.Unchecked = c.pauses() && (w.Before == nil || hasAnythingToStop(w.Before))
		return s
	}
	before := w.Before
	if before == nil {
		before = after
	}
	s.addLosses(before, after)
	s.Held = after.HeldItems
	s.PausedBots = after.PausedBots
	stillWorks := shouldStop && !c.pauses()
	if stillWorks {
		s.WorkingBots = after.Bots
	}
	ofBots := FindBotHooks(ctx, &chat.Belongings{Name: before.Name, Bots: before.Bots}, c.Belongings)
	for _, h := range slices.Concat(after.Hooks, ofBots.hooks) {
		switch {
		case h.Paused != 0:
			s.PausedHooks = append(s.PausedHooks, describeHook(h))
		case h.MakerSuspended:
			s.SuspendedHooks = append(s.SuspendedHooks, describeHook(h))
		case stillWorks:
			s.WorkingHooks = append(s.WorkingHooks, describeHook(h))
		}
	}
	return s
}

func hasAnythingToStop(b *chat.Belongings) bool {
	return len(b.Hooks)+len(b.Bots)+len(b.SharedInvites) > 0 || b.Scheduled > 0
}
