package replica

import (
	"parley/core/chat"
	"parley/core/replica/internal/files"
)

// This file defines the types that the replica and its shell exchange about attachments. The shell moves the bytes and
// makes no decisions.

// FilesFound lists the attachments that are durably on this server's disk. After a start, the replica does nothing
// about attachments until it receives the first list. A later list can only add copies, such as those that an operator
// has put there, which count once they have been verified.
type FilesFound struct{ List []FoundFile }

// FileDone is the result of the FileJob with the same ID. If Failure is zero, the job's effect is durable. Otherwise
// Why is a human-readable explanation. Listed contains the result of a ListBucket job.
type FileDone files.FileDone

// FileDamaged reports that a reader has found a copy corrupt or missing.
type FileDamaged struct{ Key chat.FileKey }

// FilesDisk describes the attachment disk, if it is separate from the store's disk.
type FilesDisk struct {
	Room int64 // how many more bytes of files fit on the disk

	// Away means that the disk is not mounted, so its copies count as neither held nor lost. The shell reports this
	// before any copy that is missing for this reason. Once the disk is back and no job is running, the shell lists
	// the copies with a FilesFound.
	Away bool
}

func (FilesFound) isInput()  {}
func (FileDone) isInput()    {}
func (FileDamaged) isInput() {}
func (FilesDisk) isInput()   {}

// FoundFile is the Key and Size of an attachment's copy on the disk or in the S3 bucket. Damaged means that the copy
// was corrupt and has been set aside, and that there is no good one.
type FoundFile = files.FoundFile

// FileJob asks the shell to perform the operation Kind on the file with Key and Size. The shell responds with a
// FileDone that has the same ID. Jobs may finish in any order, and two jobs for the same copy never run concurrently.
//
// Temp is the Upload.Temp of a StoreUpload job. From is the peer of a PullFile job, or 0 for the bucket. Bucket is a
// chat.Bucket.FolderURL.
type FileJob = files.FileJob

// FileJobKind is the operation of a FileJob.
type FileJobKind = files.FileJobKind

// The kinds of FileJob. A new copy replaces a corrupt one.
const (
	StoreUpload = files.StoreUpload // turns an upload into this server's copy
	PullFile    = files.PullFile    // fetches a copy and verifies it
	CheckFile   = files.CheckFile   // rehashes the copy. A corrupt copy is set aside, never deleted
	RemoveFile  = files.RemoveFile  // deletes the copy, whether or not it is corrupt
	// PutInBucket uploads the local copy to the S3 bucket. The failures FileMissing and FileMismatch then refer to the
	// local copy.
	PutInBucket = files.PutInBucket
	// RemoveFromBucket deletes the object from the S3 bucket. It also succeeds if the object does not exist.
	RemoveFromBucket = files.RemoveFromBucket
	ListBucket       = files.ListBucket // lists all files in the bucket, or fails
)

// FileFailure is the reason why a FileJob failed.
type FileFailure = files.FileFailure

// The reasons why a FileJob fails.
const (
	FileMissing  = files.FileMissing  // the source does not exist
	FileMismatch = files.FileMismatch // the source has the wrong size or checksum
	FileNoSpace  = files.FileNoSpace  // the disk is full
	FileFailed   = files.FileFailed   // any other reason
)

// FileReport tells a replica's peers which files it has synced. The shell only transports it.
type FileReport = files.FileReport

// FileStatus describes the cluster's files, the copies that this disk holds or is missing, and the state of the bucket.
type FileStatus = files.FileStatus
