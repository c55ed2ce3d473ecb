package importer

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/text/accountname"
	"parley/realnet/wire"
)

// This file adapts account and room names that are invalid in Parley or already taken.

const maxAccountName = accountname.MaxLen

// accountName returns the valid account name closest to a user's Slack name.
func (x *Export) accountName(p *person) string {
	mailbox, _, _ := strings.Cut(p.email, "@")
	name := accountname.Choose(accountname.Imported, p.slackName, mailbox)
	if name == "" && p.isBotOrLabel() {
		return "bot"
	}
	if name = cmp.Or(name, accountname.Imported(p.id), "user"); !chat.ValidName(name) || chat.IsMentionWord(name) {
		return name + x.nameSuffix() // the name is reserved
	}
	return name
}

// roomName returns the valid room name closest to wanted. The result starts with '#', and wanted does not.
func roomName(wanted, suffix string) string {
	if name := wire.NormalizeRoomName("#" + wanted); chat.ValidRoomName(name) {
		return name
	}
	name := wire.NormalizeRoomName("#" + cmp.Or(accountname.Dashed(wanted, chat.MaxRoomName), "room"))
	if !chat.ValidRoomName(name) {
		return withSuffix(name, suffix, 1+chat.MaxRoomName) // the name is reserved
	}
	return name
}

func withSuffix(name, suffix string, most int) string {
	letters := []rune(name)
	return string(letters[:min(len(letters), most-len(suffix))]) + suffix
}

// takenNames maps the chat.Key of each name in use to the last numeric suffix tried for it.
type takenNames map[string]int

func (t takenNames) has(name string) bool {
	_, taken := t[chat.Key(name)]
	return taken
}

// take reserves name and reports whether it was free.
func (t takenNames) take(name string) bool {
	if t.has(name) {
		return false
	}
	t[chat.Key(name)] = 0
	return true
}

// takeSimilar reserves and returns name or, if it is taken, the first free variant: ada-2, ada-3 and so on for
// accounts, or #ops-slack, #ops-slack-2 and so on for rooms.
func (t takenNames) takeSimilar(name, roomSuffix string) string {
	for like := name; ; {
		if t.take(like) {
			return like
		}
		t[chat.Key(name)]++
		switch n := t[chat.Key(name)]; {
		case !chat.IsRoom(name):
			like = withSuffix(name, fmt.Sprint("-", n+1), maxAccountName)
		case n == 1:
			like = wire.NormalizeRoomName(withSuffix(name, roomSuffix, 1+chat.MaxRoomName))
		default:
			like = wire.NormalizeRoomName(withSuffix(name, fmt.Sprint(roomSuffix, "-", n), 1+chat.MaxRoomName))
		}
	}
}
