package chatmodel

import "parley/core/chat"

// The feature levels at which rules take effect. The model states them itself, so that it detects a rule that core
// enables at the wrong level.
const (
	levelErasure          = chat.Teams
	levelGroupDMs         = chat.Teams
	levelRoomRenames      = chat.Teams
	levelUserGroups       = chat.Level10
	levelBotEvents        = chat.Level13 // interactions and reactions
	levelDeletedReplies   = chat.Level14
	levelKeywordSpellings = chat.Level14
	levelLastingReports   = chat.Level14
	levelLinkPreviews     = chat.Level14
	levelPromotedGuests   = chat.Level14
	levelPauseNotices     = chat.Level14
	levelPrivateItems     = chat.Level14
	levelRevocationTable  = chat.Level14
)
