package status

import (
	"fmt"
	"io"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// filesView is the cluster-wide status of attachments.
type filesView struct {
	Stored        int64  `json:"stored"`
	StoredBytes   int64  `json:"stored_bytes"`
	InBucket      int64  `json:"in_bucket"` // the subset of Stored that is in the bucket
	InBucketBytes int64  `json:"in_bucket_bytes"`
	Lost          int64  `json:"lost"`
	GivenUp       int64  `json:"given_up"` // the subset of Lost that the operator has written off
	Bucket        string `json:"bucket,omitempty"`
	// The bucket belongs to the cluster that this one was restored from.
	ReadOnly    bool   `json:"bucket_read_only,omitempty"`
	ChangeWaits string `json:"change_waits,omitempty"` // why a membership change is waiting for files
}

// memberFiles is the status of one server's attachments.
type memberFiles struct {
	Held         int64 `json:"held"`
	HeldBytes    int64 `json:"held_bytes"`
	Lacking      int64 `json:"lacking"`
	LackingBytes int64 `json:"lacking_bytes"`
	Damaged      int64 `json:"damaged"`    // the subset of Lacking whose local copy is corrupt
	StalledMs    int64 `json:"stalled_ms"` // how long it has been missing files without fetching any
	// Scanning is true until the server has scanned its disk for attachments. The counts above are 0 until then.
	Scanning    bool   `json:"scanning"`
	NoRoom      bool   `json:"no_room"`
	BucketError string `json:"bucket_error,omitempty"`

	DiskFree     int64 `json:"disk_free_bytes,omitempty"` // set if attachments are on a separate disk
	DiskAway     bool  `json:"disk_away,omitempty"`       // the attachment disk is not mounted
	KeepsDeleted bool  `json:"bucket_keeps_deleted,omitempty"`
}

func memberFilesOf(r *wire.StatusReply) *memberFiles {
	f := r.GetFiles()
	if f == nil {
		return nil
	}
	return &memberFiles{
		Held: f.GetHeld().GetFiles(), HeldBytes: f.GetHeld().GetBytes(), Lacking: f.GetLacking().GetFiles(),
		LackingBytes: f.GetLacking().GetBytes(),
		Damaged:      f.GetDamaged(), StalledMs: f.GetLackingForMs(), Scanning: !f.GetScanned(), NoRoom: f.GetNoRoom(),
		BucketError: cli.OneLine(f.GetBucketError()),
		DiskFree:    f.GetDiskFree(), DiskAway: f.GetDiskAway(),
		KeepsDeleted: f.GetBucketKeepsDeleted(),
	}
}

// findFiles takes the cluster's attachment totals from the server with the highest applied index. v.Leader must already
// be set.
func (v *View) findFiles(replies map[uint64]*wire.StatusReply) {
	var newest *wire.StatusReply
	var waits string
	for id, r := range replies {
		if r.GetFiles() != nil && (newest == nil || r.GetApplied() > newest.GetApplied()) {
			newest = r
		}
		if serverdir.NodeName(raft.ID(id)) == v.Leader {
			waits = r.GetFiles().GetChangeWaits()
		}
	}
	if newest == nil {
		return
	}
	f := newest.GetFiles()
	all := f.GetAll()
	reserved := f.GetReserved()
	lost := f.GetLost()
	givenUp := f.GetGivenUp()
	v.Files = &filesView{
		Stored:      all.GetFiles() - reserved.GetFiles() - lost.GetFiles(),
		StoredBytes: all.GetBytes() - reserved.GetBytes() - lost.GetBytes(),
		InBucket:    f.GetInBucket().GetFiles(), InBucketBytes: f.GetInBucket().GetBytes(), Lost: lost.GetFiles(),
		GivenUp: givenUp.GetFiles(),
		Bucket:  cli.OneLine(f.GetBucket()), ReadOnly: f.GetUnconfirmed(), ChangeWaits: cli.OneLine(waits),
	}
	if v.Files.Lost > v.Files.GivenUp {
		v.Wrong = append(v.Wrong,
			fmt.Sprintf("no server has a copy of %s. Run parleyd files to list them, and parleyd files import SOURCE to restore from a backup. If there is no backup, clear this warning with parleyd files lost ID",
				cli.AmountOfFiles(lost.GetFiles()-givenUp.GetFiles(), lost.GetBytes()-givenUp.GetBytes())))
	}
}

// fileFetchOverdueAfter is how long a server may be missing files without progress before that counts as a problem.
// Short delays are normal after every upload.
const fileFetchOverdueAfter = time.Minute

func (m *MemberView) fileProblems(add func(topic, text string)) {
	f := m.Files
	if f == nil {
		return
	}
	if f.NoRoom && m.Space == "ok" { // otherwise its disk is already reported as a problem
		add("disk", m.ID+" has no space for attachments. Free some space, or move them to a bucket")
	}
	if stalled := time.Duration(f.StalledMs) * time.Millisecond; stalled > fileFetchOverdueAfter && !f.NoRoom {
		add("files", fmt.Sprintf("%s is missing %s and has made no progress for %v. Run parleyd files to see which servers have copies",
			m.ID, cli.AmountOfFiles(f.Lacking, f.LackingBytes), stalled.Round(time.Minute)))
	}
	if f.BucketError != "" {
		add("bucket", m.ID+" cannot use the bucket for files: "+f.BucketError)
	}
}

// printFiles prints the attachment status, or nothing if the cluster has no files and no bucket.
func (v *View) printFiles(w io.Writer) {
	f := v.Files
	if f == nil || (f.Stored+f.Lost == 0 && f.Bucket == "") {
		return
	}
	fmt.Fprintf(w, "Attachments: %s", cli.AmountOfFiles(f.Stored, f.StoredBytes))
	if f.Lost > 0 {
		fmt.Fprintf(w, "; lost: %d", f.Lost)
	}
	if f.GivenUp > 0 {
		fmt.Fprintf(w, " (%d acknowledged)", f.GivenUp)
	}
	if f.Bucket != "" {
		fmt.Fprintf(w, "; in the bucket %s: %s", f.Bucket, cli.AmountOfFiles(f.InBucket, f.InBucketBytes))
	}
	fmt.Fprintln(w)
	if f.ReadOnly {
		fmt.Fprintln(w,
			"The bucket is read-only because this cluster was restored. Once the old cluster is permanently shut down, run parleyd confirm-restore")
	}
	var free []string
	for _, m := range v.Members {
		if m.Files != nil && (m.Files.Lacking > 0 || m.Files.Scanning) {
			m.printFiles(w)
		}
		switch {
		case m.Files == nil || m.Files.DiskFree <= 0 || m.Files.DiskAway:
		case v.onScreen:
			free = append(free, m.ID+" "+cli.Size(m.Files.DiskFree).Rounded())
		default:
			fmt.Fprintf(w, "%s has %s free on its attachment disk.\n", m.ID, cli.Size(m.Files.DiskFree).Rounded())
		}
	}
	if len(free) > 0 {
		fmt.Fprintln(w, "Free space for files:", strings.Join(free, "   "))
	}
	v.printKeptVersions(w)
	fmt.Fprint(w, v.pendingChangeText())
}

const (
	// KeptFilesWarning is the warning for an attachment bucket that keeps deleted objects.
	KeptFilesWarning = "The bucket keeps old versions of deleted objects, so it still contains erased files. " + bucket.KeptVersionsRemedy
)

func (v *View) printKeptVersions(w io.Writer) {
	for _, m := range v.Members {
		if m.Files != nil && m.Files.KeepsDeleted {
			fmt.Fprintln(w, KeptFilesWarning)
			return
		}
	}
}

func (m *MemberView) printFiles(w io.Writer) {
	switch f := m.Files; {
	case f == nil:
	case f.DiskAway:
		fmt.Fprintf(w, "%s is waiting for its attachment disk to be mounted.\n", m.ID)
	case f.Scanning:
		fmt.Fprintf(w, "%s is still scanning its attachments.\n", m.ID)
	case f.Lacking > 0:
		fmt.Fprintf(w, "%s has %s and is missing %s%s.\n",
			m.ID, cli.AmountOfFiles(f.Held, f.HeldBytes), cli.AmountOfFiles(f.Lacking, f.LackingBytes), cli.Either(f.Damaged > 0, fmt.Sprintf(", %d with a corrupt copy", f.Damaged), ""))
	case f.Held > 0:
		fmt.Fprintf(w, "%s has %s.\n", m.ID, cli.AmountOfFiles(f.Held, f.HeldBytes))
	}
}

// PendingChangeHint is the hint for a membership change that is waiting for attachments to be replicated.
const PendingChangeHint = "start the servers that have the files, and free some space on the others. If no copy is left, restore the files with parleyd files import SOURCE, or mark them as lost with parleyd files lost ID"

// pendingChangeText explains a membership change that is waiting for attachments. It returns "" if there is none.
func (v *View) pendingChangeText() string {
	if v.Files == nil || v.Files.ChangeWaits == "" {
		return ""
	}
	return fmt.Sprintf("A membership change is waiting: %s\nIt will continue automatically. If it makes no progress, %s\n",
		v.Files.ChangeWaits, PendingChangeHint)
}

// PrintBucket prints the bucket's status, and reports whether every responding server can use it.
func (v *View) PrintBucket(w io.Writer) (works bool) {
	if f := v.Files; f != nil {
		fmt.Fprintf(w, "In the bucket: %s\n", cli.AmountOfFiles(f.InBucket, f.InBucketBytes))
		if f.Stored > f.InBucket && !f.ReadOnly {
			fmt.Fprintf(w, "Still to be moved there: %s\n",
				cli.AmountOfFiles(f.Stored-f.InBucket, f.StoredBytes-f.InBucketBytes))
		}
	}
	v.printKeptVersions(w)
	works = true
	for _, m := range v.Members {
		switch {
		case m.Files == nil:
			fmt.Fprintf(w, "%s is not responding.\n", m.ID)
		case m.Files.BucketError != "":
			fmt.Fprintf(w, "%s cannot use the bucket: %s\n", m.ID, m.Files.BucketError)
			works = false
		default:
			fmt.Fprintf(w, "%s has %s on its disk\n", m.ID, cli.AmountOfFiles(m.Files.Held, m.Files.HeldBytes))
		}
	}
	return works
}
