package realnet

import (
	"context"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet/internal/mail"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// The servers test the relay themselves, because each has its own password, firewall and root certificates.

// mailTestTimeout is how long one server may take to read the configuration and send a test email.
const mailTestTimeout = pageWithin + mail.Timeout + time.Second

// AskMail returns the SMTP relay of the server that runs in dir, and performs the requested tests.
func AskMail(ctx context.Context, dir string, request *wire.MailRequest) (chat.MailRelay, *wire.MailReply, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return chat.MailRelay{}, nil, err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(ctx, pageWithin+mailTestTimeout)
	defer cancel()
	reply, err := wire.NewAdminClient(cc).Mail(ctx, request)
	if err != nil {
		return chat.MailRelay{}, nil, adminError(err, errNoMajority)
	}
	relay, err := decodeMailRelay(reply.GetRelay())
	return relay, reply, err
}

func decodeMailRelay(command []byte) (chat.MailRelay, error) {
	cmd, err := chat.DecodeCommand(command)
	set, _ := cmd.(chat.SetMailRelay)
	return set.Relay, err
}

// Mail implements the wire's Admin.
func (a *admin) Mail(ctx context.Context, r *wire.MailRequest) (*wire.MailReply, error) {
	m := a.server.mailer
	current, err := m.read(ctx)
	if err != nil {
		return nil, err
	}
	reply := &wire.MailReply{Relay: chat.EncodeCommand(chat.SetMailRelay{Relay: current.relay}),
		Unconfirmed: current.unconfirmed, ExternalPassword: a.server.cfg.MailPasswordFile != ""}
	switch {
	case r.GetCheck() != nil:
		proposed, err := decodeMailRelay(r.GetCheck())
		if err != nil { // it comes from a later version
			return nil, status.Error(codes.Unimplemented, err.Error())
		}
		reply.Trials = append(reply.Trials, mailTrial(a.server.home.ID, m.check(ctx, proposed, r.GetPassword())))
	case r.GetTestTo() != "" && current.maySend():
		reply.Trials = m.testAll(ctx, r.GetTestTo())
	}
	return reply, nil
}

// TestMail implements the wire's Peers.
func (s *Server) TestMail(ctx context.Context, r *wire.MailRequest) (*wire.MailTrial, error) {
	conn := connOf(ctx)
	if _, ok := s.memberShowing(conn.shown()); !ok {
		conn.keepPace(ctx, 1)
		return nil, status.Error(codes.PermissionDenied, "only cluster members can request a test email")
	}
	s.guests.exempt(conn)
	return mailTrial(s.home.ID, s.mailer.test(ctx, r.GetTestTo())), nil
}

// mailState is the result of a linearizable read.
type mailState struct {
	relay       chat.MailRelay
	team        string
	unconfirmed bool
}

func (s mailState) maySend() bool { return s.relay.IsOn() && !s.unconfirmed }

func (m *mailer) read(ctx context.Context) (mailState, error) {
	ctx, cancel := context.WithTimeout(ctx, pageWithin)
	defer cancel()
	return readChat(ctx, m.server, func(s *chat.State) mailState {
		return mailState{s.Mail().Relay(), s.TeamName(), s.Mail().IsUnconfirmed(m.server.home.Epoch)}
	})
}

func (m *mailer) check(ctx context.Context, proposed chat.MailRelay, password string) (failure *mail.Failure) {
	relay := mail.Relay{MailRelay: proposed, Password: password}
	if password == "" {
		if relay, failure = m.withPassword(proposed); failure != nil {
			return failure
		}
	}
	return mail.Check(m.server.onHost(ctx), relay)
}

func (m *mailer) testAll(ctx context.Context, to string) []*wire.MailTrial {
	ctx, cancel := context.WithTimeout(ctx, mailTestTimeout)
	defer cancel()
	members := m.server.roster.now().Servers
	trials := make([]*wire.MailTrial, len(members))
	var running sync.WaitGroup
	for i, member := range members {
		running.Go(func() {
			trial, err := m.testMember(ctx, member.ID, to)
			if err != nil {
				trial = mailTrial(member.ID, notTested("the server did not respond"))
			}
			trials[i] = trial
		})
	}
	running.Wait()
	return trials
}

func (m *mailer) testMember(ctx context.Context, id raft.ID, to string) (*wire.MailTrial, error) {
	if id == m.server.home.ID {
		return mailTrial(id, m.test(ctx, to)), nil
	}
	p := m.server.roster.peer(id)
	if p == nil {
		return nil, errNoMember
	}
	target := memberTarget{p.address(), m.server.keys.of(id)}
	cc, err := transport.DialPeer(target.address, func(ctx context.Context, _ string) (net.Conn, error) {
		return p.connect(ctx, target, true)
	})
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	return wire.NewPeersClient(cc).TestMail(ctx, &wire.MailRequest{TestTo: to})
}

func (m *mailer) test(ctx context.Context, to string) *mail.Failure {
	current, err := m.read(ctx)
	switch {
	case err != nil:
		return notTested("the server cannot reach a quorum")
	case !current.maySend():
		return notTested("email is off")
	}
	relay, failure := m.withPassword(current.relay)
	if failure != nil {
		return failure
	}
	var sender mail.Sender // a reused connection would skip TLS and authentication
	defer sender.CloseIdle(0)
	s := m.server
	return sender.Send(s.onHost(ctx), relay,
		mail.ComposeTest(current.relay, current.team, NodeName(s.home.ID), to, time.UnixMilli(s.cfg.WallDate())))
}

func notTested(reason string) *mail.Failure {
	return &mail.Failure{Problem: "not tested, because " + reason, Hint: "check the cluster with parleyd status"}
}

func mailTrial(server raft.ID, failure *mail.Failure) *wire.MailTrial {
	if failure == nil {
		return &wire.MailTrial{Server: uint64(server)}
	}
	return &wire.MailTrial{Server: uint64(server), Problem: failure.Problem, Hint: failure.Hint}
}
