package search

import (
	"context"
	"database/sql"
	"hash/maphash"
	"math"
	"strings"
	"sync/atomic"
)

// vocabulary is a Bloom filter of the index's terms. A word has dozens of possible forms, and FTS5 looks each one up in
// every part. The filter spares it those that nobody has written. It changes no result, and is only in memory.
type vocabulary struct {
	seed maphash.Seed
	bits [1 << 17]atomic.Uint64 // 1 MiB. Of a million terms, it wrongly lets 3 % of all others pass

	// unread is an entry: the parts that begin below it may have terms that the filter lacks. Only the
	// writer changes it.
	unread atomic.Uint64
}

func newVocabulary() *vocabulary {
	v := &vocabulary{seed: maphash.MakeSeed()}
	v.unread.Store(math.MaxInt64)
	return v
}

// placesOf gives the three bits of a term.
func (v *vocabulary) placesOf(term string) (places [3]uint64) {
	hash := maphash.String(v.seed, term)
	for i := range places {
		places[i] = (hash + uint64(i)*(hash>>32)) % uint64(64*len(v.bits))
	}
	return places
}

// add takes terms with spaces between them.
func (v *vocabulary) add(terms string) {
	for term := range strings.SplitSeq(terms, " ") {
		for _, at := range v.placesOf(term) {
			v.bits[at/64].Or(1 << (at % 64))
		}
	}
}

func (v *vocabulary) isComplete() bool { return v.unread.Load() == 0 }

// mayHave is false only if no message has the term.
func (v *vocabulary) mayHave(term string) bool {
	if !v.isComplete() {
		return true
	}
	for _, at := range v.placesOf(term) {
		if v.bits[at/64].Load()&(1<<(at%64)) == 0 {
			return false
		}
	}
	return true
}

// readVocabulary gives the filter the terms of one more part of the file, the newest first.
func (f file) readVocabulary() error {
	if f.vocabulary.isComplete() {
		return nil
	}
	tx, err := f.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback() // which also drops the temporary table
	parts, err := readParts(context.Background(), tx)
	if err != nil {
		return err
	}
	unread := uint64(0)
	if p := partOf(parts, f.vocabulary.unread.Load()-1); p != nil {
		unread = p.from
		err = p.eachTerm(tx, f.vocabulary.add)
	}
	if err == nil {
		f.vocabulary.unread.Store(unread)
	}
	return err
}

// eachTerm leaves out the terms of readers and authors, which are no words.
func (p *part) eachTerm(tx *sql.Tx, take func(term string)) error {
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
