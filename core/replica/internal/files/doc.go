// Package files keeps the contents of each attachment on a majority of the servers, or in an S3 bucket.
//
// # Problem
//
// An acknowledged file must be as durable as a message (G17). Files are too large for the Raft log, where they would
// delay messages and inflate snapshots, so the log contains only one metadata row per file. Raft therefore protects
// the rows but not the contents. This package provides the equivalent protection for the contents, across crashes,
// corrupt disks, membership changes and restores. docs/internals/rules/file-safety.md specifies the protocol in full.
//
// # Replication
//
// The server that receives an upload asks the leader to commit a reservation, whose log index becomes the file's ID
// (calls.go). Every replica compares its rows with its disk, and fetches the files that it is missing from a peer
// (fetch.go). This one loop handles replication, repair, joining and restore. Each replica reports its synced copies to
// all other replicas once a second, and immediately if an upload may be waiting (reports.go). When a quorum has
// reported a copy, the leader commits that the file is stored. Only then is the upload acknowledged.
//
// This package never touches the bytes. It starts a FileJob, and receives a FileDone once the effect is durable.
//
// # Safety
//
// The invariant is that a majority of the voters has synced every stored file that is not in the bucket.
//
// It holds when a file is marked as stored, because a replica reports only copies that are verified and synced. A
// report states the log index that it is based on and expires after three seconds. A member without a usable report
// counts as unknown: its copy does not count towards a quorum, and its silence cannot cause a file to be declared lost.
//
// Membership changes preserve the invariant, because a change of voters waits until a majority of the new voters holds
// every stored file, including those whose entry is proposed but not yet applied. The leader appends the joint
// configuration in the same step as that check. From then on a quorum consists of both majorities, so no file can be
// marked as stored without the new voters.
//
// # Deletion
//
// Only two kinds of bytes are deleted (remove.go): orphans, which no row refers to, and cached copies of files that
// are in the bucket. An orphan is deleted once the replica has applied the log past the file's ID and Config.FileGrace
// has passed since. IDs are never reused within one history, so no later row can refer to the orphan. Both decisions
// depend on correct rows, so a replica deletes nothing unless Host.RowsAreVerified is true.
//
// # Buckets
//
// With a bucket, a file is stored once the bucket has acknowledged it (bucket.go). The server that received an upload
// writes it to the bucket. The leader migrates older files, which stay on a majority of the disks until then.
//
// A restored cluster may share its bucket with the original cluster, which may still be running. The bucket's row
// records the epoch in which it was configured, and a restored cluster has a different epoch. That cluster behaves as
// if it had no bucket, except that it fetches files from there on demand. It therefore changes nothing that the
// original cluster may need, and keeps the copies from its backup.
package files
