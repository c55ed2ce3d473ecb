package realnet

import (
	"context"
	"errors"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/auth/totp"
	"parley/realnet/internal/passkey"
	"parley/realnet/operator"
)

// PasskeyChallenge issues a WebAuthn challenge to the web app at origin, for passkeys registered for host. The
// challenge contains the leader's read index, so issuing it needs a majority. It can be used once within ten minutes,
// even after a change of leader.
func (g *Gateway) PasskeyChallenge(ctx context.Context, conn *GatewayConn, origin, host string) ([]byte, error) {
	ctx, stop := context.WithTimeout(ctx, forwardTimeout)
	defer stop()
	conn.guest.keepPace(ctx, 1)
	s := g.server
	r := s.postUntilDecided(ctx, replica.Call{Query: replica.Barrier{}})
	if r.Class != session.Applied {
		return nil, operator.ErrNoMajority
	}
	return s.relyingParty().Challenge(origin, host, uint64(r.Pos.Index), time.UnixMilli(s.cfg.WallDate()))
}

func (s *Server) relyingParty() passkey.RelyingParty {
	return passkey.RelyingParty{Secret: s.home.Secret, Cluster: s.home.Cluster[:]}
}

// factorChecker verifies 2FA codes and passkeys one at a time, outside the loop. It has its own goroutine so that these
// quick checks don't queue behind password hashing or SSO requests.
type factorChecker struct {
	jobs chan factorJob
	done sync.WaitGroup
}

type factorJob struct {
	replica.CheckProof
	proof, from string
}

const factorQueueSize = 64

func newFactorChecker(s *Server) *factorChecker {
	c := &factorChecker{jobs: make(chan factorJob, factorQueueSize)}
	c.done.Go(func() {
		for job := range c.jobs {
			proof, err := job.check(s.relyingParty(), time.UnixMilli(s.cfg.WallDate()))
			if err != nil {
				proof = chat.Proof{Refusal: factorErrorCode(err)}
			}
			// Wrong codes are logged by guessLog instead.
			if err != nil && proof.Refusal != chat.BadCode &&
				s.refusals.IsNews("second factor "+string(proof.Refusal), s.now()) {
				s.log.Info("rejected a second factor", "from", job.from, "why", err)
			}
			s.post(happening{input: replica.ProofChecked{ID: job.ID, Proof: proof}})
		}
	})
	return c
}

func (c *factorChecker) close() {
	close(c.jobs)
	c.done.Wait()
}

// handOutFactors queues the replica's 2FA checks. A check gets a Busy response if the queue is full or its session has
// closed.
func (l *loop) handOutFactors() {
	for _, check := range l.out.Proofs {
		switch secrets, ok := l.secretsOf(check.Conn, check.Call); {
		case check.Way == chat.ByProvider:
		case !ok || len(l.factors.jobs) == factorQueueSize:
			// The loop is the only sender, so the send below can't block.
			l.again = append(l.again, replica.ProofChecked{ID: check.ID, Busy: true})
		default:
			l.factors.jobs <- factorJob{check, secrets.Proof, l.conns[check.Conn].origin}
		}
	}
}

var errWrongCode = errors.New("the code is wrong")

func factorErrorCode(err error) chat.Code {
	switch {
	case errors.Is(err, errWrongCode):
		return chat.BadCode
	case errors.Is(err, passkey.ErrExpired):
		return chat.ProofSpent
	}
	return chat.BadProof
}

func (j factorJob) check(party passkey.RelyingParty, now time.Time) (proof chat.Proof, _ error) {
	var ok bool
	switch j.Way {
	case chat.ByPasskey:
		return party.Verify([]byte(j.proof), j.Passkey, now)
	case chat.ByNewFactor:
		return checkEnrolment(j.proof, party, now)
	case chat.ByCode:
		proof.Counter, ok = totp.Step(j.Seed, j.proof, now)
	case chat.ByRecoveryCode:
		proof.Data, ok = totp.HashRecovery(j.proof)
	}
	if !ok {
		return proof, errWrongCode
	}
	return proof, nil
}

func checkEnrolment(text string, party passkey.RelyingParty, now time.Time) (proof chat.Proof, _ error) {
	e, factor, err := totp.ParseEnrolment(text)
	switch {
	case err != nil:
	case e.Passkey != nil:
		proof, err = party.Register(e.Passkey, now)
		factor.Passkey = proof.Factor.Passkey
		factor.Passkey.Name = e.Name
	case factor.Seed != "":
		var ok bool
		if proof.Counter, ok = totp.Step(factor.Seed, e.Code, now); !ok {
			err = errWrongCode
		}
	}
	proof.Factor = factor
	return proof, err
}
