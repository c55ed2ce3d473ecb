package archive

import (
	"bufio"
	"io"

	"parley/realnet/slack"
)

// Converted is another product's export, rewritten as Slack's records. Its IDs are only names, which can change or be
// reused between two exports, and a ts identifies only the millisecond of its message.
type Converted struct {
	Product string
	Created int64 // when the export was made, in Unix nanoseconds, or 0

	Users, Conversations *File              // in the formats of users.json and channels.json
	Messages             map[string][]*File // in the format of day files, by conversation ID
	Uploads              map[string]*File   // by file ID
	Emoji                []*File

	// Text converts a message, or a topic in its Body, to Parley's text. conversation is an ID.
	Text func(m *Message, conversation string, names slack.Names) string

	Partial     bool   // the export leaves out some users and channels on purpose
	PublicTeams []Team // the teams that have public channels in Conversations

	// The remaining fields are for the report, and are safe to print.
	Adapted, Omitted []string // sentences
	Lost             []string // the part of Omitted that fails verification, such as "2 emoji"
}

// Team is a group of channels, whose IDs start with its name and a slash.
type Team struct {
	Name    string
	IsOpen  bool            // users can join it without an invite, subject to restrictions that the export omits
	Members map[string]bool // by user ID; only active users who aren't guests
}

// The subtypes of converted records that are counted, but not imported.
const (
	SystemPost      = "converted_system"
	UnsupportedPost = "converted_unsupported"
	UnplacedPost    = "converted_unplaced" // its conversation is unknown
)

// FromConverted returns the archive of a converted export.
func FromConverted(c *Converted) *Archive {
	lists := map[string]*File{Users: c.Users, Channels: c.Conversations}
	return &Archive{Converted: c, lists: lists, uploads: c.Uploads, emoji: c.Emoji}
}

// NewFile returns a file with the given contents.
func NewFile(name string, contents *io.SectionReader) *File {
	return &File{Name: name, Size: contents.Size(), section: contents}
}

// maxLineBytes is four times the limit of Mattermost's own importer, because its exporter has no limit.
const maxLineBytes = 64 << 20

// Lines calls each for every line of the file, without the line ending. The bytes are valid only until each returns.
func (f *File) Lines(each func(number int, line []byte) error) error {
	c, err := f.Text()
	if err != nil {
		return err
	}
	defer c.Close()
	// A bufio.Scanner would search a long line from its start after each short read, which takes quadratic time.
	text := bufio.NewReaderSize(c, 64<<10)
	var line []byte
	for number := 1; ; {
		piece, isPrefix, err := text.ReadLine()
		line = append(line, piece...)
		switch {
		case c.readErr != nil:
			return f.explainReadError(c.readErr)
		case len(line) > maxLineBytes:
			return newError("check that this is the right file", "line %d of %q is longer than %d MiB",
				number, f.Name, maxLineBytes>>20)
		case isPrefix:
			continue
		case err == io.EOF && len(line) == 0:
			return nil
		}
		if err := each(number, line); err != nil {
			return err
		}
		line = line[:0]
		number++
	}
}
