package check

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/linearizability/transcribe"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// The "programs" checker covers bots and webhooks. It verifies that an acknowledged post is stored, and that a rejected
// post was rejected by the log or has no valid token. Package chatmodel checks that only the first post with an
// idempotency key is stored, that none is stored with a revoked token, and that each is attributed to a bot or webhook.

const ofPrograms = "programs"

const (
	postReplayed plan.Mark = "repeated post answered as the first"
	postRevoked  plan.Mark = "post with a revoked token refused"
)

func programsChecker() Checker {
	return Checker{
		Name:   ofPrograms,
		Demand: "an acknowledged post by a bot or webhook is stored exactly once under its account, and none is stored after its token is revoked",
		Marks:  []plan.Mark{postReplayed, postRevoked},
		Begin: func(k *Checks) Hooks {
			return Hooks{Applied: k.recordBotActivity, Answered: k.checkPostResponse}
		},
	}
}

// BotSecretFor returns the secret that a simulated bot presents for the token with the given hash. It returns "" for the
// zero hash.
func BotSecretFor(hash chat.InviteHash) string {
	if hash == (chat.InviteHash{}) {
		return ""
	}
	return fmt.Sprintf("%x", hash[:])
}

// recordBotActivity records a bot's token as its password, and records stored posts for the linearizability checker.
func (k *Checks) recordBotActivity(a AppliedCommand) {
	l := &k.Ledger
	result := a.Outcome.Result
	if result.Code != chat.OK || k.reporter.Failed() {
		return
	}
	k.checkUploadKeys(l.Model.MessageOf(uint64(a.Entry.Index)))
	switch c := unwrapOperatorCommand(a.Command).(type) {
	case chat.CreateBot:
		l.passwords[result.UID] = append(l.passwords[result.UID], Password{BotSecretFor(c.Hash), a.Entry.Index})
	case chat.SetBotToken:
		l.passwords[result.UID] = append(l.passwords[result.UID], Password{BotSecretFor(c.Hash), a.Entry.Index})
	case chat.Offboard, chat.DeleteAccount, chat.DeleteUser, chat.EraseUser, chat.Refreshed, chat.RefreshFailed:
		for _, bot := range l.Model.Accounts() {
			if at := uint64(a.Entry.Index); bot.Exists() && bot.HasToken(at-1) && !bot.HasToken(at) {
				l.passwords[bot.UID] = append(l.passwords[bot.UID], Password{"", a.Entry.Index})
			}
		}
	case chat.Post:
		if c.Command != "" {
			k.recordBotCommand(a, c)
			return
		}
		if l.Model.MessageOf(uint64(a.Entry.Index)) == nil {
			return
		}
		sent := func(q replica.Post) bool { return q.Hash == c.Hash && q.Key == c.Key && isTruncationOf(c.Body, q.Body) }
		if !slices.ContainsFunc(k.posts, sent) {
			k.fail(ofPrograms,
				"a post was stored with text that nobody sent with its token and idempotency key\nit is entry %d",
				a.Entry.Index)
		}
		c.Key = k.checkedPostKey(c, uint64(a.Entry.Index))
		if l.Model.TokenOwner(c.Hash, uint64(a.Entry.Index)).Room != nil {
			c.To = ""
		}
		k.operatorEvents = append(k.operatorEvents,
			OperatorCommand{Call: transcribe.Post(replica.Post{Hash: c.Hash, Key: c.Key, To: c.To, Body: c.Body}),
				At: a.Entry.Index, Result: result})
	}
}

// checkUploadKeys verifies that the files of a bot's new message can still be found by their upload keys. msg may be
// nil.
func (k *Checks) checkUploadKeys(msg *chatmodel.Message) {
	if msg == nil {
		return
	}
	for _, f := range msg.AllFiles() {
		if key := k.Ledger.Model.UploadKey(f); key != 0 && k.Ledger.Chat.Files().IDOfUpload(msg.Author, key) == 0 {
			k.fail(ofPrograms, "a bot's file lost the key of its upload\nit is in entry %d", msg.Index)
		}
	}
}

// checkedPostKey verifies that no call takes effect twice, even if its idempotency key has expired in the meantime. It
// returns a unique key for the linearizability checker, which never expires keys and doesn't know that a token may have
// belonged to another bot.
func (k *Checks) checkedPostKey(c chat.Post, at uint64) chat.PostKey {
	p := k.Ledger.Model.TokenOwner(c.Hash, at)
	calls := 0
	for _, q := range k.posts {
		if q.Key == c.Key {
			calls++
		}
	}
	stored := p.PostIndexes(c.Key)
	if len(stored) > calls {
		k.fail(ofPrograms, "a post was stored more often than it was sent\nit is in entries %v", stored)
	}
	binary.BigEndian.PutUint64(c.Key[8:],
		binary.BigEndian.Uint64(c.Key[8:])^(uint64(len(stored)-1)<<32|uint64(p.Account.UID)))
	return c.Key
}

func (k *Checks) checkPostResponse(a Response) {
	q, ok := a.Call.Query.(replica.Post)
	if !ok || !isFinalClass(a.Reply.Class) {
		return
	}
	k.Looked(ofPrograms)
	if rule := k.describePostViolation(q, a); rule != "" {
		k.fail(ofPrograms, "n%d %s\nrequest: %s; response: %s",
			a.Server.ID, rule, describe.Query(q), describe.Reply(a.Reply))
	}
}

// describePostViolation describes the rule that the response to a post violates, or returns "".
func (k *Checks) describePostViolation(q replica.Post, a Response) string {
	m := k.Ledger.Model
	r := a.Reply
	pos := uint64(a.Reply.Pos.Index)
	switch {
	case r.Result.Code == chat.NoSuchHook && m.TokenOwner(q.Hash, pos) == nil:
		k.reporter.Mark(postRevoked, a.Server.Name)
		return ""
	case q.Command != nil:
		return k.describeBotCommandViolation(q, a)
	case r.Class == session.Rejected:
		cmd, decided := m.CommandAt(pos)
		if c, _ := cmd.(chat.Post); c.Hash != q.Hash || c.Key != q.Key || !isTruncationOf(c.Body, q.Body) ||
			decided != r.Result {
			return "rejected a post that the log did not reject"
		}
		return ""
	}
	var p *chatmodel.Integration // the token may change owners during the call
	for at := a.Call.commitAtArrival; at <= max(a.Call.commitAtArrival, a.Server.Status.Applied); at++ {
		if holder := m.TokenOwner(q.Hash, uint64(at)); p == nil || (holder != nil && holder.Account.UID == r.Result.UID) {
			p = holder
		}
	}
	if p == nil {
		return "accepted a revoked token"
	}
	switch msg := m.MessageOf(pos); {
	case len(p.PostIndexes(q.Key)) == 0 && !responseRefersToPost(p, q, a):
		return "acknowledged a post that is not stored"
	case msg == nil, r.Result != m.PostResult(msg), !responseRefersToPost(p, q, a):
		return "acknowledged a post with the position of a different message"
	case !r.Replayed && msg.Index <= uint64(a.Call.commitAtArrival):
		return "reported a post as new, although it was stored before the request arrived"
	}
	cmd, _ := m.CommandAt(pos)
	if c, _ := cmd.(chat.Post); !r.Replayed && !isTruncationOf(c.Body, q.Body) {
		return "reported a post as new, although it is stored with different text"
	}
	k.markOn(r.Replayed, postReplayed, a.Server.Name)
	return ""
}

// responseRefersToPost reports whether a response refers to the entry of the post, or of an earlier post with the same
// key within the bot's deduplication window.
func responseRefersToPost(p *chatmodel.Integration, q replica.Post, a Response) bool {
	return p.IsDuplicate(uint64(a.Reply.Pos.Index), q.Key, uint64(a.Call.appliedAtArrival), uint64(a.Server.Status.Applied))
}

func carriesSameCommand(c chat.Post, q replica.Post) bool {
	return c.Hash == q.Hash && c.Key == q.Key && chatmodel.EmbeddedCommand(c) == q.Command
}

// recordBotCommand records a bot's command that has taken effect for the linearizability checker.
func (k *Checks) recordBotCommand(a AppliedCommand, c chat.Post) {
	at := uint64(a.Entry.Index)
	bot := k.Ledger.Model.TokenOwner(c.Hash, at)
	if !slices.Contains(bot.PostIndexes(c.Key), at) {
		return
	}
	if !slices.ContainsFunc(k.posts, func(q replica.Post) bool { return carriesSameCommand(c, q) }) {
		k.fail(ofPrograms,
			"a bot command was applied that nobody sent with its token and idempotency key\nit is entry %d",
			at)
	}
	c.Key = k.checkedPostKey(c, at)
	switch chatmodel.EmbeddedCommand(c).(type) {
	case chat.HandleInteraction, chat.Respond, chat.ChangeForm, chat.RespondPublicly:
		return // the linearizability checker doesn't model these, and accepts the last one's message as unrecorded
	}
	call := transcribe.Post(replica.Post{Hash: c.Hash, Key: c.Key, Command: chatmodel.EmbeddedCommand(c)})
	k.operatorEvents = append(k.operatorEvents, OperatorCommand{Call: call, At: a.Entry.Index, Result: a.Outcome.Result})
}

// describeBotCommandViolation describes the rule that the response to a bot's command violates, or returns "". Such a
// command is carried in a post.
func (k *Checks) describeBotCommandViolation(q replica.Post, a Response) string {
	m := k.Ledger.Model
	r := a.Reply
	pos := uint64(a.Reply.Pos.Index)
	cmd, decided := m.CommandAt(pos)
	c, _ := cmd.(chat.Post)
	bot := m.TokenOwner(c.Hash, pos)
	held := false
	for at := a.Call.appliedAtArrival; at <= a.Server.Status.Applied; at++ {
		held = held || m.TokenOwner(q.Hash, uint64(at)) == bot
	}
	switch {
	case !r.Replayed && (!carriesSameCommand(c, q) || decided != r.Result || r.Pos.Index <= a.Call.appliedAtArrival):
		return "responded to a bot command with a result that differs from its entry's result"
	case r.Class == session.Rejected:
	case bot == nil || !held || !responseRefersToPost(bot, q, a):
		return "acknowledged a bot command that was not applied at the reported position"
	case r.Result != decided && r.Result != m.RepeatedResult(bot, pos):
		return "acknowledged a bot command with the position of a different message"
	}
	k.markOn(r.Replayed, postReplayed, a.Server.Name)
	return ""
}

// isTruncationOf reports whether text equals sent, or is a prefix of sent followed by an ellipsis.
func isTruncationOf(text, sent string) bool {
	kept, cut := strings.CutSuffix(text, "…")
	return text == sent || (cut && strings.HasPrefix(sent, kept))
}
