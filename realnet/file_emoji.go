package realnet

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/emojiname"
	"parley/realnet/emoji"
	"parley/realnet/internal/media"
	"parley/realnet/internal/transfer"
)

// The server's part of custom emoji. It checks of an upload what Apply cannot, and tells clients when the
// set has changed.

// refuseEmojiUpload checks the name and the size, before any byte is read.
func refuseEmojiUpload(u *transfer.Upload) error {
	switch err := emojiname.Check(u.Name); {
	case err != nil:
		return &transfer.Refusal{Code: string(chat.BadEmojiName), Why: err.Error()}
	case emoji.IsStandard(u.Name):
		return &transfer.Refusal{Code: string(chat.EmojiTaken), Label: "standard",
			Why: "a standard emoji has that name"}
	case u.Size > chat.MaxEmojiBytes:
		return &transfer.Refusal{Code: string(chat.TooLarge),
			Label: fmt.Sprintf("emoji-file=%dKiB", chat.MaxEmojiBytes>>10)}
	}
	return nil
}

// refuseEmojiPicture checks the bytes of an upload that has passed refuseEmojiUpload.
func (f *files) refuseEmojiPicture(draft io.ReaderAt, size int64) error {
	picture, err := io.ReadAll(io.NewSectionReader(draft, 0, size))
	if err != nil {
		return f.refuseDisk(err)
	}
	if err := media.CheckWhole(picture, chat.MaxEmojiSide); err != nil {
		return &transfer.Refusal{Code: string(chat.BadFile), Why: err.Error()}
	}
	return nil
}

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
