// Package linearizability checks recordings of what Parley's clients saw.
//
// [Check] asks Porcupine whether one correct server, handling one request at a time, could have produced the responses.
// Audits then check what is not a question of order, such as that a feed has no gaps. The package imports nothing else
// from Parley, so it does not inherit the servers' bugs. README.md describes the verdicts and the file format.
//
//	model.go, message_list.go      the sequential model: start here
//	check.go, report.go            the entry point and its result
//	calls.go                       pairs each call with its response
//	accounts.go, conversations.go,
//	scheduled.go, partition.go     convert calls into operations on names and conversations
//	unrecorded.go                  messages that no recorded call posted
//	search.go, pruning.go          run Porcupine on one object, segment by segment
//	explain.go, visualisation.go   describe and draw a failure
//	feeds.go, audit_*.go           the audits, one per file
//
//	history.go, kinds.go, shape.go   the events of a history
//	encode.go, decode.go, unwrap.go,
//	unicode.go, validate.go          write, read and validate a file
//	packed.go                        holds a large history in little memory
//	join.go, repeated.go             merge the recordings of several processes
package linearizability
