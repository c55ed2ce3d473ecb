package serve

import (
	"context"

	"parley/realnet"
)

type openedKey struct{}

// OnOpened is a hook for programs that run parleyd serve in-process. With the returned context, serve calls opened for
// each server before it starts serving. That can happen more than once, because the server is reopened after a disk
// error.
func OnOpened(ctx context.Context, opened func(*realnet.Server)) context.Context {
	return context.WithValue(ctx, openedKey{}, opened)
}

func notifyOpened(ctx context.Context, server *realnet.Server) {
	if opened, ok := ctx.Value(openedKey{}).(func(*realnet.Server)); ok {
		opened(server)
	}
}
