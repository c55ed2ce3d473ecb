package realnet

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"net"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/mailworker"
	"parley/realnet/internal/ssoworker"
	"parley/realnet/internal/transport"
	"parley/realnet/internal/worker"
	"parley/realnet/operator"
	"parley/realnet/search"
	"parley/realnet/wire"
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
	_, err := readLinearizable(ctx, h.server, func(s *chat.State) struct{} {
		read(s)
		return struct{}{}
	})
	return err
}

// rest sleeps for pause. It returns false if ctx is done first.
func rest(ctx context.Context, pause time.Duration) bool { return worker.Sleep(ctx, pause) }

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
	r, err := h.server.queryUntilFinal(ctx, replica.Operate{Command: cmd})
	if err == nil && r.Code != "" {
		return &operator.RejectedError{Code: chat.Code(r.Code)}
	}
	return err
}

func newProviderWorkers(s *Server) *ssoworker.Worker {
	return ssoworker.New(ssoHost{workerHost{s}}, ssoworker.Config{Dir: s.cfg.Dir, SecretFile: s.cfg.ClientSecretFile})
}

// ssoHost implements ssoworker.Host.
type ssoHost struct{ workerHost }

func (h ssoHost) Ask(ctx context.Context, q replica.Query) (replica.Reply, error) {
	return h.server.queryUntilFinal(ctx, q)
}

func (h ssoHost) Inspect(read func(*chat.State)) {
	s := h.server
	s.post(happening{reached: func() {
		// Zero settings mean that the replica has just discarded its state, so there is nothing to read.
		if s.machine.Settings() != (chat.Settings{}) {
			read(s.machine.Chat())
		}
	}})
}

// handOutToProvider starts the replica's SSO jobs. Each job gets exactly one response.
func (l *loop) handOutToProvider() {
	l.provider.ObserveReplies(l.out.Replies)
	for _, job := range l.out.Proofs {
		if job.Way != chat.ByProvider {
			continue
		}
		secrets, ok := l.secretsOf(job.Conn, job.Call)
		if !ok || !l.provider.StartSignIn(job, secrets) {
			l.again = append(l.again, replica.ProofChecked{ID: job.ID, Busy: true})
		}
	}
	for _, job := range l.out.Refreshes {
		l.provider.StartRefresh(job)
	}
}

func (s *Server) newIndex(rec *store.Recovered) *search.Index {
	return search.New(search.Config{
		Dir: filepath.Join(s.cfg.Dir, datadir.SearchName), History: fmt.Sprintf("%x", s.home.Chain()),
		Rows: s.store.Rows, Log: s.log,
		Opened: s.giveToOwner, Off: s.cfg.NoSearch,
		// Keep a margin, so that the index is dropped well before a full disk causes messages to be rejected.
		FreeBytes: func() int64 {
			if free, ok := s.space.free(); ok {
				return free - 2*s.space.soft
			}
			return math.MaxInt64
		},
	}, rec.Condemned)
}

// keepIndex maintains the search index until ctx is done.
func (s *Server) keepIndex(ctx context.Context) { s.index.Run(ctx) }

func (s *Server) describeIndex(reply *wire.StatusReply) {
	if b := s.index.Building(); b != nil {
		reply.IndexBuild = &wire.IndexBuild{Done: b.Done, Total: b.Total, LeftMs: b.Left.Milliseconds()}
	}
}

func (l *loop) handOutMatches() {
	for _, m := range l.out.Matches {
		if l.cfg.NoSearch {
			l.again = append(l.again,
				replica.Matched{ID: m.ID, Code: replica.NoSearch, Why: "this server runs with --no-search"})
			continue
		}
		asked := time.Now()
		l.searchers.put(func() (replica.Input, *replica.Stop) { return l.index.Find(l.aborted, &m, asked), nil })
	}
}
