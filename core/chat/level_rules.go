package chat

// Each constant is the feature level at which one rule takes effect, so that a level check names the rule that it
// enables. Compare a level with one of these constants, never with a numbered level. The constants are grouped by
// level.

// The rules that take effect at feature level Teams.
const (
	levelAuditLog          = Teams // administrators' actions are recorded
	levelAccountLimits     = Teams // rooms, memberships and invites are limited per account
	levelDailyLimit        = Teams // the bytes that an account writes per day are limited
	LevelErasure           = Teams // messages can be erased, and edited or deleted text is removed from storage
	LevelGroupDMs          = Teams // a direct conversation can have more than two members
	levelLogSummary        = Teams // the log is summarised so that rollbacks can be detected
	levelLongRoomNames     = Teams // room names can be long and contain non-ASCII characters
	levelMembershipNotices = Teams // private rooms announce who joins and leaves
	levelMentionLists      = Teams // each account has a list of its mentions, which edits update
	levelMentionsSkipCode  = Teams // an @ in code or in a link mentions nobody
	levelOwnMessageCounts  = Teams // moving a read marker recounts the reader's own messages
	levelRoomMentions      = Teams // @channel and @here mention a room's members
	levelUnsendAlways      = Teams // a setting lets authors delete messages of any age
	levelWebPush           = Teams // push notifications can be configured
)

// The rules that take effect at feature level Upkeep.
const (
	levelBackupEncryption    = Upkeep // backups can be encrypted
	levelCleanupSparesGroups = Upkeep // cleaning up rooms leaves group DMs alone
	levelDeletedRoomNotes    = Upkeep // importers learn that an imported room was deleted
	levelEditAlways          = Upkeep // a setting lets authors edit messages of any age
	levelGuestControls       = Upkeep // guests are counted, limited in uploads and removable by their inviters
	levelRepeatedWarnings    = Upkeep // unresolved server warnings are repeated for a new administrator
	levelSessionExpiry       = Upkeep // sessions have an idle limit and an age limit
	levelSharedAlerts        = Upkeep // a push notification for several accounts is stored once
	levelSharedMentions      = Upkeep // a mention of many members is stored once
	levelSuspendedOwners     = Upkeep // a suspended account does not count as a room's owner
	levelTokenHolders        = Upkeep // the user who receives a bot's token is responsible for the bot
)

// The rules that take effect at feature level 9.
const (
	levelAdmissionReview    = Level9 // accounts that SSO creates or links are audited and reported
	levelBotFileKeys        = Level9 // a bot's file keeps its upload key when it is attached
	levelBotRecords         = Level9 // a bot has a row that stores its basic options and last error
	levelBotRoomCommands    = Level9 // bots can pin messages and manage rooms
	levelPostLayouts        = Level9 // a bot's message stores the line at which its attachments start
	levelResetsObeySSORules = Level9 // a reset link cannot bypass the SSO admission rules
	levelSessionTokens      = Level9 // each SSO session has its own refresh token
	levelWarningsForAdmins  = Level9 // only administrators stay in WarningRoom
	levelWholeWordMentions  = Level9 // a name that is only the prefix of a longer word is not a mention
)

// The rules that take effect at feature level 10.
const (
	levelDisabledAccounts = Level10 // a disabled SSO account is distinguished from other rejections
	levelGroupLoss        = Level10 // a user who fails the SSO rules is signed out instead of removed
	levelLegacyBotOptions = Level10 // existing bots get options that preserve their behaviour
	levelScheduling       = Level10 // messages and reminders can be scheduled
	levelStoredMentions   = Level10 // the accounts that a message mentions are stored with it
	LevelUserGroups       = Level10 // user groups can be managed and mentioned
)

// The rules that take effect at feature level 11.
const (
	levelClockRewind    = Level11 // a recurring reminder recovers after the clock has jumped ahead
	levelFailureNotices = Level11 // responsible users are told when a scheduled item fails
	levelHeldBotItems   = Level11 // offboarding a user holds their bots' scheduled items for review
	levelKeyCopies      = Level11 // the keys of optional message rows are duplicated to detect lost rows
	levelMissedMentions = Level11 // mentions in scheduled and bot messages that reach nobody are reported
	levelThreadIndex    = Level11 // threads with unread replies are indexed
)

// The rules that take effect at feature level 12.
const (
	levelDoneKeepsHold       = Level12 // a reminder that is held for review stays held when marked as done
	levelFoundingInviteCheck = Level12 // the cluster's first invite creates an administrator only if there is none
	levelHoldNotices         = Level12 // users are told when their bot's scheduled items are held for review
	levelInvitationRecords   = Level12 // the address and delivery state of an emailed invite are stored
)

// The rules that take effect at feature level 13.
const (
	levelAddedMembers      = Level13 // a room is shown as new until an added member reads a real message
	levelBotBacklog        = Level13 // the age of the events that wait for a bot is limited
	levelChosenSettings    = Level13 // settings that were set explicitly are recorded
	levelEditMentionEvents = Level13 // a bot's edit event says whether the edit newly mentions it
	levelHookErrors        = Level13 // a webhook's last error is stored
	levelHookUploads       = Level13 // webhooks can upload files
	levelInteractions      = Level13 // bots have buttons and slash commands
	levelInviteRooms       = Level13 // an invite adds its user to rooms
	levelJoinNotices       = Level13 // a bot's join and a private room's first added member are announced
	levelKeywords          = Level13 // a member's keyword counts as a mention
	levelLimitedHistory    = Level13 // an imported room can limit each member's history
	levelPolls             = Level13 // editing a poll cannot change what a vote means
	levelProfileZones      = Level13 // a profile has a time zone
	levelReportProtection  = Level13 // administrators cannot see or close reports about themselves
	levelReservedNames     = Level13 // @channel, similar words and deleted accounts' names are reserved
	levelRevocation        = Level13 // revoking access also revokes the credentials created with it
	levelRewordedNotices   = Level13 // notices are stored in their current wording
	levelRoleSignals       = Level13 // clients are told about changed roles and owners
	levelRoomAdoption      = Level13 // an operator can give a private room without members to a user
	levelSSOStaysRequired  = Level13 // changing the identity provider does not make SSO optional
)

// The rules that take effect at feature level 14.
const (
	levelDeletedReplies     = Level14 // a deleted reply does not count in its thread's summary
	levelDeletedRoomAccess  = Level14 // who had access to a deleted room is stored
	levelKeywordSpellings   = Level14 // a keyword matches every spelling of its word, and only visible text
	levelLastingReports     = Level14 // a report outlives its message, and so need not block the commands of its subject
	levelLinkPreviews       = Level14 // keywords skip a link preview, and an edit that removes its link removes it
	LevelMoreChosenSettings = Level14 // more of the settings that were set explicitly are recorded
	levelPausedRetries      = Level14 // a paused bot's scheduled item fails only temporarily
	levelPauseNotices       = Level14 // users are told about revoked credentials and rejected posts
	levelPauseReasons       = Level14 // a bot stays paused until all reasons for the pause have ended
	LevelPostQuantumKeys    = Level14 // backups can be encrypted to post-quantum keys
	LevelPrivateItems       = Level14 // bots have private replies, menus and forms
	levelPromotedGuests     = Level14 // a guest who becomes a member joins the default rooms
	LevelRestoredOwnersOnly = Level14 // a restored room keeps the option that only owners can post
	levelRestoredRemovals   = Level14 // a restore repeats the removal of a message that Parley itself posted
	LevelRevocationTable    = Level14 // revocationTable decides which credentials are revoked
	levelWatchedBots        = Level14 // restoring a backup keeps the list of watched bots
)
