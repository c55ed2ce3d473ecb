package workload

import (
	"cmp"

	"parley/core/chat"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

func sizesFeature() world.Feature {
	return world.Feature{Name: "sizes", Mix: func(p *plan.Plan, r *plan.Roll) {
		addSizes(p, r)
		addReplicaLimits(p, r)
	}}
}

// addSizes makes the chat's size limits tiny in two plans of three, so that the code that handles overflow runs under
// faults.
func addSizes(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(3) == 0 {
		return
	}
	z := TinySizes(r)
	if p.Has(plan.ClusterRollback) { // a rollback to before the retained history might go undetected
		z.KeptStretches = 0
	}
	p.Knobs.Sizes = z
}

// TinySizes returns size limits that are small enough for a run to exceed. Limits that reject commands usually keep
// their defaults, because little else would happen otherwise.
func TinySizes(r *plan.Roll) chat.Sizes {
	tiny := func(most int) int { return min(r.UpTo(4), 1) * r.LogUpTo(most) }
	limit := func(most int) int { return r.UpTo(3) / 2 * (1 + r.UpTo(most)) }
	z := chat.Sizes{
		KeptPosts: tiny(4), KeptNumbers: tiny(6), KeptRuns: tiny(3), KeptStretches: tiny(4), KeptEndings: tiny(2),
		NotedAuthors: tiny(8), Alerts: pick(r, 0, 3, 5), AlertsInPlace: pick(r, 0, 3, 4), RoomQueue: 2 * limit(6),
		ManyMentioned: tiny(3),
		ShownReactors: tiny(2), ShownRepliers: tiny(2), ShownOwners: tiny(2),
		TrimmedBlocks: tiny(2), SweptMessages: 2 * tiny(8), SweptRows: 2 * tiny(8), Counted: 2 * limit(6),
		OldNames: limit(2), Choices: limit(2), Passkeys: limit(2), Invites: limit(3), RoomHooks: limit(2),
		OwnHooks:   limit(4),
		OwnReports: limit(2), Reports: limit(3), Warnings: limit(1), WaitingFiles: limit(4),
	}
	z.KeptMentions = z.KeptNumbers * (1 + r.UpTo(2))
	z.UserGroups = limit(2)
	z.UserGroupMembers = 2 * limit(2)
	z.CustomEmoji = limit(3)
	z.LateAfterMs = pick(r, 0, 150, 600)
	z.FiredAtOnce = tiny(3)
	z.Sections = tiny(3)
	z.SectionConversations = tiny(2)
	z.Interactions = 2 * limit(3)
	z.PrivateItems = limit(3)
	z.SlashCommands = limit(2)
	z.TotalReactions = limit(3)
	z.UserGroupManagers = limit(1)
	z.MentionedUserGroups = limit(1)
	z.ClusterFiles = 2 * limit(4)
	z.WaitingImports = limit(2)
	z.QueuedEmails = limit(3)
	z.FailedEmails = tiny(2)
	z.EmailedResets = limit(1)
	z.NamedPrograms = tiny(1)
	z.NamedUnreached = tiny(1)
	// Shorten lists only rarely, because the checkers can't see the items beyond the limit.
	z.ListedItems = limit(4)
	z.ListedIndexRows = limit(2)
	z.ListedBelongings = limit(2)
	z.ListedPersonalInvites = limit(1)
	z.ListedHooks = limit(2)
	z.ListedMailFailures = limit(2)
	z.ListedReports = limit(2)
	z.ListedScheduledBytes = 8 * limit(3)
	z.ListedUserGroups = limit(2)
	z.ListedGroupMembers = limit(3)
	z.SignalledMembers = limit(3)
	z.Cleaned = limit(3)
	z.ExcessRooms = limit(1)
	return z
}

// addReplicaLimits makes a third of the replica's limits tiny in two plans of three. It draws every field of
// replica.Limits, so a new limit needs no code here unless a value from 1 to 3 is unsuitable.
func addReplicaLimits(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(3) == 0 {
		return
	}
	l := &p.Knobs.Limits
	for _, field := range l.Fields() {
		if r.UpTo(3) == 0 {
			*field.Value = min(field.Least+pick(r, 0, 0, 1, 2), field.Default)
		}
	}
	l.Contacts *= 16
	l.VainContacts *= 4
	l.BatchBytes *= 2000
	l.SealedBytes *= 2000
	l.CompactedEntries *= 4
	// A batch of rows is sealed after DigestEvery entries. As in production, several batches must fit, or commands
	// would be rejected until the batching delay ends.
	l.UnsavedEntries *= 2 * p.Knobs.DigestEvery
	p.Knobs.KeepLog = pick(r, 0, 0, 4000)
	// A log may grow to four times KeepLog, which few runs would reach. Plans that compact anyway get a smaller value.
	if p.Knobs.KeepEntries < plan.DefaultKnobs().KeepEntries {
		p.Knobs.KeepLog = cmp.Or(p.Knobs.KeepLog/2, 500)
	}
	p.Knobs.BusyHashersPpm = pick[uint32](r, 0, 0, 200_000)
	if !p.Multi { // a client may need two feeds, and all of an account's clients may be on one server
		p.Knobs.Feeds = pick(r, 0, 0, 2)
	}
}
