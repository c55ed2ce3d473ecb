package backuplog

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/server/logtap"
)

// Object names record how the segments connect, so a server can prune segments without a key and without downloading
// them.

// FolderName is the folder next to the full backups that contains a subfolder for each server.
const FolderName = "parley-log"

// Link identifies a log entry by its index and a hash of the log up to that entry.
type Link = logtap.Link

// ServerID names a server's folder, as CLUSTER-SERVER. CLUSTER is the first eight digits of the cluster's ID.
type ServerID string

var serverPattern = regexp.MustCompile(`^[0-9a-f]{8}-n\d+$`)

// ServerOf returns the server of the full backups whose names start with prefix, which is "parley-CLUSTER-SERVER-".
func ServerOf(prefix string) ServerID {
	return ServerID(strings.TrimSuffix(strings.TrimPrefix(prefix, "parley-"), "-"))
}

// Prefix is the inverse of ServerOf.
func (o ServerID) Prefix() string { return "parley-" + string(o) + "-" }

// Cluster returns the abbreviated ID of the server's cluster.
func (o ServerID) Cluster() string { return string(o[:8]) }

// Folder returns the path of the server's folder.
func (o ServerID) Folder() string { return path.Join(FolderName, string(o)) }

// Subfolder names a folder of consecutive segments and their attachments. A series is the sequence of segments that a
// server writes without a restart or a gap. A series starts a new subfolder after maxObjectsPerSubfolder objects, which
// bounds the size of each listing.
type Subfolder struct {
	After  uint64 // the log index before the subfolder's first entry
	Series string // eight random digits, which separate the histories before and after a rollback
}

const maxObjects = 1000

var subfolderPattern = regexp.MustCompile(`^(\d{12,19})-([0-9a-f]{8})$`)

func (r Subfolder) String() string { return fmt.Sprintf("%012d-%s", r.After, r.Series) }

func parseSubfolder(name string) (r Subfolder, ok bool) {
	parts := subfolderPattern.FindStringSubmatch(name)
	if parts == nil {
		return r, false
	}
	r = Subfolder{parseNumber(parts[1]), parts[2]}
	return r, r.String() == name
}

func compareSubfolders(a, b Subfolder) int {
	return cmp.Or(cmp.Compare(a.After, b.After), strings.Compare(a.Series, b.Series))
}

func (o ServerID) path(r Subfolder, object string) string {
	return path.Join(o.Folder(), r.String(), object)
}

// segmentName describes a segment: the entries after From, up to and including To.
type segmentName struct {
	From, To Link
	Date     int64 // the latest capture date of its entries
}

const dateLayout = "20060102T150405.000Z"

var segmentPattern = regexp.MustCompile(`^(\d{12,19})-(\d{12,19})-([0-9a-f]{16})-([0-9a-f]{16})-(.{20})\.segment$`)

func (n segmentName) String() string {
	return fmt.Sprintf("%012d-%012d-%x-%x-%s.segment", n.From.Index+1, n.To.Index, n.From.Hash, n.To.Hash,
		time.UnixMilli(n.Date).UTC().Format(dateLayout))
}

func parseSegmentName(name string) (n segmentName, ok bool) {
	parts := segmentPattern.FindStringSubmatch(name)
	if parts == nil {
		return n, false
	}
	date, err := time.Parse(dateLayout, parts[5])
	n = segmentName{parseLink(parseNumber(parts[1])-1, parts[3]), parseLink(parseNumber(parts[2]), parts[4]),
		date.UnixMilli()}
	return n, err == nil && n.From.Index < n.To.Index && n.String() == name
}

// attachmentName describes the encrypted copy of an attachment, or an empty object that records that there is none.
type attachmentName struct {
	Index     uint64 // the log index at which it was stored
	ID        chat.FileID
	IsMissing bool
}

var attachmentPattern = regexp.MustCompile(`^(\d{12,19})-(\d{1,19})\.(attachment|missing)$`)

func (n attachmentName) String() string {
	if n.IsMissing {
		return fmt.Sprintf("%012d-%d.missing", n.Index, n.ID)
	}
	return fmt.Sprintf("%012d-%d.attachment", n.Index, n.ID)
}

func parseAttachmentName(name string) (n attachmentName, ok bool) {
	parts := attachmentPattern.FindStringSubmatch(name)
	if parts == nil {
		return n, false
	}
	return attachmentName{parseNumber(parts[1]), chat.FileID(parseNumber(parts[2])), parts[3] == "missing"}, true
}

// abandonmentMarker is an empty object whose name records that a rollback abandoned a subfolder's segments from After
// to To. To includes a hash, because a subfolder whose history has forked also contains live segments at the same
// indexes.
type abandonmentMarker struct {
	After uint64 // the log index before the first abandoned entry
	To    Link
}

var markerPattern = regexp.MustCompile(`^(\d{12,19})-(\d{12,19})-([0-9a-f]{16})\.abandoned$`)

func (m abandonmentMarker) String() string {
	return fmt.Sprintf("%012d-%012d-%x.abandoned", m.After+1, m.To.Index, m.To.Hash)
}

func parseAbandonmentMarker(name string) (m abandonmentMarker, ok bool) {
	parts := markerPattern.FindStringSubmatch(name)
	if parts == nil {
		return m, false
	}
	m = abandonmentMarker{parseNumber(parts[1]) - 1, parseLink(parseNumber(parts[2]), parts[3])}
	return m, m.String() == name
}

// parseNumber parses a number of at most 19 digits, which can't overflow.
func parseNumber(digits string) uint64 {
	n, _ := strconv.ParseUint(digits, 10, 64)
	return n
}

func parseLink(index uint64, digits string) Link {
	l := Link{Index: index}
	_, _ = hex.Decode(l.Hash[:], []byte(digits)) // the caller has matched 16 digits
	return l
}
