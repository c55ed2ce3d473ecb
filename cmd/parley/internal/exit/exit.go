// Package exit has the exit codes of parley, and the help page that explains them.
package exit

// The exit codes, as in the manual. Scripts rely on them.
const (
	OK          = 0
	No          = 1   // the answer is no, or an error without a better number
	Usage       = 64  // wrong usage
	Data        = 65  // bad name or text, or a file that is no history
	NoInput     = 66  // a file cannot be read
	NoSuch      = 67  // no such user, message …
	NotApplied  = 69  // definitely not applied: safe to run again
	Bug         = 70  // a check of our own failed
	Taken       = 73  // the name is taken
	IO          = 74  // a file cannot be written here, or arrived damaged
	Unknown     = 75  // not known yet
	Protocol    = 76  // other protocol version or other cluster
	Refused     = 77  // not allowed
	Config      = 78  // configuration
	Elsewhere   = 79  // logged in elsewhere
	Interrupted = 130 // Ctrl+C
)

// Help is the text of parley help exit-codes.
const Help = `  0  done
  1  the answer is no, or an error without a better number
 10  check: illegal, no order explains the history
 11  check: the order that the positions claim does not explain it
 12  check: unknown, undecided or too little seen
 64  wrong usage
 65  bad data: a bad name, a bad, empty or too large text or file; check: a file is no history
 66  a file could not be read
 67  no such user, room or file; or the file is lost
 69  definitely not applied, safe to run again: no server, no leader, busy, full
 70  a bug: a check of our own failed, such as a gap in the feed
 73  the name is taken; download, export: the file to write exists
 74  a file could not be written here, or arrived damaged
 75  not known yet: parley outbox retry settles it; running send again would be a second message,
     unless it has an --id
 76  other protocol version, other cluster, or a changed key
 77  not allowed: wrong password, not logged in, taken over, and every other refusal
 78  configuration
 79  logged in elsewhere
130  Ctrl+C; 129 and 143: stopped by SIGHUP and SIGTERM before it was done

A number tells what became of the command, not of this machine: if the cluster has acknowledged a
message, it is 0, though the disk here is full; a warning says so. A dialogue in a pipe ends with the
number of the first line that was not done. watch ends with 0 when SIGHUP or SIGTERM tells it to
leave; so does a dialogue at a terminal, unless something waits in the outbox: then it is 75.`
