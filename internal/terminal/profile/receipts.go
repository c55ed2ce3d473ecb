package profile

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

// Receipt shows later that an acknowledged message still stands where it stood. It has what is needed to send it again.
type Receipt struct {
	Epoch   uint64    `json:"epoch"`
	Pos     uint64    `json:"pos"`
	Members [2]uint64 `json:"members"`
	Seq     uint64    `json:"seq"`
	Chain   string    `json:"chain"`

	// The first version kept none of these.
	From         uint64 `json:"from,omitempty"`
	Conversation uint64 `json:"conversation,omitempty"`
	To           string `json:"to,omitempty"`
	Date         int64  `json:"date,omitempty"`
	Body         string `json:"body,omitempty"`

	Closed bool `json:"closed,omitempty"` // unsent; or lost in a restore, and then sent again or dismissed

	// Revises says that the line is no receipt, but gives the last one of Conversation and Seq another Body. An empty one closes
	// it. If the line has a Date, it must be that of the message: a restore gives numbers to other messages.
	// With a Pos it is an edit that was made here. It stays if the message was sent elsewhere, so that its text can be erased.
	Revises bool `json:"revises,omitempty"`

	// These are for a reply in a thread.
	Thread    uint64         `json:"thread,omitempty"`
	Placement chat.Placement `json:"placement,omitempty"`

	Files int `json:"files,omitempty"` // how many the message has. Their bytes are not kept
}

// KeepReceipt appends a receipt to the profile's.
func (p *Profile) KeepReceipt(sent chat.Send, r replica.Reply) error {
	res := &r.Result
	kept := Receipt{
		Epoch: r.Pos.Epoch, Pos: uint64(r.Pos.Index), Members: [2]uint64{uint64(res.Members[0]), uint64(res.Members[1])},
		Seq: res.Seq, Chain: hex.EncodeToString(res.Chain[:]), Conversation: uint64(res.Conversation), To: sent.To, Date: res.Date, Body: sent.Body,
		Files: len(sent.Files.List()),
	}
	if sent.Placement != chat.InConversation {
		kept.Thread, kept.Placement = sent.ReplyTo, sent.Placement
	}
	if d := p.Device; d != nil {
		kept.From = uint64(d.UID)
	}
	return p.AppendReceipt(kept)
}

// AppendReceipt writes one line with one call, so processes may share the file. The lock keeps it from one that is being replaced.
func (p *Profile) AppendReceipt(r Receipt) error {
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return p.locked("receipts", func() error { return p.appendReceipts(append(line, '\n')) })
}

func (p *Profile) appendReceipts(lines []byte) error {
	f, err := os.OpenFile(p.Path("receipts"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(lines)
	return errors.Join(err, f.Close())
}

// Receipts gives those of an account that are not closed, each once, oldest first. torn counts lines that cannot be read.
func (p *Profile) Receipts(me chat.UID) (list []Receipt, torn int, err error) {
	data, err := bounded.ReadFile(p.Path("receipts"), bounded.Journal)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, 0, err
	}
	lines, torn := parseReceipts(data)
	return slices.DeleteFunc(foldReceipts(lines), func(r Receipt) bool {
		return r.Closed || r.Revises || r.From != uint64(me) && (r.From != 0 || !slices.Contains(r.Members[:], uint64(me)))
	}), torn, nil
}

func parseReceipts(data []byte) (lines []Receipt, torn int) {
	for line := range bytes.Lines(data) {
		var r Receipt
		if json.Unmarshal(line, &r) != nil || r.Seq == 0 {
			torn++
		} else {
			lines = append(lines, r)
		}
	}
	return lines, torn
}

// foldReceipts makes one of the lines that are about the same message.
func foldReceipts(lines []Receipt) (list []Receipt) {
	places := map[Receipt]int{} // two processes may get one answer, even in two epochs
	last := map[[2]uint64]int{} // by conversation and number
	for _, r := range lines {
		number, message := [2]uint64{r.Conversation, r.Seq}, Receipt{Pos: r.Pos, Chain: r.Chain, Date: r.Date}
		if i, ok := last[number]; r.Revises && ok && (r.Date == 0 || list[i].Revises || r.Date == list[i].Date) {
			list[i].Closed, list[i].Body = list[i].Closed || r.Body == "", r.Body
		} else if i, ok := places[message]; !r.Revises && ok {
			list[i].Closed, list[i].Body = list[i].Closed || r.Closed, cmp.Or(r.Body, list[i].Body)
		} else if !r.Revises || r.Pos != 0 {
			places[message], last[number], list = len(list), len(list), append(list, r)
		}
	}
	return list
}

// tornLine stands for a line that could not be read, and may have had a text.
const tornLine = "torn\n"

// rewriteReceipts applies revisions, drops the receipts that are erased, and leaves no text but the present ones. The texts that go
// also leave the typed lines. Those come first, because only the receipts say which texts they are.
func (p *Profile) rewriteReceipts(revisions []Receipt, erased func(Receipt) bool) error {
	return p.locked("receipts", func() error {
		before, err := bounded.ReadFile(p.Path("receipts"), bounded.Journal)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		after, gone, err := reviseLines(before, revisions, erased)
		if err != nil || bytes.Equal(before, after) {
			return err
		}
		return errors.Join(p.dropTyped(gone), replaceCopies(p.Path("receipts"), after))
	})
}

// reviseLines gives the new contents of the file, and the texts that it no longer has.
func reviseLines(data []byte, revisions []Receipt, erased func(Receipt) bool) (_ []byte, gone map[string]bool, _ error) {
	lines, torn := parseReceipts(data)
	gone = map[string]bool{}
	for _, r := range lines {
		gone[r.typed()] = true
	}
	out := bytes.NewBufferString(strings.Repeat(tornLine, torn))
	enc := json.NewEncoder(out)
	for _, r := range foldReceipts(append(lines, revisions...)) {
		if r.Closed { // it stays, so that a repeated answer does not open it again
			r.Body = ""
		}
		if erased(r) || r.Revises && r.Body == "" {
			continue
		}
		delete(gone, r.typed())
		if err := enc.Encode(r); err != nil {
			return nil, nil, err
		}
	}
	delete(gone, "")
	return out.Bytes(), gone, nil
}

// fileLines matches the end of a body that names files.
var fileLines = regexp.MustCompile(`(\n\[file: [^\n]*\])+$`)

// typed is the text as its author has typed it.
func (r Receipt) typed() string {
	if !strings.HasSuffix(r.Body, "]") {
		return r.Body
	}
	return fileLines.ReplaceAllString(r.Body, "")
}

func (r Receipt) String() string {
	if r.Body == "" {
		return fmt.Sprintf("lost: message %d to %s, whose text was not saved", r.Seq, safe.Text(cmp.Or(r.To, "a deleted account")))
	}
	to := safe.Text(r.To)
	if r.Thread != 0 {
		to += fmt.Sprintf(" in thread %d", r.Thread)
	}
	return fmt.Sprintf("lost: %s to %s: %s", format.Clock(r.Date), to, safe.Text(r.Body))
}

// InRoom reports whether the message went to a room or a group.
func (r Receipt) InRoom() bool { return format.HasMembers(r.To) }

// ReviseReceipt drops the earlier text of a message that this profile has changed or taken back. So parley audit --resend never sends it.
// The message's date tells it from a lost one that had its number. With 0 the last receipt of that number is meant.
func (p *Profile) ReviseReceipt(of replica.Reply, date int64, body string) error {
	r := Receipt{Revises: true, Epoch: of.Pos.Epoch, Pos: uint64(of.Pos.Index), Conversation: uint64(of.Result.Conversation), Seq: of.Result.Seq, Date: date, Body: body}
	if d := p.Device; d != nil {
		r.From = uint64(d.UID)
	}
	return p.rewriteReceipts([]Receipt{r}, func(Receipt) bool { return false })
}

// FollowEdits is ReviseReceipt for what the feed or the history tells of own messages.
func (p *Profile) FollowEdits(events []event.Event) error {
	if len(events) == 0 {
		return nil
	}
	revisions := make([]Receipt, len(events))
	for i, e := range events {
		revisions[i] = Receipt{Revises: true, Conversation: uint64(e.Conversation), Seq: e.Seq, Date: e.Date, Body: e.Body}
	}
	return p.rewriteReceipts(revisions, func(Receipt) bool { return false })
}

// AuditIsDue stands in the place of an epoch after a rollback.
const AuditIsDue = math.MaxUint64

// Audited is the epoch in which the receipts were compared last; 0: never.
func (p *Profile) Audited() uint64 {
	text, _ := bounded.ReadFile(p.Path("audited"), bounded.Record)
	epoch, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	return epoch
}

// SetAudited notes that the receipts were compared in this epoch.
func (p *Profile) SetAudited(epoch uint64) error {
	return os.WriteFile(p.Path("audited"), fmt.Appendln(nil, epoch), 0o600)
}
