package realnet

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/ssoworker"
)

func newProviderWorkers(s *Server) *ssoworker.Worker {
	return ssoworker.New(providerHost{workerHost{s}}, ssoworker.Config{Dir: s.cfg.Dir, SecretFile: s.cfg.ClientSecretFile})
}

// providerHost implements ssoworker.Host.
type providerHost struct{ workerHost }

func (h providerHost) Ask(ctx context.Context, q replica.Query) (replica.Reply, error) {
	return h.server.askUntilDecided(ctx, q)
}

func (h providerHost) Inspect(read func(*chat.State)) {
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
