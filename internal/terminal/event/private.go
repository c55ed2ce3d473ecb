package event

import (
	"fmt"
	"strconv"
	"strings"

	"parley/core/chat"
)

// Private is a bot's private reply, a notice about a failed click or command, or a form.
type Private struct {
	chat.PrivateItem
	In string // the name of its conversation; may be empty for a form
}

// PrivateRef returns the word by which users name a private item. Its prefix tells it from a message number.
func PrivateRef(id uint64) string { return fmt.Sprint("p", id) }

// ParsePrivateRef is the inverse of PrivateRef. It returns 0 for any other word.
func ParsePrivateRef(word string) uint64 {
	digits, hasPrefix := strings.CutPrefix(word, "p")
	if id, err := strconv.ParseUint(digits, 10, 63); hasPrefix && err == nil {
		return id
	}
	return 0
}

// Ref returns the item's PrivateRef.
func (p *Private) Ref() string { return PrivateRef(p.ID) }

// IsUnread reports whether the item counts as an unread message in its conversation.
func (p *Private) IsUnread() bool { return p.Kind == chat.PrivateNotice && !p.Seen }
