// Package realnet is the server: it connects a replica of the core to sockets, disks and clocks, and decides nothing.
// It also has what operators do with a server's directory.
//
// The client is in package realnet/client, and keys and invitations are in realnet/trust.
//
// # The server
//
//	peers ──► link readers ──┐                          ┌──► peer senders ──► peers
//	clients ► session readers┤                          ├──► session writers ─► clients
//	          store keeper ──┼──► inbox ──► loop (Step) ┼──► store keeper
//	          row readers ───┤                          ├──► row readers
//	          file jobs ─────┤                          ├──► file jobs
//	          provider jobs ─┤                          ├──► provider jobs
//	          password pool ─┘                          └──► password pool
//
// One goroutine, the loop, owns the replica. It takes all that has gathered in its inbox, gives it to
// the machine, and hands out what the machine asks for; it never waits for anything but its inbox and
// the machine's deadline. Commands gather until those before them are committed, or the next save can
// begin. What the loop hands out to peers and clients leaves at once if gRPC takes it without waiting;
// else it goes to queues with a bound, and their goroutines wait. Towards peers a full queue
// drops: the protocol repeats. Towards a client that reads too slowly, its feeds are closed with
// Resume; if even answers cannot be queued, its session ends. The store has at most one save at a
// time, so its queue cannot fill, and an error from it is the end of the process (FatalError): what
// is on the disk is then unknown, and only a restart finds out.
//
// # The parts
//
// The frame: opens a server, runs its loop, and commits in groups. Begin with server.go and loop.go.
//
//	server.go loop.go fatal_error.go gathered.go commit_notices.go loop_keepalive.go loop_notes.go loop_waits.go
//	settings.go exposure.go safe_defaults.go published_trial.go
//
// The directory: what a server and its cluster are founded with, and how the directory is made or replaced.
//
//	recovery_leftovers.go
//
// The store: saves, snapshots, purges, the search index, free space, and which failures may soon be over.
//
//	keeper.go snapshots.go purge.go search.go space.go shortage.go
//
// Connections: the port that clients and peers share, and its limits. A guest is here any connection but a peer's.
//
//	addresses.go public_addresses.go grpc.go tls.go limits.go connection_limits.go buffers.go
//
// Peers: both ends of a link, the servers' keys and feature levels, and the last contact with a majority.
//
//	peers.go detour.go tunnel.go handshake.go accept.go peer_keys.go feature_levels.go majority_contact.go
//	auto_raise.go floor_copy.go
//
// Members: which servers may link, and how they join and leave.
//
//	roster.go dns_cache.go member_change.go join.go join_progress.go
//
// Rollbacks and copies: notices a directory that was rolled back or runs twice, and a cluster that has a successor.
//
//	lives.go witness.go rejoin.go rejoin_absent.go clone_detection.go successor.go
//
// Client sessions: a client's frames, what waits to be sent to it, and what it does not need to be sent.
//
//	session.go session_stream.go outbox.go outbox_gate.go push_filter.go heartbeats.go
//
// Signing in: checks passwords, 2FA and SSO (realnet/internal/ssoworker) outside the loop, and logs wrong guesses.
//
//	passwords.go second_factors.go sso_host.go guess_log.go gateway_links.go
//
// The gateway: what the page, webhooks and the Web API need of a server, and forwarding to the leader.
//
//	gateway.go gateway_session.go gateway_writers.go gateway_forward.go gateway_post.go gateway_bot.go gateway_bot_errors.go
//	gateway_delivery.go gateway_reached.go gateway_timeout.go session_forward.go forward_quota.go
//	gateway_pages.go gateway_sso.go passkey_advice.go
//
// Attachments: connects realnet/internal/attachments to the server, to peers, to operators and to the gateway.
//
//	file_host.go file_fetch.go gateway_files.go bucket.go file_admin.go file_operator.go file_tools.go emoji_version.go
//
// Workers: what they need of a server (realnet/internal/worker). Push notifications are in realnet/internal/pushworker.
//
//	worker_host.go
//
// Email: connects realnet/internal/mailworker to the server, to operators and to the gateway.
//
//	mail_host.go mail_admin.go gateway_mail.go
//
// Operators: both ends of the socket in a server's directory, and what a server says of its state.
//
//	admin.go operator.go operator_reads.go operator_reports.go import.go sso_admin.go domain_revoke.go
//	status.go tasks.go backup_now.go warnings.go send_times.go save_times.go delivery_times.go
//	link_quality.go crashes.go disk_failure.go scheduled_status.go paused_status.go
package realnet
