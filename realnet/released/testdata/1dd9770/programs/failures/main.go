// Failures provokes the errors of the client, its outbox and the operator's calls, and tells them apart with errors.Is and errors.As.
// A server runs in DIR: failures DIR SCRATCH.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

var ctx, cancel = context.WithTimeout(context.Background(), time.Minute)

func main() {
	defer cancel()
	dir, scratch := os.Args[1], os.Args[2]
	keys := must(realnet.ReadKeys(dir))
	servers := slices.Collect(maps.Keys(keys.Servers))
	path := filepath.Join(scratch, "outbox")
	cfg := realnet.ClientConfig{Servers: servers, Keys: realnet.NewKeyring(keys, nil), Device: [16]byte{1}, Secret: [32]byte{2}, Timeout: time.Minute}
	outbox := must(realnet.OpenOutbox(path, path+".lock", cfg.Device))
	cfg.Store = realnet.ClientStore(outbox)
	client := must(realnet.NewClient(cfg))
	code := must(realnet.CreateInvite(ctx, dir, 1, time.Hour, false))
	signup := chat.Signup{Name: "cleo", Token: sha256.Sum256(cfg.Secret[:])}
	tell("short password", run(client, realnet.Request{Command: signup, Password: "x", Invite: code}).Err)
	tell("sign up", run(client, realnet.Request{Command: signup, Password: "right", Invite: code}).Err)

	for _, body := range []string{"once", "once", "another"} {
		o := run(client, realnet.Request{Command: chat.Send{To: "cleo", Body: body}, Key: "key"})
		tell(fmt.Sprint("send with a key, seq ", o.Reply.Result.Seq), o.Err)
	}

	feed := must(client.Watch(ctx, realnet.WatchFrom{Cursor: true}))
	must(feed.Next(ctx))
	must(realnet.Operate(ctx, dir, chat.Suspend{Name: "cleo"}))
	_, err := feed.Next(ctx)
	tell("feed of a suspended account", err)
	client.Close()
	_, err = client.Do(ctx, chat.Logout{})
	tell("closed client", err)
	outbox.Close()

	file := must(os.ReadFile(path))
	file[30] ^= 0xff
	must(0, os.WriteFile(path, file, 0o600))
	_, err = realnet.OpenOutbox(path, path+".lock", cfg.Device)
	tell("damaged outbox", err)
	var lock *realnet.FileLock = must(realnet.OpenFileLock(path + ".lock"))
	_, err = realnet.RepairOutbox(lock, path, cfg.Device)
	tell("repair", err)
	must(0, lock.Lock())
	fmt.Println("second lock:", must(must(realnet.OpenFileLock(path+".lock")).TryLock()))

	keys.Servers = map[string]realnet.Key{servers[0]: {1}}
	wary := must(realnet.NewClient(realnet.ClientConfig{Servers: servers, Keys: realnet.NewKeyring(keys, nil), Timeout: time.Minute}))
	defer wary.Close()
	tell("status with a wrong key", wary.Status(ctx)[0].Err)
	_, err = keys.AskStatus(ctx, servers[0])
	fmt.Println("keys.AskStatus fails:", err != nil)
	stranger := must(realnet.NewClient(realnet.ClientConfig{Servers: servers, Device: [16]byte{3}, Timeout: time.Minute}))
	defer stranger.Close()
	_, err = stranger.Ask(ctx, replica.Whoami{}, false)
	tell("unknown device", err)

	_, err = realnet.Operate(ctx, dir, chat.Suspend{Name: "nobody"})
	tell("operator, unknown account", err)
	_, err = realnet.Operate(ctx, scratch, chat.Suspend{Name: "cleo"})
	tell("operator, no server", err)
	tell("operator, short password", realnet.ResetPassword(ctx, dir, "cleo", "x"))
	tell("directory in use", realnet.CreateHome(dir, *must(realnet.LoadHome(dir)), nil))
	tell("wrapped", fmt.Errorf("send: %w", &realnet.UnknownError{DSeq: 7, Cause: &realnet.LeaderError{Server: "n1", Err: realnet.ErrOlderEpoch}}))
}

// tell prints all that an error is.
func tell(what string, err error) {
	fmt.Print(what, ":")
	if err == nil {
		fmt.Print(" ok")
	}
	values := map[string]error{"ErrClosed": realnet.ErrClosed, "ErrKeyUsed": realnet.ErrKeyUsed, "ErrOlderEpoch": realnet.ErrOlderEpoch,
		"ErrOutboxMoved": realnet.ErrOutboxMoved, "ErrNotRunning": realnet.ErrNotRunning, "ErrBadPassword": realnet.ErrBadPassword, "ErrExists": realnet.ErrExists}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if errors.Is(err, values[name]) {
			fmt.Print(" ", name)
		}
	}
	as(err, func(e *realnet.NotAppliedError) { fmt.Print(" NotAppliedError ", e.Code) })
	as(err, func(e *realnet.UnknownError) { fmt.Print(" UnknownError ", e.DSeq) })
	as(err, func(e *realnet.LeaderError) { fmt.Print(" LeaderError ", e.Server) })
	as(err, func(e *realnet.RefusedError) { fmt.Print(" RefusedError ", e.Code) })
	as(err, func(e *realnet.FeedEndedError) { fmt.Print(" FeedEndedError ", e.Why) })
	as(err, func(e *realnet.OutboxDamage) { fmt.Print(" OutboxDamage ", filepath.Base(e.Path)) })
	as(err, func(e *realnet.TLSError) { fmt.Print(" TLSError ", e.Problem == realnet.ChangedKey, " ", e.Want) })
	fmt.Println()
}

func as[E error](err error, then func(E)) {
	var e E
	if errors.As(err, &e) {
		then(e)
	}
}

func run(c *realnet.Client, r realnet.Request) realnet.Outcome {
	done := make(chan realnet.Outcome, 1)
	r.Timeout, r.Done = time.Minute, func(o realnet.Outcome) { done <- o }
	c.Start(r)
	return <-done
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}
