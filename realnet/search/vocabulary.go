package search

import (
	"context"
	"database/sql"
	"hash/maphash"
	"math"
	"strings"
	"sync/atomic"
)

// termFilter is an in-memory Bloom filter of the index's terms. A word has dozens of possible inflected forms, and FTS5
// looks up each one in every part. The filter skips the forms that appear in no message. It never changes a search
// result.
type termFilter struct {
	seed maphash.Seed
	bits [1 << 17]atomic.Uint64 // 1 MiB, which gives 3% false positives with a million terms

	// unloadedBelow is a log index. The terms of the FTS5 tables that start below it haven't been loaded into the Bloom
	// filter yet. Only the index writer changes it.
	unloadedBelow atomic.Uint64
}

func newVocabulary() *termFilter {
	v := &termFilter{seed: maphash.MakeSeed()}
	v.unloadedBelow.Store(math.MaxInt64)
	return v
}

// bitPositions returns the positions of a term's three bits in the filter.
func (v *termFilter) bitPositions(term string) (places [3]uint64) {
	hash := maphash.String(v.seed, term)
	for i := range places {
		places[i] = (hash + uint64(i)*(hash>>32)) % uint64(64*len(v.bits))
	}
	return places
}

// add inserts a space-separated list of terms into the filter.
func (v *termFilter) add(terms string) {
	for term := range strings.SplitSeq(terms, " ") {
		for _, at := range v.bitPositions(term) {
			v.bits[at/64].Or(1 << (at % 64))
		}
	}
}

func (v *termFilter) isComplete() bool { return v.unloadedBelow.Load() == 0 }

// mayHave reports whether any message may contain term. It never returns a false negative for a term that starts with a
// letter.
func (v *termFilter) mayHave(term string) bool {
	if !v.isComplete() {
		return true
	}
	for _, at := range v.bitPositions(term) {
		if v.bits[at/64].Load()&(1<<(at%64)) == 0 {
			return false
		}
	}
	return true
}

// readVocabulary loads the terms of one more FTS5 table into the Bloom filter, newest table first.
func (f indexDB) readVocabulary() error {
	if f.vocabulary.isComplete() {
		return nil
	}
	tx, err := f.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback() // also drops the temporary table
	parts, err := readParts(context.Background(), tx)
	if err != nil {
		return err
	}
	unread := uint64(0)
	if p := partOf(parts, f.vocabulary.unloadedBelow.Load()-1); p != nil {
		unread = p.from
		err = p.eachTerm(tx, f.vocabulary.add)
	}
	if err == nil {
		f.vocabulary.unloadedBelow.Store(unread)
	}
	return err
}

// eachTerm calls take for each term in the part, except the reader, author and trait terms and those that start with a
// digit. None of those has inflected forms.
func (p *indexPart) eachTerm(tx *sql.Tx, take func(term string)) error {
	if _, err := tx.Exec(p.sql("CREATE VIRTUAL TABLE temp.vocabulary USING fts5vocab(main, $part, row)")); err != nil {
		return err
	}
	rows, err := tx.Query("SELECT term FROM temp.vocabulary WHERE term >= 'a'")
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var term string
		if err := rows.Scan(&term); err != nil {
			return err
		}
		take(term)
	}
	return rows.Err()
}
