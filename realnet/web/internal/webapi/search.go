package webapi

// This file implements search.messages. The search index returns the newest matches first and doesn't count them, so
// the totals in a response are lower bounds that are just high enough for a caller to request the next page.

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

const (
	maxSearchCount = 100
	// maxSearchDepth limits the matches that numbered pages can reach, because the earlier pages are read too. Cursors
	// have no such limit.
	maxSearchDepth = 1000
)

// searchRequest is the page of results that a call requests.
type searchRequest struct {
	apiPage
	replica.Search
	number int // 1-based page number; 1 with a cursor
}

// searchMatch is a message in the results, in which Slack describes the channel with an object.
type searchMatch struct {
	apiMessage
	Channel  object `json:"channel"`
	Username string `json:"username"`
}

func (c *apiCall) searchMessages() (object, error) {
	s, err := c.parseSearch()
	if err != nil {
		return nil, err
	}
	skipped := (s.number - 1) * s.limit
	find := c.findMatches
	if keyword(c.args["sort_dir"]) == "asc" {
		find = c.findOldestFirst
	}
	hits, next, err := find(s.Search, skipped+s.limit)
	if err != nil {
		return nil, err
	}
	matches, err := c.formatMatches(hits[min(skipped, len(hits)):])
	total := len(hits)
	if next != "" {
		total++
	}
	pages := (total + s.limit - 1) / s.limit
	answer := s.response("messages", nil, next)
	answer["query"] = c.args["query"]
	answer["messages"] = object{
		"matches": matches, "total": total,
		"paging": object{"count": s.limit, "total": total, "page": s.number, "pages": pages,
			"next_cursor": answer["response_metadata"].(object)["next_cursor"]},
		"pagination": object{"total_count": total, "page": s.number, "per_page": s.limit, "page_count": pages,
			"first": skipped + 1, "last": skipped + len(matches)},
	}
	return answer, err
}

func (c *apiCall) parseSearch() (s searchRequest, err error) {
	cursor := strings.TrimPrefix(c.args["cursor"], "*") // Slack's cursor for the first page
	if s.apiPage, err = (apiArguments{"cursor": cursor, "limit": c.args["count"]}).page(c.method, 20); err != nil {
		return s, remapError(err, "invalid_limit", "invalid_arguments")
	}
	s.limit = min(s.limit, maxSearchCount)
	s.number, err = strconv.Atoi(cmp.Or(c.args["page"], "1"))
	if err != nil || s.number < 0 || s.number > maxSearchDepth/s.limit {
		return s, slackError("invalid_arguments",
			fmt.Sprintf("page must be a number within the first %d matches. Use cursor for more", maxSearchDepth))
	}
	if s.number == 0 || cursor != "" {
		s.number = 1
	}
	if keyword(c.args["sort"]) == "score" { // Slack's default
		c.warn("argument_ignored", "matches are always sorted by time")
	}
	if s.Search, err = c.parseQuery(c.args["query"]); err != nil {
		return s, err
	}
	if s.Before, err = strconv.ParseUint(cmp.Or(s.after, "0"), 10, 63); err != nil {
		return s, errBadCursor
	}
	return s, nil
}

// parseQuery parses a search in the web app's syntax. Filters may also use Slack's references, as in from:<@U1>.
func (c *apiCall) parseQuery(query string) (replica.Search, error) {
	if strings.TrimSpace(query) == "" {
		return replica.Search{}, slackError("no_query", "")
	} else if len(query) > maxNameBytes {
		return replica.Search{}, slackError("query_too_long", fmt.Sprintf("a query can have at most %d bytes", maxNameBytes))
	}
	ids := newSlackIDs()
	ids.names().ConvertReferences(query)
	if err := c.lookUpIDs(&ids); err != nil {
		return replica.Search{}, err
	}
	query = ids.names().ConvertReferences(query)
	q, err := client.ParseForgivingSearch(query, c.botName, time.Now().UTC())
	if err != nil {
		return q, slackError("invalid_arguments", err.Error())
	}
	if q.In != "" { // as in Slack, in:ops is the room
		var room apiChannel
		err = c.withView(func(v botView) { room, _ = v.findChannel(q.In) })
		if chat.IsRoom(room.Name) && !strings.Contains(query, "in:@") {
			q.In = room.Name
		}
	}
	q.ExcludeForms = true
	return q, err
}

// findMatches returns the first n matches, and the position of the following ones or "" if there are none.
func (c *apiCall) findMatches(q replica.Search, n int) (hits []replica.Hit, next string, _ error) {
	for range maxReads {
		q.Limit = min(n-len(hits), maxSearchCount)
		r, err := c.query(q)
		if err != nil {
			return nil, "", err
		}
		if r.Found.Building {
			c.warn("search_incomplete", "this server is still building its search index, so older messages may be missing")
		}
		for _, hit := range r.Found.Hits {
			c.heldBytes.Add(len(hit.Message.Body) + len(hit.Message.Blocks))
		}
		hits = append(hits, r.Found.Hits...)
		if q.Before = r.Found.Next; q.Before == 0 {
			return hits, "", nil
		} else if len(hits) >= n {
			break
		}
	}
	return hits, fmt.Sprint(q.Before), nil
}

// findOldestFirst is like findMatches, but reverses the newest maxSearchDepth matches. A position is the number of
// matches that precede it.
func (c *apiCall) findOldestFirst(q replica.Search, n int) (hits []replica.Hit, next string, _ error) {
	skipped := int(min(q.Before, maxSearchDepth))
	q.Before = 0
	hits, older, err := c.findMatches(q, maxSearchDepth)
	if older != "" {
		c.warn("search_incomplete",
			fmt.Sprintf("sort_dir=asc covers only the newest %d matches. Add before: to the query for older ones", len(hits)))
	}
	slices.Reverse(hits)
	if hits = hits[min(skipped, len(hits)):]; len(hits) > n {
		return hits[:n], fmt.Sprint(skipped + n), err
	}
	return hits, "", err
}

func (c *apiCall) formatMatches(hits []replica.Hit) ([]searchMatch, error) {
	matches := []searchMatch{}
	for _, hit := range hits {
		in, err := c.channelByID(hit.Message.Conversation)
		if err == errNoChannel { // the bot has just lost access
			continue
		} else if err != nil {
			return nil, err
		}
		shown, err := c.formatMessages(in, hit.Message)
		if err != nil {
			return nil, err
		}
		shown[0].Permalink = c.linkTo(&hit.Message)
		channel := object{"id": c.channelID(in), "name": strings.TrimPrefix(in.Name, "#"), "is_private": in.Private,
			"is_im": in.Partner != 0, "is_mpim": in.Group}
		matches = append(matches, searchMatch{shown[0], channel, hit.Author})
	}
	return matches, nil
}
