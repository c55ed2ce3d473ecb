//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
)

// probe repeats one operation through a real client. Together, the probes are the light workload of a degraded run.
type probe struct {
	name                 string
	requestsPerOperation time.Duration // how many consecutive requests the operation needs
	readOnly             bool
	cannotFailOver       bool // it cannot move to another server
	do                   func() (succeeded bool)

	mu           sync.Mutex
	pendingSince time.Time     // when the current operation began; zero between operations
	slowest      time.Duration // since the last call of takeStats
	completed    int           // likewise
}

const longestProbePause = 4 * time.Second

// takeStats returns the operations completed since the last call, and the highest latency, including that
// of a pending operation.
func (p *probe) takeStats() (done int, slowest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	done = p.completed
	slowest = p.slowest
	if !p.pendingSince.IsZero() {
		slowest = max(slowest, time.Since(p.pendingSince))
	}
	p.completed = 0
	p.slowest = 0
	return done, slowest
}

func (p *probe) runOnce() (succeeded bool) {
	p.mu.Lock()
	p.pendingSince = time.Now()
	p.mu.Unlock()
	succeeded = p.do()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slowest = max(p.slowest, time.Since(p.pendingSince))
	p.pendingSince = time.Time{}
	p.completed++
	return succeeded
}

func (d *degradedRun) startProbe(user *person, p *probe) {
	d.probes = append(d.probes, p)
	user.writers.Add(1)
	user.done.Go(func() {
		defer user.writers.Add(-1)
		for !user.finishing.Load() && user.sleep(between(user.random, time.Second, longestProbePause)) {
			if !p.runOnce() {
				user.failf("%s was rejected", p.name)
			}
		}
	})
}

// startProbes signs the users up. Each probe has its own user, so that no probe waits for another.
func (d *degradedRun) startProbes() error {
	keys, err := realnet.ReadKeys(d.servers[0].dir)
	if err != nil {
		return err
	}
	for i, name := range names {
		p, err := d.team.add(name, keys, d.team.record)
		if err != nil {
			return err
		}
		p.random = rand.New(rand.NewPCG(d.Seed, uint64(i+1)))
	}
	if err := d.forEachUser("sign-ups", func(p *person) { p.signUp() }); err != nil {
		return err
	}
	sender := d.team.people[0]
	reader := d.team.people[1]
	uploader := d.team.people[2]
	d.startProbe(sender, &probe{name: "a send", requestsPerOperation: 1, do: func() bool {
		return sender.send(chat.General, sender.uniqueText())
	}})
	d.startProbe(reader, &probe{name: "a read", requestsPerOperation: 1, readOnly: true, do: func() bool {
		return reader.ask(replica.History{With: chat.General, Latest: true, Limit: 3})
	}})
	d.startProbe(uploader, &probe{name: "an upload", requestsPerOperation: 4, do: func() bool {
		f := uploader.uploadOfSize(2000)
		return f != nil && uploader.do(chat.DropFile{File: f.ID})
	}})
	if err := d.probeFeed(d.team.people[3]); err != nil {
		return err
	}
	if err := d.probeWebhook(d.team.people[4]); err != nil {
		return err
	}
	return d.probeBrowserTab()
}

func (d *degradedRun) probeFeed(p *person) error {
	feed, err := p.client.Watch(p.ctx, client.WatchFrom{Level: chat.NewestLevel})
	if err != nil {
		return err
	}
	p.done.Go(func() { p.readFeed(feed) })
	d.startProbe(p, &probe{name: "a send with a feed event", requestsPerOperation: 2, do: p.sendAndReceive})
	return nil
}

// sendAndReceive sends a message, and waits until the user's feed has advanced.
func (p *person) sendAndReceive() bool {
	before := p.lastEvent.Load()
	sent := p.send(chat.General, p.uniqueText())
	for sent && p.lastEvent.Load() == before && p.sleep(100*time.Millisecond) {
	}
	return sent
}

// probeWebhook posts to the available servers in turn. Retries go to the same server, because a webhook
// has only one URL.
func (d *degradedRun) probeWebhook(p *person) error {
	err := d.await("an administrator", func() error {
		_, err := operator.Operate(d.machineContext(d.servers[0]), d.servers[0].dir, chat.SetRole{Name: p.name, Admin: true})
		return err
	})
	if err == nil {
		err = d.awaitCall("a new webhook", func() { p.createHook() })
	}
	if err != nil {
		return err
	}
	deliver := func(text string) {
		for {
			within := answerWithin / 2
			if d.isSlow.Load() {
				within = 2 * d.timeToRespond()
			}
			webs := *p.webhookURLs.Load()
			if p.attempt(webs[p.textCount%len(webs)], text, within, http.StatusOK) || !p.sleep(healthyFailover) {
				return
			}
		}
	}
	d.startProbe(p, &probe{name: "a webhook post", requestsPerOperation: 3, cannotFailOver: true, do: func() bool {
		return p.post(deliver)
	}})
	return nil
}

func (d *degradedRun) probeBrowserTab() error {
	u := &browserUser{person: &person{team: d.team, name: pageNames[0], random: rand.New(rand.NewPCG(d.Seed, 'p'))}}
	browser, err := u.signIn(d.virtualCluster, true)
	if err != nil {
		return checkError{slowIsNotDown, fmt.Errorf("%s: %w", u.name, err)}
	}
	u.page = browser
	u.done.Go(func() { u.failf("%w", browser.Run()) })
	d.startProbe(u.person, &probe{name: "a send with a feed event in a browser tab", requestsPerOperation: 2,
		do: u.sendAndReceive})
	return d.awaitCall("the tab's first event", func() {
		for u.lastEvent.Load() == 0 && u.sleep(time.Second) {
		}
	})
}

// forEachUser runs do for all users of the Go client concurrently.
func (d *degradedRun) forEachUser(what string, do func(*person)) error {
	return d.awaitCall(what, func() {
		var users sync.WaitGroup
		for _, p := range d.team.people {
			users.Go(func() { do(p) })
		}
		users.Wait()
	})
}

// awaitCall limits how long a blocking call may take. The call must return when the team stops.
func (c *virtualCluster) awaitCall(what string, call func()) error {
	done := make(chan struct{})
	c.team.done.Go(func() {
		defer close(done)
		call()
	})
	return c.await(what, func() error {
		select {
		case <-done:
			return nil
		default:
			return errNoResponse
		}
	})
}
