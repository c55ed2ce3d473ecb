package realnet

import (
	"encoding/binary"
	"sync/atomic"
	"time"
)

// emojiVersion is chat.EmojiSet.Version as the server's hello has it. Each change sends a hello to every client, and
// makes pages ask again. So it follows the state with a pause, which matters while somebody adds a whole folder.
type emojiVersion struct {
	told atomic.Uint64
	next time.Duration // it does not change before; the loop's
}

const emojiVersionPause = time.Second

func (v *emojiVersion) follow(version uint64, now time.Duration) {
	if version != v.told.Load() && now >= v.next {
		v.told.Store(version)
		v.next = now + emojiVersionPause
	}
}

// bytes is the version for wire.Policy. It is empty while there are no emoji.
func (v *emojiVersion) bytes() []byte {
	if version := v.told.Load(); version != 0 {
		return binary.BigEndian.AppendUint64(nil, version)
	}
	return nil
}
