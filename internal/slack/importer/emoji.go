package importer

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"slices"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/text/emojiname"
	"parley/realnet/emoji"
	"parley/realnet/operator"
	"parley/realnet/progress"
)

// importEmoji adds the export's custom emoji. Each is added only once, so an emoji that was removed in Parley isn't
// restored.
func (r *importRun) importEmoji() error {
	pictures := r.archive.Emoji()
	if len(pictures) == 0 {
		return nil
	}
	line := progress.From(r.ctx)
	defer line.Start("adding emoji", int64(len(pictures)), progress.Items)()
	lacking := 0
	brought := map[string]bool{}
	for _, f := range pictures {
		name := emojiname.FromFileName(path.Base(f.Name))
		whyNot, err := r.importOneEmoji(name, f, brought)
		line.Add(1)
		if err != nil {
			return fmt.Errorf("add the emoji %q: %w", f.Name, err)
		}
		if whyNot == "" {
			r.report.Emoji++
			brought[name] = true
			continue
		}
		lacking++
		r.report.addAdaptation("emoji", "the emoji %q is not imported: %s", f.Name, whyNot)
	}
	if lacking > 0 {
		r.notImported = append(r.notImported, fmt.Sprint(lacking, " emoji"))
	}
	return nil
}

func (r *importRun) importOneEmoji(name string, f *archive.File, brought map[string]bool) (whyNot string, err error) {
	key := "emoji " + name
	_, isThere := slices.BinarySearch(r.site.Emoji, name)
	switch badName := emojiname.Check(name); {
	case badName != nil:
		return badName.Error(), nil
	case brought[name]:
		return "another file has the same name", nil
	case r.notes[key] != "" || isThere:
		return "", r.writeNote(key, true)
	case emoji.IsStandard(name):
		return "a standard emoji has the same name", nil

	case f.Size == 0 || f.Size > chat.MaxEmojiBytes:
		return fmt.Sprintf("it is empty, or larger than %d KiB", chat.MaxEmojiBytes>>10), nil
	case r.mode == verifying:
		r.report.Outdated++
		return notInClusterReason, nil
	case r.mode == planning:
		return "", nil
	}
	stored, err := r.uploadEmoji(name, f)
	if err == nil {
		_, err = r.operate(chat.AddEmoji{Name: name, File: stored.ID})
	}
	if _, isRefused := errors.AsType[*operator.RejectedError](err); isRefused {
		return err.Error(), nil
	} else if err != nil {
		return "", err
	}
	return "", r.writeNote(key, true)
}

func (r *importRun) uploadEmoji(name string, f *archive.File) (chat.File, error) {
	body, err := f.Open()
	if err != nil {
		return chat.File{}, err
	}
	defer body.Close()
	ctx, stop := context.WithTimeout(r.ctx, callTimeout)
	defer stop()
	sum := sha256.Sum256([]byte(f.Name))
	return r.cluster.UploadEmoji(ctx, binary.BigEndian.Uint64(sum[:]), name, f.Size, body)
}
