// Package exitcode defines parleyd's exit codes, for parleyd itself and for programs that run it. They are documented
// in "parleyd help exit-codes".
package exitcode

// The exit codes.
const (
	OK       = 0
	No       = 1 // the answer is no, or an error without a better number
	NoQuorum = 2 // status
	Usage    = 64
	Nobody   = 69 // no server answers
	Disk     = 74
	TryAgain = 75 // a server's trouble may pass by itself
	Config   = 78
)
