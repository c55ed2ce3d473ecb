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
//   - background_tasks.go: the background work at the end of each Step, and its deadlines.
//   - consensus.go, apply.go: Raft's outputs, messages from peers, log compaction and applying entries.
//   - status.go, check.go: status for shells and invariants for checkers.
//
// # Commands
//
// Before proposing a command, the server checks that it is the leader, that the device is known and that any password
// is correct. It rejects a command based on its state only after a read index has shown that the state is current.
//
//   - door.go, callers.go: admission control, and the calls that are waiting for each entry.
//   - password.go, admission_passwords.go, admission_proofs.go: passwords, 2FA and other authentication methods.
//   - rate.go, admission_broadcast.go: rate limits.
//   - evidence.go, evidence_own_messages.go: the data that the leader reads from the store before proposing a command.
//   - interactions.go: buttons, slash commands and private items.
//   - operator.go: operator commands.
//   - revocation.go: what ending an account's access would stop, and what it has stopped.
//
// # Queries
//
//   - query.go: the list of queries.
//   - read.go, timeouts.go: linearizable reads, stale reads, and longer timeouts in a slow cluster.
//   - fetch.go, fetch_edits.go, fetch_mentions.go: loading messages with their edits, activities and mentions.
//   - query_history.go, query_history_threads.go, query_message_lists.go, query_search.go, query_moderation.go: queries
//     that read the store.
//   - query_rooms.go, query_directory.go, query_personal.go, query_admin.go: queries that are served from memory.
//   - thread_indexer.go: the task that indexes unread threads after an upgrade.
//
// # Sharing a server between users
//
//   - accounting.go: whom a call is charged to, what it costs, and the usage of each limit.
//   - fair_queue.go, fair_reads.go, fair_responses.go, fair_time_quota.go: fair shares of calls, reads, memory and time.
//   - shell_connections.go: the policies with which a shell limits and paces connections.
//
// # Feeds
//
//   - feeds.go, load.go: turning the sequence numbers of core/feed into events, either live or from stored rows.
//   - presence.go: recording devices' acknowledgements in the log.
//   - feeds_live.go: unread counts, reactions and typing indicators, which are not events.
//   - feeds_older_clients.go: substitutes for events that an older client does not support.
//
// # The store
//
// Only one Save is in progress at a time. Raft's state is saved immediately. Rows can be recomputed from the log, so
// they are batched for up to 4,096 entries or half a second. In the meantime an in-memory overlay serves the unsaved
// cold rows, so a read never waits for a sync.
//
//   - save.go, overlay.go: writing to the store.
//   - store_read.go: reading rows while the state keeps changing. All reads must use this file.
//   - space.go, disk_space.go: handling a full disk, and keeping entries for continuous backup.
//   - disk_stall.go, stop.go: handling a stalled or failed disk.
//
// # Snapshots
//
// A snapshot is streamed from one store to another in chunks, so the state machine never holds all of it in memory.
//
//   - courier.go, arriving.go: sending and receiving snapshots.
//   - transfer_flow_control.go: pacing snapshots and log repairs on slow links.
//
// # Corruption and rollbacks
//
//   - digests.go, scrub.go: detecting corrupt rows.
//   - quarantine.go, mend.go, repair_backup.go: repairing the rows and the log from peers.
//   - offline.go: building rows and a log for a salvage or a restore, without a running replica.
//   - witness.go, rollback.go: detecting that one server or the whole cluster was rolled back to an older copy.
//   - rejoin.go, rejoin_absent_voters.go: surviving a rollback that no peer can prove, with internal/logsurvey.
//
// # Membership and versions
//
//   - members.go, members_plan.go: membership changes.
//   - feature_levels.go: feature levels, and the minimum level below which a replica serves nothing.
//   - drain.go, resign.go: moving clients and transferring leadership before a shutdown.
//   - failure_detector.go: tracking unreachable members.
//
// # Parts in internal packages
//
// A part is a type that owns its state and is stored in one field of Machine. Only the part's own files access its
// fields, which TestFeaturesOwnTheirFields checks. A part in an internal package also sees the replica only through a
// host interface, as described in package internal/part. Write every new background task as such a package. Each package
// comment explains the part's protocol, and these files connect the parts to the replica:
//
//   - files_host.go, files_shell.go, files_queries.go: internal/files, which replicates attachments.
//   - notify_host.go, notify_queries.go: internal/notify, which sends push notifications.
//   - mail.go: internal/mailer, which sends email.
//   - hosts.go: the host methods that several parts share; internal/wallclock, which provides dates and time zones; and
//     internal/refresh, which renews SSO sessions.
//   - feature_levels.go: internal/autoraise, which raises the feature level without an operator.
//
// This package re-exports the types that a part exchanges with the shell, mostly as aliases. An Input or a Query must
// be a defined type instead, because it needs this package's methods. To see the fields of a re-exported type, run go
// doc on the internal package.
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
// Entry points: runDue, deadline, applied, deposed, status, clone, summary, clockRead, ownEntry, entryOf,
// addUsage.
//
// Uses: date, door, role, room, wall.
//
// # Erasure
//
//   - erase.go: the shared state, the list of erased messages, and erasing the addresses of expired invitations.
//   - erase_expire.go: the leader finds messages that are past their retention period.
//   - erase_sweep.go: the leader deletes erased rows in small batches.
//   - erase_purge.go: each replica removes the remaining traces from its log and its files.
//   - erase_preview.go: erasure previews.
//
// State: erasure.
//
// Entry points: expire, expireDeadline, sweep, sweepDeadline, purge, purgeDeadline, purged, applied, installed, status,
// summary, readers, survey, previewFetched, pinCount, pinsFetched, expireInvitations, invitationsDeadline, addUsage.
//
// Uses: clockedAt, courier, door, feeds, files, log, overlay, raft, shares, store.
//
// # Relayed posts
//
//   - relay.go: forwarding commands without a device, such as imported messages, to the leader until they are applied.
//   - relay_posts.go: posts from webhooks and bots.
//   - relay_bot_commands.go: posts that carry a command, and locating the attachments in a bot's message.
//
// State: relays.
//
// Entry points: runDue, deadline, installed, deposed, clone, summary, propose, postApplied, importApplied,
// isUpdatingImport, entryOf, answer, needsNoRead, layoutFetched, addUsage, addProposalUsage.
//
// Uses: comparing, date, door, levels, raft, role, room, shares, turns.
package replica
