package realnet

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/realnet/wire"
)

// Import is a connection to a server's socket, for the many calls of an import. It is safe for concurrent use.
//
// Each call waits through elections until its context ends, and one that writes then fails with ErrUndecided. A call
// fails with ErrNotRunning if the server has ended, and with a *RefusedError if the cluster refuses it. Each can be
// given again.
type Import struct {
	dir   string
	conn  *grpc.ClientConn
	admin wire.AdminClient
}

// OpenImport connects to the server that runs in dir, leader or not.
func OpenImport(ctx context.Context, dir string) (*Import, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	return &Import{dir, cc, wire.NewAdminClient(cc)}, nil
}

// Close ends the connection.
func (im *Import) Close() error { return im.conn.Close() }

// Site describes what the import finds in the cluster, with all that was acknowledged before the call.
func (im *Import) Site(ctx context.Context) (site chat.ImportSite, err error) {
	answer, err := im.admin.ImportSite(ctx, &wire.ImportSiteRequest{}, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return site, socketError(ctx, im.dir, err, errNoMajority)
	}
	if err := json.Unmarshal(answer.GetJson(), &site); err != nil {
		return site, fmt.Errorf("read the server's description of the cluster: %w", err)
	}
	return site, nil
}

// ImportSite implements the wire's Admin.
func (a *admin) ImportSite(ctx context.Context, _ *wire.ImportSiteRequest) (*wire.ImportSiteReply, error) {
	site, err := readChat(ctx, a.server, (*chat.State).ImportSite)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(site)
	return &wire.ImportSiteReply{Json: text}, err
}

// Operate is the function Operate on this connection.
func (im *Import) Operate(ctx context.Context, cmd chat.Command) (chat.Result, error) {
	answer, err := im.admin.Operate(ctx, &wire.OperatorCommand{Command: chat.EncodeCommand(cmd)})
	return im.result(ctx, answer, err)
}

// Messages stores a batch, within the bounds of replica.ImportMessages. After a refusal the result names the message
// that was refused; those before it are stored. Give one batch at a time.
func (im *Import) Messages(ctx context.Context, list []chat.ImportMessage) (chat.Result, error) {
	answer, err := im.admin.ImportMessages(ctx, wire.EncodeImportBatch(list))
	return im.result(ctx, answer, err)
}

// ImportMessages implements the wire's Admin.
func (a *admin) ImportMessages(ctx context.Context, w *wire.ImportBatch) (*wire.Reply, error) {
	list, err := wire.DecodeImportBatch(w)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "read imported messages: %v", err)
	}
	r, err := a.server.askUntilDecided(ctx, replica.ImportMessages{List: list})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// Read gives the imported messages with some rising ordinals, up to 4,096: see chat.ReadImported. They are at least as
// new as the last Read of conversation 0, which waits for all that was acknowledged before it. A server of 0.3 gives
// errors.ErrUnsupported.
func (im *Import) Read(
	ctx context.Context, id chat.ConversationID, ordinals []uint64,
) (list []chat.ImportedMessage, _ error) {
	answer, err := im.admin.ReadImported(ctx, &wire.ReadImportedRequest{Conversation: uint64(id), Ordinals: ordinals},
		grpc.MaxCallRecvMsgSize(math.MaxInt32))
	switch {
	case status.Code(err) == codes.Unimplemented:
		return nil, errors.ErrUnsupported
	case err != nil:
		return nil, socketError(ctx, im.dir, err, errNoMajority)
	case id != 0:
		err = gob.NewDecoder(bytes.NewReader(answer.GetGob())).Decode(&list)
	}
	return list, err
}

// ReadImported implements the wire's Admin.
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
			_, err := readChat(ctx, s, func(state *chat.State) bool { look(state); return true })
			if err == nil && attempt > 1 { // people write in this conversation, so the store was behind the state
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

// ImportedNames is chat.State.ImportedNames, with all that was acknowledged before the call.
func (g *Gateway) ImportedNames(ctx context.Context, ids map[string]bool) (map[string]string, error) {
	return readChat(ctx, g.server, func(s *chat.State) map[string]string { return s.ImportedNames(ids) })
}

func (im *Import) result(ctx context.Context, answer *wire.Reply, err error) (chat.Result, error) {
	if err != nil {
		return chat.Result{}, socketError(ctx, im.dir, err, ErrUndecided)
	}
	return resultOf(answer)
}

// Upload stores a file for an imported message, and reads body once. The same key, name and bytes give the same file,
// until a message names it.
func (im *Import) Upload(ctx context.Context, key uint64, name string, size int64, body io.Reader) (chat.File, error) {
	return im.upload(ctx, &wire.UploadHead{Key: key, Name: chat.FileName(name), Size: size}, body)
}

// UploadEmoji is Upload for the picture of the custom emoji with that name. The emoji exists once Operate has been
// given a chat.AddEmoji with the file.
func (im *Import) UploadEmoji(
	ctx context.Context, key uint64, name string, size int64, body io.Reader,
) (chat.File, error) {
	return im.upload(ctx, &wire.UploadHead{Key: key, Name: name, Size: size, ForEmoji: true}, body)
}

func (im *Import) upload(ctx context.Context, head *wire.UploadHead, body io.Reader) (chat.File, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := im.admin.UploadFile(ctx)
	if err != nil {
		return chat.File{}, socketError(ctx, im.dir, err, ErrUndecided)
	}
	return sendUpload(im.dir, stream, head, body)
}
