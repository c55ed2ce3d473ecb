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
  1  the answer is no, or an error that has no code of its own
 10  for check: the history is not linearizable
 11  for check: the order of the log positions does not explain the history
 12  for check: undecided, because the budget is spent or too little was recorded
 64  wrong usage
 65  bad data: a name, a text or a file is invalid, empty or too large; for check: a file is no history
 66  a file could not be read
 67  no such user, room or file; or the file is lost
 69  not applied, so it is safe to run again: there is no server or no leader, or they are busy or full
 70  a bug: one of the program's own checks has failed, as when the feed has a gap
 73  the name is taken; for download and export: the file to write exists
 74  a file could not be written here, or arrived damaged
 75  not known yet: parley outbox retry settles it. Running send again would send a
     second message, unless it has an --id
 76  the server has another protocol version, cluster or key; or a restore has interrupted the command
 77  not allowed: wrong password, not logged in, taken over, and every other refusal
 78  wrong configuration, such as a global flag, a variable, the config file or the profile
 79  the account is logged in on another device
130  Ctrl+C; 129 and 143: stopped by SIGHUP and SIGTERM before it was done

The exit code tells what became of the command in the cluster. If the cluster has acknowledged a
message, the code is 0 even if the disk of this machine is full; a warning then says so.

Line mode in a pipe exits with the code of the first line that was not done. After SIGHUP or SIGTERM,
watch exits with 0. So does line mode at a terminal, or with 75 if something waits in the outbox.`
