package chat

import "fmt"

// Sizes bounds how much the chat stores, shows and does in one step. A zero field means its default, which is also its
// maximum. Sizes affect results and rows, so all replicas must use the same values for the lifetime of a cluster.
// parleyd uses the defaults.
type Sizes struct {
	KeptPosts int `json:"kept_posts,omitempty"` // idempotency keys per bot or webhook
	// KeptNumbers is how many of a user's own messages a read marker remembers, and how many recent replies a thread
	// does.
	KeptNumbers int `json:"kept_numbers,omitempty"`
	// KeptMentions is how many mentions a read marker remembers, from feature level Teams on.
	KeptMentions int `json:"kept_mentions,omitempty"`
	// KeptRuns is how many ranges of consecutive thread-only replies each conversation keeps in memory.
	KeptRuns int `json:"kept_runs,omitempty"`
	// KeptStretches is how many runs of log entries the log summary keeps for detecting rollbacks.
	KeptStretches int `json:"kept_stretches,omitempty"`
	KeptEndings   int `json:"kept_endings,omitempty"` // tombstones of signed-out devices
	// NotedAuthors is the number of direct messages whose authors are buffered in the conversation's row before the
	// read markers are updated.
	NotedAuthors int `json:"noted_authors,omitempty"`
	// Alerts is the maximum number of pending push notifications per account.
	Alerts int `json:"alerts,omitempty"`
	// AlertsInPlace is the maximum number of pending push notifications per account and conversation or thread.
	AlertsInPlace int `json:"alerts_in_place,omitempty"`
	RoomQueue     int `json:"room_queue,omitempty"`     // queued feed events at which room events are deferred
	ManyMentioned int `json:"many_mentioned,omitempty"` // mentioned members at which a message uses the shared list

	ShownReactors int `json:"shown_reactors,omitempty"`
	ShownRepliers int `json:"shown_repliers,omitempty"`
	ShownOwners   int `json:"shown_owners,omitempty"`

	// These fields limit the work of one step. TrimmedBlocks is how many blocks of events are dropped from an event
	// feed at a time.
	TrimmedBlocks int `json:"trimmed_blocks,omitempty"`
	SweptMessages int `json:"swept_messages,omitempty"`
	SweptRows     int `json:"swept_rows,omitempty"`
	// Cleaned is how many rooms and memberships one clean-up command may change.
	Cleaned int `json:"cleaned,omitempty"`
	// Counted is how many messages the leader may read to count a user's own messages for a MarkRead.
	Counted int `json:"counted,omitempty"`

	// Commands that would exceed these limits are rejected.
	OldNames int `json:"old_names,omitempty"` // per room
	// Choices is the maximum number of preferences per account.
	Choices    int `json:"choices,omitempty"`
	Passkeys   int `json:"passkeys,omitempty"` // per account
	Invites    int `json:"invites,omitempty"`
	RoomHooks  int `json:"room_hooks,omitempty"`
	OwnHooks   int `json:"own_hooks,omitempty"`
	OwnReports int `json:"own_reports,omitempty"`
	Reports    int `json:"reports,omitempty"`
	Warnings   int `json:"warnings,omitempty"`
	// WaitingFiles is the maximum number of unattached uploads per account.
	WaitingFiles int `json:"waiting_files,omitempty"`

	// LateAfterMs is the delay after which the author of a scheduled message is told that it was sent late.
	LateAfterMs int `json:"late_after_ms,omitempty"`
	// FiredAtOnce is the number of log entries for scheduled messages and reminders that the leader may have in flight.
	FiredAtOnce int `json:"fired_at_once,omitempty"`

	UserGroups       int `json:"user_groups,omitempty"`
	UserGroupMembers int `json:"user_group_members,omitempty"`
	CustomEmoji      int `json:"custom_emoji,omitempty"`

	Sections             int `json:"sections,omitempty"`              // custom sections in one sidebar
	SectionConversations int `json:"section_conversations,omitempty"` // total in one sidebar

	Interactions  int `json:"interactions,omitempty"` // clicks and slash commands per user in about a minute
	SlashCommands int `json:"slash_commands,omitempty"`

	// TotalReactions is the number of reactions on one message at which users can add no more. Imports ignore it.
	TotalReactions      int `json:"total_reactions,omitempty"`
	UserGroupManagers   int `json:"user_group_managers,omitempty"`
	MentionedUserGroups int `json:"mentioned_user_groups,omitempty"` // user groups that one text can mention
	ExcessRooms         int `json:"excess_rooms,omitempty"`          // rooms that are archived when an account is deleted
	ClusterFiles        int `json:"cluster_files,omitempty"`
	WaitingImports      int `json:"waiting_imports,omitempty"` // unattached uploads of operators
	QueuedEmails        int `json:"queued_emails,omitempty"`
	FailedEmails        int `json:"failed_emails,omitempty"`  // remembered delivery failures
	EmailedResets       int `json:"emailed_resets,omitempty"` // open reset links in the cluster
	// Bots and webhooks listed in the notices about a departing user.
	NamedPrograms  int `json:"named_programs,omitempty"`
	NamedUnreached int `json:"named_unreached,omitempty"` // names listed in Result.Unreached

	// These limit the length of a response.
	// ListedItems is the size of a page of conversations, rooms, people or accounts.
	ListedItems int `json:"listed_items,omitempty"`
	// ListedIndexRows is roughly how many index rows one page of a message list reads across all of its ranges.
	ListedIndexRows       int `json:"listed_index_rows,omitempty"`
	ListedBelongings      int `json:"listed_belongings,omitempty"` // items in each list of an offboarding preview
	ListedPersonalInvites int `json:"listed_personal_invites,omitempty"`
	ListedHooks           int `json:"listed_hooks,omitempty"`
	ListedMailFailures    int `json:"listed_mail_failures,omitempty"`
	ListedReports         int `json:"listed_reports,omitempty"`
	ListedScheduledBytes  int `json:"listed_scheduled_bytes,omitempty"` // text bytes per page; the last text may exceed it
	// A page of user groups ends when it reaches either ListedUserGroups or ListedGroupMembers, which counts their
	// members and managers.
	ListedUserGroups   int `json:"listed_user_groups,omitempty"`
	ListedGroupMembers int `json:"listed_group_members,omitempty"`

	// SignalledMembers is the size of the largest room whose ordinary members are told that its owners have changed.
	SignalledMembers int `json:"signalled_members,omitempty"`

	// PrivateItems is how many forms a user keeps, and how many private replies and notices.
	PrivateItems int `json:"private_items,omitempty"`
}

// MaxListItems is the default of Sizes.ListedItems.
const MaxListItems = 1000

// The defaults of the other sizes that only package replica applies.
const (
	maxListRows             = 1000
	maxListedHooks          = 10_000
	maxMailFailures         = 1000
	reportsPerPage          = 50
	userGroupsPerPage       = 200
	userGroupMembersPerPage = 4000
)

// Sizes returns the sizes in force, with the defaults filled in.
func (s *State) Sizes() Sizes { return s.sizes }

// sizeField associates a field of Sizes with its name and default.
type sizeField struct {
	name         string
	value        *int
	defaultValue int
}

func (z *Sizes) fields() []sizeField {
	return []sizeField{
		{"kept_posts", &z.KeptPosts, MaxIdempotencyKeys},
		{"kept_numbers", &z.KeptNumbers, MaxRememberedSeqs},
		{"kept_mentions", &z.KeptMentions, keptMentions},
		{"kept_runs", &z.KeptRuns, keptRuns},
		{"kept_stretches", &z.KeptStretches, maxTermRuns},
		{"kept_endings", &z.KeptEndings, maxEndedDevices},
		{"noted_authors", &z.NotedAuthors, maxAuthors},
		{"alerts", &z.Alerts, MaxAlerts},
		{"alerts_in_place", &z.AlertsInPlace, MaxAlertsPerConversation},
		{"room_queue", &z.RoomQueue, RoomQueue},
		{"many_mentioned", &z.ManyMentioned, manyMentioned},
		{"shown_reactors", &z.ShownReactors, MaxShownReactors},
		{"shown_repliers", &z.ShownRepliers, MaxShownRepliers},
		{"shown_owners", &z.ShownOwners, MaxShownOwners},
		{"trimmed_blocks", &z.TrimmedBlocks, feedBlock / blockEvents},
		{"swept_messages", &z.SweptMessages, MaxItems},
		{"swept_rows", &z.SweptRows, maxSweepStepRows},
		{"cleaned", &z.Cleaned, cleanBatch},
		{"counted", &z.Counted, maxCountedMessages},
		{"old_names", &z.OldNames, MaxOldNames},
		{"choices", &z.Choices, MaxChoices},
		{"passkeys", &z.Passkeys, maxPasskeys},
		{"invites", &z.Invites, MaxInvites},
		{"room_hooks", &z.RoomHooks, maxRoomHooks},
		{"own_hooks", &z.OwnHooks, maxOwnHooks},
		{"own_reports", &z.OwnReports, maxOwnReports},
		{"reports", &z.Reports, maxReports},
		{"warnings", &z.Warnings, maxWarnings},
		{"waiting_files", &z.WaitingFiles, maxUnattachedFiles},
		{"late_after_ms", &z.LateAfterMs, lateAfterMs},
		{"fired_at_once", &z.FiredAtOnce, firedAtOnce},
		{"user_groups", &z.UserGroups, maxUserGroups},
		{"user_group_members", &z.UserGroupMembers, MaxUserGroupMembers},
		{"custom_emoji", &z.CustomEmoji, MaxCustomEmoji},
		{"sections", &z.Sections, maxSections},
		{"section_conversations", &z.SectionConversations, maxSectionConversations},
		{"interactions", &z.Interactions, maxInteractions},
		{"slash_commands", &z.SlashCommands, MaxSlashCommands},
		{"total_reactions", &z.TotalReactions, MaxTotalReactions},
		{"user_group_managers", &z.UserGroupManagers, MaxUserGroupManagers},
		{"mentioned_user_groups", &z.MentionedUserGroups, maxMentionedUserGroups},
		{"excess_rooms", &z.ExcessRooms, excessBatch},
		{"cluster_files", &z.ClusterFiles, maxClusterFiles},
		{"waiting_imports", &z.WaitingImports, maxUnattachedImportFiles},
		{"queued_emails", &z.QueuedEmails, maxQueuedEmails},
		{"failed_emails", &z.FailedEmails, maxFailedEmails},
		{"emailed_resets", &z.EmailedResets, maxMailResets},
		{"named_programs", &z.NamedPrograms, maxNamedIntegrations},
		{"named_unreached", &z.NamedUnreached, maxUnreached},
		{"listed_items", &z.ListedItems, MaxListItems},
		{"listed_index_rows", &z.ListedIndexRows, maxListRows},
		{"listed_belongings", &z.ListedBelongings, maxOffboardListItems},
		{"listed_personal_invites", &z.ListedPersonalInvites, maxPersonalInvites},
		{"listed_hooks", &z.ListedHooks, maxListedHooks},
		{"listed_mail_failures", &z.ListedMailFailures, maxMailFailures},
		{"listed_reports", &z.ListedReports, reportsPerPage},
		{"listed_scheduled_bytes", &z.ListedScheduledBytes, MaxScheduledPage},
		{"listed_user_groups", &z.ListedUserGroups, userGroupsPerPage},
		{"listed_group_members", &z.ListedGroupMembers, userGroupMembersPerPage},
		{"signalled_members", &z.SignalledMembers, maxSignalledMembers},
		{"private_items", &z.PrivateItems, maxPrivateItems},
	}
}

// Check returns an error if a size is out of range.
func (z Sizes) Check() error {
	for _, f := range z.fields() {
		if *f.value < 0 || *f.value > f.defaultValue {
			return fmt.Errorf("size %s is %d, want 1 to %d, or 0 for the default", f.name, *f.value, f.defaultValue)
		}
	}
	// A list of pending notifications needs room for at least three, because alertToEvict protects two of them from
	// eviction.
	if z.Alerts == 1 || z.Alerts == 2 || z.AlertsInPlace == 1 || z.AlertsInPlace == 2 {
		return fmt.Errorf("sizes alerts and alerts_in_place are %d and %d, want at least 3", z.Alerts, z.AlertsInPlace)
	}
	return nil
}

func (z Sizes) withDefaults() Sizes {
	for _, f := range z.fields() {
		if *f.value == 0 {
			*f.value = f.defaultValue
		}
	}
	return z
}

// trimmedEvents returns how many events of a feed are dropped at a time.
func (z *Sizes) trimmedEvents() uint64 { return uint64(z.TrimmedBlocks) * blockEvents }
