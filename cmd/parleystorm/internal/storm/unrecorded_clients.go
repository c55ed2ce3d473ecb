//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// This file has the unrecorded clients ("outsiders"), which the operator's procedures may sign out, erase or roll back.
// They are bots and guests who talk only to each other, so the recorded history and the team's ledgers don't include
// them.

// outsidersDevice names the machine that all unrecorded clients share.
const outsidersDevice = "outsiders"

// unrecordedClient is one run of a client program, which keeps its outbox in a file and follows restores.
type unrecordedClient struct {
	*person
	shutDown func() // returns when the client and its outbox are closed
}

// newOutsiderName returns a name that no account or device has had.
func (c *virtualCluster) newOutsiderName(role string) string {
	c.outsiderCount++
	return fmt.Sprint(role, c.outsiderCount)
}

// startOutsider runs a client for a device, which may have run before.
func (c *virtualCluster) startOutsider(device string, invite trust.Invitation) (*unrecordedClient, error) {
	cfg := client.Config{Servers: invite.Servers, Keys: trust.NewKeyring(invite.ClusterKeys(), nil),
		Secret: secretOf(device), Network: c.device(outsidersDevice).Process, FollowRestore: true}
	copy(cfg.Device[:], device)
	path := filepath.Join(c.dir, device+".outbox")
	outbox, err := client.OpenOutbox(path, path+".lock", cfg.Device)
	if err != nil {
		return nil, notRunError{err}
	}
	cfg.Store = outbox
	program, err := client.New(cfg)
	if err != nil {
		return nil, errors.Join(err, outbox.Close())
	}
	own := newTeam(c.team.ctx, nil, c.fail)
	closed := make(chan struct{})
	c.team.done.Go(func() {
		defer close(closed)
		<-own.ctx.Done()
		_ = program.Close() // a failed save shows up in later checks
		_ = outbox.Close()
		own.done.Wait()
	})
	p := &person{team: own, name: device, client: program, random: rand.New(rand.NewPCG(c.Seed, uint64(c.outsiderCount)))}
	return &unrecordedClient{p, func() {
		own.stop()
		<-closed
	}}, nil
}

// invitationAt returns the addresses and keys that parleyd invite prints for people who have an account.
func (c *virtualCluster) invitationAt(v *server) (trust.Invitation, error) {
	text, err := c.operate(v, "", "invite", "--no-code")
	if err != nil {
		return trust.Invitation{}, err
	}
	return trust.ParseInvitation(text)
}

// signInOutsider starts a new device with a chat.Signup or a chat.Login, whose token it fills in.
func (c *virtualCluster) signInOutsider(at *server, device string, r client.Request) (*unrecordedClient, error) {
	invite, err := c.invitationAt(at)
	if err != nil {
		return nil, err
	}
	o, err := c.startOutsider(device, invite)
	if err != nil {
		return nil, err
	}
	secret := secretOf(device)
	switch command := r.Command.(type) {
	case chat.Signup:
		command.Token = sha256.Sum256(secret[:])
		r.Command = command
	case chat.Login:
		command.Token = sha256.Sum256(secret[:])
		r.Command = command
	}
	return o, c.awaitCall(device+" to sign in", func() { o.mustRequest(r) })
}

// newOutsideBot creates a bot, and signs it in on a device of the same name.
func (c *virtualCluster) newOutsideBot(at *server, role string) (*unrecordedClient, error) {
	name := c.newOutsiderName(role)
	token, err := c.operate(at, "", "bot", "create", name)
	if err != nil {
		return nil, err
	}
	return c.signInOutsider(at, name, client.Request{Command: chat.Login{Name: name}, Password: token})
}

// newGuest invites a guest, who signs up on a device of the same name.
func (c *virtualCluster) newGuest(at *server, name string) (*unrecordedClient, error) {
	invite, err := c.operate(at, "", "invite", "--guest")
	if err != nil {
		return nil, err
	}
	code, err := codeOf(invite)
	if err != nil {
		return nil, err
	}
	return c.signInOutsider(at, name, client.Request{Command: chat.Signup{Name: name}, Invite: code})
}

// mustRequest sends a request, and fails the test if the cluster rejects it.
func (o *unrecordedClient) mustRequest(r client.Request) replica.Reply {
	reply := o.request(r)
	if reply.Code != "" {
		o.failf("%T%v is rejected with %s", r.Command, r.Query, reply.Code)
	}
	return reply
}

// texts returns the first page of messages that people and bots have sent to a conversation.
func (o *unrecordedClient) texts(with string) (got []string) {
	if t := o.mustRequest(client.Request{Query: replica.History{With: with, Limit: 100}}).Thread; t != nil {
		for _, m := range t.Messages {
			if !m.Notice && m.Body != "" {
				got = append(got, m.Body)
			}
		}
	}
	return got
}

// wantTexts requires that a conversation contains exactly these messages, in this order.
func (o *unrecordedClient) wantTexts(with string, want []string) {
	if got := o.texts(with); !slices.Equal(got, want) {
		o.failf("the conversation with %s contains\n  %q\nand should contain\n  %q", with, got, want)
	}
}

// directMessageStream is a pair of unrecorded clients, of which one sends direct messages to the other, and the record
// of those messages.
type directMessageStream struct {
	c              *virtualCluster
	writer, reader *unrecordedClient
	messageCount   int
	messages       []trackedMessage // the messages that the cluster must have, in order
	lostMessages   []trackedMessage // acknowledged messages that a disaster has discarded

	mu          sync.Mutex
	delivered   map[string]bool // texts that the reader's feed has delivered since the last outage
	mayRollBack bool            // the feed may end because the cluster went back in time
}

type trackedMessage struct {
	uniqueWord, text string // text is the word plus any line that names the file
	position         replica.Pos
	seq              uint64
	ackedAt          time.Time
	file             *sharedFile // nil if the message has no attachment
}

func (c *virtualCluster) startDirectMessageStream(at *server) (x *directMessageStream, err error) {
	x = &directMessageStream{c: c, delivered: map[string]bool{}}
	if x.writer, err = c.newOutsideBot(at, "writer"); err != nil {
		return nil, err
	}
	if x.reader, err = c.newOutsideBot(at, "reader"); err != nil {
		return nil, err
	}
	x.watch()
	return x, x.write(3)
}

func (x *directMessageStream) close() {
	x.writer.shutDown()
	x.reader.shutDown()
}

// watch reads the reader's feed until its client exits.
func (x *directMessageStream) watch() {
	reader := x.reader
	reader.done.Go(func() {
		for {
			err := x.readFeed(reader.ctx, reader.client)
			ended, is := errors.AsType[*client.FeedEndedError](err)
			x.mu.Lock()
			isExpected := is && ended.WentBack && x.mayRollBack
			x.mu.Unlock()
			if !isExpected {
				reader.failf("the feed does not follow the cluster: %w", err)
				return
			}
		}
	})
}

func (x *directMessageStream) readFeed(ctx context.Context, from *client.Client) error {
	feed, err := from.Watch(ctx, client.WatchFrom{Cursor: true, Level: chat.NewestLevel})
	for err == nil {
		var push replica.Push
		if push, err = feed.Next(ctx); err == nil && push.Message != nil {
			x.mu.Lock()
			x.delivered[push.Message.Body] = true
			x.mu.Unlock()
			feed.Ack(push.Event.N)
		}
	}
	return err
}

func (x *directMessageStream) nextMessage() chat.Send {
	x.messageCount++
	return chat.Send{To: x.reader.name, Body: fmt.Sprintf("%sletter%dx", x.writer.name, x.messageCount)}
}

// write sends messages, the first with a file, and waits until the reader has received them.
func (x *directMessageStream) write(count int) error { return x.send(count, true) }

// writeTexts is like write, but attaches no file.
func (x *directMessageStream) writeTexts(count int) error { return x.send(count, false) }

func (x *directMessageStream) send(count int, withFile bool) error {
	var written []trackedMessage
	err := x.c.awaitCall("an outsider's messages", func() {
		for i := range count {
			send := x.nextMessage()
			l := trackedMessage{uniqueWord: send.Body}
			if i == 0 && withFile {
				if l.file = x.writer.uploadOfSize(1 + x.writer.random.Int64N(1<<16)); l.file == nil {
					return
				}
				l.file.message.to = send.To
				send = client.Attach(send, l.file.File)
			}
			r := x.writer.mustRequest(client.Request{Command: send})
			l.text = send.Body
			l.position = r.Pos
			l.seq = r.Result.Seq
			l.ackedAt = time.Now()
			written = append(written, l)
		}
	})
	if err != nil {
		return err
	}
	x.messages = append(x.messages, written...)
	return x.awaitDelivery(written)
}

func (x *directMessageStream) wasDelivered(l trackedMessage) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.delivered[l.text]
}

func (x *directMessageStream) awaitDelivery(letters []trackedMessage) error {
	return x.c.await("the feed of "+x.reader.name, func() error {
		for _, l := range letters {
			if !x.wasDelivered(l) {
				return fmt.Errorf("it has not delivered %q", l.text)
			}
		}
		return nil
	})
}

// writeMessagesToLose sends messages that the coming disaster must discard, and records them as lost.
func (x *directMessageStream) writeMessagesToLose() error {
	kept := len(x.messages)
	if err := x.write(4); err != nil {
		return err
	}
	x.lostMessages = slices.Clone(x.messages[kept:])
	x.messages = x.messages[:kept]
	return nil
}

// writeWhileDown leaves commands in the writer's outbox. The messages must be sent once. The edit must be abandoned,
// because by then its number may refer to one of those messages.
func (x *directMessageStream) writeWhileDown() (pending []trackedMessage) {
	x.mu.Lock()
	clear(x.delivered)
	x.mu.Unlock()
	for range 3 {
		send := x.nextMessage()
		x.writer.client.Submit(send)
		pending = append(pending, trackedMessage{uniqueWord: send.Body, text: send.Body})
	}
	if len(x.lostMessages) > 0 {
		x.writer.client.Submit(chat.Edit{In: chat.Where{Name: x.reader.name}, Seq: x.lostMessages[0].seq, Body: "outdated"})
	}
	x.messages = append(x.messages, pending...)
	return pending
}

// reconnectTo restarts both clients with the addresses and keys of a server's cluster.
func (x *directMessageStream) reconnectTo(at *server) error {
	x.close()
	invite, err := x.c.invitationAt(at)
	if err != nil {
		return err
	}
	if x.writer, err = x.c.startOutsider(x.writer.name, invite); err != nil {
		return err
	}
	x.writer.random = rand.New(rand.NewPCG(x.c.Seed, uint64(1000+x.messageCount))) // upload keys must not repeat
	if x.reader, err = x.c.startOutsider(x.reader.name, invite); err == nil {
		x.watch()
	}
	return err
}

// compare requires that the history, downloads and search show exactly the surviving messages, and that the feed
// delivers none that was lost.
func (x *directMessageStream) compare() error {
	return x.c.awaitCall("an outsider to read everything", func() {
		var texts []string
		for _, l := range x.messages {
			texts = append(texts, l.text)
			if l.file != nil {
				x.reader.download(l.file)
			}
		}
		x.reader.wantTexts(x.writer.name, texts)
		for _, l := range x.messages {
			x.wantSearchHits(l, 1)
		}
		for _, l := range x.lostMessages {
			x.wantSearchHits(l, 0)
			if x.wasDelivered(l) {
				x.reader.failf("the feed delivers %q, which the cluster has lost", l.text)
			}
			if l.file != nil {
				l.file.state.Store(fileDeleted)
				x.reader.download(l.file)
			}
		}
	})
}

// wantSearchHits waits until the search index has caught up, and then requires the given number of hits for a message.
func (x *directMessageStream) wantSearchHits(l trackedMessage, want int) {
	for began := x.reader.client.Pos().Index; ; {
		found := x.reader.request(client.Request{Query: replica.Search{Words: l.uniqueWord}}).Found
		if found != nil && found.Indexed >= began {
			if len(found.Hits) != want {
				x.reader.failf("a search for %q finds %+v, want %d messages", l.uniqueWord, found.Hits, want)
			}
			return
		}
		if !x.reader.sleep(10 * pollEvery) {
			return
		}
	}
}

// checkEpoch requires that the clients have learned the restored cluster's epoch, and the log index up to which it kept
// the old history.
func (x *directMessageStream) checkEpoch(home *serverdir.Home) error {
	old := x.messages[0].position.Epoch
	if now := x.writer.client.Pos().Epoch; now <= old || now != home.Epoch {
		return fmt.Errorf("%s was in epoch %d and is in %d after the restore; the server has %d",
			x.writer.name, old, now, home.Epoch)
	}
	fork := x.writer.client.Kept(old)
	for i, l := range slices.Concat(x.messages, x.lostMessages) {
		isKept := i < len(x.messages)
		if l.position.Epoch == old && isKept != (uint64(l.position.Index) <= fork) {
			return fmt.Errorf("clients are told that the restore kept the log up to %d, but %q at %d was kept: %t",
				fork, l.text, l.position.Index, isKept)
		}
	}
	return nil
}
