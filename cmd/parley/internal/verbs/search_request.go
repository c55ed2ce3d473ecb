package verbs

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/textinput"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/markup"
	"parley/realnet/client"
)

// searchRequest is a search as it was typed.
type searchRequest struct {
	text  string
	in    string // the conversation that was named apart from the text
	limit int
	mode  searchMode
}

type searchMode int

const (
	byOutput searchMode = iota // forgivingIfKnown for people, and exact for scripts
	exact
	forgiving
	forgivingIfKnown // an older server may search for whole words instead
)

var (
	quotedPart   = regexp.MustCompile(`["“”„«»＂][^"“”„«»＂]*["“”„«»＂]?`)
	excludedWord = regexp.MustCompile(`(?:^|[\s\pZ])[-−－][^\s>-]`)
)

// excludes reports whether a search has a minus outside of quotes. An older server would ignore that minus.
func excludes(words string) bool {
	return excludedWord.MatchString(quotedPart.ReplaceAllString(words, `""`))
}

func (r searchRequest) run(ctx context.Context, s *cluster.Session) ([]event.Event, render.SearchJSON, error) {
	if r.mode == byOutput && s.Painter().People {
		r.mode = forgivingIfKnown
	}
	q, err := r.query(ctx, s)
	if err != nil {
		return nil, render.SearchJSON{}, err
	}
	hits, end, err := collectHits(ctx, s, q, r.limit)
	if q.Forgiving && q.From != "" && problem.HasCode(err, string(replica.BadSearch)) {
		// The server was asked first, because the directory lacks deleted accounts and webhooks.
		if q.From, err = accountCalled(ctx, s, q.From); err == nil {
			hits, end, err = collectHits(ctx, s, q, r.limit)
		}
	}
	mayBeExact := r.mode == forgivingIfKnown && q.With|q.Without == 0 && !excludes(q.Words)
	if mayBeExact && problem.HasCode(err, string(replica.OlderServer)) {
		s.Note("the server runs an older version, and finds only whole words")
		q.Forgiving = false
		return collectHits(ctx, s, q, r.limit)
	}
	return hits, end, err
}

func (r searchRequest) query(ctx context.Context, s *cluster.Session) (replica.Search, error) {
	if p := textinput.Check("the search", r.text); p != nil {
		return replica.Search{}, p
	}
	parse := client.ParseSearch
	text := r.text
	if r.mode == forgiving || r.mode == forgivingIfKnown {
		parse = client.ParseForgivingSearch
		text = withoutDisplayNames(ctx, s, text)
	}
	q, err := parse(text, s.Profile.Device.Account, format.Now())
	switch {
	case err != nil:
		return q, badSearch(err)
	case r.in != "" && q.In != "":
		return q, problem.Usage("both %s and in: name a conversation: give one", r.in)
	}
	q.In = cmp.Or(r.in, format.Bare(q.In))
	if q.In != "" && q.Forgiving && cluster.CheckConversation(q.In) != nil {
		q.In, err = accountCalled(ctx, s, q.In)
	}
	if q.In == "" || err != nil {
		return q, err
	}
	return q, s.CheckAddress(ctx, q.In)
}

func badSearch(why error) error {
	return problem.Refusal(session.Rejected, string(replica.BadSearch), problem.Details{Why: why}).Local()
}

// withoutDisplayNames turns from:@Nora Quist into from:@nora. It leaves alone what is in quotes, or may be the name of
// a deleted account.
func withoutDisplayNames(ctx context.Context, s *cluster.Session, text string) string {
	if !cluster.MayMention(text) {
		return text
	}
	d, _ := s.Directory(ctx) // without it, the search refuses the name
	for _, n := range slices.Backward(d.TypedNames(text, "")) {
		if isQuoted := strings.Count(text[:n.Start], `"`)%2 == 1; !isQuoted && !format.ValidName(format.Bare(n.Typed)) {
			text = n.Replace(text)
		}
	}
	return text
}

// accountCalled gives any name back that is no display name, nor a word of one.
func accountCalled(ctx context.Context, s *cluster.Session, name string) (string, error) {
	d, _ := s.Directory(ctx)
	fits := d.Called(name)
	switch {
	case len(fits) == 0, slices.ContainsFunc(fits, func(p markup.Person) bool { return format.SameName(p.Name, name) }):
		return name, nil
	case len(fits) > 1:
		return "", badSearch(fmt.Errorf("%s fits several people: write %s", name, cluster.OneOf(fits)))
	}
	return fits[0].Name, nil
}
