package mailworker

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet/internal/mail"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// The servers test the relay themselves, because each has its own password, firewall and root certificates.

// TestTimeout is how long one server may take to read the configuration and send a test email.
const TestTimeout = worker.ReadTimeout + mail.Timeout + time.Second

// Admin serves an operator's request: it returns the SMTP relay and performs the requested tests.
func (m *Worker) Admin(ctx context.Context, r *wire.MailRequest) (*wire.MailReply, error) {
	current, err := m.read(ctx)
	if err != nil {
		return nil, err
	}
	reply := &wire.MailReply{Relay: chat.EncodeCommand(chat.SetMailRelay{Relay: current.relay}),
		Unconfirmed: current.unconfirmed, ExternalPassword: m.cfg.PasswordFile != ""}
	switch {
	case r.GetCheck() != nil:
		proposed, err := DecodeRelay(r.GetCheck())
		if err != nil { // it comes from a later version
			return nil, status.Error(codes.Unimplemented, err.Error())
		}
		reply.Trials = append(reply.Trials, mailTrial(m.host.ID(), m.check(ctx, proposed, r.GetPassword())))
	case r.GetTestTo() != "" && current.maySend():
		reply.Trials = m.testAll(ctx, r.GetTestTo())
	}
	return reply, nil
}

// DecodeRelay decodes the chat.SetMailRelay command in a request or a response.
func DecodeRelay(command []byte) (chat.MailRelay, error) {
	cmd, err := chat.DecodeCommand(command)
	set, _ := cmd.(chat.SetMailRelay)
	return set.Relay, err
}

// mailState is the result of a linearizable read.
type mailState struct {
	relay       chat.MailRelay
	team        string
	unconfirmed bool
}

func (s mailState) maySend() bool { return s.relay.IsOn() && !s.unconfirmed }

func (m *Worker) read(ctx context.Context) (mailState, error) {
	ctx, cancel := context.WithTimeout(ctx, worker.ReadTimeout)
	defer cancel()
	return worker.Read(ctx, m.host, func(s *chat.State) mailState {
		return mailState{s.Mail().Relay(), s.TeamName(), s.Mail().IsUnconfirmed(m.host.Epoch())}
	})
}

func (m *Worker) check(ctx context.Context, proposed chat.MailRelay, password string) (failure *mail.Failure) {
	relay := mail.Relay{MailRelay: proposed, Password: password}
	if password == "" {
		if relay, failure = m.withPassword(proposed); failure != nil {
			return failure
		}
	}
	return mail.Check(m.host.WithNetwork(ctx), relay)
}

func (m *Worker) testAll(ctx context.Context, to string) []*wire.MailTrial {
	ctx, cancel := context.WithTimeout(ctx, TestTimeout)
	defer cancel()
	members := m.host.Members()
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

func (m *Worker) testMember(ctx context.Context, id raft.ID, to string) (*wire.MailTrial, error) {
	if id == m.host.ID() {
		return m.Test(ctx, to), nil
	}
	cc, err := m.host.DialMember(id)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	return wire.NewPeersClient(cc).TestMail(ctx, &wire.MailRequest{TestTo: to})
}

// Test sends a test email from this server.
func (m *Worker) Test(ctx context.Context, to string) *wire.MailTrial {
	return mailTrial(m.host.ID(), m.test(ctx, to))
}

func (m *Worker) test(ctx context.Context, to string) *mail.Failure {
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
	return sender.Send(m.host.WithNetwork(ctx), relay,
		mail.ComposeTest(current.relay, current.team, m.host.ID().String(), to, time.UnixMilli(m.host.WallDate())))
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
