// Package exit defines parley's exit codes and the help page that documents them.
package exit

// These exit codes are documented in the manual, and scripts rely on them.
const (
	OK                = 0
	No                = 1   // negative result, or an error with no specific code
	Usage             = 64  // incorrect usage
	Data              = 65  // invalid name or text, or a file that is not a history
	NoInput           = 66  // a file cannot be read
	NoSuch            = 67  // no such user, room or other object
	NotApplied        = 69  // definitely not applied: safe to run again
	Bug               = 70  // an internal consistency check failed
	NameTaken         = 73  // the name is taken
	IO                = 74  // a local file cannot be written, or a transfer was corrupted
	Unknown           = 75  // the outcome is not known yet
	Protocol          = 76  // protocol version or cluster mismatch
	Refused           = 77  // not allowed
	Config            = 78  // invalid configuration
	SignedInElsewhere = 79  // signed in on another device
	Interrupted       = 130 // Ctrl+C
)

// Help is the text of parley help exit-codes.
const Help = `  0  success
  1  a negative result, or an error that has no specific code
 10  check: the history is not linearizable
 11  check: the log order does not explain the history
 12  check: undecided, because the budget ran out or too little was recorded
 64  incorrect usage
 65  bad input: a name, message or file is invalid, empty or too large;
     check: a file is not a history
 66  a file could not be read
 67  the user, room or file does not exist, or the file has been lost
 69  not applied, and safe to retry: no server or leader is available, or the
     servers are busy or full
 70  internal error: a consistency check failed, such as a gap in the feed
 73  the name is taken; download and export: the output file already exists
 74  a local file could not be written, or a file was corrupted in transit
 75  not known yet: run parley outbox retry to find out the result. Running
     send again creates a second message unless you used --id
 76  the server's key is unknown, its version, cluster or key does not match, or
     a restore interrupted the command
 77  not allowed: wrong password, not signed in, session taken over, or any
     other rejected request
 78  invalid configuration: a global flag, an environment variable, the config
     file or the profile, or the profile is in use by another parley
 79  the account is signed in on another device
130  interrupted by Ctrl+C (129 for SIGHUP, 143 for SIGTERM)

The exit code reflects what happened in the cluster. Once the cluster has
acknowledged a message, the code is 0. A local problem such as a full disk only
produces a warning.

With piped input, line mode exits with the code of the first line that failed.
On SIGHUP or SIGTERM, watch exits with 0. Interactive line mode also exits with
0, or with 75 if the outbox still contains commands.`
