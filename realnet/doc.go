// Package realnet is the server: it connects a replica of the core to sockets, disks and clocks, and decides nothing.
// It also has what operators do with a server's directory.
//
// The client is in package realnet/client, and keys and invitations are in realnet/trust. Their released names are
// aliases here.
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
package realnet
