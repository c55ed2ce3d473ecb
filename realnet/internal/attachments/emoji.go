package attachments

import (
	"fmt"
	"io"

	"parley/core/chat"
	"parley/internal/emojiname"
	"parley/realnet/emoji"
	"parley/realnet/internal/media"
	"parley/realnet/internal/transfer"
)

// The server that receives a custom emoji checks what Apply cannot.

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
func (f *Service) refuseEmojiPicture(draft io.ReaderAt, size int64) error {
	picture, err := io.ReadAll(io.NewSectionReader(draft, 0, size))
	if err != nil {
		return f.refuseDisk(err)
	}
	if err := media.CheckWhole(picture, chat.MaxEmojiSide); err != nil {
		return &transfer.Refusal{Code: string(chat.BadFile), Why: err.Error()}
	}
	return nil
}
