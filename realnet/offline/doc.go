// Package offline works on the store of a server that isn't running, for backups, restores, recovery and verification.
//
// ReadWhole reads all data from a temporary copy, and ReadCorrupt salvages what it can from a corrupt store. Retrace
// replays the log to determine which rows are correct. RestoreStore and AmendStore create the store of a restored
// server.
//
// This package carries no compatibility promise: any release may change, move or remove it.
package offline
