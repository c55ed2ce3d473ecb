//go:build linux

package storm

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
	"parley/realnet/operator"
)

// testsErasure reports whether the run includes the erasure workload, which the file storage test omits. Users send
// unique secret words, which are then erased in every supported way. The linearizability checker verifies the
// responses, and at the end the test searches every byte of the members' data directories for the secrets.

func (s *storm) testsErasure() bool { return s.Files == 0 }

const (
	moderatorName = "mod"
	// retentionRoom has a retention period of retentionSec seconds.
	retentionRoom = "#brief"
	retentionSec  = 3
	// keptSecret is never erased. It is a positive control for the search.
	keptSecret = "secretkept1x"

	maxModeratorThinking = 600 * time.Millisecond
)

var secretWord = regexp.MustCompile(`secret[a-z]+[0-9]+x`)

// erasingWorkload holds the erasure operations that every user performs.
var erasingWorkload = []operation{
	{"short-lived", 16, func(p *person) bool {
		secret := p.newSecretWord()
		return p.expectErased(secret, p.send(p.currentShortLivedRoom(), secret))
	}},
	{"short-lived-history", 8, func(p *person) bool {
		return p.ask(replica.History{With: p.currentShortLivedRoom(), Limit: 5})
	}},
	{"short-lived-unread", 2, func(p *person) bool {
		return p.ask(replica.ListConversations{Only: chat.Where{Name: p.currentShortLivedRoom()}})
	}},
	{"edit-secret", 2, func(p *person) bool {
		return p.sendAndErase(p.randomConversation().Name, func(m message) chat.Command {
			return chat.Edit{In: m.in, Seq: m.seq, Body: p.uniqueText()}
		})
	}},
	{"unsend-secret", 2, func(p *person) bool {
		return p.sendAndErase(p.randomConversation().Name, func(m message) chat.Command {
			return chat.Unsend{In: m.in, Seq: m.seq}
		})
	}},
	{"remove-message", 2, func(p *person) bool {
		return p.ownRoom != "" && p.sendAndErase(p.ownRoom, func(m message) chat.Command {
			return chat.RemoveMessage{In: m.in, Seq: m.seq}
		})
	}},
	{"report", 8, func(p *person) bool {
		m := p.pickTargetMessage() // skip firstOfGeneral (no ID): only its sender may change its files' state
		return m.in.ID != 0 && p.do(chat.ReportMessage{In: m.in, Seq: m.seq, Reason: p.uniqueText()})
	}},
}

// moderatorWorkload holds the operations of the moderator, who is the only administrator.
var moderatorWorkload = []operation{
	{"remove-reported", 3, func(p *person) bool {
		return p.resolveReport(func(in chat.Where, seq uint64) chat.Command {
			return chat.RemoveMessage{In: in, Seq: seq}
		})
	}},
	{"dismiss", 3, func(p *person) bool {
		return p.resolveReport(func(in chat.Where, seq uint64) chat.Command {
			return chat.DismissReport{In: in, Seq: seq}
		})
	}},
	{"expire", 1, func(p *person) bool { return p.retentionRoomSummary().Erased > 0 }},
	{"delete-room", 1, func(p *person) bool { return p.deleteRoom() && p.createShortLivedRoom("#"+p.uniqueText()) }},
	{"erase-account", 1, (*person).eraseVisitor},
}

func (p *person) newSecretWord() string { return "secret" + p.uniqueText() }

// expectErased records, if erased is true, that secret must be gone by the end of the test. It returns erased.
func (p *person) expectErased(secret string, erased bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if erased {
		p.erasedWords[secret] = true
	}
	return erased
}

func (p *person) sendAndErase(to string, erase func(message) chat.Command) bool {
	secret := p.newSecretWord()
	return p.send(to, secret) && p.expectErased(secret, p.do(erase(p.sentMessages[len(p.sentMessages)-1])))
}

func (p *person) currentShortLivedRoom() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.roomToDelete == "" || p.random.IntN(2) == 0 {
		return retentionRoom
	}
	return p.roomToDelete
}

// startModerator creates the administrator and starts its workload. The other users must have signed up.
func (s *storm) startModerator() error {
	t := s.team
	p, err := t.newPerson(moderatorName, *t.keys.Load(), t.record)
	if err != nil {
		return err
	}
	t.moderator = p
	p.random = rand.New(rand.NewPCG(s.Seed, uint64(len(names)+1)))
	s.updateWebhookURLs()
	promoted := make(chan struct{})
	t.writers.Add(1)
	t.done.Go(func() { p.moderate(promoted) })
	defer close(promoted)
	return s.await("an administrator", func() error { // not recorded: the checker doesn't track roles
		_, err := operator.Operate(s.machineContext(s.servers[0]), s.servers[0].dir,
			chat.SetRole{Name: moderatorName, Admin: true})
		return err
	})
}

// moderate runs the moderator. It returns when all messages in the short-lived rooms have been erased.
func (p *person) moderate(promoted <-chan struct{}) {
	p.signUp()
	<-promoted
	if !p.do(chat.Send{To: p.name, Body: keptSecret}) || !p.createShortLivedRoom(retentionRoom) ||
		!p.do(chat.SetRetention{Room: p.retentionRoomSummary().ID, Seconds: retentionSec}) ||
		!p.createShortLivedRoom("#"+p.uniqueText()) {
		p.failf("the short-lived rooms cannot be made")
	}
	p.startSenders()
	if p.hasPlannerWorkloads {
		p.startGroupAdmin(p.seed, plannerStreams+uint64(len(names)))
	}
	p.work(moderatorWorkload, maxModeratorThinking)
	p.deleteRoom()
	p.stopWriting()
	p.checkPosts(p.generalMessagesAfter(0))
	for room := p.retentionRoomSummary(); room.Erased < room.Last &&
		p.think(100*time.Millisecond); room = p.retentionRoomSummary() {
	}
	p.finished.Store(true)
}

func (p *person) retentionRoomSummary() chat.Summary {
	r := p.request(client.Request{Query: replica.ListConversations{Only: chat.Where{Name: retentionRoom}}})
	if r.Listing == nil || len(r.Listing.Conversations) != 1 {
		p.failf("%s cannot be found: %s", retentionRoom, r.Code)
		return chat.Summary{}
	}
	return r.Listing.Conversations[0]
}

// createShortLivedRoom creates the moderator's next room and invites every user.
func (p *person) createShortLivedRoom(name string) bool {
	p.ownRoom = name
	r := p.request(client.Request{
		Command: chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: name}, Private: p.random.IntN(2) == 0},
	})
	for _, who := range names {
		p.changeOwnRoom(chat.ChangeRoom{Op: chat.InviteMember, User: who})
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.roomToDelete = name
	p.ownRoomID = r.Result.Conversation
	return r.Code == ""
}

func (p *person) deleteRoom() bool {
	r := p.request(client.Request{Command: chat.DeleteRoom{Room: p.ownRoomID, Name: p.ownRoom}})
	if r.Code != "" {
		p.failf("the deletion of %s is refused with %s", p.ownRoom, r.Code)
	}
	return r.Code == ""
}

// resolveReport submits a command for the oldest open report, if there is one.
func (p *person) resolveReport(command func(in chat.Where, seq uint64) chat.Command) bool {
	list := p.request(client.Request{Query: replica.ListReports{}}).Reports
	if list == nil || len(list.Reports) == 0 {
		return false
	}
	m := list.Reports[0].Message
	return p.do(command(chat.Where{ID: m.Conversation}, m.Seq))
}

// eraseVisitor creates an account, makes it write and react, and erases it. In half of the cases, the account first
// erases itself. The reaction is not recorded, so checkActivity requires it to be gone.
func (p *person) eraseVisitor() bool {
	v, err := p.newPerson("v"+p.uniqueText(), *p.keys.Load(), p.record)
	if err != nil {
		p.failf("make a device: %w", err)
		return false
	}
	defer v.client.Close() // cannot fail without an outbox file
	v.random = p.random
	uid := v.signUp()
	for _, to := range []string{p.randomUser(), chat.General} {
		secret := p.newSecretWord()
		p.expectErased(secret, v.send(to, secret))
	}
	first := v.message()
	secret := p.newSecretWord()
	liked := p.pickTargetMessage()
	p.expectErased(secret, v.do(chat.Edit{In: first.in, Seq: first.seq, Body: secret}))
	v.do(chat.React{In: liked.in, Seq: liked.seq, Emoji: "👀"})
	if p.random.IntN(2) == 0 {
		_, _ = v.client.Do(p.ctx, chat.DeleteAccount{Erase: true}) // the outcome is checked from the history
	}
	r := p.request(client.Request{Command: chat.EraseUser{Name: v.name, UID: uid}})
	if r.Code != "" {
		p.failf("the erasure of %s is refused with %s", v.name, r.Code)
	}
	return r.Code == ""
}

// checkErasedWordsAreGone waits until all members report that they have purged everything, and then verifies that on
// disk.
func (s *storm) checkErasedWordsAreGone() error {
	begin := time.Now()
	if err := s.await("the members to purge what was erased", s.checkPurged); err != nil {
		return err
	}
	waited := time.Since(begin)
	size := 0
	for _, v := range s.members() {
		if err := s.exposeStore(v); err != nil {
			return err
		}
		n, err := searchDirectory(v.dir, s.team.erasedWords)
		size += n
		if err != nil {
			return fmt.Errorf("%v says that it has purged everything, but %w", v, err)
		}
	}
	s.printStat("erased", "%d secrets are in no file of %v (%.1f MB searched), after waiting %v for the purge",
		len(s.team.erasedWords), s.members(), float64(size)/1e6, waited.Round(100*time.Millisecond))
	return nil
}

func (s *storm) checkPurged() error {
	if err := s.checkLogsEqual(); err != nil {
		return err
	}
	statuses, err := s.statuses()
	for _, status := range statuses {
		if e := status.GetErasure(); e.GetLast() == 0 || e.GetPurged() < e.GetLast() ||
			e.GetToDelete() > 0 || e.GetBlanking() {
			return fmt.Errorf("n%d says %v", status.GetId(), e)
		}
	}
	return err
}

// searchDirectory verifies that the files under dir contain keptSecret and none of the erased secrets. It returns their
// total size.
func searchDirectory(dir string, erased map[string]bool) (size int, err error) {
	kept := false
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = bounded.ReadFile(path, bounded.Journal)
		}
		size += len(content)
		for _, word := range secretWord.FindAll(content, -1) {
			kept = kept || string(word) == keptSecret
			if erased[string(word)] {
				return fmt.Errorf("%s has the erased text %q", path, word)
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // the server deleted it during the walk
			return nil
		}
		return err
	})
	if err == nil && !kept {
		err = fmt.Errorf("the search cannot find %q in %s, which nobody has erased", keptSecret, dir)
	}
	return size, err
}
