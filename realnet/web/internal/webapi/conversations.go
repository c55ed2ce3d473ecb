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

func (c *apiCall) formatChannel(in apiChannel) object {
	shown := object{"id": c.channelID(in), "is_channel": chat.IsRoom(in.Name), "is_im": in.Partner != 0,
		"is_mpim":    in.Group,
		"is_private": in.Private || in.Partner != 0, "is_archived": in.Archived, "is_member": in.Member,
		"is_group": false, "created": 0, "is_shared": false, "is_org_shared": false, "is_ext_shared": false}
	if in.Partner != 0 {
		shown["user"] = c.userID(in.Partner)
		return shown
	}
	name := strings.TrimPrefix(in.Name, "#")
	shown["name"] = name
	shown["name_normalized"] = name
	shown["is_general"] = in.Name == chat.General
	shown["num_members"] = in.Members
	shown["topic"] = object{"value": in.Topic, "creator": "", "last_set": 0}
	shown["purpose"] = object{"value": "", "creator": "", "last_set": 0}
	return shown
}

func (c *apiCall) conversationInfo() (object, error) {
	in, err := c.findChannel(c.args["channel"])
	return object{"channel": c.formatChannel(in)}, err
}

// openConversation implements conversations.open. It changes nothing, because a conversation is created by its first
// message.
func (c *apiCall) openConversation() (object, error) {
	users := listArgument(c.args["users"])
	if len(users) == 0 && c.args["channel"] != "" {
		return c.conversationInfo()
	} else if len(users) == 0 {
		return nil, slackError("users_list_not_supplied", "")
	}
	var in apiChannel
	var refusal error
	err := c.withView(func(v botView) { in, refusal = v.conversationWith(v.resolveIDs(users...)) })
	return object{"channel": c.formatChannel(in), "already_open": in.ID != 0},
		cmp.Or(err, remapError(refusal, "channel_not_found", "user_not_found"))
}

// listArgument splits a comma-separated list or a JSON list of strings.
func listArgument(text string) []string {
	return strings.FieldsFunc(chat.TruncateText(text, 16*maxNameBytes), isListSeparator)
}

func isListSeparator(r rune) bool { return strings.ContainsRune("[\", \r\n\t]", r) }

// conversations.list iterates over three lists in turn. The first letter of a cursor identifies the list.
const (
	activeRooms = 'a' + iota
	archivedRooms
	directAndGroups
)

func (c *apiCall) listConversations() (object, error) { return c.listConversationsOf(0) }

// userConversations lists the bot's conversations, or those that it shares with another user.
func (c *apiCall) userConversations() (object, error) {
	p, err := c.findAccount(cmp.Or(c.args["user"], c.userID(c.bot)))
	if err != nil {
		return nil, err
	}
	return c.listConversationsOf(p.UID)
}

// listConversationsOf lists the conversations that member belongs to, or all conversations if member is 0.
func (c *apiCall) listConversationsOf(member chat.UID) (object, error) {
	page, err := c.args.page(c.method, 100)
	if err != nil {
		return nil, err
	}
	filter, err := c.args.conversationFilter()
	if err != nil {
		return nil, err
	}
	shown := []object{}
	lastShown := ""
	for cursor := cmp.Or(page.after, string(activeRooms)); cursor != ""; {
		list := cursor[0]
		part, err := c.readListPage(list, cursor[1:])
		if err != nil {
			return nil, err
		}
		lacks, err := c.nonMemberships(part.Conversations, member)
		if err != nil {
			return nil, err
		}
		for i, sum := range part.Conversations {
			cursor = cursorAfter(list, sum)
			if lacks[i] || !filter.matches(list, sum) {
				continue
			}
			// Return a full page only after finding one more item, so that its cursor never leads to an empty page.
			if len(shown) == page.limit {
				return page.response("channels", shown, lastShown), nil
			}
			shown = append(shown, c.formatChannel(apiChannel{Summary: sum}))
			lastShown = cursor
		}
		if !part.More {
			cursor = startOfNextList(list)
		}
	}
	return page.response("channels", shown, ""), nil
}

// nonMemberships reports, for each conversation, whether member is absent from it. If member is 0, all results are
// false.
func (c *apiCall) nonMemberships(list []chat.Summary, member chat.UID) ([]bool, error) {
	lacks := make([]bool, len(list))
	if member == 0 {
		return lacks, nil
	}
	return lacks, c.withView(func(v botView) {
		for i, sum := range list {
			lacks[i] = !v.isMember(member, apiChannel{Summary: sum})
		}
	})
}

// conversationFilter selects the conversations that a conversations.list call requests.
type conversationFilter struct {
	types           []string
	excludeArchived bool
}

func (args apiArguments) conversationFilter() (conversationFilter, error) {
	types := listArgument(cmp.Or(args["types"], "public_channel"))
	for _, kind := range types {
		if !slices.Contains([]string{"public_channel", "private_channel", "mpim", "im"}, kind) {
			return conversationFilter{}, slackError("invalid_types", "")
		}
	}
	return conversationFilter{types: types, excludeArchived: args.flag("exclude_archived")}, nil
}

func (f conversationFilter) matches(list byte, sum chat.Summary) bool {
	kind, _ := apiChannel{Summary: sum}.kind()
	wantedType := slices.Contains(f.types, kind)
	excluded := sum.Archived && f.excludeArchived
	listedBefore := list == directAndGroups && chat.IsRoom(sum.Name) // the last list repeats the bot's own rooms
	return wantedType && !excluded && !listedBefore
}

// cursorAfter returns the cursor position after a conversation. Active rooms are sorted by name, and the other lists by
// ID.
func cursorAfter(list byte, sum chat.Summary) string {
	if list == activeRooms {
		return string(list) + sum.Name
	}
	return fmt.Sprintf("%c%d", list, sum.ID)
}

// startOfNextList returns the cursor for the start of the following list, or "" after the last list.
func startOfNextList(list byte) string {
	if list == directAndGroups {
		return ""
	}
	return string(list+1) + "0"
}

func (c *apiCall) readListPage(list byte, after string) (*replica.Listing, error) {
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
	r, err := c.query(q)
	return r.Listing, err
}

func (c *apiCall) listMembers() (object, error) {
	in, err := c.findChannel(c.args["channel"])
	page, badPage := c.args.page(fmt.Sprint(c.method, in.ID), 100)
	if err := cmp.Or(err, badPage); err != nil {
		return nil, err
	}
	ids := []string{}
	if in.Partner != 0 || in.ID == 0 {
		for _, number := range append(in.otherMembers, uint64(c.bot), uint64(cmp.Or(in.Partner, c.bot))) {
			ids = append(ids, c.userID(chat.UID(number)))
		}
	} else if r, err := c.query(replica.ListMembers{Room: in.where()}); err != nil {
		return nil, err
	} else {
		for _, m := range r.Listing.Members {
			ids = append(ids, c.userID(m.UID))
		}
	}
	slices.Sort(ids)
	if ids = slices.DeleteFunc(
		slices.Compact(ids), func(id string) bool { return id <= page.after },
	); len(ids) > page.limit {
		return page.response("members", ids[:page.limit], ids[page.limit-1]), nil
	}
	return page.response("members", ids, ""), nil
}
