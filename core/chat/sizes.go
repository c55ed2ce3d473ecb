package chat

import "fmt"

// Sizes bound what the chat keeps, shows and does in one step. A field that is 0 has its default, which is also its
// largest value. They decide results and rows, so all replicas must have the same ones for the whole life of a cluster.
// parleyd uses the defaults.
type Sizes struct {
	KeptPosts     int `json:"kept_posts,omitempty"`      // keys of one program
	KeptNumbers   int `json:"kept_numbers,omitempty"`    // own messages of a read mark, and replies of a thread
	KeptMentions  int `json:"kept_mentions,omitempty"`   // of a read mark, from level Teams on
	KeptRuns      int `json:"kept_runs,omitempty"`       // of replies, in one conversation
	KeptStretches int `json:"kept_stretches,omitempty"`  // of the log
	KeptEndings   int `json:"kept_endings,omitempty"`    // notes on who has ended a device
	NotedAuthors  int `json:"noted_authors,omitempty"`   // of direct messages, before they go into the read marks
	Alerts        int `json:"alerts,omitempty"`          // of one account
	AlertsInPlace int `json:"alerts_in_place,omitempty"` // of those, in one conversation or thread
	RoomQueue     int `json:"room_queue,omitempty"`      // rooms write into a feed while fewer events wait there
	ManyMentioned int `json:"many_mentioned,omitempty"`  // a message that mentions so many is listed once for all

	ShownReactors int `json:"shown_reactors,omitempty"`
	ShownRepliers int `json:"shown_repliers,omitempty"`
	ShownOwners   int `json:"shown_owners,omitempty"`

	// The work of one step.
	TrimmedBlocks int `json:"trimmed_blocks,omitempty"` // of a feed
	SweptMessages int `json:"swept_messages,omitempty"`
	SweptRows     int `json:"swept_rows,omitempty"`
	Cleaned       int `json:"cleaned,omitempty"` // rooms and memberships
	Counted       int `json:"counted,omitempty"` // messages that the leader reads for a MarkRead

	// One more of these is refused.
	OldNames     int `json:"old_names,omitempty"` // of one room
	Choices      int `json:"choices,omitempty"`   // of one account
	Passkeys     int `json:"passkeys,omitempty"`  // of one account
	Invites      int `json:"invites,omitempty"`
	RoomHooks    int `json:"room_hooks,omitempty"`
	OwnHooks     int `json:"own_hooks,omitempty"`
	OwnReports   int `json:"own_reports,omitempty"`
	Reports      int `json:"reports,omitempty"`
	Warnings     int `json:"warnings,omitempty"`
	WaitingFiles int `json:"waiting_files,omitempty"` // of one account

	// the writer of a scheduled message is told if it is sent so much too late
	LateAfterMs int `json:"late_after_ms,omitempty"`
	// scheduled items that the leader has taken up, and not applied yet
	FiredAtOnce int `json:"fired_at_once,omitempty"`

	UserGroups       int `json:"user_groups,omitempty"`
	UserGroupMembers int `json:"user_group_members,omitempty"`
	CustomEmoji      int `json:"custom_emoji,omitempty"`

	Sections             int `json:"sections,omitempty"`              // custom sections in one sidebar
	SectionConversations int `json:"section_conversations,omitempty"` // in all of those together
}

// sizeField ties a field of Sizes to its default.
type sizeField struct {
	name  string
	value *int
	most  int
}

func (z *Sizes) fields() []sizeField {
	return []sizeField{
		{"kept_posts", &z.KeptPosts, KeptPosts},
		{"kept_numbers", &z.KeptNumbers, KeptNumbers},
		{"kept_mentions", &z.KeptMentions, keptMentions},
		{"kept_runs", &z.KeptRuns, keptRuns},
		{"kept_stretches", &z.KeptStretches, maxStretches},
		{"kept_endings", &z.KeptEndings, maxEnded},
		{"noted_authors", &z.NotedAuthors, maxAuthors},
		{"alerts", &z.Alerts, MaxAlerts},
		{"alerts_in_place", &z.AlertsInPlace, MaxAlertsInPlace},
		{"room_queue", &z.RoomQueue, RoomQueue},
		{"many_mentioned", &z.ManyMentioned, manyMentioned},
		{"shown_reactors", &z.ShownReactors, MaxShownReactors},
		{"shown_repliers", &z.ShownRepliers, MaxShownRepliers},
		{"shown_owners", &z.ShownOwners, MaxShownOwners},
		{"trimmed_blocks", &z.TrimmedBlocks, feedBlock / blockEvents},
		{"swept_messages", &z.SweptMessages, MaxItems},
		{"swept_rows", &z.SweptRows, stepRows},
		{"cleaned", &z.Cleaned, cleanBatch},
		{"counted", &z.Counted, maxCounted},
		{"old_names", &z.OldNames, MaxOldNames},
		{"choices", &z.Choices, MaxChoices},
		{"passkeys", &z.Passkeys, maxPasskeys},
		{"invites", &z.Invites, MaxInvites},
		{"room_hooks", &z.RoomHooks, maxRoomHooks},
		{"own_hooks", &z.OwnHooks, maxOwnHooks},
		{"own_reports", &z.OwnReports, maxOwnReports},
		{"reports", &z.Reports, maxReports},
		{"warnings", &z.Warnings, maxWarnings},
		{"waiting_files", &z.WaitingFiles, maxWaitingFiles},
		{"late_after_ms", &z.LateAfterMs, lateAfterMs},
		{"fired_at_once", &z.FiredAtOnce, firedAtOnce},
		{"user_groups", &z.UserGroups, maxUserGroups},
		{"user_group_members", &z.UserGroupMembers, MaxUserGroupMembers},
		{"custom_emoji", &z.CustomEmoji, MaxCustomEmoji},
		{"sections", &z.Sections, maxSections},
		{"section_conversations", &z.SectionConversations, maxSectionConversations},
	}
}

// Check says which size is negative or above its default, if one is.
func (z Sizes) Check() error {
	for _, f := range z.fields() {
		if *f.value < 0 || *f.value > f.most {
			return fmt.Errorf("size %s is %d, want 1 to %d, or 0 for the default", f.name, *f.value, f.most)
		}
	}
	if z.Alerts == 1 || z.Alerts == 2 || z.AlertsInPlace == 1 || z.AlertsInPlace == 2 { // two are never crowded out
		return fmt.Errorf("sizes alerts and alerts_in_place are %d and %d, want at least 3", z.Alerts, z.AlertsInPlace)
	}
	return nil
}

func (z Sizes) withDefaults() Sizes {
	for _, f := range z.fields() {
		if *f.value == 0 {
			*f.value = f.most
		}
	}
	return z
}

// trimmedEvents is how many events of a feed are dropped at a time.
func (z *Sizes) trimmedEvents() uint64 { return uint64(z.TrimmedBlocks) * blockEvents }
