package slack

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/slack/exporter"
	"parley/realnet/offline"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// exportRows is a private copy of a cluster's database at one log position. An export can take hours, and such a long
// read of the server's own store would block its checkpoints and purges.
type exportRows struct {
	home     *serverdir.Home
	cluster  string
	position uint64
	time     int64 // cluster time
	state    *chat.State
	store    *sqlite.Store
	dir      string // of the store
}

// takeExportRows requests a snapshot from the running server and builds a store from it in scratch.
func takeExportRows(ctx context.Context, data, scratch string) (*exportRows, error) {
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return nil, cli.ExplainDataError(data, err)
	}
	f, err := os.OpenFile(filepath.Join(scratch, "snapshot"), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name()) // frees space early; the caller removes scratch anyway
	defer f.Close()
	snapshot, err := receiveSnapshot(ctx, data, f)
	if err != nil {
		return nil, err
	}
	return loadRows(ctx, filepath.Join(scratch, "store"), home, snapshot, func(offset uint64, n int) ([]byte, error) {
		piece := make([]byte, n)
		_, err := storage.Interruptible(ctx, f).ReadAt(piece, int64(offset))
		return piece, err
	})
}

// loadRows builds a store in dir from a snapshot, and loads its chat state.
func loadRows(
	ctx context.Context, dir string, home *serverdir.Home, snapshot store.Snapshot, from store.Pieces,
) (*exportRows, error) {
	end := progress.From(ctx).Start("reading the snapshot", int64(snapshot.Size), progress.Bytes)
	err := offline.RestoreStore(dir, home, snapshot, from)
	end()
	if err != nil {
		return nil, err
	}
	rows := &exportRows{
		home: home, cluster: hex.EncodeToString(home.Cluster[:]), position: uint64(snapshot.Mark.Index),
		time: int64(snapshot.Mark.Time), dir: dir,
	}
	return rows, rows.open(ctx)
}

// amend applies the commands of a chat.RestorePlan.
func (r *exportRows) amend(ctx context.Context, commands []chat.Command) error {
	if len(commands) == 0 {
		return nil
	}
	r.close()
	if err := offline.AmendStore(r.dir, r.home, commands); err != nil {
		return fmt.Errorf("apply the later changes: %w", err)
	}
	return r.open(ctx)
}

func (r *exportRows) open(ctx context.Context) (err error) {
	r.state = chat.New(chat.Settings{})
	if r.store, err = sqlite.OpenWithProgress(ctx, r.dir, sqlite.Identity{}, store.Catalogue()); err != nil {
		return err
	}
	found, err := r.store.Recover()
	if err == nil {
		err = r.state.Load(slices.DeleteFunc(found.Hot, func(r row.Row) bool {
			return slices.Contains(session.Tables(), r.Table)
		}))
	}
	if err != nil {
		r.close()
		return fmt.Errorf("load the snapshot: %w", err)
	}
	return nil
}

// receiveSnapshot copies a snapshot from the server without processing it, so that the server can release it quickly.
func receiveSnapshot(ctx context.Context, data string, to io.Writer) (snapshot store.Snapshot, _ error) {
	defer storage.ShowSnapshotProgress(ctx, data, filepath.Join(data, "store"))()
	ctx, cancel := context.WithTimeout(ctx, status.BackupTimeout)
	defer cancel()
	err := operator.TakeBackup(ctx, data, func(s store.Snapshot, from io.Reader) error {
		snapshot = s
		_, err := io.Copy(to, from)
		return err
	})
	if serverdir.DiskFull(err) {
		return snapshot, err
	}
	return snapshot, cli.ExplainCallError(ctx, data, err)
}

func (r *exportRows) close() {
	if r.store != nil {
		_ = r.store.Close() // nothing was written
		r.store = nil
	}
}

var exportedKinds = map[chat.ImportRole]exporter.Kind{
	chat.AsMember: exporter.Member, chat.AsGuest: exporter.Guest, chat.AsBot: exporter.Bot,
	chat.AsDeleted: exporter.Deleted, chat.AsLabel: exporter.Label,
}

// source returns the export's Source, without Fetch. It also returns the number of messages, and the number of private
// conversations omitted.
func (r *exportRows) source(ctx context.Context, private bool) (from exporter.Source, messages int64, leftOut int) {
	all := r.state.Exportable()
	accounts := map[chat.UID]exporter.Account{}
	spans := map[chat.ConversationID][2]uint64{}
	for _, a := range all.Accounts {
		accounts[a.UID] = exporter.Account{Name: a.Name, Kind: exportedKinds[a.Role], DisplayName: a.DisplayName,
			Title: a.Title, Admin: a.Admin, Suspended: a.Suspended, Zone: a.Zone}
		if a.Role.IsRealAccount() {
			from.ExistingAccounts = append(from.ExistingAccounts, a.UID)
		}
	}
	for _, c := range all.Conversations {
		if c.Private && !private {
			leftOut++
			continue
		}
		if c.Group && c.Archived {
			c.Members = r.archivedGroupMembers(&c)
		}
		from.Conversations = append(from.Conversations, exporter.Conversation{
			ID: c.ID, Type: exportedType(&c), Name: c.Name, Topic: c.Topic, Archived: c.Archived,
			Members: c.Members, Owners: c.Owners, SharedHistory: r.state.Imports().RoomAccess(c.ID).Shared && !c.Group,
			FirstReadable: c.FirstReadable})
		spans[c.ID] = [2]uint64{c.First, c.Last}
		messages += int64(c.Last + 1 - c.First)
	}
	from.Cluster = r.cluster
	from.UserGroups = slices.Collect(r.state.UserGroups().After(0, ""))
	from.Emoji, _ = r.state.Files().EmojiAfter(0, "", chat.MaxCustomEmoji)
	from.Account = func(uid chat.UID) exporter.Account { return accounts[uid] }
	from.Messages = func(c *exporter.Conversation) iter.Seq2[exporter.Message, error] {
		return r.messages(ctx, c.ID, spans[c.ID][0], spans[c.ID][1])
	}
	return from, messages, leftOut
}

// archivedGroupMembers returns the users in an archived group DM's name, except existing accounts that aren't members.
// An importer would give those access to the group.
func (r *exportRows) archivedGroupMembers(group *chat.ExportedConversation) []chat.UID {
	return slices.DeleteFunc(group.Members, func(uid chat.UID) bool {
		_, deleted := r.state.Name(uid)
		return !deleted && !slices.ContainsFunc(r.state.PrivateRooms(uid), func(s chat.Span) bool {
			return s.Conversation == group.ID
		})
	})
}

func exportedType(c *chat.ExportedConversation) exporter.Type {
	switch {
	case !c.Private:
		return exporter.PublicRoom
	case c.Group:
		return exporter.Group
	case c.Name == "":
		return exporter.Direct
	}
	return exporter.PrivateRoom
}

// exportPageSize is the number of messages held in memory at a time.
const exportPageSize = 256

func (r *exportRows) messages(
	ctx context.Context, id chat.ConversationID, first, last uint64,
) iter.Seq2[exporter.Message, error] {
	return func(yield func(exporter.Message, error) bool) {
		for from := first; from <= last; from += exportPageSize {
			page, err := r.state.ReadMessages(id, from, min(from+exportPageSize-1, last), r.fetch)
			if err != nil {
				yield(exporter.Message{}, err)
				return
			}
			for i := range page {
				m := exporter.MessageOf(&page[i].Message)
				m.Pinned = page[i].PinnedBy != 0
				m.PinnedBy = page[i].PinnedBy
				for _, reaction := range page[i].Reactions {
					m.Reactions = append(m.Reactions, exporter.Reaction{Emoji: reaction.Emoji, By: reaction.By})
				}
				progress.From(ctx).Add(1)
				if !yield(m, nil) {
					return
				}
			}
		}
	}
}

func (r *exportRows) fetch(ranges []row.Range) ([]row.Row, error) {
	sets, err := r.fetchRowSets(ranges)
	return slices.Concat(sets...), err
}

func (r *exportRows) fetchRowSets(ranges []row.Range) ([][]row.Row, error) {
	rows, err := r.store.Rows(ranges)
	return rows.Sets, err
}
