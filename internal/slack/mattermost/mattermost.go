// Package mattermost converts a Mattermost bulk export to Slack's records, so that package importer can import it.
// docs/admin/import-mattermost.md describes the result.
//
// An export is a JSONL file with one user, channel or whole thread per line, and a folder of attachments. Convert reads
// the JSONL once. It keeps users and channels in memory, and writes the posts to a scratch file.
package mattermost

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"parley/internal/slack/archive"
	"parley/internal/text/textfile"
	"parley/realnet/progress"
)

// converter holds the state of one call to Convert.
type converter struct {
	*Export
	Options
	directory
	out    archive.Converted
	spool  spool
	header *line // the version line; nil until it has been read
	counts counts
	record []byte // reused by addPost
}

// Options holds what the operator knows and the export doesn't say.
type Options struct {
	PrivateTeams []string // teams whose public channels become private rooms
	NotTruncated bool     // the export is complete, even if it has fewer posts than it counts
}

// Convert validates and converts the export. The result reads from scratch, which must be empty, and from the export.
// Problems with the export are returned as *archive.Error.
func (x *Export) Convert(ctx context.Context, scratch Scratch, o Options) (*archive.Archive, error) {
	c := &converter{Export: x, Options: o, directory: newDirectory(), spool: spool{file: scratch, name: x.lines.Name}}
	c.out = archive.Converted{Product: "Mattermost", Uploads: map[string]*archive.File{}}
	c.counts = counts{unknownLines: map[string]int{}, pluginPosts: map[string]int{}, usedFiles: map[*archive.File]bool{}}
	shown := progress.From(ctx)
	defer shown.Start("reading the export", x.lines.Size, progress.Bytes)()
	err := x.lines.Lines(func(number int, text []byte) error {
		shown.Add(int64(len(text) + 1))
		if err := c.addLine(text); err != nil {
			return c.explain(number, err)
		}
		return cmp.Or(c.spool.err, ctx.Err())
	})
	switch {
	case err != nil:
		return nil, err
	case c.header == nil:
		return nil, newError(exportAgainHint, "%q is empty", x.lines.Name)
	case len(c.users) == 0:
		return nil, newError(exportAgainHint, "%q lists no users, so it is truncated or not a whole export", x.lines.Name)
	}
	for _, team := range o.PrivateTeams {
		if c.teams[name(team)] == nil {
			return nil, newError("pass --private-team the name from the team's URL, not its display name",
				"it has no team named %q", team)
		}
	}
	c.spool.flush()
	c.writeLists()
	c.describeOmissions()
	if err := cmp.Or(c.spool.err, c.checkCompleteness()); err != nil {
		return nil, err
	}
	return archive.FromConverted(new(c.out)), nil // a copy, so that the converter can be collected
}

var lenientJSON = jsontext.AllowInvalidUTF8(true)

func (c *converter) addLine(text []byte) error {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil
	}
	l := new(line)
	err := json.Unmarshal(text, l, lenientJSON)
	if !utf8.Valid(text) {
		c.counts.garbledLines++
	}
	switch {
	case c.header == nil && bytes.HasPrefix(text, []byte("{\x00")):
		return textfile.ErrNUL
	case c.header == nil && l.Type != "version":
		return newError(foreignHint, "it is not a Mattermost export: %q doesn't start with a version line", c.lines.Name)
	case err != nil:
		return err
	}
	switch l.Type {
	case "version":
		return c.setHeader(l)
	case "role", "scheme":
		c.addPermissions(l)
	case "team":
		return c.addTeam(&l.Team)
	case "channel":
		return c.addChannel(&l.Channel)
	case "user":
		return c.addUser(cmp.Or(l.User, &user{}), false)
	case "bot":
		c.hasBotLines = true
		return c.addUser(cmp.Or(l.Bot, &user{}), true)
	case "direct_channel":
		c.addDirectChannel(&l.DirectChannel)
	case "post", "direct_post":
		return c.addThread(l)
	case "emoji":
		return c.addEmoji(l)
	case "":
		return errors.New("it has no type")
	default:
		c.counts.unknownLines[l.Type]++
	}
	return nil
}

func (c *converter) setHeader(l *line) error {
	switch {
	case c.header != nil:
		return errors.New("a second export starts here")
	case l.Version != "1":
		return newError("check whether a newer Parley supports it",
			"the export has format version %.20q, and only version 1 can be read", l.Version)
	}
	c.header = l
	c.out.Partial = l.Info.Additional.Is.Teams != ""
	// mmetl records when it converted the data, which may be much older.
	if created, err := time.Parse(time.RFC3339, l.Info.Created); err == nil && l.Info.Generator != "mmetl" {
		c.out.Created = created.UnixNano()
	}
	return nil
}

func (c *converter) addEmoji(l *line) error {
	image := c.find(l.Emoji.Image)
	if image == nil {
		c.counts.missingEmoji = append(c.counts.missingEmoji, l.Emoji.Name)
		return nil
	}
	c.counts.usedFiles[image] = true
	c.out.Emoji = append(c.out.Emoji, image.Renamed(l.Emoji.Name+".png")) // the extension is ignored
	return image.Check()
}

// explain returns the error for a line. Corruption in a zip shows up as invalid JSON before the checksum is reached, so
// it verifies the checksum first.
func (c *converter) explain(number int, err error) error {
	if errors.As(err, new(*archive.Error)) {
		return err
	}
	if corrupt := c.lines.Check(); corrupt != nil {
		return corrupt
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return newError(exportAgainHint, "%q is truncated: line %d is incomplete", c.lines.Name, number)
	}
	why := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "jsontext: "), "json: ")
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		why = fmt.Sprintf("%.100q: %v", wrong.JSONPointer, cmp.Or(wrong.Err, errors.New("the value has the wrong type")))
	}
	return newError("repair that line, or create a new export", "line %d of %q is invalid: %s", number, c.lines.Name, why)
}

const (
	exportAgainHint = "download the export again, or create a new one"
	foreignHint     = "pass the zip file from mmctl export download, the folder that you unpacked it into, or its import.jsonl"
)

func newError(hint, format string, args ...any) error {
	return &archive.Error{Text: fmt.Sprintf(format, args...), Hint: hint}
}
