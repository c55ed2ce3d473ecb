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
)

// derivedKey is the key of a message that has none from its sender. See chat.DerivedKey.
func derivedKey(token string, send chat.Send) chat.PostKey {
	names := strings.Split(chat.Key(send.To), ",") // a group's are in order only once it has a message
	slices.Sort(names)
	send.To = strings.Join(names, ",")
	send.ToUID = 0
	mac := hmac.New(sha256.New, []byte(token))
	mac.Write(chat.EncodeCommand(send))
	return chat.DerivedKey(binary.LittleEndian.Uint64(mac.Sum(nil)), rand.Uint64(), time.Now().UnixMilli())
}

// asRepeated returns what a command that sends a message, now or later, has in common with its repeats. Only the
// first attaches the files that it links to.
func (args apiArguments) asRepeated(cmd chat.Command) (send chat.Send, sends bool) {
	send, sends = cmd.(chat.Send)
	later, schedules := cmd.(chat.Schedule)
	if !sends && !schedules {
		return send, false
	}
	if schedules {
		send = chat.Send{To: later.To, Body: later.Body, ReplyTo: later.ReplyTo, Placement: later.Placement}
	}
	if len(args.fileReferences()) > 0 {
		send.Files = ""
		send.Body = ""
		for name := range strings.FieldsSeq(ofContent) {
			send.Body += args[name] + "\x00"
		}
	}
	if schedules {
		send.Body += fmt.Sprint("\x00", later.Due)
	}
	return send, true
}
