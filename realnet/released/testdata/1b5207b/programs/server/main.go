// Server runs a cluster of one, with a key, passwords and a page: server DIR HOST:PORT. It ends when its standard input does.
package main

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/web"
)

func main() {
	dir, address := os.Args[1], os.Args[2]
	settings := chat.DefaultSettings()
	settings.MultiLogin, settings.SendPerSec = true, 0
	birth := must(realnet.NewBirth("embedded", []realnet.Member{{ID: 1, Address: address}}, settings))
	must(realnet.CreateFirst(dir, realnet.Home{Birth: birth, ID: 1, Listen: address}))
	server := must(realnet.OpenServer(realnet.ServerConfig{
		Dir: dir, Logger: slog.New(slog.DiscardHandler), Argon: realnet.Argon{MemoryKiB: 8, Passes: 1, Lanes: 1},
		Password: 4, Web: must(web.New(web.Config{Listen: "127.0.0.1:0"})).Serve,
	}))
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	if err := server.Serve(ctx); err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
