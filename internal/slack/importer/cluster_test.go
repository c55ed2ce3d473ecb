package importer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"parley/core/chat"
	"parley/core/row"
	"parley/internal/slack/archive"
	"parley/realnet/operator"
)

// cluster is a chat's state and its rows, without a log.
type cluster struct {
	t        testing.TB
	mu       sync.Mutex // of uploads
	applying sync.Mutex
	s        *chat.State
	index    uint64
	rows     []row.Row
	contents map[chat.FileID]string

	stepsLeft int    // the importer is killed when they have run out; negative: never
	meanwhile func() // is called once, before the first messages
}

var errKilled = errors.New("killed")

func newCluster(t testing.TB) *cluster { return newClusterAt(t, chat.NewestLevel) }

func newClusterAt(t testing.TB, level uint8) *cluster {
	settings := chat.DefaultSettings()
	settings.MaxBody = 200
	settings.MaxFile = 100
	c := &cluster{t: t, s: chat.New(settings), index: 1, contents: map[chat.FileID]string{}, stepsLeft: -1}
	c.apply(0, chat.Raise{Level: level})
	return c
}

// apply applies a command of a device, or with 0 of the leader.
func (c *cluster) apply(device byte, cmd chat.Command) chat.Result {
	c.applying.Lock()
	defer c.applying.Unlock()
	var out chat.Outcome
	c.index++
	at := chat.Stamp{Index: c.index, Time: int64(c.index), Date: 1e12, Level: max(c.s.Level(), chat.Teams)}
	if device == 0 {
		c.s.ApplyInternal(at, cmd, &out)
	} else {
		c.s.Apply(at, chat.DeviceID{device}, cmd, c.evidence(device, chat.InfoOf(cmd)), &out)
	}
	for _, e := range c.s.Flush(out.Effects) {
		c.rows = slices.DeleteFunc(c.rows, func(r row.Row) bool {
			return r.Table == e.Row.Table && row.CompareKeys(r.Table, r.Values, e.Row.Values) == 0
		})
		if e.Op != row.Delete {
			c.rows = append(c.rows, e.Row)
		}
	}
	return out.Result
}

func (c *cluster) evidence(device byte, info chat.Info) chat.Evidence {
	ev := chat.Evidence{Hash: "hash"}
	if info.NeedsMessage {
		id := c.s.ConversationToRead(c.s.Whoami(chat.DeviceID{device}).UID, info.In, info.Seq)
		list, _ := c.s.ReadMessages(id, info.Seq, info.Seq, c.fetch)
		rows, _ := c.fetch(chat.ActivityRanges(id, info.Seq, info.Seq))
		activities, _, _ := chat.ActivitiesOf(rows)
		ev.Message = &list[0].Message
		ev.Activity = append(activities, chat.StoredActivity{})[0].Bytes
	}
	return ev
}

func (c *cluster) Read(_ context.Context, id chat.ConversationID, ordinals []uint64) ([]chat.ImportedMessage, error) {
	c.applying.Lock()
	defer c.applying.Unlock()
	return chat.ReadImported(id, ordinals, func(look func(*chat.State)) error { look(c.s); return nil },
		func(ranges []row.Range) (sets [][]row.Row, _ error) {
			for i := range ranges {
				rows, _ := c.fetch(ranges[i : i+1])
				sets = append(sets, rows)
			}
			return sets, nil
		})
}

// does applies what a person does.
func (c *cluster) does(device byte, commands ...chat.Command) {
	c.t.Helper()
	for _, cmd := range commands {
		if did := c.apply(device, cmd); did.Code != chat.OK {
			c.t.Fatalf("%+v: %s", cmd, did.Code)
		}
	}
}

func (c *cluster) step(cmd chat.Command) (chat.Result, error) {
	if c.stepsLeft == 0 {
		return chat.Result{}, errKilled
	}
	c.stepsLeft--
	cmd, err := chat.DecodeCommand(chat.EncodeCommand(cmd))
	if err != nil || chat.LevelOf(cmd) > c.s.Level() {
		return chat.Result{}, fmt.Errorf("no log can have %+v: %v", cmd, err)
	}
	did := c.apply(0, cmd)
	if did.Code != chat.OK {
		return did, fmt.Errorf("%+v is refused: %s", cmd, did.Code)
	}
	return did, nil
}

// isOld reports whether the cluster stores an import as version 0.3 did, without notes. Such data must stay usable.
func (c *cluster) isOld() bool { return c.s.Level() == chat.Teams }

func (c *cluster) Site(context.Context) (chat.ImportSite, error) {
	return c.s.Imports().ImportSite(), nil
}

func (c *cluster) Operate(_ context.Context, cmd chat.Command) (chat.Result, error) {
	if c.isOld() && chat.LevelOf(cmd) > chat.Teams {
		return chat.Result{}, nil
	}
	return c.step(chat.ByOperator{Seq: c.s.Admin().OperatorSeq() + 1, Command: cmd})
}

func (c *cluster) Messages(_ context.Context, list []chat.ImportMessage) (did chat.Result, err error) {
	for i := 0; c.isOld() && i < len(list); i++ {
		list[i].Note = ""
	}
	if do := c.meanwhile; do != nil {
		c.meanwhile = nil
		do()
	}
	for i := 0; i < len(list) && err == nil; i++ {
		did, err = c.step(list[i])
	}
	return did, err
}

func (c *cluster) Upload(_ context.Context, key uint64, name string, size int64, body io.Reader) (chat.File, error) {
	return c.upload(key, name, size, body, "application/octet-stream")
}

// UploadEmoji takes what begins as a GIF does.
func (c *cluster) UploadEmoji(
	_ context.Context, key uint64, name string, size int64, body io.Reader,
) (chat.File, error) {
	data, _ := io.ReadAll(body) // upload notices if it is cut off
	if !bytes.HasPrefix(data, []byte("GIF")) {
		return chat.File{}, &operator.RejectedError{Code: chat.BadFile}
	}
	return c.upload(key, name, size, bytes.NewReader(data), chat.EmojiUploadType("image/gif"))
}

func (c *cluster) upload(key uint64, name string, size int64, body io.Reader, mediaType string) (chat.File, error) {
	data, err := io.ReadAll(body)
	if err != nil || int64(len(data)) != size {
		return chat.File{}, fmt.Errorf("%d of %d bytes: %v", len(data), size, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	upload := chat.Upload{Key: key, Size: size, Sum: sha256.Sum256(data), Name: name}
	if _, err := c.step(chat.ReserveFile{Upload: upload, Type: mediaType, LifeNs: 1e12}); err != nil {
		return chat.File{}, err
	}
	f := c.s.Files().PendingUpload(upload).File
	c.apply(0, chat.StoreFiles{Files: chat.FileIDsOf(f.ID), LifeNs: 1e12})
	c.contents[f.ID] = string(data)
	return f, nil
}

func (c *cluster) fetch(ranges []row.Range) (rows []row.Row, _ error) {
	for _, r := range ranges {
		found := slices.DeleteFunc(slices.Clone(c.rows), func(stored row.Row) bool {
			if stored.Table != r.Table {
				return true
			}
			key := stored.Values[r.Table.Key-1].Int
			return key < r.From || key > r.To || (r.Table.Key == 2 && stored.Values[0].Int != r.Eq)
		})
		slices.SortFunc(found, func(a, b row.Row) int { return row.CompareKeys(r.Table, a.Values, b.Values) })
		rows = append(rows, found...)
	}
	return rows, nil
}

func (c *cluster) names(uids []chat.UID) []string {
	var names []string
	for _, uid := range uids {
		names = append(names, c.s.ShownName(uid))
	}
	return names
}

// shown is all accounts and conversations, a line for each of them and of their messages.
func (c *cluster) shown() string {
	c.t.Helper()
	if err := c.s.Check(); err != nil {
		c.t.Fatal(err)
	}
	var b strings.Builder
	line := func(text string, more map[string]bool) {
		var has []string
		for words, is := range more {
			if is {
				has = append(has, ", "+words)
			}
		}
		slices.Sort(has)
		fmt.Fprintln(&b, text+strings.Join(has, ""))
	}
	all := c.s.Exportable()
	for _, a := range all.Accounts {
		line(a.Name+": "+roleWords[a.Role],
			map[string]bool{a.DisplayName: a.DisplayName != "", "suspended": a.Suspended})
	}
	for _, in := range all.Conversations {
		line(fmt.Sprint(cmp.Or(in.Name, "direct"), " ", c.names(in.Members)), map[string]bool{
			"private": in.Private && chat.IsRoom(in.Name), "archived": in.Archived, "topic " + in.Topic: in.Topic != "",
			fmt.Sprint("owners ", c.names(in.Owners)): in.Owners != nil,
		})
		if in.Last < in.First {
			continue
		}
		messages, err := c.s.ReadMessages(in.ID, in.First, in.Last, c.fetch)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, m := range messages {
			more := map[string]bool{
				"edited": m.Edited != 0 && m.Body != "", "notice": m.Notice, "also outside": m.Placement == chat.InBoth,
				"pinned by " + c.s.ShownName(m.PinnedBy): m.PinnedBy != 0,
				fmt.Sprint("to ", m.ReplyTo):             m.ReplyTo != 0,
				fmt.Sprint("replies: ", m.Replies):       m.Replies != 0,
			}
			for _, r := range m.Reactions {
				more[fmt.Sprint(r.Emoji, c.names(r.By))] = true
			}
			for i := range m.Files.Names() {
				more["bytes "+c.contents[m.Files.List[i].ID]] = true
			}
			line(fmt.Sprintf("  %d %s at %d: %q", m.Seq, c.s.ShownName(m.Author), m.Date, m.Body), more)
		}
	}
	return b.String()
}

// export has the texts of files by their names.
type export map[string]string

func (x export) read() (*Export, error) {
	folder := fstest.MapFS{}
	for name, text := range x {
		folder[name] = &fstest.MapFile{Data: []byte(text)}
	}
	source, err := archive.FromFolder(folder)
	if err != nil {
		return nil, err
	}
	return Read(context.Background(), source)
}

func (c *cluster) try(x export, o Options) (*Report, error) {
	read, err := x.read()
	if err != nil {
		return nil, err
	}
	return read.Import(context.Background(), c, o)
}

func (c *cluster) imports(x export, o Options) *Report {
	c.t.Helper()
	r, err := c.try(x, o)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}
