package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// diagnosisTimeout limits the status request that explains an unconfirmed command.
const diagnosisTimeout = time.Second

// explainUnconfirmed adds the state of the servers to the error of a command that timed out. It returns other
// errors unchanged.
func (s *Session) explainUnconfirmed(ctx context.Context, cmd chat.Command, err error) error {
	unknown, ok := errors.AsType[*client.UnknownError](err)
	if !ok {
		return err
	}
	p := problem.From(err)
	if p.Hint != problem.RetryHint || problem.Obstacle(unknown.Cause) != nil { // there is a more specific explanation
		return err
	}
	outcome := "the command may or may not have taken effect"
	if _, isSend := cmd.(chat.Send); isSend {
		outcome = "the message may or may not have been sent"
	}
	ctx, cancel := context.WithTimeout(ctx, s.Settings.Scaled(diagnosisTimeout))
	defer cancel()
	p.Text = outcome + ": " + describeUnconfirmedCause(s.Link.Status(ctx))
	return unconfirmedError{p, err}
}

// unconfirmedError pairs the error to show to the user with the client's original error, so that errors.As finds
// either.
type unconfirmedError struct{ shown, cause error }

func (e unconfirmedError) Error() string   { return e.shown.Error() }
func (e unconfirmedError) Unwrap() []error { return []error{e.shown, e.cause} }

// describeUnconfirmedCause uses the servers' status to explain why they did not confirm a command.
func describeUnconfirmedCause(list []client.ServerStatus) string {
	names := map[string]string{} // by address, as far as the servers that responded know them
	for _, server := range list {
		for _, member := range server.Members {
			names[member.Address] = format.Node(member.Node)
		}
	}
	var down []string
	hasLeader := false
	for _, server := range list {
		if server.Err != nil {
			down = append(down, cmp.Or(names[server.Address], server.Address))
		}
		hasLeader = hasLeader || (server.Err == nil && server.Leader == server.Node)
	}
	switch {
	case len(down) == len(list):
		return "no server is responding"
	case hasLeader:
		return "the servers did not confirm it in time"
	case len(down) == 0:
		return "the cluster has no leader"
	}
	return fmt.Sprintf("the cluster has no leader (cannot reach %s)", strings.Join(down, " or "))
}
