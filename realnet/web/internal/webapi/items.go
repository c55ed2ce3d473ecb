package webapi

// This file implements the methods that read pins and reactions. Slack calls a message that has them an item.

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// maxListedPins limits the response of pins.list, which is not paginated.
const maxListedPins = 1000

func (c *apiCall) reactionsOf() (object, error) {
	in, m, err := c.targetItem()
	if c.args["timestamp"] == "" {
		err = remapError(err, "bad_timestamp", "no_item_specified")
	}
	if err != nil {
		return nil, err
	}
	lacksNames := func(r chat.Reaction) bool { return r.Count > len(r.Names) }
	if m.Activity != nil && slices.ContainsFunc(m.Activity.Reactions, lacksNames) {
		if m, err = c.readMessage(in, replica.History{After: m.Seq - 1, AllReactors: true}); err != nil {
			return nil, err
		}
	}
	items, err := c.formatItems(in, m)
	if err != nil {
		return nil, err
	}
	return items[0], nil
}

func (c *apiCall) listPins() (object, error) {
	in, err := c.findChannel(c.args["channel"])
	if err != nil {
		return nil, err
	}
	pinned, err := c.pinnedIn(in)
	if err != nil {
		return nil, err
	}
	items, err := c.formatItems(in, pinned...)
	if err != nil {
		return nil, err
	}
	err = c.withView(func(v botView) {
		for i, m := range pinned {
			items[i]["created"] = 0 // Parley doesn't record when a message was pinned
			items[i]["created_by"] = v.idOf(m.Activity.PinnedBy)
		}
	})
	return object{"items": items}, err
}

// pinnedIn returns a conversation's pinned messages, newest first. The Activity field of each is non-nil.
func (c *apiCall) pinnedIn(in apiChannel) (pinned []chat.Message, _ error) {
	q := replica.ListMessages{Kind: replica.Pins, In: in.where(), Limit: 100}
	for more := in.ID != 0; more; more = q.Before != 0 {
		if len(pinned) >= maxListedPins {
			c.warn("too_many_pins", fmt.Sprintf("only the newest %d pinned messages are listed", len(pinned)))
			break
		}
		r, err := c.query(q)
		if err != nil {
			return nil, err
		}
		for _, hit := range r.Found.Hits {
			if m := hit.Message; m.Activity != nil && m.Activity.PinnedBy != "" { // it may have just been unpinned
				c.heldBytes.Add(len(m.Body))
				pinned = append(pinned, m)
			}
		}
		q.Before = r.Found.Next
	}
	return pinned, nil
}

func (c *apiCall) formatItems(in apiChannel, list ...chat.Message) ([]object, error) {
	shown, err := c.formatMessages(in, list...)
	items := make([]object, len(shown))
	for i, message := range shown {
		message.Permalink = c.linkTo(&list[i])
		items[i] = object{"type": "message", "channel": c.channelID(in), "message": message}
	}
	return items, err
}
