package slackexport

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"parley/core/chat"
)

// Summary says what an export holds. Both programs print it for --json.
type Summary struct {
	Accounts     int `json:"accounts"`
	PublicRooms  int `json:"public_rooms"`
	PrivateRooms int `json:"private_rooms"`
	Groups       int `json:"groups"`
	Direct       int `json:"direct"`
	Messages     int `json:"messages"` // with replies and notices
	// records that only keep a message's place; they are not among Messages
	Deleted   int           `json:"deleted"`
	Files     int           `json:"files"`
	FileBytes int64         `json:"file_bytes"`
	Missing   []MissingFile `json:"missing_files"`

	UserGroups int `json:"user_groups,omitempty"`
	Emoji      int `json:"emoji,omitempty"`
	Scheduled  int `json:"scheduled,omitempty"`
}

// MissingFile is a file of which the export has only the name.
type MissingFile struct {
	ID     chat.FileID `json:"id"`
	Name   string      `json:"name"`
	Size   int64       `json:"size"`
	Folder string      `json:"folder"` // of its conversation
	Seq    uint64      `json:"seq"`
	Lost   bool        `json:"lost"` // the cluster has given it up or erased it, so another export would lack it too
	Why    string      `json:"why"`
}

// Why a file is missing for good.
const (
	whyLost   = "it is lost"
	whyErased = "it was erased during the export"
)

// Gone words a refusal of a download that no later export would be spared. For all others it is empty.
func Gone(refusal chat.Code) string {
	return map[chat.Code]string{chat.LostFile: whyLost, chat.NoSuchFile: whyErased}[refusal]
}

func (s *Summary) noteMissing(f chat.File, folder string, seq uint64, why string) {
	s.Missing = append(s.Missing,
		MissingFile{f.ID, f.Name, f.Size, folder, seq, why == whyLost || why == whyErased, why})
}

func (s *Summary) countConversation(t Type) {
	*[...]*int{PublicRoom: &s.PublicRooms, PrivateRoom: &s.PrivateRooms, Group: &s.Groups, Direct: &s.Direct}[t]++
}

// String is like "3 accounts, 2 public rooms, 1 group, 120 messages, 2 files (1.5 MiB)".
func (s Summary) String() string {
	var parts []string
	add := func(n int, thing string, always bool) {
		if n != 1 && thing != "custom emoji" {
			thing += "s"
		}
		if n > 0 || always {
			parts = append(parts, fmt.Sprint(n, " ", thing))
		}
	}
	add(s.Accounts, "account", true)
	add(s.PublicRooms, "public room", true)
	add(s.PrivateRooms, "private room", false)
	add(s.Groups, "group", false)
	add(s.Direct, "direct conversation", false)
	add(s.Messages, "message", true)
	add(s.Files, "file", true)
	if s.Files > 0 {
		parts[len(parts)-1] += " (" + humanize.IBytes(uint64(s.FileBytes)) + ")"
	}
	add(s.UserGroups, "user group", false)
	add(s.Emoji, "custom emoji", false)
	add(s.Scheduled, "scheduled item", false)
	return strings.Join(parts, ", ")
}

// Unexpected counts the missing files that a later export may have.
func (s Summary) Unexpected() (n int) {
	for _, f := range s.Missing {
		if !f.Lost {
			n++
		}
	}
	return n
}

// String is a line for people. What they wrote is quoted.
func (f MissingFile) String() string {
	if f.Seq == 0 { // of an emoji, or of a message that waits
		return fmt.Sprintf("not exported: file %q in %q: %s", f.Name, f.Folder, f.Why)
	}
	return fmt.Sprintf("not exported: file %q of message %d in %q: %s", f.Name, f.Seq, f.Folder, f.Why)
}
