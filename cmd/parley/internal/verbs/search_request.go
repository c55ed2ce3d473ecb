package verbs

import (
	"cmp"
	"context"
	"regexp"
	"strings"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
	"parley/internal/text/markup"
	"parley/realnet/client"
)

// searchRequest is a search as the user typed it.
type searchRequest struct {
	text  string
	in    string // conversation given separately from the search text
	limit int

	isExact bool // match whole words, and treat a leading minus as text

	mayStop bool   // the user can continue a slow search, so it may stop early
	before  uint64 // position to continue from, or 0 for the newest message
}

var (
	quotedPart   = regexp.MustCompile(`["“”„«»＂][^"“”„«»＂]*["“”„«»＂]?`)
	excludedWord = regexp.MustCompile(`(?:^|[\s\pZ])[-−－][^\s>-]`)
)

// hasExcludedWord reports whether a search contains a -word outside quotes.
func hasExcludedWord(words string) bool {
	return excludedWord.MatchString(quotedPart.ReplaceAllString(words, `""`))
}

// searchResult holds a search's results and the last query sent.
type searchResult struct {
	hits  []event.Event
	end   render.SearchJSON
	query replica.Search

	// stoppedAt is the position from which to continue, if the search timed out.
	stoppedAt uint64
	building  bool // the server is still building its index
}

func (r searchRequest) run(ctx context.Context, s *cluster.Session) (searchResult, error) {
	var people markup.Directory
	if !r.isExact {
		people, _ = s.Directory(ctx) // on error, only account names are recognised
	}
	q, err := r.query(ctx, s, people)
	if err != nil {
		return searchResult{}, err
	}
	found, err := r.collectHits(ctx, s, q)
	if q.Forgiving && q.From+q.NotFrom+q.NotIn != "" && problem.HasCode(err, string(replica.BadSearch)) {
		// Display names are resolved only after the server rejects a name, because the directory omits deleted accounts
		// and webhooks.
		if err = resolveFilterNames(people, &q.From, &q.NotFrom, &q.NotIn); err == nil {
			found, err = r.collectHits(ctx, s, q)
		}
	}
	return found, err
}

func (r searchRequest) query(ctx context.Context, s *cluster.Session, people markup.Directory) (replica.Search, error) {
	if p := textinput.Check("the search", r.text); p != nil {
		return replica.Search{}, p
	}
	parse := client.ParseSearch
	text := r.text
	if !r.isExact {
		parse = client.ParseForgivingSearch
		text = withoutDisplayNames(people, text)
	}
	q, err := parse(text, s.Profile.Device.Account, format.Now())
	switch {
	case err != nil:
		return q, badSearch(err)
	case r.in != "" && q.In != "":
		return q, problem.Usage("use either %s or in:, not both", r.in)
	}
	q.In = cmp.Or(r.in, format.Bare(q.In))
	q.Partial = true // or the server would give up on a slow search
	q.Before = r.before
	q.Aliases = aliasesOf(people, q.Words)
	q.ExcludeForms = q.Forgiving
	if q.In != "" && q.Forgiving && cluster.CheckConversation(q.In) != nil {
		q.In, err = resolveDisplayName(people, q.In)
	}
	if q.In == "" || err != nil {
		return q, err
	}
	return q, s.CheckAddress(ctx, q.In)
}

func badSearch(why error) error {
	return problem.Refusal(session.Rejected, string(replica.BadSearch), problem.Details{Why: why}).Local()
}

// advice suggests how to broaden a search that had no results.
func (r searchRequest) advice() string {
	switch {
	case hasExcludedWord(r.text):
		return "a leading minus excludes a word, so put the word in quotes to search for it"
	case quotedPart.MatchString(r.text):
		return "quotes require an exact match, so try without them"
	case r.in != "" || len(strings.Fields(r.text)) > 1:
		return "try fewer words or filters"
	}
	return "check the spelling, or try only the beginning of the word"
}
