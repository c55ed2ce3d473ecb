package webapi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

func (c *apiCall) showChannel(in apiChannel) object {
	shown := object{"id": c.channelID(in), "is_channel": chat.IsRoom(in.Name), "is_im": in.Partner != 0, "is_mpim": in.Group,
		"is_private": in.Private || in.Partner != 0, "is_archived": in.Archived, "is_member": in.Member}
	if in.Partner != 0 {
		shown["user"] = c.userID(in.Partner)
		return shown
	}
	name := strings.TrimPrefix(in.Name, "#")
	shown["name"], shown["name_normalized"], shown["is_general"], shown["num_members"] = name, name, in.Name == chat.General, in.Members
	shown["topic"], shown["purpose"] = object{"value": in.Topic}, object{"value": ""}
	return shown
}

func (c *apiCall) conversationInfo() (object, error) {
	in, err := c.channel(c.args["channel"])
	return object{"channel": c.showChannel(in)}, err
}

// openConversation changes nothing: the first message makes a conversation.
func (c *apiCall) openConversation() (object, error) {
	users := listArgument(c.args["users"])
	if len(users) == 0 && c.args["channel"] != "" {
		return c.conversationInfo()
	} else if len(users) == 0 {
		return nil, refusedAs("users_list_not_supplied", "")
	}
	var in apiChannel
	var refusal error
	err := c.look(func(v botView) { in, refusal = v.among(v.numbers(users...)) })
	return object{"channel": c.showChannel(in), "already_open": in.ID != 0}, cmp.Or(err, reword(refusal, "channel_not_found", "user_not_found"))
}

// listArgument reads words with commas between them, or a JSON list of such words.
func listArgument(text string) []string {
	return strings.FieldsFunc(chat.CutText(text, maxNameBytes), func(r rune) bool { return strings.ContainsRune("[\", \r\n\t]", r) })
}

// conversations.list goes through three lists. A cursor begins with the letter of one.
const (
	activeRooms = 'a' + iota
	archivedRooms
	directAndGroups
)

func (c *apiCall) listConversations() (object, error) {
	page, err := c.args.page(c.method, 100)
	if err != nil {
		return nil, err
	}
	filter, err := c.args.conversationFilter()
	if err != nil {
		return nil, err
	}
	shown, lastShown := []object{}, ""
	for cursor := cmp.Or(page.after, string(activeRooms)); cursor != ""; {
		list := cursor[0]
		part, err := c.listPart(list, cursor[1:])
		if err != nil {
			return nil, err
		}
		for _, sum := range part.Conversations {
			cursor = cursorAfter(list, sum)
			if !filter.keeps(list, sum) {
				continue
			}
			// A full page ends only when one more is found, so that its cursor does not lead to an empty page.
			if len(shown) == page.limit {
				return page.answer("channels", shown, lastShown), nil
			}
			shown = append(shown, c.showChannel(apiChannel{Summary: sum}))
			lastShown = cursor
		}
		if !part.More {
			cursor = startOfNextList(list)
		}
	}
	return page.answer("channels", shown, ""), nil
}

// conversationFilter says which conversations a call of conversations.list asks for.
type conversationFilter struct {
	types           []string
	excludeArchived bool
}

func (args apiArguments) conversationFilter() (conversationFilter, error) {
	types := listArgument(cmp.Or(args["types"], "public_channel"))
	for _, kind := range types {
		if !slices.Contains([]string{"public_channel", "private_channel", "mpim", "im"}, kind) {
			return conversationFilter{}, refusedAs("invalid_types", "")
		}
	}
	return conversationFilter{types: types, excludeArchived: args.flag("exclude_archived")}, nil
}

func (f conversationFilter) keeps(list byte, sum chat.Summary) bool {
	kind, _ := apiChannel{Summary: sum}.kind()
	wantedType := slices.Contains(f.types, kind)
	excluded := sum.Archived && f.excludeArchived
	listedBefore := list == directAndGroups && chat.IsRoom(sum.Name) // the last list also has the bot's own rooms
	return wantedType && !excluded && !listedBefore
}

// cursorAfter returns the place behind a conversation. Active rooms are sorted by name, and the other lists by id.
func cursorAfter(list byte, sum chat.Summary) string {
	if list == activeRooms {
		return string(list) + sum.Name
	}
	return fmt.Sprintf("%c%d", list, sum.ID)
}

// startOfNextList returns the cursor at which the following list begins, or nothing after the last list.
func startOfNextList(list byte) string {
	if list == directAndGroups {
		return ""
	}
	return string(list+1) + "0"
}

func (c *apiCall) listPart(list byte, after string) (*replica.Listing, error) {
	var q replica.Query
	switch id, err := strconv.ParseUint(after, 10, 63); {
	case list == activeRooms:
		q = replica.ListRooms{After: after}
	case list == archivedRooms && err == nil:
		q = replica.ListRooms{After: "#:" + after, Archived: true}
	case list == directAndGroups && err == nil:
		q = replica.ListConversations{After: chat.ConversationID(id), Groups: true}
	default:
		return nil, errBadCursor
	}
	r, err := c.ask(q)
	return r.Listing, err
}

func (c *apiCall) members() (object, error) {
	in, err := c.channel(c.args["channel"])
	page, badPage := c.args.page(fmt.Sprint(c.method, in.ID), 100)
	if err := cmp.Or(err, badPage); err != nil {
		return nil, err
	}
	ids := []string{}
	if in.Partner != 0 || in.ID == 0 {
		for _, number := range append(in.others, uint64(c.bot), uint64(cmp.Or(in.Partner, c.bot))) {
			ids = append(ids, c.userID(chat.UID(number)))
		}
	} else if r, err := c.ask(replica.ListMembers{Room: in.where()}); err != nil {
		return nil, err
	} else {
		for _, m := range r.Listing.Members {
			ids = append(ids, c.userID(m.UID))
		}
	}
	slices.Sort(ids)
	if ids = slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id <= page.after }); len(ids) > page.limit {
		return page.answer("members", ids[:page.limit], ids[page.limit-1]), nil
	}
	return page.answer("members", ids, ""), nil
}

func (c *apiCall) showUser(p chat.Person) object {
	id, name := c.userID(p.UID), cmp.Or(p.DisplayName, p.Name)
	profile := object{"real_name": name, "display_name": p.Name, "title": p.Title, "status_text": p.Status}
	if p.Bot {
		profile["bot_id"] = id
	}
	return object{"id": id, "team_id": c.teamID(), "name": p.Name, "real_name": name, "profile": profile,
		"deleted": p.Suspended, "is_admin": p.Admin, "is_restricted": p.Guest, "is_bot": p.Bot}
}

func (c *apiCall) listUsers() (object, error) {
	page, err := c.args.page(c.method, 1000)
	if err != nil {
		return nil, err
	}
	r, err := c.ask(replica.ListPeople{After: page.after, Limit: page.limit})
	if err != nil {
		return nil, err
	}
	shown, next := []object{}, ""
	for _, p := range r.People.List {
		shown = append(shown, c.showUser(p))
		if r.People.More {
			next = p.Name
		}
	}
	return page.answer("members", shown, next), nil
}

// userInfo also knows the authors that no list has: webhooks, and deleted accounts. A guest gets none of these.
func (c *apiCall) userInfo() (object, error) {
	var p chat.Person
	var found bool
	err := c.look(func(v botView) {
		uid := chat.UID(v.numbers(c.args["user"])[0])
		if p, found = v.person(uint64(uid)); !found && v.state.Sees(v.bot, uid) && !v.state.IsGuest(v.bot) && !v.state.IsErased(uid) {
			name, _ := v.state.Name(uid)
			p, found = chat.Person{UID: uid, Name: name, Bot: v.state.IsProgram(uid), Suspended: true}, true
		}
	})
	if !found {
		return nil, cmp.Or(err, errNoUser)
	}
	return object{"user": c.showUser(p)}, nil
}
