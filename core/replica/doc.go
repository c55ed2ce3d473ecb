// Package replica implements one Parley server as a deterministic state machine. It combines Raft, the session table,
// the chat and the feeds.
//
// Machine.Step makes decisions and never blocks. Anything that needs the disk, a clock, a password hash or the network
// is requested in Output, and the result returns later as an Input. The code that performs this I/O is called the
// shell: package realnet in production, and package sim in the simulator. The shell may execute the requests of an
// Output concurrently and in any order, because the machine withholds everything that depends on a Save until it has
// received the corresponding Stored.
//
// The rest of this comment is a guide to the source. Package core/store defines the store's contract and encodings.
//
// # The state machine
//
//   - input.go: every input and output. Read this file first.
//   - machine.go, config.go: the state, New and Step.
//   - limits.go: the limits on memory and work, and the current usage.
//   - duties.go: the background work at the end of each Step, and its deadlines.
//   - consensus.go, cluster_time.go: Raft's outputs, messages from peers and log compaction.
//   - apply.go: applying log entries to the state.
//   - status.go, check.go: status for shells and invariants for checkers.
//
// # Commands
//
// Before proposing a command, the server checks that it is the leader, that the device is known and that any password
// is correct. It rejects a command based on its state only after a read index has shown that the state is current.
//
//   - door.go, callers.go: admission control, and the calls that are waiting for each entry.
//   - password.go, password_throttle.go, password_reset.go, rate.go, broadcast.go: passwords and rate limits.
//   - auth_proof.go, two_factor.go: 2FA and authentication methods other than passwords.
//   - login_address.go: signing in with an email address.
//   - evidence.go, own_message_count.go: the data that the leader reads from the store before proposing a command.
//   - interactions.go: the evidence for a click, the list of slash commands, and the duty that expires interactions.
//   - polls.go: keeps the evidence for an edit current, so that a vote keeps its meaning.
//   - operator.go: operator commands.
//
// # Queries
//
//   - query.go: the list of queries.
//   - read.go, stale_reads.go: linearizable reads and stale reads.
//   - fair_queue.go, reply_size.go, time_quota.go, connection_limits.go: fair sharing of the store, CPU time and connections.
//   - fetch.go, edits.go, activity.go, mentions.go: loading messages with their edits, activities and mentions.
//   - history.go, history_threads.go, message_lists.go, search.go, moderation.go: queries that read the store.
//   - thread_indexer.go: the duty that indexes unread threads after an upgrade.
//   - rooms.go, user_directory.go, preferences.go, scheduled.go, user_groups.go, custom_emoji.go, invites.go, admin_lists.go,
//     account_belongings.go: queries that are served from memory.
//   - stop_lists.go: what a command that ends access has stopped, for its response.
//
// # Feeds
//
//   - feeds.go, load.go: turning the sequence numbers of core/feed into events, either live or from stored rows.
//   - presence.go: recording devices' acknowledgements in the log.
//   - typing.go: typing indicators.
//   - older_client.go: substitutes for events that an older client does not support.
//
// # The store
//
// Only one Save is in progress at a time. Raft's state is saved immediately. Rows can be recomputed from the log, so
// they are batched for up to 4,096 entries or half a second. In the meantime an in-memory overlay serves the unsaved
// cold rows, so a read never waits for a sync.
//
//   - save.go, overlay.go: writing to the store.
//   - store_read.go: reading rows while the state keeps changing. All reads must use this file.
//   - space.go, space_reserve.go, disk_stall.go, stop.go: handling a full, stalled or failed disk.
//   - retain_log.go: keeping entries for continuous backup.
//   - adaptive_timeout.go: extending request timeouts in a slow cluster.
//
// # Snapshots
//
// A snapshot is streamed from one store to another in chunks, so the state machine never holds all of it in memory.
//
//   - restore_log.go: the entries that follow the snapshot with which a restored cluster begins.
//   - courier.go, snapshot_flow_control.go, snapshot_backoff.go, arriving.go: sending and receiving snapshots.
//
// # Corruption and rollbacks
//
//   - digests.go, scrub.go: detecting corrupt rows.
//   - quarantine.go, mend.go, log_repair_backoff.go, repair_backup.go, salvage.go: repairing the rows and the log.
//   - witness.go, rollback.go: detecting that one server or the whole cluster was rolled back to an older copy.
//   - rejoin.go, rejoin_pledges.go, snapshot_history_check.go: surviving a rollback that no peer can prove, and preserving
//     the last copy of data that the other servers have lost.
//
// # Membership and versions
//
//   - members.go, membership_plan.go: membership changes.
//   - feature_levels.go: feature levels, and the floor below which a replica serves nothing.
//   - drain.go, resign.go: moving clients and transferring leadership before a shutdown.
//   - failure_detector.go, reconnect_pacing.go: tracking unreachable members, and pacing the arrival of their clients.
//
// # Parts in internal packages
//
// The files listed so far define methods of Machine and share its state. A part, in contrast, owns its state and sees
// the replica only through a host interface, as described in package internal/part. Write every new duty as such a
// package. Each package comment explains the part's protocol, and these files connect the parts to the replica:
//
//   - host.go: the host methods that several parts share.
//   - files_host.go, files_shell.go, files_queries.go: internal/files, which replicates attachments.
//   - notify_host.go, notify_shell.go, notify_calls.go: internal/notify, which sends push notifications.
//   - mail.go: internal/mailer, which sends email.
//   - clock_host.go: internal/wallclock, which provides dates and time zones.
//   - refresh_host.go: internal/refresh, which renews SSO sessions.
//   - auto_raise_host.go: internal/autoraise, which raises the feature level without an operator.
//
// This package re-exports the types that a part exchanges with the shell, mostly as aliases. An Input or a Query must
// be a defined type instead, because input logs store type names such as "replica.FileDone". To see the fields of a
// re-exported type, run go doc on the internal package.
//
// # Parts in this package
//
// The following three parts depend too closely on admission control and the store for a narrow host interface. Each
// keeps its state in one field of Machine and adds no methods to Machine. Other files may use only the part's entry
// points and exported names. A part may call any method of Machine, but may access only the common fields and the
// fields listed in its section. TestReplicaPartsOwnTheirState checks the code against these lists.
//
// Common: applied, cfg, chat, now, outcome, rout.
//
// # Scheduled messages and reminders
//
//   - scheduler.go: the leader proposes the items that are due.
//
// State: scheduler.
//
// Entry points: tend, deadline, applied, deposed, status, clone, summary, clockRead, ownEntry, entryOf.
//
// Uses: date, door, role, room, wall.
//
// # Erasure
//
//   - erase.go: the state shared by expiry, sweeping and purging.
//   - erase_expire.go: the leader finds messages that are past their retention period.
//   - erase_sweep.go: the leader deletes erased rows in small batches.
//   - purge.go: each replica removes the remaining traces from its log and its files.
//   - expire_invitations.go: the leader erases the addresses of expired invitations.
//   - erase_queries.go: erasure previews and the list of erased messages.
//
// State: erasure.
//
// Entry points: expire, expireDeadline, sweep, sweepDeadline, purge, purgeDeadline, purged, applied, installed, status,
// summary, readers, survey, previewFetched, pinCount, pinsFetched, expireInvitations, invitationsDeadline.
//
// Uses: clockedAt, courier, door, feeds, files, log, overlay, raft, store, turns.
//
// # Relayed posts
//
//   - relay.go: forwarding commands without a device to the leader until they are applied.
//   - webhooks.go, import.go: posts from webhooks and bots, and imported messages.
//   - bot_commands.go: posts that carry a command.
//   - bot_layout.go: locating the attachments in a bot's message.
//
// State: relays.
//
// Entry points: tend, deadline, installed, deposed, clone, summary, propose, postApplied, importApplied, updating,
// entryOf, answer, needsNoRead, layoutFetched, addUsage.
//
// Uses: comparing, date, door, raft, role, room, turns.
package replica
