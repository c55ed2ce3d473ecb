package realnet

import (
	"context"
	"net"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/mailworker"
	"parley/realnet/internal/transport"
	"parley/realnet/operator"
)

func newMailer(s *Server) *mailworker.Worker {
	return mailworker.New(mailHost{workerHost{s}},
		mailworker.Config{Dir: s.cfg.Dir, PasswordFile: s.cfg.MailPasswordFile, Secret: s.home.Secret})
}

// mailHost implements mailworker.Host.
type mailHost struct{ workerHost }

func (h mailHost) WithNetwork(ctx context.Context) context.Context { return h.server.onHost(ctx) }

func (h mailHost) Members() []raft.Server { return h.server.roster.now().Servers }

func (h mailHost) DialMember(id raft.ID) (*grpc.ClientConn, error) {
	p := h.server.roster.peer(id)
	if p == nil {
		return nil, errNotMember
	}
	target := memberTarget{p.address(), h.server.keys.Of(id)}
	return transport.DialPeer(target.address, func(ctx context.Context, _ string) (net.Conn, error) {
		return p.connect(ctx, target, true)
	})
}

func (h mailHost) Operate(ctx context.Context, cmd chat.Command) error {
	r, err := h.server.askUntilDecided(ctx, replica.Operate{Command: cmd})
	if err == nil && r.Code != "" {
		return &operator.RefusedError{chat.Code(r.Code)}
	}
	return err
}
