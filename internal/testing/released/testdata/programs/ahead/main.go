// Ahead runs the server in DIR with a clock that is ahead, until it gets SIGTERM: ahead DIR DURATION.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"parley/realnet"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	ahead := must(time.ParseDuration(os.Args[2]))
	server := must(realnet.OpenServer(realnet.ServerConfig{
		Dir: os.Args[1], WallDate: func() int64 { return time.Now().Add(ahead).UnixMilli() },
	}))
	must(0, server.Serve(ctx))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
