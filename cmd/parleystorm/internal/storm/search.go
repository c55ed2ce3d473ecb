//go:build linux && (slow || nightly)

package storm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// checkIndexes compares each member's search index with the ledger. It then has one member rebuild its index as the
// troubleshooting guide describes, and compares that too. It returns the number of expected hits.
func (c *virtualCluster) checkIndexes() (hits int, err error) {
	for _, v := range c.members() {
		if err := c.checkIndex(v, &hits); err != nil {
			return 0, fmt.Errorf("the search index of %v: %w", v, err)
		}
	}
	v := oneOf(rand.New(rand.NewPCG(c.Seed, 's')), c.members()...)
	if err = c.deleteIndex(v); err == nil {
		err = c.checkIndex(v, &hits)
	}
	switch {
	case err != nil:
		return 0, fmt.Errorf("the search index of %v, after a rebuild: %w", v, err)
	case hits == 0:
		return 0, errors.New("the storm did too little: no search had to find anything")
	}
	return hits, nil
}

func (c *virtualCluster) deleteIndex(v *server) error {
	const noticed = "search is temporarily unavailable on this server"
	before := v.countInLog(noticed)
	if err := os.RemoveAll(filepath.Join(v.dir, "search")); err != nil {
		return notRunError{err}
	}
	return c.await("the server to notice that its index is gone", func() error {
		if v.countInLog(noticed) == before {
			return errors.New("it has logged nothing")
		}
		return nil
	})
}

// searcher is a user whose reads all go to one server.
type searcher struct {
	*virtualCluster
	client           *client.Client
	address          string
	readableMessages []messageKey // the ledger's messages that the user may read
	hitCount         *int
}

// checkIndex has each user search for all messages, and by prefix for their own and for one other kind.
func (c *virtualCluster) checkIndex(v *server, hits *int) error {
	others := slices.Concat([]string{"chatter", "post"}, pageNames)
	for i, name := range slices.Concat([]string{bossName}, names, []string{roamerName}) {
		cfg := client.Config{Servers: []string{v.advertised}, Secret: secretOf(name), Network: c.device(name).Process,
			Keys: trust.NewKeyring(c.team.keys.Load().Invitation(nil).ClusterKeys(), nil)}
		copy(cfg.Device[:], name)
		reader, err := client.New(cfg)
		if err != nil {
			return notRunError{err}
		}
		s := &searcher{virtualCluster: c, client: reader, address: v.advertised, hitCount: hits}
		err = s.check(name, others[i%len(others)])
		if err := errors.Join(err, reader.Close()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (s *searcher) check(prefixes ...string) error {
	if err := s.await("the index to catch up", s.checkCaughtUp); err != nil {
		return err
	}
	if err := s.listReadable(); err != nil {
		return err
	}
	for _, prefix := range prefixes {
		err := s.wantAllMatchesFound(replica.Search{Words: prefix + "*"}, func(_ *ledgerMessage, text string) bool {
			return strings.HasPrefix(text, prefix)
		})
		if err != nil {
			return err
		}
	}
	own := prefixes[0]
	return errors.Join(
		s.wantAllMatchesFound(replica.Search{Since: 1}, func(*ledgerMessage, string) bool { return true }),
		s.wantAllMatchesFound(replica.Search{From: own, With: replica.HasFile}, func(e *ledgerMessage, _ string) bool {
			return e.author == own && e.hasFile
		}),
		s.wantAllMatchesFound(replica.Search{From: own, With: replica.IsThread}, func(e *ledgerMessage, _ string) bool {
			return e.author == own && e.inThread
		}),
		s.wantNoOldWords(own),
	)
}

func (s *searcher) ask(q replica.Query) (replica.Reply, error) {
	r, err := s.client.Ask(s.ctx, q, true)
	switch {
	case err != nil:
	case r.Code != "":
		err = fmt.Errorf("%+v is rejected with %s %s", q, r.Code, r.Why)
	case s.client.Server() != s.address:
		err = fmt.Errorf("the client has moved to %s", s.client.Server())
	}
	return r, err
}

func (s *searcher) checkCaughtUp() error {
	r, err := s.ask(replica.Search{Words: "nothing"})
	if err == nil && uint64(r.Found.Indexed) < s.ledger.highestPosition {
		err = fmt.Errorf("it is at position %d of %d", r.Found.Indexed, s.ledger.highestPosition)
	}
	return err
}

func (s *searcher) listReadable() error {
	first := map[chat.ConversationID]uint64{}
	for list, more := (replica.ListConversations{Groups: true}), true; more; {
		r, err := s.ask(list)
		if err != nil {
			return err
		}
		for _, c := range r.Listing.Conversations {
			first[c.ID] = c.First
			list.After = c.ID
		}
		more = r.Listing.More
	}
	s.readableMessages = slices.DeleteFunc(s.ledger.sortedKeys(), func(at messageKey) bool {
		from, isListed := first[at.conversation]
		return !isListed || at.seq < from || s.ledger.mayBeErased(at, s.ledger.highestPosition)
	})
	return nil
}

// find returns the unique part of the text of each hit.
func (s *searcher) find(q replica.Search) (map[messageKey]string, error) {
	found := map[messageKey]string{}
	for q.Limit = 100; ; {
		r, err := s.ask(q)
		if err != nil {
			return nil, err
		}
		for _, hit := range r.Found.Hits {
			at := messageKey{hit.Message.Conversation, hit.Message.Seq}
			if _, twice := found[at]; twice {
				return nil, fmt.Errorf("a search finds %.40q twice", hit.Message.Body)
			}
			found[at] = uniquePart(hit.Message.Body)
		}
		if q.Before = r.Found.Next; q.Before == 0 {
			return found, nil
		}
	}
}

// wantAllMatchesFound requires a search to find each readable message that matches, with its present text.
func (s *searcher) wantAllMatchesFound(q replica.Search, matches func(e *ledgerMessage, text string) bool) error {
	found, err := s.find(q)
	if err != nil {
		return err
	}
	for _, at := range s.readableMessages {
		e := s.ledger.entries[at]
		text := e.textAt(s.ledger.highestPosition)
		if text == "" || !matches(e, text) {
			continue
		}
		if found[at] != text {
			return fmt.Errorf("a search misses %.40q, which is message %d of conversation %d: %+v finds %.40q there",
				text, at.seq, at.conversation, q, found[at])
		}
		*s.hitCount++
	}
	return nil
}

// wantNoOldWords searches for some of the words that the user's edits have replaced, and for their replacements.
func (s *searcher) wantNoOldWords(author string) error {
	const mostEdited = 8
	edited := slices.DeleteFunc(slices.Clone(s.readableMessages), func(at messageKey) bool {
		e := s.ledger.entries[at]
		return e.author != author || len(e.textByPosition) < 2 || e.textAt(s.ledger.highestPosition) == ""
	})
	for i := 0; i < len(edited); i += 1 + len(edited)/mostEdited {
		e := s.ledger.entries[edited[i]]
		for _, text := range e.textByPosition {
			word, _, _ := strings.Cut(text, " ")
			found, err := s.find(replica.Search{Words: word})
			if err != nil {
				return err
			}
			present := e.textAt(s.ledger.highestPosition)
			if _, isHit := found[edited[i]]; isHit != (text == present) {
				return fmt.Errorf("a message was edited to %.40q, and a search for %q finds it: %t", present, word, isHit)
			}
		}
	}
	return nil
}
