// Package exitcode defines parleyd's exit codes, for parleyd itself and for programs that run it. They are documented
// in "parleyd help exit-codes".
package exitcode

// The exit codes.
const (
	OK       = 0
	Failure  = 1 // a negative result, or an error without a more specific code
	NoQuorum = 2 // used by parleyd status
	Usage    = 64
	NoServer = 69 // no server responds
	Disk     = 74
	TryAgain = 75 // a server error that may be transient
	Config   = 78
)
