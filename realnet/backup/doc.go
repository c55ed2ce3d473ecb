// Package backup keeps a cluster's rows and files in one file, and makes new clusters of it.
//
// A backup is logical: the snapshot stream of core/replica, which is the same bytes on every replica
// at one index, with a head that says where it comes from. Term, vote, identity and the cluster's
// secret are not in it. What is restored is another cluster, with an id, an epoch and a log chain of its
// own: servers of the old one cannot talk to it, and a client that has seen more than the backup holds
// is told so.
//
// The file, integers big-endian:
//
//	"PARLBKUP", version 3 (1 byte)
//	length (4 bytes), then the head as JSON: see Head
//	the snapshot, as long as the head says
//	SHA-256 of everything before
//
// If the rows name files, the version is 4:
//
//	"PARLBKUP", version 4 (1 byte)
//	length (4 bytes), then the head as JSON, with "files": see listHead
//	for each file: id (8 bytes), SHA-256, size (8 bytes), 1 if it is lost or else 0
//	the snapshot
//	SHA-256 of everything before
//
// A scheduled backup ends there, and its files are in a folder beside it. Any other goes on:
//
//	the bytes of each file that could be had, in the order of the list
//	for each file of the list: 1 if its bytes are there, or else 0
//	SHA-256 of these marks
//
// Each file is checked by its own SHA-256, so damage to one costs neither the others nor the rows.
//
// An encrypted backup is such a file inside a file of age. Read takes what age.DecryptReaderAt returns for it.
//
// A backup is written as a stream and read where it lies. Only the list of files is kept in memory.
package backup
