package chat

// Each constant is the feature level at which one rule takes effect, so that a guard says what it enables. Guards compare
// a level with one of these constants, never with a numbered level. The constants are grouped by level.

// The rules of Teams.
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
	levelOwnMessageCounts  = Teams // moving a read mark recounts the reader's own messages
	levelRoomMentions      = Teams // @channel and @here mention a room's members
	levelUnsendAlways      = Teams // a setting lets authors delete messages of any age
	levelWebPush           = Teams // push notifications can be configured
)

// The rules of Upkeep.
const (
	levelBackupEncryption    = Upkeep // backups can be encrypted
	levelCleanupSparesGroups = Upkeep // cleaning up rooms leaves group DMs alone
	levelDeletedRoomNotes    = Upkeep // importers learn that an imported room was deleted
	levelEditAlways          = Upkeep // a setting lets authors edit messages of any age
	levelGuestControls       = Upkeep // guests are counted, limited in uploads and removable by their inviters
	levelRepeatedWarnings    = Upkeep // open warnings are repeated for a new administrator
	levelSessionExpiry       = Upkeep // sessions have an idle limit and an age limit
	levelSharedAlerts        = Upkeep // an alert for several accounts is stored once
	levelSharedMentions      = Upkeep // a mention of many members is stored once
	levelSuspendedOwners     = Upkeep // a suspended account does not count as a room's owner
	levelTokenHolders        = Upkeep // the user who receives a bot's token is responsible for the bot
)

// The rules of Level9.
const (
	levelAdmissionReview    = Level9 // accounts that SSO creates or links are audited and reported
	levelBotFileKeys        = Level9 // a bot's file keeps its upload key when it is attached
	levelBotRecords         = Level9 // a bot has a row with its first options and its last error
	levelBotRoomCommands    = Level9 // bots can pin messages and manage rooms
	levelPostLayouts        = Level9 // the line at which a bot's attachments start is stored
	levelResetsObeySSORules = Level9 // a reset link cannot bypass the SSO admission rules
	levelSessionTokens      = Level9 // each SSO session has its own refresh token
	levelWarningsForAdmins  = Level9 // only administrators stay in WarningRoom
	levelWholeWordMentions  = Level9 // a name that only starts a longer word is not a mention
)

// The rules of Level10.
const (
	levelDisabledAccounts = Level10 // a disabled SSO account is distinguished from other rejections
	levelGroupLoss        = Level10 // a user who fails the SSO rules is signed out instead of removed
	levelLegacyBotOptions = Level10 // existing bots get options that preserve their behaviour
	levelScheduling       = Level10 // messages and reminders can be scheduled
	levelStoredMentions   = Level10 // a message's row of mentions lists whom it reached
	LevelUserGroups       = Level10 // user groups can be managed and mentioned
)

// The rules of Level11.
const (
	levelClockRewind    = Level11 // a recurring item recovers from a clock that jumped ahead
	levelFailureNotices = Level11 // responsible users are told when a scheduled item fails
	levelHeldBotItems   = Level11 // offboarding holds the scheduled items of the user's bots
	levelKeyCopies      = Level11 // the keys of optional message rows are duplicated to detect lost rows
	levelMissedMentions = Level11 // mentions in scheduled and bot messages that reach nobody are reported
	levelThreadIndex    = Level11 // threads with unread replies are indexed
)

// The rules of Level12.
const (
	levelDoneKeepsHold       = Level12 // marking a held reminder as done keeps it held
	levelFoundingInviteCheck = Level12 // the founding invite creates an administrator only if there is none
	levelHoldNotices         = Level12 // users are told when their bot's scheduled items are held
	levelInvitationRecords   = Level12 // the address and delivery state of an emailed invite are stored
)

// The rules of Level13.
const (
	levelAddedMembers      = Level13 // a room stays new for an added member who has read only notices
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
	levelPolls             = Level13 // an edit cannot change what a vote means
	levelProfileZones      = Level13 // a profile has a time zone
	levelReportProtection  = Level13 // administrators cannot see or defeat reports about themselves
	levelReservedNames     = Level13 // mention words and the names of deleted accounts are reserved
	levelRevocation        = Level13 // a revocation also ends what the revoked access created
	levelRewordedNotices   = Level13 // notices are stored in their current wording
	levelRoleSignals       = Level13 // clients are told about changed roles and owners
	levelRoomAdoption      = Level13 // an operator can give a private room without members to a user
	levelSSOStaysRequired  = Level13 // changing the identity provider does not make SSO optional
)

// The rules of Level14.
const (
	levelDeletedRoomAccess  = Level14 // who had access to a deleted room is stored
	LevelMoreChosenSettings = Level14 // more of the settings that were set explicitly are recorded
	levelPausedRetries      = Level14 // a paused bot's scheduled item fails only temporarily
	levelPauseNotices       = Level14 // stopped credentials and rejected posts are announced
	levelPauseReasons       = Level14 // a pause lasts until each of its reasons has ended
	LevelPostQuantumKeys    = Level14 // backups can be encrypted to post-quantum keys
	LevelRestoredOwnersOnly = Level14 // a restored room keeps the option that only owners can post
	LevelRevocationTable    = Level14 // revocationTable decides what a revocation ends
	levelWatchedBots        = Level14 // a restore carries over the watched bots
)
