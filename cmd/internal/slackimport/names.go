package slackimport

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/accountname"
	"parley/realnet/wire"
)

// Names that Parley does not allow, or that are taken.

const maxAccountName = accountname.MaxLen

// accountName is the valid name that comes closest to a person's.
func accountName(p *person) string {
	mailbox, _, _ := strings.Cut(p.email, "@")
	name := accountname.Choose(accountname.Imported, p.wanted, mailbox)
	if name == "" && p.isProgram() {
		return "bot"
	}
	if name = cmp.Or(name, accountname.Imported(p.id), "user"); !chat.ValidName(name) {
		return name + "-slack" // it is reserved
	}
	return name
}

// roomName is the valid name that comes closest to one without its '#'.
func roomName(wanted string) string {
	if name := wire.NormalRoomName("#" + wanted); chat.ValidRoomName(name) {
		return name
	}
	name := wire.NormalRoomName("#" + cmp.Or(accountname.Dashed(wanted, chat.MaxRoomName), "room"))
	if !chat.ValidRoomName(name) {
		return withSuffix(name, "-slack", 1+chat.MaxRoomName) // it is reserved
	}
	return name
}

func withSuffix(name, suffix string, most int) string {
	letters := []rune(name)
	return string(letters[:min(len(letters), most-len(suffix))]) + suffix
}

// takenNames has the keys of the names that are not free. The value is the last number that was tried behind the name.
type takenNames map[string]int

func (t takenNames) has(name string) bool {
	_, taken := t[chat.Key(name)]
	return taken
}

// take reports whether the name was free.
func (t takenNames) take(name string) bool {
	if t.has(name) {
		return false
	}
	t[chat.Key(name)] = 0
	return true
}

// takeLike takes the name, or else the first free one of ada-2, ada-3, … or of #ops-slack, #ops-slack-2, …
func (t takenNames) takeLike(name string) string {
	for like := name; ; {
		if t.take(like) {
			return like
		}
		t[chat.Key(name)]++
		switch n := t[chat.Key(name)]; {
		case !chat.IsRoom(name):
			like = withSuffix(name, fmt.Sprint("-", n+1), maxAccountName)
		case n == 1:
			like = wire.NormalRoomName(withSuffix(name, "-slack", 1+chat.MaxRoomName))
		default:
			like = wire.NormalRoomName(withSuffix(name, fmt.Sprint("-slack-", n), 1+chat.MaxRoomName))
		}
	}
}
