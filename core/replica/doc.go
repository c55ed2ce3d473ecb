// Package replica is one server. It joins raft, the session table, the chat and the feeds to one state machine.
//
// Step decides, and never waits. Whatever needs the disk, the clock, a password hash or the network is asked for in Output, and
// comes back as an input. The shell may carry out all of an Output at once and in any order, because the machine produces what depends
// on a save only after its Stored.
//
// The rest of this comment is a map of the package. The first parts are methods of Machine, and may use each other's state. The last
// seven own theirs. The package storagetest has the tests that every store must pass.
//
// # The machine
//
//   - input.go: all that can happen to a replica, and all that it can ask for. Read it first.
//   - machine.go, config.go: the state, New and Step.
//   - duties.go: the work at the end of each Step, with its deadlines.
//   - consensus.go, cluster_time.go: raft's outputs, messages from peers, and compaction.
//   - entry.go, apply.go: the bytes of an entry, and how the log becomes state.
//   - status.go, check.go: what shells and checkers see.
//
// # Commands
//
// A command is admitted in stages: does this server lead, is the device known, is the password right? Then it is proposed.
// Nothing is refused for what the state says before a read index has shown that the state is the present one.
//
//   - door.go, callers.go: admission, and who waits for which entry.
//   - password.go, guess.go, reset.go, rate.go, broadcast.go: passwords, and the limits on guesses and floods.
//   - proof.go, factors.go: proofs beside a password, or in its place.
//   - evidence.go, own_count.go: what the leader reads from the store for a command.
//   - operator.go: the commands of operators.
//
// # Queries
//
//   - query.go: the list of queries.
//   - read.go, stale.go: read indexes, and reads without one.
//   - turns.go, reply_size.go, share.go, crowd.go: fair shares of the store, of the server's time and of its connections.
//   - fetch.go, edits.go, activity.go, mentions.go: the steps that fetch messages with their edits, activities and mentions.
//   - history.go, history_threads.go, message_lists.go, search.go, moderation.go: queries that read the store.
//   - rooms.go, people.go, choices.go, scheduled.go, user_groups.go, custom_emoji.go, invites.go, admin_lists.go, belongings.go: queries
//     that are answered from memory.
//
// # Feeds
//
//   - feeds.go, load.go: the numbers of core/feed become events with their messages, live or from rows.
//   - presence.go: how the acknowledgements of devices reach the log.
//   - typing.go: who is writing.
//   - older_client.go: what a client gets for an event that it does not know.
//
// # The store
//
// One Save is out at a time. Raft's part goes at once. Rows can be computed again from the log, so they gather for 4,096 entries
// or half a second. Until then the overlay holds the cold ones, so a read never waits for a sync.
//
//   - storage.go, catalogue.go: the contract of a store, and its tables.
//   - save.go, overlay.go: writing.
//   - store_read.go: the only way to read rows while the state moves on.
//   - space.go, space_reserve.go, stall.go, stop.go, ending.go: a disk that fills up, stalls or fails.
//   - overtime.go: longer waits for requests in a slow cluster.
//
// # Snapshots
//
// A snapshot moves in pieces from one store to another. No machine ever holds it.
//
//   - snapshot.go, held.go: its bytes.
//   - courier.go, courier_flow.go, arriving.go: sending and receiving.
//
// # Damage and rollbacks
//
//   - digests.go, scrub.go: finding wrong rows.
//   - quarantine.go, mend.go, mend_flow.go, aside.go, sound.go: repairing the rows and the log.
//   - witness.go, rollback.go: noticing that one server, or all, were put back to an older copy.
//   - rejoin.go, arriving_history.go: surviving a rollback that no peer can prove, and keeping the only copy after a loss.
//
// # Members and versions
//
//   - members.go, change.go: changes of members.
//   - levels.go, bot_legacy.go: feature levels, and the legacy settings that depend on them.
//   - drain.go, resign.go: moving readers away and handing over, before a stop.
//   - lost.go, admission.go: which members are lost, and how fast their clients come to the others.
//
// # Parts in their own packages
//
//   - host.go: what all parts may ask of the replica.
//   - files_host.go, files_shell.go, files_queries.go: internal/files.
//   - notify_host.go, notify_shell.go, notify_calls.go: internal/notify.
//   - clock_host.go: internal/wallclock.
//   - refresh_host.go: internal/refresh.
//
// # Parts that own their state
//
// Each part below keeps its state in one field of Machine, and adds no method to Machine. Other files use only its entry points and its
// exported names. A part may call the methods of Machine. Of the fields, it uses the common ones and those that its section names.
// TestReplicaPartsOwnTheirState reads these lists, and compares them with the code.
//
// Common: applied, cfg, chat, now, outcome, rout.
//
// # Scheduled messages and reminders
//
//   - scheduler.go: the leader proposes what is due.
//
// State: scheduler.
//
// Entry points: tend, deadline, applied, deposed, status, clone, summary, clockRead, ownEntry, entryOf.
//
// Uses: date, door, role, room, store, wall.
//
// # Erasure
//
//   - erase.go: the state of the next three.
//   - erase_expire.go: the leader finds the messages that are too old.
//   - erase_sweep.go: the leader deletes erased rows in small steps.
//   - purge.go: each replica removes what is left in its log and its files.
//   - erase_queries.go: previews, and the list of what was erased.
//
// State: erasure.
//
// Entry points: expire, expireDeadline, sweep, sweepDeadline, purge, purgeDeadline, purged, applied, installed, status, summary,
// readers, survey, previewFetched, pinCount, pinsFetched.
//
// Uses: clockedAt, courier, door, feeds, files, log, overlay, raft, store, turns.
//
// # Relayed posts
//
//   - relay.go: commands that come from no device go to the leader until they are applied.
//   - hooks.go, import.go: the posts of programs, and the messages of an import.
//   - bot_commands.go: posts that carry a command.
//   - bot_layout.go: where the attachments of a bot's message begin.
//
// State: relays.
//
// Entry points: tend, deadline, installed, deposed, clone, summary, propose, postApplied, importApplied, updating,
// entryOf, answer, needsNoRead, layoutFetched.
//
// Uses: comparing, date, door, raft, role, room, store, turns.
package replica
