package serve

import (
	"context"

	"parley/realnet"
)

type openedKey struct{}

// OnOpened is for a program that runs serve in its own process. In the returned context, serve calls opened with each
// server before that starts serving. A process opens another server when it restarts after a disk error.
func OnOpened(ctx context.Context, opened func(*realnet.Server)) context.Context {
	return context.WithValue(ctx, openedKey{}, opened)
}

func notifyOpened(ctx context.Context, server *realnet.Server) {
	if opened, ok := ctx.Value(openedKey{}).(func(*realnet.Server)); ok {
		opened(server)
	}
}
