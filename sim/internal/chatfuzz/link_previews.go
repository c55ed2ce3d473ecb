package chatfuzz

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

const previewedLink = "https://a.example/plan"

// linkPreviewTopic sends and edits messages whose previews contain names and keywords. It needs its own cluster,
// because each step waits for the previous one.
func (s *swarm) linkPreviewTopic() topic {
	return topic{
		name: "link previews", requires: needsOwnCluster,
		moves:        append(s.asEpisodeUser(s.sendAndEditPreview), func() { s.setKeywords(s.eitherUser()) }),
		scenarios:    []func(string){s.sendAndEditPreview, s.sendAndEditPreview},
		stateQueries: fixedQueries(replica.ListConversations{}, replica.ListMessages{Kind: replica.Mentions}),
	}
}

// sendAndEditPreview sends a link with a preview to a room whose other member has a keyword. It then edits the message
// as various clients would: with or without the link, the preview's line and the lines of the attachments.
func (s *swarm) sendAndEditPreview(name string) {
	v := s.newRoom(name, false, s.otherUser)
	if v == nil {
		return
	}
	s.sendAs(s.otherUser, chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: "deploy"}})
	ids, names := s.uploadPreviewImage(name)
	link := " " + previewedLink
	preview := "\n[preview] " + previewedLink + " `Deploy @" + s.otherUser + "` `for @channel`"
	body := s.uniqueText() + link + pick(s.fuzzer, preview, preview, preview, "")
	s.sendAs(name, chat.Send{To: v.Name, Body: chat.WithFiles(body, names...), Files: chat.FileIDsOf(ids...)})
	s.commitRound()
	in := chat.Where{ID: v.ID}
	for range 2 {
		s.readEveryWay(s.otherUser, in)
		body = s.uniqueText() + pick(s.fuzzer, "", "", " deploy") + pick(s.fuzzer, link, link, "", link+"s") +
			pick(s.fuzzer, preview, preview, "")
		if !s.oneIn(4) {
			body = chat.WithFiles(body, names...)
		}
		s.sendAs(name, chat.Edit{In: in, Seq: v.Last(), Body: body})
		s.commitRound()
	}
	s.readEveryWay(s.otherUser, in)
}

// uploadPreviewImage uploads a few files, and returns the one that is named like a preview's image, if there is one.
func (s *swarm) uploadPreviewImage(name string) (ids []chat.FileID, names []string) {
	for range 3 {
		s.uploadAs(name)
		for _, f := range s.jobs.filesWhere(func(f *chatmodel.File) bool { return f.UsableBy(s.account(name)) }) {
			if file := f.At(chatmodel.Now); file.Name == chat.PreviewImageName {
				return []chat.FileID{file.ID}, []string{file.Name}
			}
		}
	}
	return nil, nil
}
