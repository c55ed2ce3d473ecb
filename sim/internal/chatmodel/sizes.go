package chatmodel

import (
	"cmp"

	"parley/core/chat"
)

// withDefaults fills in the default sizes from the manual and the rule specifications. It omits sizes that the model
// doesn't depend on.
func withDefaults(z chat.Sizes) chat.Sizes {
	return chat.Sizes{
		KeptPosts:     cmp.Or(z.KeptPosts, 1000),
		KeptNumbers:   cmp.Or(z.KeptNumbers, 32),
		KeptMentions:  cmp.Or(z.KeptMentions, 128),
		KeptRuns:      cmp.Or(z.KeptRuns, 256),
		Alerts:        cmp.Or(z.Alerts, 256),
		AlertsInPlace: cmp.Or(z.AlertsInPlace, 16),
		RoomQueue:     cmp.Or(z.RoomQueue, 256),
		ManyMentioned: cmp.Or(z.ManyMentioned, 64),
		ShownReactors: cmp.Or(z.ShownReactors, 20),
		ShownRepliers: cmp.Or(z.ShownRepliers, 5),
		ShownOwners:   cmp.Or(z.ShownOwners, 5),
		TrimmedBlocks: cmp.Or(z.TrimmedBlocks, 16),
		Cleaned:       cmp.Or(z.Cleaned, 1000),
		Counted:       cmp.Or(z.Counted, 10_000),
		OldNames:      cmp.Or(z.OldNames, 20),
		Choices:       cmp.Or(z.Choices, 1000),
		Passkeys:      cmp.Or(z.Passkeys, 20),
		Invites:       cmp.Or(z.Invites, 1000),
		RoomHooks:     cmp.Or(z.RoomHooks, 20),
		OwnHooks:      cmp.Or(z.OwnHooks, 1000),
		OwnReports:    cmp.Or(z.OwnReports, 50),
		Reports:       cmp.Or(z.Reports, 1000),
		Warnings:      cmp.Or(z.Warnings, 100),
		WaitingFiles:  cmp.Or(z.WaitingFiles, 100),

		UserGroups:       cmp.Or(z.UserGroups, 1000),
		UserGroupMembers: cmp.Or(z.UserGroupMembers, 1000),
		CustomEmoji:      cmp.Or(z.CustomEmoji, 10_000),
		LateAfterMs:      cmp.Or(z.LateAfterMs, 60_000),

		Sections:             cmp.Or(z.Sections, 50),
		SectionConversations: cmp.Or(z.SectionConversations, 1000),

		Interactions:  cmp.Or(z.Interactions, 100),
		PrivateItems:  cmp.Or(z.PrivateItems, 50),
		SlashCommands: cmp.Or(z.SlashCommands, 100),

		TotalReactions:      cmp.Or(z.TotalReactions, 5000),
		UserGroupManagers:   cmp.Or(z.UserGroupManagers, 20),
		MentionedUserGroups: cmp.Or(z.MentionedUserGroups, 20),
		ExcessRooms:         cmp.Or(z.ExcessRooms, 10_000),
		ClusterFiles:        cmp.Or(z.ClusterFiles, 1_000_000),
		WaitingImports:      cmp.Or(z.WaitingImports, 1000),
		QueuedEmails:        cmp.Or(z.QueuedEmails, 10_000),
		FailedEmails:        cmp.Or(z.FailedEmails, 200),
		EmailedResets:       cmp.Or(z.EmailedResets, 600),
		NamedPrograms:       cmp.Or(z.NamedPrograms, 20),
		NamedUnreached:      cmp.Or(z.NamedUnreached, 20),

		ListedItems:           cmp.Or(z.ListedItems, 1000),
		ListedIndexRows:       cmp.Or(z.ListedIndexRows, 1000),
		ListedBelongings:      cmp.Or(z.ListedBelongings, 1000),
		ListedPersonalInvites: cmp.Or(z.ListedPersonalInvites, 5000),
		ListedHooks:           cmp.Or(z.ListedHooks, 10_000),
		ListedMailFailures:    cmp.Or(z.ListedMailFailures, 1000),
		ListedReports:         cmp.Or(z.ListedReports, 50),
		ListedScheduledBytes:  cmp.Or(z.ListedScheduledBytes, 256<<10),
		ListedUserGroups:      cmp.Or(z.ListedUserGroups, 200),
		ListedGroupMembers:    cmp.Or(z.ListedGroupMembers, 4000),
		SignalledMembers:      cmp.Or(z.SignalledMembers, 200),
	}
}
