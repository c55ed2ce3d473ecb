package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
)

// usualHits is how many messages a search shows unless it is told otherwise.
const usualHits = 20

func searchCommand(a *app) *cobra.Command {
	var in, room string
	var limit int
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: `Print the messages that have all these words, newest first, among all that you may read. Case and accents
do not count. '"two words"' is a phrase, 'dep*' the beginning of a word. Finding nothing is no error.`,
		Example:     "  parley search deploy friday\n  parley search 'roll*' --in '#ops'",
		Annotations: map[string]string{takesText: "[--in CONV]"},
		RunE: func(cmd *cobra.Command, list []string) error {
			switch flags := cmd.Flags(); {
			case limit < 0:
				return usage("--limit %d: it must be 0 or more", limit)
			case flags.Changed("room") && flags.Changed("in"):
				return usage("--in and --room both name a conversation: give one")
			case flags.Changed("room"):
				in = roomName(room)
			}
			return runSingle(cmd.Context(), a, search(strings.Join(list, " "), strings.TrimPrefix(in, "@"), limit))
		},
	}
	cmd.Flags().StringVar(&in, "in", "", "only in `CONV`: alice or '#ops'")
	cmd.Flags().StringVar(&room, "room", "", "only in the room `NAME`")
	cmd.Flags().IntVar(&limit, "limit", usualHits, "at most `N` messages (0: all)")
	return cmd
}

func typedSearch(d *dialogue, c verbCall) []act {
	in, words := cutConversation(strings.Fields(c.rest))
	if len(words) == 0 {
		return d.invalid(c.line, `\search WORDS, \search #ROOM WORDS or \search @NAME WORDS`)
	}
	return d.run(search(strings.Join(words, " "), in, usualHits))
}

func search(words, in string, limit int) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		if p := checkText("the search", words); p != nil {
			return r, p
		}
		if err := checkConversation(in); in != "" && err != nil {
			return r, err
		}
		hits, end, err := collectHits(ctx, s, replica.Search{Words: words, In: in}, limit)
		s.addQuotes(ctx, hits)
		r.addMessages(s.painter(), hits)
		r.add(end, "")
		switch {
		case end.More:
			r.notes = []string{"there may be older ones: add a word, or use parley search --limit"}
		case len(hits) == 0:
			r.notes = []string{"nothing found"}
		}
		if end.Indexed < end.Pos {
			r.notes = append(r.notes, fmt.Sprintf("the index is at position %d of %d: newer messages may be missing", end.Indexed, end.Pos))
		}
		return r, err
	}
}

// collectHits collects pages; limit 0 is all.
func collectHits(ctx context.Context, s *seat, q replica.Search, limit int) ([]event, jsonSearch, error) {
	var list []event
	end := jsonSearch{V: 1, T: "search", More: true}
	for end.More && (limit == 0 || len(list) < limit) {
		if q.Limit = historyPage; limit > 0 {
			q.Limit = min(historyPage, limit-len(list))
		}
		reply, err := s.query(ctx, q, details{name: q.In})
		if err != nil || reply.Found == nil {
			return nil, end, err
		}
		if q.Before == 0 {
			end.Indexed, end.Pos = uint64(reply.Found.Indexed), uint64(reply.Pos.Index)
		}
		for _, hit := range reply.Found.Hits {
			list = append(list, hitEvent(s, hit, reply.Pos))
		}
		q.Before, end.More, end.Hits = reply.Found.Next, reply.Found.Next != 0, len(list)
	}
	return list, end, nil
}

// hitEvent makes an event of a hit. A hit does not name both members, so a direct one is laid out like that of a room.
func hitEvent(s *seat, hit replica.Hit, pos replica.Pos) event {
	return s.profile.device.event([2]chat.UID{}, [2]string{hit.In, hit.Author}, pos, &hit.Message)
}
