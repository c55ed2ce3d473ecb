package realnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/auth/totp"
	"parley/realnet/internal/pages"
	"parley/realnet/internal/passkey"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

// PasskeyChallenge issues a WebAuthn challenge to the web app at origin, for passkeys registered for host. The
// challenge contains the leader's read index, so issuing it needs a majority. It can be used once within ten minutes,
// even after a change of leader.
func (g *Gateway) PasskeyChallenge(ctx context.Context, conn *GatewayConn, origin, host string) ([]byte, error) {
	ctx, stop := context.WithTimeout(ctx, forwardTimeout)
	defer stop()
	conn.limited.keepPace(ctx, 1)
	s := g.server
	r := s.callUntilFinal(ctx, replica.Call{Query: replica.Barrier{}})
	if r.Class != session.Applied {
		return nil, operator.ErrNoMajority
	}
	return s.relyingParty().Challenge(origin, host, uint64(r.Pos.Index), time.UnixMilli(s.cfg.WallDate()))
}

func (s *Server) relyingParty() passkey.RelyingParty {
	return passkey.RelyingParty{Secret: s.home.Secret, Cluster: s.home.Cluster[:]}
}

// factorChecker verifies 2FA codes and passkeys one at a time, outside the event loop. It has its own goroutine so that
// these quick checks don't queue behind password hashing or SSO requests.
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
			proof, err := job.verify(s.relyingParty(), time.UnixMilli(s.cfg.WallDate()))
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
			// The event loop is the only sender, so the send below can't block.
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

func (j factorJob) verify(party passkey.RelyingParty, now time.Time) (proof chat.Proof, _ error) {
	var ok bool
	switch j.Way {
	case chat.ByPasskey:
		return party.Verify([]byte(j.proof), j.Passkey, now)
	case chat.ByNewFactor:
		return verifyEnrolment(j.proof, party, now)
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

func verifyEnrolment(text string, party passkey.RelyingParty, now time.Time) (proof chat.Proof, _ error) {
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

// FactorsOf lists an account's second factors, so that the web app can prompt for one that the user has. Call it only
// after the account's password or reset link has been accepted. The list is empty if no majority responds.
func (g *Gateway) FactorsOf(ctx context.Context, name string) []chat.Factor {
	list, _ := readLinearizable(ctx, g.server, func(s *chat.State) []chat.Factor {
		if uid, found := s.Lookup(cmp.Or(s.Mail().OwnerOf(name), name)); found {
			return s.Auth().Factors(uid).List
		}
		return nil
	})
	return list
}

// describePasskeys adds to the leader's status the users whose passkeys were registered under a host name that the web
// app no longer has. Without HTTPS the check is skipped, because a proxy may serve the web app under any name.
func (l *loop) describePasskeys(reply *wire.StatusReply) {
	if reply.Role != wire.Role_ROLE_LEADER || reply.Mending != "" || !strings.HasPrefix(reply.Page, "https://") {
		return
	}
	hosts := []string{pages.Host(reply.Page)}
	for _, note := range l.pages.View().Announcements {
		hosts = append(hosts, pages.Host(note.GetShared()), pages.Host(note.GetAddress()))
	}
	people, madeAt := l.machine.Chat().Auth().UsersWithUnusablePasskeys(hosts)
	if len(people) == 0 {
		return
	}
	some := func(list []string) string {
		const most = 10
		if len(list) > most {
			return fmt.Sprintf("%s and %d more", strings.Join(list[:most], ", "), len(list)-most)
		}
		return strings.Join(list, ", ")
	}
	reply.StrandedPasskeys = fmt.Sprintf("the passkeys of %s were created for %s and don't work at %s",
		some(people), some(madeAt), hosts[0])
}
