package realnet

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"math"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

// Import is a connection to a server's admin socket that is reused for the many calls of an import. It is safe for
// concurrent use.
//
// Calls wait out elections until their context is done, after which a write fails with operator.ErrOutcomeUnknown. A
// call fails with operator.ErrNotRunning if the server has exited, and with an *operator.RejectedError if the cluster
// rejects it. Every call is safe to retry.
type Import struct{ conn *operator.Conn }

// OpenImport connects to the server running in dir, which need not be the leader.
func OpenImport(ctx context.Context, dir string) (*Import, error) {
	conn, err := operator.Dial(ctx, dir)
	if err != nil {
		return nil, err
	}
	return &Import{conn}, nil
}

// Close closes the connection.
func (im *Import) Close() error { return im.conn.Close() }

// Site describes the cluster's existing contents for the importer. The read is linearizable.
func (im *Import) Site(ctx context.Context) (site chat.ImportSite, err error) {
	answer, err := im.conn.Admin.ImportSite(ctx, &wire.ImportSiteRequest{}, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return site, im.conn.ConvertError(ctx, err, operator.ErrNoMajority)
	}
	if err := json.Unmarshal(answer.GetJson(), &site); err != nil {
		return site, fmt.Errorf("read the server's description of the cluster: %w", err)
	}
	return site, nil
}

// ImportSite implements wire.AdminServer.
func (a *admin) ImportSite(ctx context.Context, _ *wire.ImportSiteRequest) (*wire.ImportSiteReply, error) {
	site, err := readLinearizable(ctx, a.server, func(s *chat.State) chat.ImportSite { return s.Imports().ImportSite() })
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(site)
	return &wire.ImportSiteReply{Json: text}, err
}

// Operate is like operator.Operate, but uses this connection.
func (im *Import) Operate(ctx context.Context, cmd chat.Command) (chat.Result, error) {
	answer, err := im.conn.Admin.Operate(ctx, &wire.OperatorCommand{Command: chat.EncodeCommand(cmd)})
	return im.conn.DecodeResult(ctx, answer, err)
}

// Messages stores a batch of messages, which must be within the limits of replica.ImportMessages. If a message is
// rejected, the result identifies it, and the messages before it are stored. Send only one batch at a time.
func (im *Import) Messages(ctx context.Context, list []chat.ImportMessage) (chat.Result, error) {
	answer, err := im.conn.Admin.ImportMessages(ctx, wire.EncodeImportBatch(list))
	return im.conn.DecodeResult(ctx, answer, err)
}

// ImportMessages implements wire.AdminServer.
func (a *admin) ImportMessages(ctx context.Context, w *wire.ImportBatch) (*wire.Reply, error) {
	list, err := wire.DecodeImportBatch(w)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "read imported messages: %v", err)
	}
	r, err := a.server.queryUntilFinal(ctx, replica.ImportMessages{List: list})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// Read returns the imported messages with the given ordinals, of which there may be up to 4,096 in ascending order: see
// chat.ReadImported. A Read of conversation 0 is a barrier: subsequent reads reflect every write that was acknowledged
// before it.
func (im *Import) Read(
	ctx context.Context, id chat.ConversationID, ordinals []uint64,
) (list []chat.ImportedMessage, _ error) {
	answer, err := im.conn.Admin.ReadImported(ctx, &wire.ReadImportedRequest{Conversation: uint64(id), Ordinals: ordinals},
		grpc.MaxCallRecvMsgSize(math.MaxInt32))
	switch {
	case err != nil:
		return nil, im.conn.ConvertError(ctx, err, operator.ErrNoMajority)
	case id != 0:
		err = gob.NewDecoder(bytes.NewReader(answer.GetGob())).Decode(&list)
	}
	return list, err
}

// ReadImported implements wire.AdminServer.
func (a *admin) ReadImported(ctx context.Context, w *wire.ReadImportedRequest) (*wire.ReadImportedReply, error) {
	const (
		attempts = 20
		most     = 4096
	)
	s := a.server
	id := chat.ConversationID(w.GetConversation())
	if n := len(w.GetOrdinals()); n > most {
		return nil, status.Errorf(codes.InvalidArgument, "read %d imported messages: at most %d at once", n, most)
	}
	if id == 0 {
		return &wire.ReadImportedReply{}, s.awaitStored(ctx)
	}
	fetch := func(ranges []row.Range) ([][]row.Row, error) {
		rows, err := s.store.Rows(ranges)
		return rows.Sets, err
	}
	for attempt := 1; ; attempt++ {
		list, err := chat.ReadImported(id, w.GetOrdinals(), func(look func(*chat.State)) error {
			_, err := readLinearizable(ctx, s, func(state *chat.State) bool { look(state); return true })
			// The previous attempt probably failed because the conversation is active and the store lagged behind the
			// in-memory state. Wait for the store to catch up.
			if err == nil && attempt > 1 {
				err = s.awaitStored(ctx)
			}
			return err
		}, fetch)
		if err == nil {
			var b bytes.Buffer
			err := gob.NewEncoder(&b).Encode(list)
			return &wire.ReadImportedReply{Gob: b.Bytes()}, err
		}
		if attempt == attempts || ctx.Err() != nil {
			return nil, err
		}
	}
}

// Upload stores an attachment for an imported message, reading body once. Repeating it with the same key, name and
// contents returns the same file, until a message refers to that file.
func (im *Import) Upload(ctx context.Context, key uint64, name string, size int64, body io.Reader) (chat.File, error) {
	return im.conn.Upload(ctx, &wire.UploadHead{Key: key, Name: chat.SanitizeFileName(name), Size: size}, body)
}

// UploadEmoji is like Upload, for the image of the named custom emoji. To create the emoji, pass a chat.AddEmoji with
// the returned file to Operate.
func (im *Import) UploadEmoji(
	ctx context.Context, key uint64, name string, size int64, body io.Reader,
) (chat.File, error) {
	return im.conn.Upload(ctx, &wire.UploadHead{Key: key, Name: name, Size: size, ForEmoji: true}, body)
}
