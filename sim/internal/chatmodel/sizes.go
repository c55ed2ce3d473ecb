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
		SlashCommands: cmp.Or(z.SlashCommands, 100),
	}
}
