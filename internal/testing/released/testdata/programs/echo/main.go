// Echo is a bot that answers one message, and ends: echo DIR SERVER TOKEN. Only its first run needs a server and a token.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	"parley/realnet/bot"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	b, err := bot.Open(ctx, os.Args[1], bot.Config{Server: os.Args[2], Name: "echo", Token: os.Args[3]})
	if err != nil {
		log.Fatal(err)
	}
	for m := range b.Messages(ctx) {
		m.Reply("you said " + m.Text)
		break
	}
	if err := errors.Join(b.Err(), b.Close()); err != nil {
		log.Fatal(err)
	}
}
