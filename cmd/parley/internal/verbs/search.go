package verbs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// defaultSearchLimit is the default number of search results.
const defaultSearchLimit = 20

func searchCommand(a *app.App) *cobra.Command {
	var in, room string
	var limit int
	var forgives bool
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: `Search all the messages you can read. Results contain every word you pass and
are listed newest first. Matching ignores case and accents. Use '"two words"'
for a phrase and 'dep*' for a prefix. A search with no results is not an error.
At a terminal, a slow search shows its results so far and offers to continue.

A word also matches its other forms: policy finds policies, but '"policy"' does
not. -draft excludes messages that contain that word.

You can use these filters with or without search words:
  from:@ada  from:me     by author
  in:#ops  in:@bob       by conversation
  -from:@ada  -in:#ops   excludes an author or a room
  before:DAY  after:DAY  by date in your time zone, excluding DAY itself
  on:DAY  during:DAY     matches that day, month or year
  has:link  has:file  is:thread

DAY can be 2026-03-14, 2026-03, 2026, today, yesterday, friday or march. To
search for text that looks like a filter, quote it: '"from:ada"'.`,
		Annotations: map[string]string{takesText: "[--in CONV]"},
		RunE: func(cmd *cobra.Command, list []string) error {
			switch flags := cmd.Flags(); {
			case limit < 0:
				return problem.Usage("--limit must be 0 or more")
			case flags.Changed("room") && flags.Changed("in"):
				return problem.Usage("use either --in or --room, not both")
			case flags.Changed("room"):
				in = format.Room(room)
			}
			r := searchRequest{text: strings.Join(list, " "), in: format.Bare(in), limit: limit, isExact: !forgives}
			return r.runCommand(cmd.Context(), a)
		},
	}
	cmd.Flags().StringVar(&in, "in", "", "search only in `CONV`: alice, '#ops' or ada,bob")
	cmd.Flags().StringVar(&room, "room", "", "search only in room `NAME`")
	cmd.Flags().IntVar(&limit, "limit", defaultSearchLimit, "show at most `N` messages (0 for no limit)")
	cmd.Flags().BoolVar(&forgives, forgivingFlag, true,
		"with =false, match only whole words and the from:, in:, before: and after: filters")
	return cmd
}

const forgivingFlag = "forgiving"

func handleSearchLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	in, words := cutConversation(strings.Fields(c.Rest))
	if len(words) == 0 {
		return d.Invalid(c.Line, `\search WORDS, \search #ROOM WORDS or \search @NAME WORDS`)
	}
	r := &searchRequest{text: strings.Join(words, " "), in: in, limit: defaultSearchLimit}
	return d.RunAndOffer(r.job, r.hasStopped, continueSearch)
}

const continueSearch = "Continue searching older messages?"

func (r *searchRequest) hasStopped() bool { return r.before != 0 }

// runCommand searches until the search is complete or the user declines to continue, which is not an error.
func (r *searchRequest) runCommand(ctx context.Context, a *app.App) error {
	for {
		if err := runSingle(ctx, a, r.job); err != nil || !r.hasStopped() {
			return err
		}
		if a.Confirm(ctx, continueSearch) != nil {
			return nil
		}
	}
}

// job runs the search. If the search stops early, the next call continues it.
func (r *searchRequest) job(ctx context.Context, s *cluster.Session) (result cluster.JobResult, _ error) {
	r.mayStop = s.Painter().HumanReadable && s.CanAsk()
	found, err := r.run(ctx, s)
	if err != nil {
		return result, err
	}
	s.AddQuotes(ctx, found.hits)
	result.AddMessages(s.Painter(), found.hits)
	result.Add(found.end, "")
	result.Notes = r.notesOn(found, s)
	r.before = found.stoppedAt
	r.limit = max(r.limit-len(found.hits), 0)
	return result, nil
}

func (r *searchRequest) notesOn(found searchResult, s *cluster.Session) (notes []string) {
	end := found.end
	switch {
	case found.stoppedAt != 0:
		notes = []string{"this search is slow, and has not reached the oldest messages yet"}
	case end.More:
		notes = []string{
			"there may be older results: narrow your search, or run " + s.Complete("parley search WORDS --limit NUMBER"),
		}
	case end.Hits > 0:
	case r.hasStopped():
		notes = []string{"no results in older messages"}
	case !found.building:
		notes = []string{"no results; " + r.advice()}
	default:
		notes = []string{"no results"}
	}
	if found.building {
		notes = append(notes, "The search index is still being built, so older messages may be missing.")
	} else if end.Indexed < end.Pos {
		notes = append(notes, "The search index is catching up, so recent messages may be missing.")
	}
	return notes
}

// collectHits fetches pages until it has reached the limit, if there is one, or a slow search may stop.
func (r *searchRequest) collectHits(ctx context.Context, s *cluster.Session, q replica.Search) (searchResult, error) {
	found := searchResult{query: q, end: render.SearchJSON{V: 1, T: "search", More: true}}
	for stopped := false; found.end.More && (r.limit == 0 || len(found.hits) < r.limit); {
		if stopped && r.mayStop {
			found.stoppedAt = q.Before
			break
		}
		q.Limit = cluster.HistoryPageSize
		if r.limit > 0 {
			q.Limit = min(cluster.HistoryPageSize, r.limit-len(found.hits))
		}
		reply, err := s.Query(ctx, q, problem.Details{Name: q.In})
		if err != nil || reply.Found == nil {
			return searchResult{query: found.query, end: found.end}, err
		}
		if q.Before == found.query.Before || reply.Found.Building {
			found.end.Indexed = uint64(reply.Found.Indexed)
			found.end.Pos = uint64(reply.Pos.Index)
			found.building = reply.Found.Building
		}
		for _, hit := range reply.Found.Hits {
			found.hits = append(found.hits, s.HitEvent(hit, reply.Pos))
		}
		q.Before = reply.Found.Next
		stopped = reply.Found.Stopped
		found.end.More = reply.Found.Next != 0
		found.end.Hits = len(found.hits)
	}
	return found, nil
}
