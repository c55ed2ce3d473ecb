package webapi

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/session"
)

const (
	maxNameBytes = 1 << 10 // more than any name or id has
	namesAtOnce  = 1000    // that the server's loop looks up for one call
)

func (a *API) teamID() string             { return a.ids.ID('T', 0) }
func (a *API) appID() string              { return a.ids.ID('A', 0) }
func (a *API) userID(uid chat.UID) string { return a.ids.ID('U', uint64(uid)) }

// apiChannel is a conversation as the bot sees it. A direct one or a group has no ID until its first message.
type apiChannel struct {
	chat.Summary
	others []uint64 // the people of such a group, without the bot
	byID   bool     // the caller has given an id, so a namesake will not do
}

// channelID names a direct conversation by its partner, so that it is the same before and after the first message.
func (a *API) channelID(in apiChannel) string {
	switch {
	case in.Partner != 0:
		return a.ids.ID('D', uint64(in.Partner))
	case in.ID == 0:
		return a.ids.ListID('G', in.others)
	case in.Private:
		return a.ids.ID('G', uint64(in.ID))
	}
	return a.ids.ID('C', uint64(in.ID))
}

func (in apiChannel) where() chat.Where { return chat.Where{ID: in.ID} }

// kind returns Slack's two words for it: in conversations.list, and in events.
func (in apiChannel) kind() (listed, inEvents string) {
	switch {
	case in.Partner != 0:
		return "im", "im"
	case in.Group:
		return "mpim", "mpim"
	case in.Private:
		return "private_channel", "group"
	}
	return "public_channel", "channel"
}

// botView finds only what a bot may see. It is valid within apiCall.look.
type botView struct {
	state    *chat.State
	sessions *session.Table
	api      *API
	bot      chat.UID
	options  chat.BotOptions
}

// numbers reads ids: the cluster's own, and imported ones. Accounts and conversations never share a
// number. An unknown id has 0.
func (v botView) numbers(ids ...string) []uint64 {
	numbers := make([]uint64, len(ids))
	foreign := map[string]bool{}
	for i, id := range ids {
		if len(id) < 2 || len(id) > maxNameBytes || !strings.Contains("UWCGD", id[:1]) {
			continue
		}
		if numbers[i] = cmp.Or(v.api.ids.Number(id), v.api.exportIDs.Number(id)); numbers[i] == 0 {
			foreign[id] = true
		} else if copies := v.state.RestoredAs(chat.ConversationID(numbers[i])); copies != nil {
			numbers[i] = uint64(copies[0].ID)
		}
	}
	if len(foreign) > 0 {
		imported := v.state.ImportedNumbers(foreign)
		for i, id := range ids {
			numbers[i] = cmp.Or(numbers[i], imported[id])
		}
	}
	return numbers
}

// person finds a living account.
func (v botView) person(number uint64) (chat.Person, bool) {
	p, ok := v.state.Person(v.bot, v.state.ShownName(chat.UID(number)))
	return p, ok && uint64(p.UID) == number
}

// channel reads the id of a conversation or a person, or a name as a webhook does.
func (v botView) channel(text string) (apiChannel, error) {
	if text = strings.TrimSpace(text); text == "" || len(text) > maxNameBytes {
		return apiChannel{}, errNoChannel
	}
	if number := v.numbers(text)[0]; number != 0 {
		return v.numbered(number)
	}
	if people := v.api.ids.List(text); people != nil {
		return v.among(people)
	}
	name := conversationOf(text)
	if chat.IsRoom(name) {
		return v.find(chat.Where{Name: name})
	}
	var people []uint64
	for one := range strings.SplitSeq(name, ",") {
		uid, _ := v.state.Lookup(one)
		people = append(people, uint64(uid))
	}
	return v.among(people)
}

func (v botView) find(w chat.Where) (apiChannel, error) {
	sum, code := v.state.Find(v.bot, w)
	if code != chat.OK {
		return apiChannel{}, errNoChannel
	}
	return apiChannel{Summary: sum, byID: w.ID != 0}, nil
}

// numbered finds the conversation with a number, or that with the account of this number.
func (v botView) numbered(number uint64) (apiChannel, error) {
	if id, _, ok := v.state.Conversation(v.bot, chat.UID(number)); ok {
		return v.find(chat.Where{ID: id})
	}
	if p, ok := v.person(number); ok {
		return apiChannel{Summary: chat.Summary{Name: p.Name, Partner: p.UID, Member: true, First: 1}, byID: true}, nil
	}
	return v.find(chat.Where{ID: chat.ConversationID(number)})
}

// among finds the conversation of the bot with some people.
func (v botView) among(people []uint64) (apiChannel, error) {
	slices.Sort(people)
	people = slices.DeleteFunc(slices.Compact(people), func(n uint64) bool { return n == uint64(v.bot) })
	names := []string{v.state.ShownName(v.bot)}
	for _, number := range people {
		p, ok := v.person(number)
		names = append(names, p.Name)
		if !ok {
			return apiChannel{}, errNoChannel
		}
	}
	switch {
	case len(names) < chat.MinGroup:
		return v.numbered(append(people, uint64(v.bot))[0])
	case len(names) > chat.MaxGroup:
		return apiChannel{}, refusedAs("too_many_users", "")
	}
	name := strings.Join(names, ",")
	if in, err := v.find(chat.Where{Name: name}); err == nil {
		return in, nil
	}
	return apiChannel{Summary: chat.Summary{Name: name, Group: true, Private: true, Member: true, Members: len(names),
		First: 1}, others: people}, nil
}

// isMember says whether somebody is in a conversation that the bot sees.
func (v botView) isMember(uid chat.UID, in apiChannel) bool {
	if in.ID == 0 {
		return uid == v.bot || uid == in.Partner || slices.Contains(in.others, uint64(uid))
	}
	sum, _ := v.state.Find(uid, in.where())
	return sum.Member
}

// nameOf returns "ada" or "#ops" for a number, or nothing.
func (v botView) nameOf(number uint64) string {
	if p, ok := v.person(number); ok {
		return p.Name
	}
	if in, _ := v.find(chat.Where{ID: chat.ConversationID(number)}); chat.IsRoom(in.Name) {
		return in.Name
	}
	return ""
}

// idOf returns the id for the account "ada", the room "#ops" or the user group "@oncall", or nothing.
func (v botView) idOf(name string) string {
	if handle, isGroup := strings.CutPrefix(name, "@"); isGroup {
		if id, _ := v.state.IdentifyUserGroup(v.bot, 0, handle); id != 0 {
			return v.api.userGroupID(id)
		}
		return ""
	}
	if p, ok := v.state.Person(v.bot, name); ok {
		return v.api.userID(p.UID)
	}
	if in, err := v.find(chat.Where{Name: name}); err == nil {
		return v.api.channelID(in)
	}
	return ""
}

// channel finds a conversation. Only a current state may say that there is none.
func (c *apiCall) channel(text string) (in apiChannel, err error) {
	find := func(v botView) { in, err = v.channel(text) }
	failed := c.look(find)
	if failed == nil && (err != nil || in.Archived) && !c.current {
		failed = c.lookAt(true, find)
	}
	return in, cmp.Or(failed, err)
}

// channelByID is for the conversation of a result. A restored copy will not do, because its numbers may differ.
func (c *apiCall) channelByID(id chat.ConversationID) (apiChannel, error) {
	in, err := c.channel(c.ids.ID('C', uint64(id)))
	if err == nil && in.ID != id {
		return apiChannel{}, errNoChannel
	}
	return in, err
}
