package admin

import (
	"context"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
	"parley/realnet/operator"
)

// Revoking an account's access also pauses or revokes what that account could still use or control. The cluster's
// response lists these effects, and this file prints them.

// changeAccess submits a command that changes the named account's access, and returns what the change has paused,
// revoked or resumed.
func changeAccess(ctx context.Context, data, name string, cmd chat.Command) (chat.Result, departure.RevocationEffects, error) {
	var reply replica.Reply
	err := cli.AskServer(ctx, data, func(ctx context.Context) (err error) {
		reply, err = operator.OperateWithReply(ctx, data, cmd)
		return err
	})
	if err != nil {
		return reply.Result, departure.RevocationEffects{}, err
	}
	return reply.Result, revocationEffectsOf(reply.Stopped, data, name), nil
}

func revocationEffectsOf(list *chat.StopList, data, name string) departure.RevocationEffects {
	return departure.Effects(list, name, func(words string) string { return cli.DirOf(data).Command("parleyd " + words) })
}

// belongingsOrNil returns what an account owns, or nil. A failed query must not prevent a change, which may be urgent.
func (f *userFlags) belongingsOrNil(ctx context.Context, name string) *chat.Belongings {
	ctx, stop := context.WithTimeout(ctx, departure.QueryTimeout)
	defer stop()
	b, _ := operator.ReadBelongings(ctx, f.data, strings.ToValidUTF8(name, "?"))
	return b
}

// printRevocationEffects lists what a revocation has paused or revoked, with the commands that restore it.
func printRevocationEffects(io cli.Stdio, stopped departure.RevocationEffects) {
	for _, line := range stopped.Notes() {
		cli.Note(io.Err, line)
	}
}

// withRevocationEffects adds the effects of a revocation to a JSON object, if there are any.
func withRevocationEffects(object map[string]any, stopped departure.RevocationEffects) map[string]any {
	if !stopped.IsZero() {
		object["stopped"] = stopped
	}
	return object
}
