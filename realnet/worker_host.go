package realnet

import (
	"context"
	"log/slog"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// workerHost implements worker.Host. It is a separate type so that its methods don't become part of Server's API.
type workerHost struct{ server *Server }

func (h workerHost) ID() raft.ID             { return h.server.home.ID }
func (h workerHost) Epoch() uint64           { return h.server.home.Epoch }
func (h workerHost) Now() time.Duration      { return h.server.now() }
func (h workerHost) WallDate() int64         { return h.server.cfg.WallDate() }
func (h workerHost) Log() *slog.Logger       { return h.server.log }
func (h workerHost) Warn(topic, text string) { h.server.warn(topic, text) }
func (h workerHost) Post(in replica.Input)   { h.server.post(happening{input: in}) }

func (h workerHost) ReadChat(ctx context.Context, read func(*chat.State)) error {
	_, err := readChat(ctx, h.server, func(s *chat.State) struct{} {
		read(s)
		return struct{}{}
	})
	return err
}
