package webapi

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/web/internal/hookformat"
)

// derivedKey computes an idempotency key from the token and the message's content, for a message whose sender supplied
// no key. See chat.DeriveIdempotencyKey.
func derivedKey(token string, send chat.Send) chat.PostKey {
	// Sort the names, because a group's names are in canonical order only after its first message.
	names := strings.Split(chat.Key(send.To), ",")
	slices.Sort(names)
	send.To = strings.Join(names, ",")
	send.ToUID = 0
	mac := hmac.New(sha256.New, []byte(token))
	mac.Write(chat.EncodeCommand(send))
	return chat.DeriveIdempotencyKey(binary.LittleEndian.Uint64(mac.Sum(nil)), rand.Uint64(), time.Now().UnixMilli())
}

// keyOfChange returns the idempotency key for a state change. The key of the subject's previous post is returned if that
// had the same state, so a retry posts nothing, whereas a subject that returns to an earlier state is posted again.
//
// The keys of a subject's posts form a chain, in which each depends on the log index of the post before it.
func keyOfChange(s *chat.State, token chat.InviteHash, c hookformat.Change) chat.PostKey {
	subject := sha256.Sum256([]byte(c.Subject))
	keyAfter := func(index uint64, state string) chat.PostKey {
		sum := sha256.Sum256(fmt.Appendf(nil, "%d %s %x", index, state, subject))
		return chat.PostKey(sum[:len(chat.PostKey{})])
	}
	key := keyAfter(0, c.State)
	for last := uint64(0); ; {
		previous := last
		for _, state := range c.States {
			if _, index := s.Bots().FindPost(token, keyAfter(previous, state)); index > last {
				last = index
				key = keyAfter(index, c.State)
				if state == c.State {
					key = keyAfter(previous, state)
				}
			}
		}
		if last == previous {
			return key
		}
	}
}

// retryFingerprint returns the parts of a new message that stay the same when the call is retried. Files are
// left out, because only the first attempt attaches them. sends is false for other commands.
func (args apiArguments) retryFingerprint(cmd chat.Command) (send chat.Send, sends bool) {
	switch c := cmd.(type) {
	case chat.Respond:
		return chat.Send{To: fmt.Sprint(c.User, c.In), ReplyTo: c.Thread, Body: c.Body, Blocks: c.Blocks}, c.Item == 0
	case chat.RespondPublicly:
		return chat.Send{To: fmt.Sprint(c.In), ReplyTo: c.Thread, Body: c.Body}, c.EchoOf == 0
	}
	send, sends = cmd.(chat.Send)
	later, schedules := cmd.(chat.Schedule)
	if !sends && !schedules {
		return send, false
	}
	files := send.Files + later.Files
	if schedules {
		send = chat.Send{To: later.To, Body: later.Body, ReplyTo: later.ReplyTo, Placement: later.Placement}
	}
	if files != "" || len(args.fileReferences()) > 0 {
		send.Files = ""
		send.Body = ""
		for name := range strings.FieldsSeq(contentArgs) {
			send.Body += args[name] + "\x00"
		}
	}
	if schedules {
		send.Body += fmt.Sprint("\x00", later.Due)
	}
	return send, true
}
