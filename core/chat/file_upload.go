package chat

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// This file takes an upload from its reservation to a stored, unattached file. Servers submit these commands, because
// only they have seen the content.

const (
	maxUnattachedFiles       = 100       // unattached files per account
	maxUnattachedImportFiles = 1000      // unattached files uploaded by operators
	maxClusterFiles          = 1_000_000 // limited because file rows are kept in memory
	maxFileType              = 100       // bytes
	maxUnattachedLifeNs      = 365 * dayNs
)

// FileIDs is a list of file IDs, encoded as a string so that commands remain comparable with ==.
type FileIDs string

// FileIDsOf encodes a list of file IDs.
func FileIDsOf(ids ...FileID) FileIDs {
	var b []byte
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	return FileIDs(b)
}

// List decodes the IDs.
func (l FileIDs) List() (ids []FileID) {
	for b := []byte(l); len(b) >= 8; b = b[8:] {
		ids = append(ids, FileID(binary.BigEndian.Uint64(b)))
	}
	return ids
}

// ReserveFile is the leader command that creates the row for a file that a server has received. It does nothing if the
// same Upload already has an unattached row.
type ReserveFile struct {
	Upload
	Type          string
	Width, Height uint32
	// LifeNs is how long the reservation lasts if the file's content is never stored durably.
	LifeNs int64
}

// Upload identifies an upload. It stays the same when the client retries at another server.
type Upload struct {
	Owner UID    // 0 if an operator uploads the file
	Key   uint64 // random key chosen by the client
	Size  int64
	Sum   [32]byte
	Name  string
}

func (ReserveFile) info() Info {
	return Info{Kind: 69, Name: "reservefile", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c ReserveFile) fields(v *codec.Visitor) Command {
	v.Number(&c.Owner)
	v.Number(&c.Key)
	v.Signed(&c.Size)
	v.Array(c.Sum[:])
	v.Text(&c.Name, &c.Type)
	dimensions := uint64(c.Width)<<32 | uint64(c.Height)
	v.Number(&dimensions)
	c.Width = uint32(dimensions >> 32)
	c.Height = uint32(dimensions)
	v.Signed(&c.LifeNs)
	return c
}

func (c ReserveFile) apply(s *State, x execution) {
	if s.files.PendingUpload(c.Upload) != nil {
		return
	}
	f := &file{owner: c.Owner, uploadKey: c.Key, expiresAt: fileExpiryTime(x.at, c.LifeNs)}
	f.File = File{FileID(x.at.Index), c.Sum, c.Size, strings.Clone(c.Name), strings.Clone(c.Type), c.Width,
		c.Height, FileReserved}
	if x.out.Result = s.files.refuseUpload(c.Owner, c.Size, nil); x.out.Result.Code == OK && !f.wellFormed() {
		x.out.Result.Code = BadFile
	}
	if x.out.Result.Code == OK {
		x.out.Result = s.files.chargeUpload(x.at, c.Owner, c.Size)
	}
	if x.out.Result.Code == OK {
		f.Changed = x.at.Index
		s.files.add(f)
		s.files.touch(f, x.out)
	}
}

func fileExpiryTime(at Stamp, lifeNs int64) int64 {
	return at.Time + min(max(lifeNs, 0), maxUnattachedLifeNs)
}

func (f *File) wellFormed() bool {
	validSize := f.Size > 0 && f.Size <= maxFileSize
	validType := len(f.Type) <= maxFileType && chars.PrintableASCII(f.Type)
	return validSize && validType && f.Name == SanitizeFileName(f.Name)
}

// PendingUpload returns the file that an upload created, as long as it is not attached to anything yet. Otherwise it
// returns nil.
func (fs *Files) PendingUpload(u Upload) *FileRow {
	for _, f := range fs.unattached {
		if (Upload{f.owner, f.uploadKey, f.Size, f.Sum, f.Name}) == u {
			return &f.FileRow
		}
	}
	return nil
}

// CheckUpload returns an error result if an account cannot upload a file of this size now. A retry with the same key
// and size is exempt from the quotas.
func (fs *Files) CheckUpload(owner UID, key uint64, size int64) Result {
	return fs.refuseUpload(owner, size, matchesUpload(owner, key, size))
}

func matchesUpload(owner UID, key uint64, size int64) func(*file) bool {
	return func(f *file) bool { return f.owner == owner && f.uploadKey == key && f.Size == size }
}

func (fs *Files) refuseUpload(owner UID, size int64, isAttempt func(*file) bool) Result {
	s := fs.s
	settings := &s.settings
	over := func(quota, used int64) bool { return quota != 0 && used+size > quota }
	quota := settings.FileQuota
	mayWait := s.sizes.WaitingFiles
	if owner == 0 {
		quota = 0
		mayWait = s.sizes.WaitingImports
	}
	switch a := s.byUID(owner); {
	case owner != 0 && !a.isLiving() && !s.bots.isHookAllowedToUpload(owner):
		return Result{Code: NoSuchUser}
	case size <= 0:
		return Result{Code: Empty}
	case isAttempt != nil && slices.ContainsFunc(fs.unattached, isAttempt):
	case size > settings.LargestFile():
		return Result{Code: TooLarge, Label: "max-file=" + formatSize(settings.LargestFile())}
	case over(quota, fs.quotaUsage(owner)):
		return Result{Code: Quota, Label: "file-quota=" + formatSize(settings.FileQuota)}
	case over(settings.ClusterFileQuota, fs.totals.All.Bytes):
		return Result{Code: Quota, Label: "file-quota-cluster=" + formatSize(settings.ClusterFileQuota)}
	case count(fs.unattached, func(f *file) bool { return f.owner == owner }) >= mayWait:
		return Result{Code: Quota, Label: fmt.Sprint("waiting-files=", mayWait)}
	case len(fs.all) >= s.sizes.ClusterFiles:
		return Result{Code: Quota, Label: fmt.Sprint("cluster-files=", s.sizes.ClusterFiles)}
	}
	return Result{}
}

// quotaUsage returns the bytes that count against an uploader's file-quota. As with the daily limit (see quotaKey), all
// webhooks of one responsible user share a quota, including the revoked ones.
func (fs *Files) quotaUsage(owner UID) (bytes int64) {
	if !fs.s.bots.isHookAllowedToUpload(owner) {
		return fs.bytesByOwner[owner]
	}
	key := fs.s.bots.find(owner).quotaKey()
	for p := range fs.s.bots.each {
		if p.quotaKey() == key {
			bytes += fs.bytesByOwner[p.account.uid]
		}
	}
	return bytes
}

// StoreFiles is the leader command that records that files are durable, because a majority of voters has synced them or
// a bucket has acknowledged them. If the cluster has stopped using a bucket, a sync to the disks also completes a
// file's move out of that bucket.
type StoreFiles struct {
	Files FileIDs
	// Bucket identifies the bucket that stored the files by its Bucket.Since, or is 0 for the servers' disks. The
	// command is ignored if it names a bucket that the cluster no longer uses.
	Bucket uint64
	LifeNs int64 // time until a new file expires unless it is attached
}

func (StoreFiles) info() Info {
	return Info{Kind: 70, Name: "storefiles", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c StoreFiles) fields(v *codec.Visitor) Command {
	v.Text(&c.Files)
	v.Number(&c.Bucket)
	v.Signed(&c.LifeNs)
	return c
}

func (c StoreFiles) apply(s *State, x execution) {
	if b := s.files.Bucket(); c.Bucket != 0 && (c.Bucket != b.Since || b.URL == "") {
		return
	}
	for _, id := range c.Files.List() {
		f := s.files.byID(id)
		movesOut := f != nil && f.Bucket != 0 && s.files.Bucket().URL == ""
		if f == nil || (f.State == FileStored && c.Bucket <= f.Bucket && !movesOut) {
			continue
		}
		s.files.change(f, x.out, func() {
			if f.State == FileReserved {
				f.expiresAt = fileExpiryTime(x.at, c.LifeNs)
			}
			if f.State == FileLost || movesOut { // the bucket may have lost the file
				f.Bucket = 0
				f.declaredLost = false
			}
			f.State = FileStored
			f.Changed = x.at.Index
			f.Bucket = max(f.Bucket, c.Bucket)
		})
	}
}

// LoseFiles marks stored files as lost, so that membership changes do not wait for them. Operators submit it, and so
// does the leader when no member has a copy. It deletes nothing. If any file does not exist, the result is
// E_NO_SUCH_FILE, but the other files are still marked.
type LoseFiles struct {
	Files  FileIDs
	GiveUp bool // an operator has acknowledged the loss, so it is no longer reported
}

func (LoseFiles) info() Info {
	return Info{Kind: 51, Name: "losefiles", Level: Teams, From: FromOperators | FromLeader, Rate: Unlimited}
}

func (c LoseFiles) fields(v *codec.Visitor) Command {
	v.Text(&c.Files)
	v.Flag(&c.GiveUp)
	return c
}

func (c LoseFiles) apply(s *State, x execution) {
	for _, id := range c.Files.List() {
		if f := s.files.byID(id); f == nil {
			x.out.Result.Code = NoSuchFile
		} else if f.State == FileStored {
			s.files.change(f, x.out, func() {
				f.State = FileLost
				f.Changed = x.at.Index
				f.declaredLost = c.GiveUp
			})
		} else if f.State == FileLost && c.GiveUp && !f.declaredLost {
			s.files.change(f, x.out, func() { f.declaredLost = true })
		}
	}
}

func (c LoseFiles) audit(out *Outcome) string {
	return fmt.Sprintf("declared %d files lost", len(out.Files))
}

// ExpireFiles is the leader command that removes up to MaxItems expired unattached files.
type ExpireFiles struct{}

func (ExpireFiles) info() Info {
	return Info{Kind: 71, Name: "expirefiles", Level: Teams, From: FromLeader, Rate: Unlimited}
}
func (c ExpireFiles) fields(*codec.Visitor) Command { return c }

func (ExpireFiles) apply(s *State, x execution) {
	for n := 0; n < MaxItems && s.files.HasExpiredUploads(x.at.Time); n++ {
		s.files.remove(s.files.unattached[0], x.out)
	}
}

// HasExpiredUploads reports whether any unattached upload has expired by the given cluster time, so that the leader should
// propose an ExpireFiles.
func (fs *Files) HasExpiredUploads(at int64) bool {
	return len(fs.unattached) > 0 && fs.unattached[0].expiresAt <= at
}

// DropFile removes an unattached file that the caller has uploaded.
type DropFile struct{ File FileID }

func (DropFile) info() Info {
	return Info{Kind: 32, Name: "dropfile", Level: Teams, From: FromAccounts, Rate: Writing, WhenDiskIsShort: true}
}

func (c DropFile) fields(v *codec.Visitor) Command {
	v.Number(&c.File)
	return c
}

func (c DropFile) apply(s *State, x execution) {
	if f := s.files.byID(c.File); f != nil && f.owner == x.caller().uid && f.attachedTo == unattached {
		s.files.remove(f, x.out)
	} else {
		x.out.Result.Code = NoSuchFile
	}
}

// guestUploadUsage returns a guest's daily upload usage including one more file, or an error result if that exceeds the
// limit. The usage is zero if no limit applies. Removing a file does not refund it, because backups may already contain
// it.
func (fs *Files) guestUploadUsage(at Stamp, owner UID, size int64) (writingDay, Result) {
	most := fs.s.settings.GuestDailyFiles
	if at.Level < levelGuestControls || most == 0 || owner == 0 || !fs.s.IsGuest(owner) {
		return writingDay{}, Result{}
	}
	day := fs.s.dailyLimit.current(owner|uploadUsageBit, at.Time)
	if day.bytes += max(size, most/maxGuestUploads); day.bytes > most {
		return writingDay{}, Result{Code: Quota, Label: "guest-daily-files=" + formatSize(most)}
	}
	return day, Result{}
}

// chargeUpload charges a new file to its owner's daily upload limit, or returns an error result.
func (fs *Files) chargeUpload(at Stamp, owner UID, size int64) Result {
	day, refusal := fs.guestUploadUsage(at, owner, size)
	if day.bytes > 0 {
		fs.s.dailyLimit.put(owner|uploadUsageBit, day)
	}
	return refusal
}

// CheckUploadAt is like CheckUpload, but also checks a guest's daily limit at cluster time now.
func (fs *Files) CheckUploadAt(now int64, owner UID, key uint64, size int64) Result {
	refusal := fs.CheckUpload(owner, key, size)
	if refusal.Code == OK && !slices.ContainsFunc(fs.unattached, matchesUpload(owner, key, size)) {
		_, refusal = fs.guestUploadUsage(Stamp{Time: now, Level: fs.s.Level()}, owner, size)
	}
	return refusal
}
