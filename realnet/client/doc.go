// Package client connects a Go program to a Parley cluster. It links neither the server nor SQLite.
//
// A [Client] represents one device of one account. It finds the leader, reconnects and retries automatically, and every
// command takes effect exactly once. The command types are in package core/chat, and the query types are in
// core/replica.
//
// # Connecting
//
// Generate the Device and Secret fields of a [Config] randomly, once, and store them, because they are the device's
// credentials. Take Servers and Keys from an invitation (see package trust). Servers on loopback need no keys. [New]
// does not wait for a connection. A device's first command must be a chat.Signup or a chat.Login whose Token is the
// SHA-256 of Secret.
//
// # Commands and queries
//
// [Client.Do] sends a command and waits for the reply, up to a timeout. The possible outcomes are:
//
//   - No error, and Reply.Code is empty: the command was applied.
//   - No error, and Reply.Code is set: the cluster rejected the command, and the code gives the reason.
//   - A [*NotAppliedError]: the command had no effect and never will. It is safe to submit it again.
//   - An [*UnknownError]: no server responded in time, and the command may have been applied. Do not submit it
//     again. Instead, call [Client.Retry] or [Client.Void] with the error's DSeq.
//
// After any other error, such as a cancelled context, the outcome is unknown. [Client.Pending] lists the unresolved
// commands.
//
// [Client.Submit] returns without waiting and retries until the cluster applies or rejects the command. [Client.Start]
// takes a [Request], which exposes all options. Commands are applied in the order in which they were submitted.
// [Client.Ask] runs a query.
//
// # Receiving
//
// [Client.Watch] returns the device's [Feed], which delivers every event once and in order. Call [Feed.Ack] after
// handling an event, because the server sends only a limited number of unacknowledged events. A later feed starts at
// the cursor stored in the cluster, which may be older than the last Ack. To avoid duplicates, store the number of the
// last event that you handled and pass it as WatchFrom.After. [Client.Events] reports changes in the connection's
// status, for display to users.
//
// # Files
//
// [Client.Upload] stores a file, and [Attach] adds it to a message. [Client.Download] reads a file listed in
// Message.Files. Uploads and downloads both resume on another server if their server fails.
//
// # Surviving a restart
//
// A device numbers its commands, so a program that reuses a device must also persist those numbers. Set Config.Store to
// the outbox file returned by [OpenOutbox]. Each command is saved there before it is sent, and the next client that
// opens the file sends any remaining commands. Several processes may share the file. Request.Key is an idempotency key:
// a program that resubmits a command with the same key after a crash gets the original reply.
//
// A process that runs many clients should share one [Pool] between them.
package client
