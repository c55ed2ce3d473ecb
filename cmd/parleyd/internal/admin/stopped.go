package admin

import (
	"context"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/departure"
	"parley/realnet"
)

// Revoking access also pauses, holds or revokes what the account has created. This file connects package departure,
// which finds out what has stopped, to the server in a data directory.

// accessChange is a change to an account's access that is about to be submitted.
type accessChange struct {
	departure.Cluster
	watch *departure.ChangeTracker
}

// beginAccessChange records what an account owns. A failed query doesn't prevent the change, which may be urgent.
func beginAccessChange(ctx context.Context, data, name string) accessChange {
	c := departure.Cluster{
		Belongings: func(ctx context.Context, name string) *chat.Belongings {
			ctx, stop := context.WithTimeout(ctx, departure.QueryTimeout)
			defer stop()
			b, _ := realnet.ReadBelongings(ctx, data, strings.ToValidUTF8(name, "?"))
			return b
		},
		Command: func(words string) string { return cli.DirOf(data).Command("parleyd " + words) },
	}
	return accessChange{c, c.TrackChange(ctx, name)}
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
