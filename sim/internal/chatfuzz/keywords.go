package chatfuzz

import (
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// keywordTopic changes keywords and time zones, and writes texts that contain a keyword or nearly do.
func (s *swarm) keywordTopic() topic {
	write := func() { s.sendAs(s.eitherUser(), chat.Send{To: s.room.Name, Body: s.keywordText()}) }
	return topic{
		name: "keywords and time zones",
		moves: []func(){write, write, write, s.toggleMembership, s.toggleBlock, s.setZone, s.setZone,
			func() { s.setKeywords(s.eitherUser()) },
			func() { s.setKeywords(s.eitherUser()) },
			func() { s.sendAs(s.user, chat.Edit{In: s.messageLocation(), Seq: s.messageSeq, Body: s.keywordText()}) },
			func() {
				s.sendAs(s.eitherUser(),
					chat.Send{To: s.room.Name, Body: s.keywordText(), ReplyTo: s.messageSeq, Placement: chat.InThread})
			}},
		prepare: func() {
			s.setKeywords(s.user)
			s.setKeywords(s.otherUser)
			s.setZone()
		},
		scenarios: []func(string){s.watchKeyword},
		stateQueries: func() []replica.Query {
			return []replica.Query{replica.ShowNotify{}, replica.ListPeople{}, replica.ListConversations{},
				replica.ListMessages{Kind: replica.Mentions}, replica.History{Conversation: s.room.ID, Latest: true, Limit: 8}}
		},
	}
}

func (c *fuzzer) setKeywords(name string) {
	var words []string
	for range pick(c, 0, 1, 2, 3, 3) {
		words = append(words, pick(c, "deploy", "Deploy", "on call", "on", "ÜBER", "障害", "v2.1", "o'neil", "障害、停止"))
	}
	list := strings.Join(words, ",")
	if c.oneIn(6) {
		list = pick(c, "on,", strings.Repeat("x", chat.MaxKeywordLength+1), strings.Repeat("on,", chat.MaxKeywords)+"on")
	}
	c.sendAs(name, chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: list}})
}

func (c *fuzzer) keywordText() string {
	return c.uniqueText() + " " + pick(c, "DEPLOY!", "deploy deploy", "redeploy", "on call", "on caller", "(über)",
		"überall",
		"大障害です", "v2.1", "v2.10", "https://a.example/deploy",
		"O’Neil", "on\u00a0call", "*on* call", "u\u0308ber", "ＤＥＰＬＯＹ", "www.a.example/deploy", "see\n[file: deploy]")
}

func (s *swarm) setZone() {
	s.sendAs(s.eitherUser(), chat.SetProfile{Parts: pick(s.fuzzer, chat.ProfileZone, chat.ProfileZone, chat.ProfileTitle),
		Zone: pick(s.fuzzer, "", "UTC", "Asia/Kathmandu", "Atlantis/Capital")})
}

// watchKeyword checks that a message that had a user's keyword stays a mention after the keyword has been removed.
func (s *swarm) watchKeyword(name string) {
	v := s.newRoom(s.otherUser, false, name)
	if v == nil {
		return
	}
	for _, list := range []string{"deploy,on call", ""} {
		s.sendAs(name, chat.SetNotify{Parts: chat.NotifyKeywords, Settings: chat.NotifySettings{Keywords: list}},
			chat.SetProfile{Parts: chat.ProfileZone, Zone: pick(s.fuzzer, "UTC", "")})
		s.commitRound()
		s.sendAs(s.otherUser, chat.Send{To: v.Name, Body: s.uniqueText() + " Deploy"},
			chat.Send{To: v.Name, Body: s.keywordText()})
		s.commitRound()
		s.readEveryWay(name, chat.Where{ID: v.ID})
		s.queryAs(name, replica.ListMessages{Kind: replica.Mentions})
		s.queryAs(s.otherUser, replica.ListPeople{})
	}
}
