package client

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file simulates parleyd's importer. The importer is stateless: each attempt asks a server how far earlier
// attempts got, and each call goes to a random server. An attempt ends when it is killed, when no server responds, or
// when users have changed the state that it planned with.

const (
	importerKilled  plan.Mark = "importer killed"
	importResumed   plan.Mark = "importer goes on in the middle of a conversation"
	importRestarted plan.Mark = "importer begins again after a refusal"
)

// ImportMarks returns the importer's coverage points.
func ImportMarks() []plan.Mark { return []plan.Mark{importerKilled, importResumed, importRestarted} }

const (
	firstImporter    = 1 << 10 // the client number of the first importer
	maxImporterKills = 5       // per importer

	// importLimit exceeds the duration of the sweeps that an import waits for.
	importLimit = 2 * time.Minute
)

type importer struct {
	c           *Client // has no device; each attempt is a new incarnation
	workspace   *chatmodel.Workspace
	r           *plan.Roll
	kills       int
	running     bool
	currentStep string

	// The state of the current attempt.
	importState chat.ImportSite
	recorded    bool
	uids        []chat.UID // account IDs, by 1-based index in the workspace
	channels    []*importedChannel
}

type importedChannel struct {
	*chatmodel.Channel
	chat.ImportedConversation
	files          map[uint64]chat.FileID // by message sequence number, or 0 if the file is skipped; never iterated
	nameRejections int                    // how often its name was rejected
}

// Imports returns the number of importers that were started, and whether any is still running.
func (pool *Pool) Imports() (n int, running bool) {
	return len(pool.importers), slices.ContainsFunc(pool.importers, func(im *importer) bool { return im.running })
}

// LastWorkspace returns the newest importer's workspace.
func (pool *Pool) LastWorkspace() *chatmodel.Workspace {
	return pool.importers[len(pool.importers)-1].workspace
}

// Import starts an importer.
func (pool *Pool) Import(ws *chatmodel.Workspace) {
	c := pool.newClient(firstImporter+len(pool.importers), "importer")
	c.up = true
	im := &importer{c: c, workspace: ws, r: c.Roll("import", 0)}
	pool.importers = append(pool.importers, im)
	pool.Checks.ImportBegins(ws)
	im.restart(0)
}

// AwaitImports restarts every importer, which reimports anything that a restore lost, and requires it to finish.
func (pool *Pool) AwaitImports() {
	if len(pool.importers) == 0 {
		return
	}
	for _, im := range pool.importers {
		im.restart(0)
	}
	pool.Checks.Looked("imports")
	if !pool.RunUntil(importLimit, func() bool { _, running := pool.Imports(); return !running || pool.Atlas.Excused() }) {
		for _, im := range pool.importers {
			if im.running {
				pool.Fail("imports", "an import did not finish\n%v after all faults healed, it is still trying to %s",
					importLimit, im.currentStep)
			}
		}
	}
}

// restart abandons the current attempt and starts another after a delay. Calls already sent may still take effect.
func (im *importer) restart(after time.Duration) {
	im.c.life++
	im.running = true
	im.c.Later(after, "importer", im.readImportState)
}

// callUntilAnswered retries a call until it gets a final response. A rejection is passed to refused, which reports whether the
// attempt can continue.
func (im *importer) callUntilAnswered(q replica.Query, applied func(*transfer, *replica.Reply), refused func(chat.Result) bool) {
	t := im.newTransfer(refused)
	t.begin = func() { t.sendQuery(q, func(r *replica.Reply) { applied(t, r) }) }
	im.currentStep = describe.Query(q)
	t.tryAnotherServer()
}

func (im *importer) newTransfer(refused func(chat.Result) bool) *transfer {
	c := im.c
	cl := im.c.Cluster
	if im.kills < maxImporterKills && im.r.UpTo(8) == 0 {
		im.kills++
		c.Later(time.Duration(im.r.LogUpTo(30))*time.Millisecond, "kill-importer", func() {
			cl.Say(tape.Who{}, "the importer is killed")
			cl.Mark(importerKilled, "n1")
			im.restart(im.r.Between(0, 20*time.Millisecond))
		})
	}
	t := c.newDevicelessTransfer(im.r)
	t.end = func(*chat.File) {
		if t.rejection.Code != chat.OK && refused != nil && refused(t.rejection) {
			im.next()
			return
		}
		cl.MarkIf(t.rejection.Code != chat.OK, importRestarted, "n1")
		im.restart(100 * time.Millisecond)
	}
	return t
}

// readImportState starts an attempt by reading the cluster's import state. The importer stops if max-body is too
// small for its messages.
func (im *importer) readImportState() {
	const longestText = 60
	cl := im.c.Cluster
	im.running = true
	im.callUntilAnswered(replica.Barrier{}, func(t *transfer, _ *replica.Reply) {
		if t.s.Status.Quarantine != "" || t.s.Status.Mending != "" {
			t.tryAnotherServer()
			return
		}
		im.importState = t.s.Machine.Chat().Imports().ImportSite()
		cl.Checks.CheckImportState(&t.s.Server, &im.importState)
		if im.running = im.importState.MaxBody >= longestText; im.running {
			im.planAttempt()
			im.next()
		}
	}, nil)
}

func (im *importer) planAttempt() {
	im.recorded = false
	im.uids = make([]chat.UID, 1+len(im.workspace.People))
	im.channels = nil
	for _, known := range im.importState.Accounts {
		if i := slices.IndexFunc(im.workspace.People, func(p chat.ImportAccount) bool {
			return p.Source == known.Source
		}); i >= 0 {
			im.uids[i+1] = known.UID
			im.recorded = true
		}
	}
	for _, ch := range im.workspace.Channels {
		planned := &importedChannel{Channel: ch, files: map[uint64]chat.FileID{}}
		if i := slices.IndexFunc(im.importState.Conversations, func(c chat.ImportedConversation) bool {
			return c.Source == ch.Begin.Source
		}); i >= 0 {
			planned.ImportedConversation = im.importState.Conversations[i]
		}
		im.c.Cluster.MarkIf(planned.sent() > 0 && planned.sent() < len(ch.Messages), importResumed, "n1")
		im.channels = append(im.channels, planned)
	}
}

func (ch *importedChannel) sent() int { return int(ch.ImportedConversation.Messages) }

func (ch *importedChannel) unsent() []chatmodel.ExportedMessage {
	return ch.Channel.Messages[min(ch.sent(), len(ch.Channel.Messages)):]
}

// next performs the next step of the current attempt.
func (im *importer) next() {
	find := func(due func(*importedChannel) bool) *importedChannel {
		if i := slices.IndexFunc(im.channels, due); i >= 0 {
			return im.channels[i]
		}
		return nil
	}
	if !im.recorded {
		im.operate(chat.RecordImport{Accounts: uint64(len(im.workspace.People)), Conversations: uint64(len(im.channels))},
			func(chat.Result) { im.recorded = true }, nil)
	} else if i := slices.Index(im.uids[1:], 0); i >= 0 {
		im.importPerson(i + 1)
	} else if ch := find(func(ch *importedChannel) bool { return ch.ID == 0 }); ch != nil {
		cmd := ch.Begin
		cmd.Pair = [2]chat.UID(im.toAccountIDs(cmd.Pair[:]...))
		im.operate(cmd, func(r chat.Result) { ch.ID = r.Conversation }, nil)
	} else if find(func(ch *importedChannel) bool { return len(ch.unsent()) > 0 }) != nil {
		im.sendBatch()
	} else if ch := find(func(ch *importedChannel) bool { return !ch.Done }); ch != nil {
		im.finish(ch)
	} else if im.hasUpdates() {
		im.update()
	} else {
		im.c.life++
		im.running = false
	}
}

func (im *importer) operate(cmd chat.Command, done func(chat.Result), refused func(chat.Result) bool) {
	im.callUntilAnswered(replica.Operate{Command: cmd}, func(_ *transfer, r *replica.Reply) {
		done(r.Result)
		im.next()
	}, refused)
}

func (im *importer) toAccountIDs(places ...chat.UID) (uids []chat.UID) {
	for _, place := range places {
		uids = append(uids, im.uids[place])
	}
	return uids
}

// importPerson imports a user, linking it to an existing account with the same name if there is one.
func (im *importer) importPerson(place int) {
	cmd := im.workspace.People[place-1]
	if i := slices.IndexFunc(
		im.importState.Living, func(a chat.Account) bool { return chat.Key(a.Name) == chat.Key(cmd.Name) },
	); i >= 0 && cmd.Role.IsRealAccount() {
		cmd.Existing = im.importState.Living[i].UID
	}
	im.operate(cmd, func(r chat.Result) { im.uids[place] = r.UID }, nil)
}

// sendBatch sends the next few messages of each conversation. If one of them has an attachment, it uploads that first.
func (im *importer) sendBatch() {
	var q replica.ImportMessages
	counts := make([]uint64, len(im.channels))
	for i, ch := range im.channels {
		for _, x := range ch.unsent()[:min(len(ch.unsent()), im.r.LogUpTo(4))] {
			if _, decided := ch.files[x.Seq]; x.FileName != "" && im.c.Pool.Files.Enabled() && !decided {
				im.upload(ch, x)
				return
			}
			q.List = append(q.List, im.message(ch, x))
			counts[i] = counts[i] + 1
		}
	}
	im.callUntilAnswered(q, func(*transfer, *replica.Reply) {
		for i, ch := range im.channels {
			ch.ImportedConversation.Messages += counts[i]
		}
		im.next()
	}, nil)
}

func (im *importer) message(ch *importedChannel, x chatmodel.ExportedMessage) chat.ImportMessage {
	msg := x.ImportMessage
	msg.Conversation = ch.ID
	msg.Author = im.uids[x.Author]
	msg.PinnedBy = im.uids[x.PinnedBy]
	msg.Reactions = nil
	for _, r := range x.Reactions {
		msg.Reactions = append(msg.Reactions, chat.ImportedReaction{Emoji: r.Emoji, By: im.toAccountIDs(r.By...)})
	}
	if id := ch.files[x.Seq]; id != 0 && !x.Late.Amends {
		msg.Body = chat.WithFiles(msg.Body, x.FileName)
		msg.Files = chat.FileIDsOf(id)
	} else if x.FileName != "" {
		msg.Body += chatmodel.WithoutFile
	}
	return msg
}

// upload uploads a message's attachment, and skips it if it is rejected. The upload key is the same in every attempt.
func (im *importer) upload(ch *importedChannel, x chatmodel.ExportedMessage) {
	q := replica.Upload{Key: plan.HashText(x.Mark), Size: int64(len(x.FileBytes)), Sum: disk.FakeChecksum(x.FileBytes),
		Name: x.FileName, Type: "text/plain", ByOperator: true}
	im.c.Pool.Files.RememberUpload(q.Sum, x.FileBytes)
	im.currentStep = describe.Query(q)
	t := im.newTransfer(func(chat.Result) bool { ch.files[x.Seq] = 0; return true })
	failed := t.end
	t.begin = func() { t.upload(q, x.FileBytes) }
	t.end = func(f *chat.File) {
		if f == nil {
			failed(nil)
			return
		}
		ch.files[x.Seq] = f.ID
		im.next()
	}
	t.tryAnotherServer()
}

// finish completes a conversation's import. It picks a free name, and falls back to a private room if a group or direct
// conversation is rejected. A conversation that exceeds a cluster limit stays hidden.
func (im *importer) finish(ch *importedChannel) {
	cmd := ch.Finish
	cmd.Conversation = ch.ID
	cmd.Members = im.toAccountIDs(cmd.Members...)
	cmd.Owners = im.toAccountIDs(cmd.Owners...)
	if ch.nameRejections > 0 {
		cmd.Name = fmt.Sprintf("#%s-%d", ch.Begin.Source, ch.nameRejections)
	}
	if ch.nameRejections > 0 && ch.Begin.Pair[0] != 0 {
		cmd.Members = im.toAccountIDs(ch.Begin.Pair[:]...)
	}
	im.operate(im.maybeAsRestore(cmd, ch), func(chat.Result) { ch.Done = true }, func(r chat.Result) bool {
		ch.nameRejections++
		ch.Done = r.Code == chat.RoomFull || r.Code == chat.TooManyRooms
		return ch.Done || r.Code == chat.NameTaken || r.Code == chat.BadGroup
	})
}

// maybeAsRestore usually turns cmd into the restore of a deleted room, if cmd finishes a private room and a deleted one
// exists.
func (im *importer) maybeAsRestore(cmd chat.FinishImport, ch *importedChannel) chat.Command {
	k := im.c.Cluster.Checks
	all := k.Ledger.Model.Conversations()
	i := slices.IndexFunc(all, func(v *chatmodel.Conversation) bool { return v.Deleted(chatmodel.Now) && v.ID < ch.ID })
	mayRestore := i >= 0 && cmd.Name != "" && ch.Begin.Private
	if !mayRestore || im.r.UpTo(4) == 0 {
		return cmd
	}
	restore := chat.FinishRestore{Finish: cmd, Former: all[i].ID}
	for range cmd.Members {
		restore.First = append(restore.First, uint64(1+im.r.UpTo(ch.sent()+1)))
	}
	return restore
}

// awaitsCredential reports whether the client must wait before signing in, because its account has no credential. It
// asks an operator for a personal invite, and uses the invite once it is committed.
func (c *Client) awaitsCredential() bool {
	cl := c.Cluster
	name := AccountName(c.Account)
	m := cl.Checks.Ledger.Model
	a := m.AccountNamed(name, chatmodel.Now)
	code := chat.InviteHash{3}
	switch {
	case a == nil || m.HasCredential(a) || c.signup:
		return false
	case a.IsIntegration() || a.Suspended:
		c.needsRelogin = false
		c.handleLockout()
	case cl.Checks.Ledger.Chat.Auth().HasReset(name, code, int64(cl.Checks.Log[len(cl.Checks.Log)-1].Time)):
		c.needsRelogin = false
		c.resetCode = code
		c.usesReset = true
		return false
	default:
		r := c.Roll("personal invite", uint64(cl.Now()))
		life := check.Day
		if m.Unclaimed(a, chatmodel.Now) { // never claimed, as opposed to unlinked from SSO
			life *= 30
		}
		cl.Servers[r.UpTo(len(cl.Servers))].Operate(r, chat.CreateReset{Name: name, Hash: code, LifeNs: int64(life)})
		c.pause(100 * time.Millisecond)
	}
	return true
}
