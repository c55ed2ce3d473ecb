// Server runs a cluster of one, with a key, invites, passwords and a page: server DIR HOST:PORT. It ends when its standard input does.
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
	settings.InviteOnly, settings.SendPerSec = true, 0
	birth := must(realnet.NewBirth("embedded", []realnet.Member{{ID: 1, Address: address}}, settings))
	token := must(realnet.CreateFirst(dir, realnet.Home{Birth: birth, ID: 1, Listen: address}))
	if again := realnet.Invitation(must(realnet.ParseJoinToken(token.String()))); !must(realnet.ReadKeys(dir)).Has(again.Keys[0]) {
		log.Fatal("the token has another key than the server")
	}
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
