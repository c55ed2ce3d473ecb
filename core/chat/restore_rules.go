package chat

// After a restore, access is the intersection of the backup and the newer data: anything that either state denies is
// denied. Nothing that grants access is copied, because the restore may be undoing an attacker's work.
//
// Every table names the rules that cover its rows, in table.restore, and every setting has an entry in settingRules.
// The manual's tables are generated from these declarations, and package sim/internal/restoreaccess checks the result.
//
// A rule restricts only its own rows, without the side effects that the same change has in a running cluster. The newer
// state may have undone those side effects, and otherwise their own rules find them.

// restoreRule is a bit mask that selects entries of restoreRules.
type restoreRule uint32

const (
	restoresSSO restoreRule = 1 << iota
	restoresRelay
	restoresAccounts
	restoresTokens
	restoresDevices
	restoresBackups
	restoresSettings
	restoresFactors
	restoresPasswords
	restoresAddresses
	restoresLinks
	restoresInvites
	restoresRooms
	restoresMembers
	restoresWatches
	restoresBlocks
	restoresGroups
	restoresCommands
	restoresSchedules
	restoresRetention
	restoresErasures
	restoresNothingPending
	restoresOnceConfirmed
	restoresAsInBackup
)

// restoreRules has the rules in the order in which they are applied. Each sees the backup with the restrictions of the
// earlier rules.
var restoreRules = []struct {
	rule            restoreRule
	subject, effect string                   // text for the manual
	compare         func(*historyComparison) // nil if newer data makes no difference to access
}{
	{restoresSSO, "SSO", "Only the domains and groups that both allow. SSO is off if the provider or client ID was " +
		"replaced or turned off, or if the rules have nothing in common.", (*historyComparison).compareProvider},
	{restoresRelay, "Email relay", "Email is off if the relay or public URL was replaced or turned off. " +
		"Password resets by email are off if either has them off.", (*historyComparison).compareRelay},
	{restoresAccounts, "Accounts", "The lower role, and any suspension. An account whose deletion you undo is suspended.",
		forAccounts((*historyComparison).compareAccount)},
	{restoresTokens, "Bots and webhooks", "Paused if paused in either. A bot whose token was replaced or revoked has " +
		"none, and such a webhook is paused.", (*historyComparison).compareTokens},
	{restoresDevices, "Devices", "Signed in only if signed in in both. A device that another has taken over is signed out.",
		forSurvivingAccounts((*historyComparison).compareDevices)},
	{restoresBackups, "Backup key and location", "If either was changed, backups wait until an operator chooses.",
		(*historyComparison).compareBackups},
	{restoresSettings, "Settings", "See the next table.", (*historyComparison).compareSettings},
	{restoresFactors, "2FA", "Only the methods and unused codes that both have. The account still requires 2FA.",
		forSurvivingAccounts((*historyComparison).compareFactors)},
	{restoresPasswords, "Passwords and SSO links", "They work only if unchanged, and if they are still enough to sign in. " +
		"Otherwise, as after a user has added 2FA, the account needs a reset link.",
		forSurvivingAccounts((*historyComparison).comparePassword)},
	{restoresAddresses, "Email addresses", "Removed if changed. A user who has unsubscribed stays unsubscribed.",
		forSurvivingAccounts((*historyComparison).compareAddresses)},
	{restoresLinks, "Reset links and approvals", "They work only if valid in both.",
		forSurvivingAccounts((*historyComparison).compareSignInLinks)},
	{restoresInvites, "Invites", "Only the uses and rooms that both have.", (*historyComparison).compareInvites},
	{restoresRooms, "Rooms", "Private, archived, owners-only or with hidden history if they are so in either.",
		forRooms((*historyComparison).compareRoom)},
	{restoresMembers, "Members and owners", "An owner, a member of a private room, and a guest or bot in any room must be " +
		"one in both. Members read only the history that they can read in both.", forRooms((*historyComparison).compareMembers)},
	{restoresWatches, "Bots of former administrators", "Paused once they can read more than that user, if that applies in either.",
		(*historyComparison).compareWatchedBots},
	{restoresBlocks, "Blocked users", "Blocked if blocked in either.", forSurvivingAccounts((*historyComparison).compareBlocks)},
	{restoresGroups, "User groups", "Only the members and managers that both have.", (*historyComparison).compareUserGroups},
	{restoresCommands, "Slash commands", "Only those that both have.", (*historyComparison).compareSlashCommands},
	{restoresSchedules, "Scheduled messages and reminders", "Held if they were sent, changed, cancelled or held.",
		forSurvivingAccounts((*historyComparison).compareSchedules)},
	{restoresRetention, "Retention", "The longer period.", (*historyComparison).compareRetention},
	{restoresErasures, "Erased messages, rooms and accounts", "You choose, with `--erasures`.", nil},
	{restoresNothingPending, "Pending clicks, slash commands, Socket Mode events and notifications",
		"Dropped, even without later data.", nil},
	{restoresOnceConfirmed, "Domain, certificates, attachment bucket and queued email",
		"As in the backup, once the restore is confirmed.", nil},
	{restoresAsInBackup, "Content, preferences and bookkeeping", "As in the backup.", nil},
}

// onRestore sets the rules that apply to a table's rows when a backup is restored, and returns the table.
func (t *table) onRestore(rules restoreRule) *table {
	t.restore = rules
	return t
}

// forAccounts returns a function that calls compare for each restored account that is not deleted (a), with the same
// account in the newer state (b).
func forAccounts(compare func(c *historyComparison, a, b *account)) func(*historyComparison) {
	return func(c *historyComparison) {
		for _, a := range c.restored.accounts {
			if b := c.newerVersionOf(a); b != nil && a.isLiving() {
				compare(c, a, b)
			}
		}
	}
}

// forSurvivingAccounts is like forAccounts, but skips the accounts that were deleted after the backup.
func forSurvivingAccounts(compare func(c *historyComparison, a, b *account)) func(*historyComparison) {
	return forAccounts(func(c *historyComparison, a, b *account) {
		if b.isLiving() {
			compare(c, a, b)
		}
	})
}

// forRooms returns a function that calls compare for each restored room (r), with the same room in the newer state
// (after), where it may be deleted.
func forRooms(compare func(c *historyComparison, r, after *room)) func(*historyComparison) {
	return func(c *historyComparison) {
		for _, r := range c.restored.rooms.all {
			after := c.newer.rooms.byID(r.thread.id)
			isSame := after != nil && uint64(r.thread.id) <= c.lastCommonIndex
			if isSame && !r.isDeleted() && !r.importing {
				compare(c, r, after)
			}
		}
	}
}
