// Package explain adds details to a failure: the log entries that led to it, why each server can or cannot make progress,
// and the state of the subsystem that the checker covers.
package explain
