package attachments

import (
	"fmt"
	"io"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/text/emojiname"
	"parley/realnet/emoji"
	"parley/realnet/internal/media"
	"parley/realnet/internal/transfer"
)

// Apply can't decode images and doesn't know the standard emoji names, so the server that receives a custom emoji
// validates both.

// validateEmojiUpload checks the name and the size, before any data is read.
func validateEmojiUpload(u *transfer.Upload) error {
	switch err := emojiname.Check(u.Name); {
	case err != nil:
		return &transfer.Rejection{Code: string(chat.BadEmojiName), Reason: err.Error()}
	case emoji.IsStandard(u.Name):
		return &transfer.Rejection{Code: string(chat.EmojiTaken), ExceededLimit: "standard",
			Reason: "a standard emoji already has that name"}
	case u.Size > chat.MaxEmojiBytes:
		return &transfer.Rejection{Code: string(chat.TooLarge),
			ExceededLimit: fmt.Sprintf("emoji-file=%dKiB", chat.MaxEmojiBytes>>10)}
	}
	return nil
}

// validateEmojiImage checks the image of an upload that has passed validateEmojiUpload.
func (s *Service) validateEmojiImage(draft io.ReaderAt, size int64) error {
	picture, err := bounded.ReadAll(io.NewSectionReader(draft, 0, size), chat.MaxEmojiBytes)
	if err != nil {
		return s.diskError(err)
	}
	if err := media.ValidateImage(picture, chat.MaxEmojiSide); err != nil {
		return &transfer.Rejection{Code: string(chat.BadFile), Reason: err.Error()}
	}
	return nil
}
