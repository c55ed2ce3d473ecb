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

// This file tests the SMTP relay for parleyd mail. The servers run the tests instead of the CLI, because each server
// has its own password, firewall and root certificates. The server that the operator asks forwards a test to every
// member.

// TestTimeout is how long one server may take to read the configuration and send a test email.
const TestTimeout = worker.ReadTimeout + mail.Timeout + time.Second

// Admin serves an operator's request: it returns the SMTP relay and performs the requested tests.
func (w *Worker) Admin(ctx context.Context, r *wire.MailRequest) (*wire.MailReply, error) {
	current, err := w.readRelayState(ctx)
	if err != nil {
		return nil, err
	}
	reply := &wire.MailReply{Relay: chat.EncodeCommand(chat.SetMailRelay{Relay: current.relay}),
		Unconfirmed: current.unconfirmed, ExternalPassword: w.cfg.PasswordFile != ""}
	switch {
	case r.GetCheck() != nil:
		proposed, err := DecodeRelay(r.GetCheck())
		if err != nil { // the request comes from a newer version
			return nil, status.Error(codes.Unimplemented, err.Error())
		}
		reply.Trials = append(reply.Trials, testResult(w.host.ID(), w.checkRelay(ctx, proposed, r.GetPassword())))
	case r.GetTestTo() != "" && current.maySend():
		reply.Trials = w.testAll(ctx, r.GetTestTo())
	}
	return reply, nil
}

// DecodeRelay decodes the chat.SetMailRelay command in a request or a response.
func DecodeRelay(command []byte) (chat.MailRelay, error) {
	cmd, err := chat.DecodeCommand(command)
	set, _ := cmd.(chat.SetMailRelay)
	return set.Relay, err
}

// relayState is the replicated state that a relay test needs.
type relayState struct {
	relay       chat.MailRelay
	team        string
	unconfirmed bool
}

func (s relayState) maySend() bool { return s.relay.IsOn() && !s.unconfirmed }

func (w *Worker) readRelayState(ctx context.Context) (relayState, error) {
	ctx, cancel := context.WithTimeout(ctx, worker.ReadTimeout)
	defer cancel()
	return worker.Read(ctx, w.host, func(s *chat.State) relayState {
		return relayState{s.Mail().Relay(), s.TeamName(), s.Mail().IsUnconfirmed(w.host.Epoch())}
	})
}

// checkRelay tests a proposed relay from this server without sending an email. If password is empty, it uses the
// password file.
func (w *Worker) checkRelay(ctx context.Context, proposed chat.MailRelay, password string) (failure *mail.Failure) {
	relay := mail.Relay{MailRelay: proposed, Password: password}
	if password == "" {
		if relay, failure = w.withPassword(proposed); failure != nil {
			return failure
		}
	}
	return mail.Check(w.host.WithNetwork(ctx), relay)
}

// testAll asks every member to send a test email, in parallel, and returns one result per member.
func (w *Worker) testAll(ctx context.Context, to string) []*wire.MailTrial {
	ctx, cancel := context.WithTimeout(ctx, TestTimeout)
	defer cancel()
	members := w.host.Members()
	trials := make([]*wire.MailTrial, len(members))
	var running sync.WaitGroup
	for i, member := range members {
		running.Go(func() {
			trial, err := w.testMember(ctx, member.ID, to)
			if err != nil {
				trial = testResult(member.ID, notTested("the server did not respond"))
			}
			trials[i] = trial
		})
	}
	running.Wait()
	return trials
}

func (w *Worker) testMember(ctx context.Context, id raft.ID, to string) (*wire.MailTrial, error) {
	if id == w.host.ID() {
		return w.Test(ctx, to), nil
	}
	cc, err := w.host.DialMember(id)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	return wire.NewPeersClient(cc).TestMail(ctx, &wire.MailRequest{TestTo: to})
}

// Test sends a test email from this server.
func (w *Worker) Test(ctx context.Context, to string) *wire.MailTrial {
	return testResult(w.host.ID(), w.sendTestEmail(ctx, to))
}

func (w *Worker) sendTestEmail(ctx context.Context, to string) *mail.Failure {
	current, err := w.readRelayState(ctx)
	switch {
	case err != nil:
		return notTested("the server cannot reach a quorum")
	case !current.maySend():
		return notTested("email is off")
	}
	relay, failure := w.withPassword(current.relay)
	if failure != nil {
		return failure
	}
	var sender mail.Sender // a reused connection would skip TLS and authentication
	defer sender.CloseIdle(0)
	return sender.Send(w.host.WithNetwork(ctx), relay,
		mail.ComposeTest(current.relay, current.team, w.host.ID().String(), to, time.UnixMilli(w.host.WallDate())))
}

func notTested(reason string) *mail.Failure {
	return &mail.Failure{Problem: "not tested, because " + reason, Hint: "check the cluster with parleyd status"}
}

func testResult(server raft.ID, failure *mail.Failure) *wire.MailTrial {
	if failure == nil {
		return &wire.MailTrial{Server: uint64(server)}
	}
	return &wire.MailTrial{Server: uint64(server), Problem: failure.Problem, Hint: failure.Hint}
}
