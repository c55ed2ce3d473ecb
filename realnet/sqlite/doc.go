// Package sqlite keeps one replica in one directory, with one SQLite database.
//
//	data/              may be a mount point or a link
//	  LOCK             flock: one process at a time
//	  node.db, -wal    the database; application_id "PARL", user_version 2
//	  node.db.new      a database that is being made, or copied to remove old bytes (rewrite.go)
//	  marker           how far it has come (marker.go)
//	  stage/           snapshots on their way in and out; nothing there is ever needed (stage.go)
//	  before-repair/   the database as it was before damage in it was repaired (repair_backup.go)
//	  SUSPECT          left by a store that failed (suspect.go)
//
// It implements store.Store (core/store/store.go); core/replica/storagetest says what that
// means. How it does:
//
//   - A Save is one transaction and one sync: WAL, synchronous=FULL. Statements are
//     prepared, and run without database/sql and its driver, which cost as much as the work itself.
//     Its frames go into the WAL with few system calls (wal_buffer.go).
//   - Tables come from the catalogue, so any sqlite3 shell reads them. Every row, local ones too,
//     has its row.Sum beside it, which is compared whenever the row is read.
//   - The digest of all replicated rows is kept in the same transaction: plus the new row, minus the
//     old one, whose hash is remembered if it was hot, so that it need not be read.
//   - New rows are written by statements for 64, 8 or one, where that saves anything: SQLite does
//     as much for a statement as for some rows.
//   - A log entry is a row of its own. One blob for a whole batch would save 1–2 µs an entry of the
//     5 a row costs at 512 in a save, nothing below a hundred; and cuts, compaction and damage would
//     no longer be a matter of single entries.
//   - SQLite never checkpoints by itself: it would hide errors. The store does, at its start, and when
//     the WAL is above 8 MiB, most of it beside Saves (checkpoint.go). SQLite writes over a WAL that was
//     copied whole; its head is kept before (spent.go).
//   - What a Save deletes is overwritten with zeros: by secure_delete, and by the checkpoint where that leaves copies
//     (gap_wiper.go). Purge gives the free pages back and empties the WAL, in short steps between Saves (purge.go).
//   - Close copies nothing: an orderly end leaves what a crash would leave.
//   - Open reads everything before anything is believed: the WAL before SQLite sees it, the marker,
//     every row, index and page. What is not as it was written is a Refused with a Verdict.
//     docs/storage.md says what that finds, and how it is tested.
//   - Readers have connections of their own, mode=ro, and one transaction per answer: one view. They
//     stop neither the writer nor each other, but a WAL that is being read cannot be emptied; gate
//     sees to it that a quiet moment comes.
//
// An open store reaches all files through a disk.Disk, SQLite's too. Tests put it on internal/testing/platter, a disk in
// memory that stalls, fails and forgets what was not synced. Locks that are held across disk operations are of the type
// disk.Mutex, so that a store can run in virtual time.
//
// Nothing here closes node.db while SQLite has it open: closing any descriptor of a
// file drops all POSIX locks the process has on it.
package sqlite
