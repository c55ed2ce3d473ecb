package mailworker

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/mail"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// This file tests the SMTP relay for parleyd mail. The servers run the tests instead of the CLI, because each server
// has its own password, firewall and root certificates. The server that the operator asks forwards a test to every
// member.

const (
	// defaultTestTimeout is how long a test waits for the relay unless its request says otherwise.
	defaultTestTimeout = 30 * time.Second
	// maxTestTimeout is the longest wait that a request can ask for.
	maxTestTimeout = time.Hour
)

func requestedTimeout(r *wire.MailRequest) time.Duration {
	if r.GetWaitMs() <= 0 {
		return defaultTestTimeout
	}
	return time.Duration(min(r.GetWaitMs(), maxTestTimeout.Milliseconds())) * time.Millisecond
}

// TestTimeout returns how long one server may take to read the configuration and perform a request's test.
func TestTimeout(r *wire.MailRequest) time.Duration {
	return worker.ReadTimeout + requestedTimeout(r) + time.Second
}

// HandleAdminRequest serves an operator's request: it returns the SMTP relay and performs the requested tests.
func (w *Worker) HandleAdminRequest(ctx context.Context, r *wire.MailRequest) (*wire.MailReply, error) {
	if r.GetProgress() {
		return &wire.MailReply{Trials: w.testAll(ctx, r)}, nil
	}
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
		reply.Trials = append(reply.Trials, testResult(w.host.ID(), w.checkRelay(ctx, proposed, r)))
	case r.GetTestTo() != "" && current.maySend():
		reply.Trials = w.testAll(ctx, r)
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

// checkRelay tests a proposed relay from this server without sending an email. If the request has no password, it
// uses the password file.
func (w *Worker) checkRelay(ctx context.Context, proposed chat.MailRelay, r *wire.MailRequest) (failure *mail.Failure) {
	relay := mail.Relay{MailRelay: proposed, Password: r.GetPassword()}
	if relay.Password == "" {
		if relay, failure = w.addPassword(proposed, w.passwordScope.Check); failure != nil {
			return failure
		}
	}
	return w.runTest(ctx, r, func(ctx context.Context, s *mail.Sender) *mail.Failure { return s.Check(ctx, relay) })
}

// runTest runs a test within the request's time limit, and makes its progress available. The test gets its own sender,
// because a reused connection would skip TLS and authentication.
func (w *Worker) runTest(
	ctx context.Context, r *wire.MailRequest, test func(context.Context, *mail.Sender) *mail.Failure,
) *mail.Failure {
	ctx, cancel := context.WithTimeout(w.host.WithNetwork(ctx), requestedTimeout(r))
	defer cancel()
	defer context.AfterFunc(w.ctx, cancel)()
	sender := mail.Sender{ShortTimeouts: r.GetWaitMs() <= 0, OnStep: func(awaits string) { w.testProgress.Store(r.GetTestId(), awaits) }}
	defer w.testProgress.Delete(r.GetTestId())
	defer sender.CloseIdle(0)
	return test(ctx, &sender)
}

// testAll asks every member to perform Test, in parallel, and returns one result per member.
func (w *Worker) testAll(ctx context.Context, r *wire.MailRequest) []*wire.MailTrial {
	timeout := TestTimeout(r)
	if r.GetProgress() {
		timeout = time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	members := w.host.Members()
	trials := make([]*wire.MailTrial, len(members))
	var running sync.WaitGroup
	for i, member := range members {
		running.Go(func() {
			trial, err := w.testMember(ctx, member.ID, r)
			if err != nil {
				trial = testResult(member.ID, untestedFailure("the server did not respond"))
			}
			trials[i] = trial
		})
	}
	running.Wait()
	return trials
}

func (w *Worker) testMember(ctx context.Context, id raft.ID, r *wire.MailRequest) (*wire.MailTrial, error) {
	if id == w.host.ID() {
		return w.Test(ctx, r), nil
	}
	cc, err := w.host.DialMember(id)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	return wire.NewPeersClient(cc).TestMail(ctx, r)
}

// Test sends a test email from this server, or reports the progress of an earlier request.
func (w *Worker) Test(ctx context.Context, r *wire.MailRequest) *wire.MailTrial {
	if r.GetProgress() {
		value, _ := w.testProgress.Load(r.GetTestId())
		awaits, _ := value.(string)
		return &wire.MailTrial{Server: uint64(w.host.ID()), WaitingFor: awaits}
	}
	failure := w.sendTestEmail(ctx, r)
	if failure == nil {
		w.host.Post(replica.MailDone{Outcome: replica.MailAccepted}) // the queue need not wait for its next retry
	}
	return testResult(w.host.ID(), failure)
}

func (w *Worker) sendTestEmail(ctx context.Context, r *wire.MailRequest) *mail.Failure {
	current, err := w.readRelayState(ctx)
	switch {
	case err != nil:
		return untestedFailure("the server cannot reach a quorum")
	case !current.maySend():
		return untestedFailure("email is off")
	}
	relay, failure := w.withPassword(current.relay)
	if failure != nil {
		return failure
	}
	message := mail.ComposeTest(current.relay, current.team, w.host.ID().String(), r.GetTestTo(),
		time.UnixMilli(w.host.WallDate()))
	return w.runTest(ctx, r, func(ctx context.Context, s *mail.Sender) *mail.Failure { return s.Send(ctx, relay, message) })
}

func untestedFailure(reason string) *mail.Failure {
	return &mail.Failure{Problem: "not tested, because " + reason, Hint: "check the cluster with parleyd status"}
}

func testResult(server raft.ID, failure *mail.Failure) *wire.MailTrial {
	if failure == nil {
		return &wire.MailTrial{Server: uint64(server)}
	}
	return &wire.MailTrial{Server: uint64(server), Problem: failure.Problem, Hint: failure.Hint}
}
