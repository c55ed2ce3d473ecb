// Package realnet is the server: it connects a replica of the core to sockets, disks and clocks. The few decisions
// that it makes itself are listed in docs/internals/testing.md.
//
// The client is in package realnet/client, and keys and invitations are in realnet/trust. realnet/serverdir creates a
// server's data directory, realnet/operator administers a running server, and realnet/offline reads a stopped one.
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
// Each part's files share a prefix, except for the oldest ones. Start with server.go and loop.go.
//
// Server: opens and stops a server, classifies the errors that stop it, and connects its background workers.
//
//	server.go server_*.go
//
// Loop: runs the replica, commits in groups, and takes calls from other goroutines.
//
//	loop.go gathered.go loop_*.go
//
// Store: saves, snapshots, free space and purges.
//
//	keeper.go snapshots.go space.go store_purge.go
//
// Settings: publishes the cluster's settings, and overrides unsafe values that nobody chose.
//
//	settings.go settings_*.go
//
// Feature levels: exchanges them with peers, and raises the cluster's level.
//
//	levels.go levels_auto_raise.go
//
// Connections: the port that clients and peers share, and its limits. A "guest" is any connection except a peer's.
//
//	grpc.go conn_*.go
//
// Peers: both ends of a link between servers, and routes around a broken link.
//
//	peers.go accept.go peer_*.go
//
// Members: which servers may connect, and how they join and leave.
//
//	member_*.go
//
// Restarts: what a server remembers across them, and detection of a rolled-back, cloned or replaced data directory.
//
//	lives.go witness.go restart_*.go
//
// Sessions: a client's incoming frames, its outgoing queue, and forwarding its commands to the leader.
//
//	session.go outbox.go session_*.go
//
// Sign-in: checks passwords and 2FA outside the loop, and limits guessing.
//
//	passwords.go signin_*.go
//
// Gateway: the server's API for the web app, webhooks and the Web API.
//
//	gateway.go gateway_*.go
//
// Attachments: connects realnet/internal/attachments to the server and its peers.
//
//	file_*.go
//
// Admin socket: the handlers for operators' calls, and the client for imports.
//
//	admin.go admin_*.go
//
// Status: what a server reports about its state, its warnings and its latencies.
//
//	status.go status_*.go
package realnet
