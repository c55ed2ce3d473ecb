package realnet_test

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"parley/core/store"
	"parley/realnet/offline"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// The places of a server's directory. The log's entries are in the database, and are also counted by themselves.
const (
	inDatabase = "database, WAL"
	inLog      = "Raft log"
	inIndex    = "search index"
	inStage    = "snapshots"
	inFiles    = "files, previews"
	elsewhere  = "elsewhere"
)

var places = []string{inDatabase, inLog, inIndex, inStage, inFiles, elsewhere}

func placeOf(path string) string {
	for prefix, place := range map[string]string{
		"store/node.db": inDatabase, "store/stage/": inStage, "search/": inIndex, "files/": inFiles,
	} {
		if strings.HasPrefix(path, prefix) {
			return place
		}
	}
	return elsewhere
}

// mark is a word that occurs nowhere else. People write it in capitals, so the index holds other bytes than the rows.
type mark struct {
	word   string
	what   string
	places []string // that must hold it at first
	erased bool     // it is to go
}

func (m *mark) text() string { return strings.ToUpper(m.word) }

// pieces are what is searched for. The end of a page may cut one of them, and FTS5 omits the letters that a term shares
// with the last.
func (m *mark) pieces() []string {
	return []string{m.word[4:14], m.word[14:], m.text()[4:14], m.text()[14:]}
}

const pieceLetters = 10

// finding is the marks that one server holds, by place.
type finding map[string]map[*mark]bool

func (f finding) search(place string, data []byte, pieces map[string]*mark) {
	if f[place] == nil {
		f[place] = map[*mark]bool{}
	}
	letters := 0
	for i, c := range data {
		letters++
		if c|0x20 < 'a' || c|0x20 > 'z' {
			letters = 0
		} else if letters >= pieceLetters {
			if m := pieces[string(data[i+1-pieceLetters:i+1])]; m != nil {
				f[place][m] = true
			}
		}
	}
}

func (f finding) count(place string, erased bool) (n int) {
	for m := range f[place] {
		if m.erased == erased {
			n++
		}
	}
	return n
}

// left names the erased marks that were found.
func (f finding) left() (list []string) {
	for place, marks := range f {
		for m := range marks {
			if m.erased {
				list = append(list, m.what+" in "+place)
			}
		}
	}
	slices.Sort(list)
	return list
}

// search reads every byte of a server's directory. The log is read from a copy, which may be torn if the server runs.
func (s *erasureScene) search(i int) (found finding, logErr error) {
	pieces := map[string]*mark{}
	files := readTree(s.Dir(i))
	found = finding{}
	for _, m := range s.marks {
		for _, piece := range m.pieces() {
			pieces[piece] = m
		}
	}
	for path, data := range files {
		found.search(placeOf(path), data, pieces)
	}
	maps.DeleteFunc(files, func(path string, _ []byte) bool {
		return placeOf(path) != inDatabase && placeOf(path) != elsewhere
	})
	dir := s.t.TempDir()
	return found, errors.Join(writeTree(dir,
		files), offline.LookInto(dir, func(_ *serverdir.Home, _ *sqlite.Store, r store.Recovered) error {
		for _, e := range r.Raft.Entries {
			found.search(inLog, e.Data, pieces)
		}
		return nil
	}))
}

// awaitMarks waits until a server holds each wanted mark in each of its places.
func (s *erasureScene) awaitMarks(i int, wanted func(m *mark, place string) bool) (found finding) {
	s.t.Helper()
	var missing string
	defer func() {
		if missing != "" {
			s.t.Errorf("n%d lacks %s", i+1, missing)
		}
	}()
	s.Until("the marks", func() bool {
		var err error
		if found, err = s.search(i); err != nil {
			missing = "a log that can be read: " + err.Error()
			return false
		}
		missing = ""
		for _, m := range s.marks {
			for _, place := range m.places {
				if wanted(m, place) && !found[place][m] {
					missing = m.what + " in " + place
				}
			}
		}
		return missing == ""
	})
	return found
}
