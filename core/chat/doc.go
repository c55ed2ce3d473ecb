// Package chat decides who may do what to which account, message and feed.
//
// A State is the hot part of the chat: accounts, devices, leases, conversation counters and feed
// counters. Apply takes it from one entry of the log to the next and says what came of it: a result,
// changes to cold rows (messages and feeds, which it writes and never reads), events, endings. Apply
// is total and pure: the same entries give the same state, the same results and the same rows on
// every replica, whatever its clock, and nothing a client sends makes it fail.
//
// Hot state changes in memory at once; Flush tells afterwards which hot rows differ, so that a row
// that changed a hundred times in a batch is written once.
//
// # The parts
//
// Each command stands with its bytes and rules in the file of its feature. Every part may use the frame, storage, settings and
// reading. The parts share one State and call each other, which is why they are one package.
//
// The frame: applies entries, and describes commands and their bytes. It reaches a command only through the list in command.go.
//
//	doc.go state.go types.go outcome.go command.go encode.go decode.go level.go operator.go
//
// Storage: turns the state into rows and back. It reaches the tables of later features through the list in tables.go.
//
//	tables.go schema.go rows.go state_rows.go flush.go load.go clone.go check.go stretch.go row_set.go
//	columns.go number_set.go
//
// Salvage: makes a state of what a damaged store has left. It may use the rows of every part. No command uses it.
//
//	sound.go account_sound.go room_sound.go activity_sound.go
//
// Settings: what administrators and operators choose, and the limits. Every part may read them. A change may reach into the
// part that it governs.
//
//	settings.go settings_change.go settings_size.go settings_team.go stored_settings.go settings_text.go limits.go sizes.go daily.go
//	backup_recipient.go
//
// Accounts: names, devices, leases, profiles and blocks. They may use feeds, and rooms for #general and for what a guest sees.
// A deletion reaches all other parts through the tables.
//
//	account.go name.go namesake.go characters.go login.go lease.go devices.go reset.go people.go guest.go blocking.go choice.go delete.go
//
// Ways in: proofs beside passwords, company sign-in, second factors, and the ages of sessions. They may use accounts, invites and warnings. Every command
// that opens a device asks way.go.
//
//	way.go proof.go sign_in.go sign_in_grant.go sign_in_age.go sign_in_advice.go provider.go provider_link.go provider_removal.go
//	provider_token.go provider_doubt.go import_address.go
//	provider_move.go provider_leavers.go provider_address.go provider_standing.go
//	factor.go factor_proof.go factor_rows.go
//
// Administration: roles, invites, departures, the record of actions, and warnings. It may use accounts, rooms, programs and reports.
//
//	admin.go admin_rooms.go admin_rows.go invite.go action.go warning.go warning_watch.go belongings.go offboard.go
//
// Messages and feeds: sending, editing, mentions and read marks. They may use accounts and rooms, and keep activities, files,
// notifications and erasure up to date.
//
//	send.go edit.go thread.go feed.go block.go unread.go own_count.go mention.go mention_list.go mention_shared.go
//	mention_disarm.go mention_told.go key_copy.go
//
// User groups: names for several accounts, and whom their mentions reach. They may use accounts and rooms.
//
//	user_group.go user_group_rows.go user_group_mention.go
//
// Rooms: rooms, groups and their members. They may use accounts, messages and feeds, and tell notifications of messages and of
// members who go.
//
//	room.go room_types.go room_rows.go room_names.go room_configure.go room_announce.go room_feed.go room_limits.go room_clean.go
//	group.go room_options.go
//
// Activities: reactions, pins and threads of replies. They may use accounts, rooms and messages, end alerts, and ask what is
// erased.
//
//	activity.go reaction.go pin.go replies.go reply_runs.go lists.go
//
// Reading: what an account, the search index or an export may see. It may read every part, and changes none. Commands find
// their conversation with view.go.
//
//	read.go view.go search.go export.go
//
// Files: uploads, attachments, custom emoji and buckets. They may use accounts and messages.
//
//	file.go file_rows.go file_upload.go file_message.go custom_emoji.go bucket.go
//
// Notifications: subscriptions, and the messages that wait for them. They may read accounts, rooms, messages and activities.
//
//	web_push.go subscription.go notify_settings.go quiet_days.go alert.go alert_shared.go
//
// Erasure: removals, reports, retention and the sweeps. It may use every part that keeps something of a message.
//
//	erase.go erase_account.go erase_blank.go erase_delete.go erase_preview.go remove.go report.go retention.go room_delete.go
//	retention_imports.go
//
// Programs: bots, webhooks and their posts. They may use accounts, rooms and messages.
//
//	program.go bot.go hook.go post.go post_layout.go bot_command.go
//	bot_options.go bot_options_later.go bot_legacy.go bot_events.go bot_refusal.go bot_delivery.go post_key.go
//
// Imports: accounts and conversations from another chat. They may use accounts, programs, rooms, messages, activities, files
// and erasure.
//
//	import.go import_account.go import_message.go import_finish.go import_site.go
//	import_update.go import_read.go import_note.go import_adjust.go import_restore.go
//
// Later: scheduled messages, reminders and the ends of statuses. They may use accounts, rooms, messages, files and programs.
//
//	scheduled.go scheduled_fire.go scheduled_due.go scheduled_hold.go scheduled_rows.go repeat.go
//
// Domain and restore: the cluster's name and certificates. Only the confirmation of a restore may use other parts: buckets,
// notifications, the provider and what is scheduled.
//
//	domain.go certificate.go restore.go
package chat
