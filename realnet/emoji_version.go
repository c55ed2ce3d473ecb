package realnet

import (
	"encoding/binary"
	"sync/atomic"
	"time"
)

// emojiVersion is the chat.EmojiSet.Version that the server announces in its hello. Every change sends a hello to all
// clients and makes browser tabs reload the emoji list, so changes are rate-limited. That matters while a user uploads
// a whole folder of emoji.
type emojiVersion struct {
	published  atomic.Uint64
	nextChange time.Duration // earliest time of the next change; owned by the loop
}

const emojiVersionInterval = time.Second

func (v *emojiVersion) follow(version uint64, now time.Duration) {
	if version != v.published.Load() && now >= v.nextChange {
		v.published.Store(version)
		v.nextChange = now + emojiVersionInterval
	}
}

// bytes encodes the version for wire.Policy. It returns nil if there are no custom emoji.
func (v *emojiVersion) bytes() []byte {
	if version := v.published.Load(); version != 0 {
		return binary.BigEndian.AppendUint64(nil, version)
	}
	return nil
}
