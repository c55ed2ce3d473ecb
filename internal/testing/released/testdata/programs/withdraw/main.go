// Withdraw signs up kim, queues two messages to ada while offline, and withdraws the first. It prints what remains in
// the outbox: withdraw OUTBOX HOST:PORT.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"os"
	"time"

	"parley/core/chat"
	"parley/realnet/client"
)

var secret = [32]byte{2}

func main() {
	kim := open(nil)
	if reply := must(kim.Do(context.Background(), chat.Signup{Name: "kim", Token: sha256.Sum256(secret[:])})); reply.Code != "" {
		log.Fatal(reply.Code)
	}
	kim.Close()

	kim = open(offline{})
	kim.Submit(chat.Send{To: "ada", Body: "regretted"})
	kim.Submit(chat.Send{To: "ada", Body: "kept"})
	kim.Start(client.Request{Void: kim.Pending()[0].DSeq, Withdraw: true})
	kim.Pending() // returns after the client has handled the withdrawal
	kim.Close()

	kim = open(offline{})
	defer kim.Close()
	for _, line := range kim.Pending() {
		fmt.Printf("%s: withdrawn %t\n", line.Command.(chat.Send).Body, line.Withdrawn)
	}
}

func open(network client.Network) *client.Client {
	cfg := client.Config{Servers: os.Args[2:], Device: [16]byte{1}, Secret: secret, Network: network, Timeout: time.Minute}
	cfg.Store = must(client.OpenOutbox(os.Args[1], os.Args[1]+".lock", cfg.Device))
	return must(client.New(cfg))
}

type offline struct{ client.Network }

func (offline) Lookup(context.Context, string) ([]netip.Addr, error) {
	return nil, errors.New("offline")
}

func (offline) Dial(context.Context, string, string, time.Duration) (net.Conn, error) {
	return nil, errors.New("offline")
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
