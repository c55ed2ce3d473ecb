package exporter

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"parley/core/chat"
)

// Summary counts the contents of an export. parley and parleyd print it for --json.
type Summary struct {
	Accounts     int `json:"accounts"`
	PublicRooms  int `json:"public_rooms"`
	PrivateRooms int `json:"private_rooms"`
	Groups       int `json:"groups"`
	Direct       int `json:"direct"`
	Messages     int `json:"messages"` // includes replies and notices
	// Deleted counts placeholders for deleted messages, which Messages excludes.
	Deleted   int           `json:"deleted"`
	Files     int           `json:"files"`
	FileBytes int64         `json:"file_bytes"`
	Missing   []MissingFile `json:"missing_files"`

	UserGroups int `json:"user_groups,omitempty"`
	Emoji      int `json:"emoji,omitempty"`
	Scheduled  int `json:"scheduled,omitempty"`
}

// MissingFile is an attachment whose contents could not be exported.
type MissingFile struct {
	ID     chat.FileID `json:"id"`
	Name   string      `json:"name"`
	Size   int64       `json:"size"`
	Folder string      `json:"folder"` // the conversation's folder
	Seq    uint64      `json:"seq"`
	Lost   bool        `json:"lost"` // permanently lost or erased, so retrying won't help
	Why    string      `json:"why"`
}

// Reasons for a permanently missing attachment.
const (
	whyLost   = "it is lost"
	whyErased = "it was erased during the export"
)

// MissingReason returns the reason to report if a download error means that the attachment is permanently missing, or ""
// otherwise.
func MissingReason(refusal chat.Code) string {
	return map[chat.Code]string{chat.LostFile: whyLost, chat.NoSuchFile: whyErased}[refusal]
}

func (s *Summary) noteMissing(f chat.File, folder string, seq uint64, why string) {
	s.Missing = append(s.Missing,
		MissingFile{f.ID, f.Name, f.Size, folder, seq, why == whyLost || why == whyErased, why})
}

func (s *Summary) countConversation(t Type) {
	*[...]*int{PublicRoom: &s.PublicRooms, PrivateRoom: &s.PrivateRooms, Group: &s.Groups, Direct: &s.Direct}[t]++
}

// String returns a summary such as "3 accounts, 2 public rooms, 1 group, 120 messages, 2 files (1.5 MiB)".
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

// Unexpected counts the missing attachments that aren't permanently lost, and that a retry might include.
func (s Summary) Unexpected() (n int) {
	for _, f := range s.Missing {
		if !f.Lost {
			n++
		}
	}
	return n
}

// String returns a line for the user. User-supplied names are quoted.
func (f MissingFile) String() string {
	if f.Seq == 0 { // a custom emoji, or an attachment of a scheduled message
		return fmt.Sprintf("not exported: file %q in %q: %s", f.Name, f.Folder, f.Why)
	}
	return fmt.Sprintf("not exported: file %q of message %d in %q: %s", f.Name, f.Seq, f.Folder, f.Why)
}
