package part

import (
	"cmp"
	"fmt"

	"parley/core/feed"
)

// Limits bounds what a replica keeps in memory, has in progress and does in one step. A zero field means its default.
// Unlike chat.Sizes, the limits don't affect what an entry does when it is applied. parleyd uses the defaults.
type Limits struct {
	// Calls

	// UnsavedEntries is how far the stored rows may lag behind the applied entries before commands are rejected as
	// busy.
	UnsavedEntries int `json:"unsaved_entries,omitempty"`
	// UncommittedBytesPerUser limits one user's proposed but uncommitted commands. A single larger command may be
	// proposed alone.
	UncommittedBytesPerUser int `json:"uncommitted_bytes_per_user,omitempty"`
	// HashesPerUser limits one user's passwords that are waiting to be hashed, to half of the shell's queue.
	HashesPerUser int `json:"hashes_per_user,omitempty"`
	// RateBuckets is the size at which a table of rate limits is cleared, which only ever admits more calls.
	RateBuckets int `json:"rate_buckets,omitempty"`
	// Contacts is how many first contacts one address may make at a time, and VainContacts is how many of them may
	// fail.
	Contacts     int `json:"contacts,omitempty"`
	VainContacts int `json:"vain_contacts,omitempty"`
	// MarkedAtOnce is how many conversations an account may mark as read in a burst, so that marking them all doesn't
	// wait but a flood does. It may mark as many threads, because only the store knows how many it follows.
	MarkedAtOnce int `json:"marked_at_once,omitempty"`
	// Lookups limits the commands whose messages are read concurrently.
	Lookups int `json:"lookups,omitempty"`
	// OwnMessageCounts limits the mark-as-read commands for which the leader counts the user's own messages
	// concurrently. It is separate from Lookups, so that counting doesn't delay edits.
	OwnMessageCounts int `json:"own_message_counts,omitempty"`
	// OperatorEntries limits the unapplied operator entries in a leader's log. Most are resent copies of one command,
	// so without a limit a slow log would receive more copies and become slower still.
	OperatorEntries int `json:"operator_entries,omitempty"`
	// Relays limits both the posts and import batches that a replica is forwarding, and those that a leader has
	// proposed but not applied.
	Relays int `json:"relays,omitempty"`
	// ImportBatches limits the unapplied import batches, so that interactive messages queue behind few entries.
	ImportBatches int `json:"import_batches,omitempty"`
	// ScheduledPerAccount limits one account's scheduled messages that are being delivered.
	ScheduledPerAccount int `json:"scheduled_per_account,omitempty"`
	// ScheduledWeight limits the approximate number of rows that the scheduler's unapplied entries write. The last
	// entry may exceed it.
	ScheduledWeight int `json:"scheduled_weight,omitempty"`

	// Reads

	// LoadingPerUser limits the messages being read from the store for one user. A single larger page may run alone.
	LoadingPerUser int `json:"loading_per_user,omitempty"`
	// Loading is the same for all users together.
	Loading int `json:"loading,omitempty"`
	// ReadEffort limits the reading done in one Step, during which all other inputs wait. Its unit is roughly a
	// microsecond.
	ReadEffort int `json:"read_effort,omitempty"`
	// PieceBytes is the target size of one piece of a long read.
	PieceBytes int `json:"piece_bytes,omitempty"`
	// PieceMessages is the fewest messages in such a piece, because they cost the store little more than one.
	PieceMessages int `json:"piece_messages,omitempty"`
	// Matches limits the searches in progress, of which each user may have one. They don't count towards Loading, so a
	// slow search index delays no other reads.
	Matches int `json:"matches,omitempty"`
	// ExpiryProbes is the number of conversations that are searched concurrently for expired messages.
	ExpiryProbes int `json:"expiry_probes,omitempty"`
	// SweepSkips limits how many ranges of messages a scan for erased content may pass without recording its progress
	// in the log. A new leader has to read those ranges again.
	SweepSkips int `json:"sweep_skips,omitempty"`

	// Feeds

	// FeedWindow is how many events a feed may be ahead of its acknowledgements.
	FeedWindow int `json:"feed_window,omitempty"`
	// FeedPage is how many events of a feed are loaded at a time.
	FeedPage int `json:"feed_page,omitempty"`
	// FeedMarks limits the read positions that one feed has yet to report. It must be the same on all replicas.
	FeedMarks int `json:"feed_marks,omitempty"`
	// WaitingAttaches limits the feeds that wait for this replica to catch up. Each Step tries them all, and anyone can
	// request one.
	WaitingAttaches int `json:"waiting_attaches,omitempty"`
	// DepartedFeeds limits the closed feeds whose last acknowledgement has yet to be reported. Further readers have to
	// repeat it when they return.
	DepartedFeeds int `json:"departed_feeds,omitempty"`
	// UrgentAcks is the number of acknowledged events that are reported immediately.
	UrgentAcks int `json:"urgent_acks,omitempty"`

	// The log and the store

	// BatchBytes is the approximate size of the largest batch of rows.
	BatchBytes int `json:"batch_bytes,omitempty"`
	// SealedBatches limits the batches that wait to be saved before new entries have to wait too. Each save takes one
	// batch however many entries it appends, so otherwise batches could accumulate without bound.
	SealedBatches int `json:"sealed_batches,omitempty"`
	// SealedBytes is the same in bytes.
	SealedBytes int `json:"sealed_bytes,omitempty"`
	// CompactedEntries is how many entries a save without rows removes from the log. Each costs the store 2 µs, during
	// which every other save waits.
	CompactedEntries int `json:"compacted_entries,omitempty"`
	// EntriesPerMark is the resolution at which the size of the log is recorded.
	EntriesPerMark int `json:"entries_per_mark,omitempty"`
	// ScrubbedRows is how many rows or entries the scrubber reads at a time, which takes about ten milliseconds.
	ScrubbedRows int `json:"scrubbed_rows,omitempty"`
	// RepairBytes limits the entries in one response to a peer that is repairing its log.
	RepairBytes int `json:"repair_bytes,omitempty"`
	// ComparedDigests limits the log positions for which the replicas' digests are remembered.
	ComparedDigests int `json:"compared_digests,omitempty"`
	// PromotionLag is how many entries a learner may lag when it is promoted, since commits may then have to wait for
	// it.
	PromotionLag int `json:"promotion_lag,omitempty"`

	// Attachments

	// FileReservations limits the uploads whose rows the leader has proposed but not applied.
	FileReservations int `json:"file_reservations,omitempty"`
	// UrgentPulls limits the concurrent fetches of files that an upload or a download is waiting for.
	UrgentPulls int `json:"urgent_pulls,omitempty"`
	// BackgroundPulls limits all other fetches.
	BackgroundPulls int `json:"background_pulls,omitempty"`
	// UrgentBucketUploads limits the new files that are being written to the S3 bucket.
	UrgentBucketUploads int `json:"urgent_bucket_uploads,omitempty"`
	// BackgroundBucketUploads limits the older files that are being moved there.
	BackgroundBucketUploads int `json:"background_bucket_uploads,omitempty"`
	// MigrationBacklog limits how many files the leader fetches ahead when it migrates them from one bucket to another.
	MigrationBacklog int `json:"migration_backlog,omitempty"`
	// FileRemovals limits the concurrent deletions from the disk.
	FileRemovals int `json:"file_removals,omitempty"`
	// BucketRemovals limits the concurrent deletions from the S3 bucket.
	BucketRemovals int `json:"bucket_removals,omitempty"`
	// FilesPerStep limits the files that one step examines.
	FilesPerStep int `json:"files_per_step,omitempty"`
	// ReportedFiles limits each list of IDs in a report to a peer.
	ReportedFiles int `json:"reported_files,omitempty"`

	// Notifications, email and SSO

	// PushesPerService limits the open requests to one push service, so that an unresponsive service doesn't affect the
	// others.
	PushesPerService int `json:"pushes_per_service,omitempty"`
	// PushesPerRound limits the requests that one round starts per service, because encrypting a burst of notifications
	// would delay chat messages.
	PushesPerRound int `json:"pushes_per_round,omitempty"`
	// PushTexts limits the message texts that are cached for notifications, and those that are fetched at a time.
	PushTexts int `json:"push_texts,omitempty"`
	// PushTesters is how many calls can wait for the same test notification.
	PushTesters int `json:"push_testers,omitempty"`
	// EmailsPerStep limits the emails that one step examines, because a long step delays chat messages.
	EmailsPerStep int `json:"emails_per_step,omitempty"`
	// EmailFailuresPerEntry limits the delivery failures in one log entry.
	EmailFailuresPerEntry int `json:"email_failures_per_entry,omitempty"`
	// Refreshes limits the SSO renewals that are in flight or not yet committed. If the leader crashes, at most this
	// many users have to sign in again.
	Refreshes int `json:"refreshes,omitempty"`
	// NamesInWarning limits the accounts that an SSO warning lists, so that it fits in chat.MaxWarning bytes.
	NamesInWarning int `json:"names_in_warning,omitempty"`
}

// LimitField associates a field of Limits with its range.
type LimitField struct {
	Value          *int
	Default, Least int
}

// Fields lists every field of l.
func (l *Limits) Fields() []LimitField {
	return []LimitField{
		{&l.UnsavedEntries, 16 << 10, 1},
		{&l.UncommittedBytesPerUser, 256 << 10, 1},
		{&l.HashesPerUser, 8, 1},
		{&l.RateBuckets, 1 << 16, 1},
		{&l.Contacts, 1000, 1},
		{&l.VainContacts, 100, 1},
		{&l.MarkedAtOnce, 5000, 1},
		{&l.Lookups, 16, 1},
		{&l.OwnMessageCounts, 2, 1},
		{&l.OperatorEntries, 32, 1},
		{&l.Relays, 256, 1},
		{&l.ImportBatches, 2, 1},
		{&l.ScheduledPerAccount, 64, 1},
		{&l.ScheduledWeight, 4096, 1},

		{&l.LoadingPerUser, 64, 1},
		{&l.Loading, 1024, 2},
		{&l.ReadEffort, 512, 1},
		{&l.PieceBytes, 256 << 10, 1},
		{&l.PieceMessages, 16, 1},
		{&l.Matches, 16, 1},
		{&l.ExpiryProbes, 64, 1},
		{&l.SweepSkips, 64, 1},

		{&l.FeedWindow, feed.Window, 1},
		{&l.FeedPage, feed.Page, 1},
		{&l.FeedMarks, 1024, 1},
		{&l.WaitingAttaches, 1024, 1},
		{&l.DepartedFeeds, 4096, 1},
		{&l.UrgentAcks, 1000, 1},

		{&l.BatchBytes, 2 << 20, 1},
		{&l.SealedBatches, 8, 1},
		{&l.SealedBytes, 8 << 20, 1},
		{&l.CompactedEntries, 1024, 1},
		{&l.EntriesPerMark, 256, 1},
		{&l.ScrubbedRows, 4096, 1},
		{&l.RepairBytes, 256 << 10, 1},
		{&l.ComparedDigests, 16, 2},
		{&l.PromotionLag, 1024, 1},

		{&l.FileReservations, 256, 1},
		{&l.UrgentPulls, 8, 1},
		{&l.BackgroundPulls, 4, 1},
		{&l.UrgentBucketUploads, 8, 1},
		{&l.BackgroundBucketUploads, 2, 1},
		{&l.MigrationBacklog, 16, 1},
		{&l.FileRemovals, 4, 1},
		{&l.BucketRemovals, 16, 1},
		{&l.FilesPerStep, 256, 1},
		{&l.ReportedFiles, 512, 1},

		{&l.PushesPerService, 128, 1},
		{&l.PushesPerRound, 8, 1},
		{&l.PushTexts, 256, 1},
		{&l.PushTesters, 8, 1},
		{&l.EmailsPerStep, 256, 1},
		{&l.EmailFailuresPerEntry, 32, 1},
		{&l.Refreshes, 4, 1},
		{&l.NamesInWarning, 15, 1},
	}
}

// WithDefaults returns l with each zero field set to its default.
func (l Limits) WithDefaults() Limits {
	for _, f := range l.Fields() {
		*f.Value = cmp.Or(*f.Value, f.Default)
	}
	return l
}

// Check returns an error if a limit is too small.
func (l Limits) Check() error {
	for _, f := range l.Fields() {
		if *f.Value != 0 && *f.Value < f.Least {
			return fmt.Errorf("a limit is %d, want at least %d, or 0 for the default of %d", *f.Value, f.Least, f.Default)
		}
	}
	return nil
}

// Usage is the current size of something that has a limit. A replica is faulty if Used exceeds Limit.
type Usage struct {
	What        string // a plural noun, such as "waiting feeds"
	Used, Limit int
}

// Usages is a list of Usage values.
type Usages []Usage

// Add appends to the list.
func (u *Usages) Add(what string, used, limit int) { *u = append(*u, Usage{what, used, limit}) }
