package describe

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
)

// Input describes a replica's input. It returns "" for ticks and peer messages.
func Input(in replica.Input) string {
	switch in := in.(type) {
	case replica.Tick, replica.Peer:
		return "" // a packet's arrival is recorded separately
	case replica.PeerDown:
		return fmt.Sprintf("lost the connection to %v", in.Peer)
	case replica.Dialed:
		return fmt.Sprintf("%v %s the connection",
			in.Peer, ifElse(in.Result == replica.DialRefused, "refuses", "accepts"))
	case replica.AbsentStored:
		return fmt.Sprintf("the absence of %v is stored", in.Absent)
	case replica.Stored:
		return fmt.Sprintf("disk write %d is synced", in.Saved.Seq)
	case replica.Fetched:
		return fmt.Sprintf("rows read from the store at entry %d", in.Rows.Index)
	case replica.Exported:
		if in.Failed {
			return "creating a snapshot failed"
		}
		return fmt.Sprintf("a snapshot at entry %d is ready", in.Snapshot.Mark.Index)
	case replica.Loaded:
		return fmt.Sprintf("%d bytes of a snapshot for %v", len(in.Data), in.Load.Peer)
	case replica.Staged:
		if in.Bad {
			return fmt.Sprintf("the snapshot at entry %d is corrupt", in.Snapshot.Mark.Index)
		}
		return fmt.Sprintf("%d of %d bytes of the snapshot at %d", in.Next, in.Snapshot.Size, in.Snapshot.Mark.Index)
	case replica.Calls:
		var parts []string
		for i := range in.List {
			parts = append(parts, call(&in.List[i]))
		}
		return strings.Join(parts, "; ")
	case replica.Attach:
		return fmt.Sprintf("device %s subscribes after event %d", ShortDevice(in.Device), in.After)
	case replica.Ack:
		return fmt.Sprintf("acknowledges up to %d", in.N)
	case replica.Resign:
		return "is asked to resign"
	case replica.Drain:
		return "is asked to drain"
	case replica.RetainLog:
		return fmt.Sprintf("is asked to retain its log after %d", in.After)
	case replica.Detach:
		return "a client closes its event stream"
	case replica.Hangup:
		return "a client hung up"
	case replica.Taken:
		return fmt.Sprintf("a client has received response %d", in.ID)
	case replica.Disk:
		return fmt.Sprintf("%d bytes are free", in.Free)
	case replica.Scrubbed:
		return fmt.Sprintf("result of the integrity check: %v", in.Verdict)
	case replica.ProofChecked:
		return "has checked a proof" + ifElse(in.Proof.Refusal == "", "", ": "+string(in.Proof.Refusal))
	case replica.RefreshDone:
		return "hears of a refresh token: " + ifElse(in.Revoked, "it is revoked",
			ifElse(in.Trouble == "", "it is good", in.Trouble))
	case replica.Verified, replica.Hashed:
		return "a password was hashed or verified"
	case replica.FilesDisk:
		return "the disk of its files " + ifElse(in.Away, "is not mounted", fmt.Sprintf("takes %d bytes", in.Room))
	case replica.FilesFound:
		return "its folder has " + Count(len(in.List), "file")
	case replica.FileDone:
		return fmt.Sprintf("file job %d %s", in.ID, ifElse(in.Failure == 0, "is done", "fails: "+in.Why))
	case replica.FileDamaged:
		return fmt.Sprintf("a reader finds its copy of file %d wrong or gone", in.Key.ID)
	case replica.SpareKey:
		return "gets a spare key for Web Push"
	case replica.NotificationDone:
		return fmt.Sprintf("notification %d %s", in.ID,
			ifElse(in.Outcome == replica.Accepted, "is accepted", "fails: "+in.Why))
	case replica.MailDone:
		return fmt.Sprintf("email %d %s", in.ID, ifElse(in.Outcome == replica.MailAccepted, "is accepted", "fails"))
	case replica.ClockRead:
		return fmt.Sprint("its wall clock shows ", in.Date)
	case replica.Purged:
		return fmt.Sprintf("the purge up to entry %d %s", in.Through, ifElse(in.Why == "", "is done", "fails: "+in.Why))
	case replica.BackedUp:
		return "the backup before the upgrade " + ifElse(in.Failed, "fails", "is done")
	case replica.Knows:
		return fmt.Sprintf("%v supports feature level %d", in.Member, in.Level)
	}
	return splitCamelCase(reflect.TypeOf(in).Name())
}

// DiskWrite describes what a save writes, for reports.
func DiskWrite(s *store.Save) string {
	var parts []string
	say := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	if h := s.Hard; h != nil {
		say("term %d, %s, commit %d", h.Term, ifElse(h.Vote == 0, "no vote", "vote for "+h.Vote.String()), h.Commit)
	}
	if s.Install != nil {
		say("install the snapshot at entry %d", s.Install.Mark.Index)
	}
	if s.CutFrom > 0 {
		say("truncate from entry %d", s.CutFrom)
	}
	switch n := len(s.Append); {
	case n == 1:
		say("append entry %d", s.Append[0].Index)
	case n > 1:
		say("append entries %d-%d", s.Append[0].Index, s.Append[n-1].Index)
	}
	if s.Applied > 0 {
		say("state as of entry %d", s.Applied)
	}
	if s.Compact > 0 {
		say("compact up to entry %d", s.Compact)
	}
	return strings.Join(parts, ", ")
}

// FileJob describes a file job that a replica requests.
func FileJob(j *replica.FileJob) string {
	switch id := j.Key.ID; j.Kind {
	case replica.StoreUpload:
		return fmt.Sprintf("keep an upload as file %d", id)
	case replica.PullFile:
		return fmt.Sprintf("fetch file %d from %s", id, ifElse(j.From == 0, j.Bucket, j.From.String()))
	case replica.CheckFile:
		return fmt.Sprintf("check file %d", id)
	case replica.RemoveFile:
		return fmt.Sprintf("delete file %d", id)
	case replica.PutInBucket:
		return fmt.Sprintf("put file %d into %s", id, j.Bucket)
	case replica.RemoveFromBucket:
		return fmt.Sprintf("delete file %d from %s", id, j.Bucket)
	}
	return "list " + j.Bucket
}

// Notification describes a push notification that a replica requests.
func Notification(n *replica.Notification) string {
	c := &n.Content
	what := "a test"
	switch c.Kind {
	case replica.MessageContent:
		what = fmt.Sprintf("message %d of conversation %d (entry %d), %q", c.Seq, c.Conversation, c.Index, c.Text)
	case replica.SummaryContent:
		what = fmt.Sprintf("a summary of %s, up to entry %d", Count(c.Conversations, "conversation"), c.Index)
	}
	return fmt.Sprintf("notification %d to device %s at %s: %s",
		n.ID, Device(session.DeviceID(n.Device)), n.Service, what)
}

// Reply describes a server's response and its log position.
func Reply(r *replica.Reply) string {
	text := "done"
	if r.Code != "" {
		text = r.Code
	} else if r.Class == session.Unknown {
		text = "no error code, but Class is Unknown, so the client must retry"
	}
	switch {
	case r.Page != nil:
		text = fmt.Sprintf("names %q", r.Page.Names)
	case r.Thread != nil:
		text = fmt.Sprintf("%d messages of %d", len(r.Thread.Messages), r.Thread.Last)
	case r.Found != nil:
		text = Count(len(r.Found.Hits), "message")
	case r.File != nil:
		text = fmt.Sprint("file ", r.File.ID)
	case r.People != nil:
		text = Count(len(r.People.List), "profile")
	case r.Result.UID != 0:
		text += fmt.Sprintf(", uid %d", r.Result.UID)
	}
	if r.Replayed {
		text += " (cached response to a retry)"
	}
	return fmt.Sprintf("%s at entry %d", text, r.Pos.Index)
}

// Push describes an event that is pushed to a feed.
func Push(p *replica.Push) string {
	if p.Read != nil {
		return fmt.Sprintf("%d unread in conversation %d", p.Read.Unread, p.Read.ID)
	}
	if c := p.Activity; c != nil {
		return fmt.Sprintf("the activity of message %d of conversation %d", c.Seq, c.Conversation)
	}
	if p.Erased {
		return "something was erased"
	}
	if p.UserGroupsChanged {
		return "a user group has changed"
	}
	if p.NotifyChanged {
		return "the settings for notifications have changed"
	}
	if t := p.Typist; t != nil {
		return fmt.Sprintf("%s types in conversation %d", t.Name, t.Conversation)
	}
	if p.Message != nil {
		return fmt.Sprintf("event %d: %q", p.Event.N, p.Message.Body)
	}
	return fmt.Sprintf("event %d", p.Event.N)
}

// Note describes an event that a replica emits for logging.
func Note(n replica.Note) string {
	switch n.Kind {
	case replica.LeaderElected:
		return fmt.Sprintf("learns that %v is the leader in term %d", n.Peer, n.Term)
	case replica.LeaderLost:
		return fmt.Sprintf("loses the leader of term %d", n.Term)
	case replica.AccountMade:
		return fmt.Sprintf("creates account %q", n.Name)
	case replica.AccountEnded:
		return fmt.Sprintf("deletes account %q", n.Name)
	case replica.DeviceOpened:
		return fmt.Sprintf("signs in a device of %q", n.Name)
	case replica.LoggedOff:
		return fmt.Sprintf("signs out a device of %q", n.Name)
	case replica.LeaseEnded:
		return fmt.Sprintf("expires a lease of %q", n.Name)
	case replica.SnapshotSent:
		return fmt.Sprintf("sends the snapshot at entry %d to %v", n.Index, n.Peer)
	case replica.SnapshotInstalled:
		return fmt.Sprintf("installs the snapshot at entry %d", n.Index)
	case replica.BallastWanted:
		return "asks for some of its reserved disk space"
	case replica.BackupWanted:
		return "starts a backup before the upgrade"
	case replica.DiskStalled:
		return "stops serving, because its disk has stalled"
	case replica.DiskBack:
		return "resumes serving, because its disk has recovered"
	case replica.LogCompacted:
		return fmt.Sprintf("compacts its log up to entry %d", n.Index)
	}
	return "logs: " + Value(n.Kind)
}

// CloseReasons describes each reason for closing a feed.
var CloseReasons = [...]string{replica.Resume: "resume", replica.LoggedOut: "logged out", replica.TakenOver: "taken over",
	replica.AccountDeleted: "account deleted", replica.DeviceClosed: "device closed", replica.NoSession: "no session",
	replica.Fenced: "fenced", replica.OtherHistory: "other history"}

// Device returns a device's name in histories and failure messages.
func Device(d session.DeviceID) string { return strconv.FormatUint(binary.BigEndian.Uint64(d[:8]), 16) }

// ShortDevice returns a short prefix of a device ID, which is enough to tell devices apart.
func ShortDevice(d session.DeviceID) string { return Hex(d[:2]) }

// PacketDetails returns a parenthesised note on a packet's contents, or "" if its kind says enough.
func PacketDetails(m *replica.PeerMessage) string {
	switch a, e := m.ChunkAck, m.Entries; {
	case a != nil && a.Refused:
		return " (rejects the snapshot)"
	case a != nil && a.Done:
		return " (needs no more of this snapshot)"
	case e != nil && e.Gone:
		return " (the entries were compacted)"
	case m.Files != nil && len(m.Files.Lacks)+len(m.Files.Holds)+len(m.Files.Put) > 0:
		return fmt.Sprintf(" (lacks %d, holds new %d, has put %d)", m.Files.Lacks, m.Files.Holds, m.Files.Put)
	case m.Clock != nil && m.Clock.Answer:
		return " (its wall clock shows " + Date(m.Clock.Date) + ")"
	case m.Raft != nil && m.Raft.Kind == raft.Vote && m.Raft.Transfer:
		return " (leadership transfer)"
	}
	return ""
}
