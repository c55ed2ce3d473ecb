// Package store defines what a replica keeps on disk, without doing any I/O.
//
//   - store.go: the contract between a replica and its store, and the list of tables.
//   - entry.go: the encoding of a command in a log entry.
//   - snapshot.go: the encoding of a snapshot.
//   - failure.go: how a shell reacts when a store fails.
//
// realnet/sqlite and the simulator's disk implement Store, and core/replica/storagetest contains the tests that every
// implementation must pass.
//
// This package carries no compatibility promise: any release may change, move or remove it.
package store
