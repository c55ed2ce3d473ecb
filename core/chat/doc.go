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
// Start with State and Apply in state.go, the Command interface in command.go and the list of tables in tables.go. Then
// read one small feature, such as sidebar.go.
//
// # Terms
//
//   - An entry is identified by its log index, which some names call a position. Within its conversation, a message is
//     identified by its sequence number.
//   - A time is cluster time, which is replicated and stops while there is no leader. A date is wall-clock time.
//   - A device is one signed-in client of an account. It holds a lease while it is in use, which is renewed and
//     ended only by log entries.
//   - A feed is the numbered sequence of events, such as new messages, that an account's devices receive.
//   - A feature level is a version of the rules (level.go). level_rules.go names each rule that depends on one.
//   - Evidence is data that the leader adds to an entry because Apply cannot compute or read it, such as a cold row.
//   - A live account is one that has not been deleted. An integration, which older names call a program, is a bot or
//     the placeholder account of a webhook or an imported app.
//   - A function named refuse… validates a command and returns OK or the error. A function named touch… marks a hot row
//     as changed for the next Flush.
//
// # Features
//
// Each command is defined in its feature's file, together with its encoding and rules. A feature's files share a
// prefix. The features call each other, which is why they form a single package.
//
// State itself holds the shared core: settings, accounts, devices, leases, direct conversations and feeds. Every other
// feature that keeps state has its own type, such as [RoomSet] in room.go, which is stored in one field of State and
// points back to it through the field s. Only the files with the feature's prefix may use the fields of that type, and
// other files call its methods. TestFeaturesOwnTheirFields in internal/testing/policy checks this and lists the
// exceptions. Records such as account, room and file are passed between features, and the test doesn't cover them.
//
// To add a feature, declare its type in a file with the feature's name, add a field to State and set its pointer in
// State.empty. Its commands are listed in command.go and its tables in tables.go, which is how encoding, storage,
// salvage and the deletion of an account reach them. docs/internals/extending.md has a complete example.
//
// These prefixes need an explanation:
//
//   - activity: the reactions, polls, pins and reply threads of a message.
//   - auth: passwords, 2FA, reset links and session expiry. Every command that signs a device in must pass the check in
//     auth.go.
//   - bot: bots and webhooks, which can post with only a token.
//   - erase: message removal, retention and sweeps.
//   - private: replies, notices and forms that only one user sees.
//   - read: what an account, the search index or an export may see. Commands find their conversation with
//     read_view.go.
//   - restore: comparing a backup with later states, so that restoring it returns no access that has since ended.
//   - revocation: stopping the credentials that someone knows once their access has ended.
//   - rows: converting values to rows and back.
//   - salvage: building a valid state from what remains of a corrupt store. No command depends on it.
//
// Code that needs nothing of State is in the packages under internal: chars (character rules), textscan (mentions, code
// and links), keyword (the keyword index) and codec (the binary encoding). Package tlsdomain has the rules for
// ordering certificates.
package chat
