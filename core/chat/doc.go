// Package chat implements the rules for accounts, rooms, messages and feeds as a deterministic state machine.
//
// A [State] holds the hot data, which is kept in memory: accounts, devices, leases, and the counters of conversations
// and feeds. Messages and feed events are cold data, which the package writes as rows but never reads back while
// applying.
//
// Apply executes one log entry and reports its outcome: the result, changes to cold rows, events and closed devices.
// The same entries produce the same state, results and rows on every replica, regardless of its clock. Invalid input
// from a client produces an error result and never makes Apply fail.
//
// Apply changes hot data in memory immediately. Flush later reports which hot rows differ, so a row that changes many
// times in a batch is written only once.
//
// # Terms
//
//   - An entry is identified by its log index, which some names call a position. Within its conversation, a message is
//     identified by its sequence number.
//   - A time is cluster time, which is replicated and stops while there is no leader. A date is wall-clock time.
//   - Evidence is data that the leader adds to an entry because Apply cannot compute or read it, such as a cold row.
//   - A live account is one that has not been deleted. A program is a bot, or the label account of a webhook or an
//     imported integration.
//   - A function named refuse… validates a command and returns OK or the error. A function named touch… marks a hot row
//     as changed for the next Flush.
//
// # Files by feature
//
// Each command is defined in its feature's file, together with its encoding and rules. The features share one State and
// call each other, which is why they form a single package. Every feature may use the framework, storage, settings and
// reads. Other dependencies are listed below.
//
// Code that needs nothing of State is in the packages under internal: chars (character rules), textscan (mentions, code
// and links), keyword (the keyword index) and codec (the binary encoding). Package tlsdomain has the rules for
// ordering certificates.
//
// The framework applies entries and defines how commands are described and encoded. It accesses commands only through
// the list in command.go.
//
//	doc.go state.go types.go outcome.go command.go encode.go decode.go level.go level_rules.go
//	operator.go
//
// Storage converts the state to rows and back. It accesses the tables of later features through the list in tables.go.
//
//	tables.go schema.go rows.go state_rows.go flush.go load.go clone.go check.go log_summary.go row_set.go columns.go
//	number_set.go
//
// Salvage builds a valid state from what remains of a corrupt store. It may use the rows of every feature, and no
// command depends on it.
//
//	salvage.go salvage_accounts.go salvage_rooms.go salvage_activities.go salvage_access.go
//
// Settings are the options and limits that administrators and operators configure. Changing a setting may update the
// feature that it controls.
//
//	settings.go settings_change.go settings_size.go settings_team.go stored_settings.go settings_text.go limits.go
//	sizes.go daily_limit.go backup_recipient.go backup_location.go call_url.go settings_chosen.go settings_backup.go
//
// Accounts cover names, devices, leases, profiles and blocking. They may use feeds, and they use rooms for #general and
// to determine what a guest can see. Deleting an account reaches all other features through their tables.
//
//	account.go name.go namesake.go login.go lease.go devices.go reset.go profile.go guest.go blocking.go
//	preferences.go sidebar.go delete.go name_reuse.go profile_zone.go
//
// Authentication covers credentials other than passwords, SSO, 2FA and session expiry. It may use accounts, invites and
// warnings. Every command that signs a device in must pass the check in auth_method.go.
//
//	auth_method.go proof.go sign_in.go sign_in_grant.go session_expiry.go sign_in_advice.go provider.go
//	provider_link.go provider_removal.go provider_token.go provider_refresh_failure.go import_address.go
//	provider_move.go provider_leavers.go provider_address.go provider_group_loss.go factor.go factor_proof.go
//	factor_rows.go link_check.go
//
// Administration covers roles, invites, offboarding, the audit log and warnings. It may use accounts, rooms, bots
// and reports.
//
//	admin.go admin_rooms.go admin_rows.go invite.go audit_log.go warning.go warning_watch.go offboard_preview.go
//	offboard.go invite_shared.go invite_rooms.go invite_arrival.go stored_text.go role_signals.go
//
// Revocation stops the credentials that someone knows once their access has ended. It may use accounts,
// authentication, administration, bots, email and scheduling, and the commands that end access call it.
//
//	revocation_table.go revoke.go credentials.go knowers.go program_pause.go pause_reasons.go watched_bots.go
//	provider_doubt.go admitted_accounts.go stops.go stop_notices.go revoke_level13.go credential_device.go
//
// Messages and feeds cover sending, editing, mentions, keywords and read positions. They may use accounts and rooms, and
// they keep activities, files, notifications and erasure up to date.
//
//	send.go edit.go thread.go feed.go block.go unread.go unread_own_count.go mention.go mention_list.go
//	mention_shared.go mention_escape.go mention_recipients.go key_copy.go keyword.go
//
// User groups are named sets of accounts that can be mentioned together. They may use accounts and rooms.
//
//	user_group.go user_group_rows.go user_group_mention.go
//
// Rooms cover rooms, group DMs and membership. They may use accounts, messages and feeds, and they report new
// messages and departing members to notifications.
//
//	room.go room_types.go room_rows.go room_names.go room_configure.go room_announce.go room_feed.go room_limits.go
//	room_added.go room_clean.go group_dm.go room_options.go
//
// Activities are the reactions, pins and reply threads of a message. They may use accounts, rooms and messages, remove
// alerts, and check what has been erased.
//
//	activity.go reaction.go poll.go pin.go replies.go reply_runs.go lists.go thread_index.go
//
// Reads determine what an account, the search index or an export may see. They may read every feature but change
// nothing. Commands use view.go to find their conversation.
//
//	read.go view.go search.go export.go
//
// Files cover uploads, attachments, custom emoji and buckets. They may use accounts and messages.
//
//	file.go file_rows.go file_upload.go file_message.go custom_emoji.go bucket.go
//
// Notifications cover push subscriptions and the alerts that are waiting to be sent. They may read accounts, rooms,
// messages and activities.
//
//	web_push.go subscription.go notify_settings.go quiet_days.go alert.go alert_shared.go
//
// Email covers addresses, emailed links, missed messages and the queue. It may use accounts, authentication, invites
// and notifications.
//
//	mail.go mail_account.go mail_address.go mail_syntax.go mail_link.go mail_invitation.go mail_missed.go mail_queue.go
//	mail_failure.go
//
// Erasure covers message removal, reports, retention and sweeps. It may use every feature that stores part of a
// message.
//
//	erase.go erase_account.go erase_blank.go erase_delete.go erase_preview.go moderation.go report.go retention.go
//	room_delete.go retention_imports.go report_text.go
//
// Bots and webhooks, which the code calls programs, can post with only a token. Bots also receive clicks and slash
// commands. They may use accounts, rooms, messages and the notices of scheduling.
//
//	bot_accounts.go bot.go webhook.go post.go post_layout.go bot_command.go bot_options.go bot_option_rows.go
//	bot_legacy.go bot_events.go bot_last_error.go bot_delivery.go post_key.go bot_backlog.go blocks.go interaction.go
//	interaction_records.go slash_command.go
//
// Imports copy accounts and conversations from another chat system. They may use accounts, bots, rooms, messages,
// activities, files and erasure.
//
//	import.go import_account.go import_message.go import_finish.go import_cluster_info.go import_update.go
//	import_read.go import_note.go import_adjust.go import_restore.go import_history.go
//
// Scheduling covers scheduled messages, reminders and status expiry. It may use accounts, rooms, messages, files, user
// groups and bots. User groups and bots call it to report mentions that notify nobody.
//
//	scheduled.go scheduled_fire.go scheduled_due.go scheduled_hold.go scheduled_rows.go recurrence.go
//	scheduled_interval.go scheduled_manage.go scheduled_list.go scheduled_room.go scheduled_notices.go
//	scheduled_audience.go scheduled_rewind.go
//
// The remaining files manage the cluster's domain and certificates, and handle restores. Only the files about restores
// may use other features.
//
//	domain.go certificate.go restore.go restore_rules.go restore_compare.go restore_accounts.go restore_bots.go
//	restore_rooms.go restore_settings.go restore_backups.go restore_erasures.go restore_pending.go restore_plan.go
//	restore_amend.go restore_restrict.go
package chat
