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

// Revoking access also pauses, holds or revokes what the distrusted party knows. The response lists it.

// changeAccess submits a command that changes the named account's access, and returns what has stopped or resumed.
func changeAccess(ctx context.Context, data, name string, cmd chat.Command) (chat.Result, departure.RevocationEffects, error) {
	var reply replica.Reply
	err := cli.AskServer(ctx, data, func(ctx context.Context) (err error) {
		reply, err = operator.OperateWithReply(ctx, data, cmd)
		return err
	})
	if err != nil {
		return reply.Result, departure.RevocationEffects{}, err
	}
	return reply.Result, effectsOf(reply.Stopped, data, name), nil
}

func effectsOf(list *chat.StopList, data, name string) departure.RevocationEffects {
	return departure.Effects(list, name, func(words string) string { return cli.DirOf(data).Command("parleyd " + words) })
}

// tryBelongings returns what an account owns, or nil. A failed query must not prevent a change, which may be urgent.
func (f *userFlags) tryBelongings(ctx context.Context, name string) *chat.Belongings {
	ctx, stop := context.WithTimeout(ctx, departure.QueryTimeout)
	defer stop()
	b, _ := operator.ReadBelongings(ctx, f.data, strings.ToValidUTF8(name, "?"))
	return b
}

// printStopped names what has stopped, with the commands that restore it.
func printStopped(io cli.Stdio, stopped departure.RevocationEffects) {
	for _, line := range stopped.Notes() {
		cli.Note(io.Err, line)
	}
}

// withStopped adds what has stopped to a JSON object, unless nothing has.
func withStopped(object map[string]any, stopped departure.RevocationEffects) map[string]any {
	if !stopped.IsZero() {
		object["stopped"] = stopped
	}
	return object
}
