package backuplog

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"reflect"
	"strings"
	"testing"

	"filippo.io/age"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/internal/backup/backupcrypt"
	"parley/internal/server/logtap"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files")

// testKeys returns the key pair of the golden segment.
func testKeys(t testing.TB) (*backupcrypt.Recipients, backupcrypt.Identities) {
	key, err := age.ParseX25519Identity("AGE-SECRET-KEY-1" + "GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX")
	must(t, err)
	to, err := backupcrypt.ParseRecipients(key.Recipient().String())
	must(t, err)
	return to, backupcrypt.Identities{key}
}

type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

func must(t failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func exampleSegment() *segment {
	s := &segment{After: raft.Mark{Index: 4095, Chain: raft.Chain{1, 2, 3}}, Level: 12,
		Digests: []logtap.Digest{{Index: 4096, Rows: row.Digest{1 << 63, 7}}}}
	chain := s.After.Chain
	for i, data := range []string{"", "a command", "members"} {
		e := raft.Entry{Index: 4096 + raft.Index(i), Term: 3, Kind: raft.Kind(i), Time: 5e9, Data: []byte(data)}
		e.Chain = raft.ChainNext(chain, &e)
		chain = e.Chain
		s.Entries = append(s.Entries, logtap.Entry{Entry: e, Date: 1_799_000_000_123 - int64(i)})
	}
	return s
}

// The stored format of a segment, including its name, does not change.
func TestGoldenSegment(t *testing.T) {
	to, keys := testKeys(t)
	want := exampleSegment()
	path := "testdata/" + want.name().String()
	if *rewrite {
		data, err := want.encode(to)
		must(t, errors.Join(err, os.MkdirAll("testdata", 0o755), os.WriteFile(path, data, 0o644)))
	}
	data, err := os.ReadFile(path)
	must(t, err)
	name, _ := parseSegmentName(strings.TrimPrefix(path, "testdata/"))
	if got, err := decodeSegment(data, name, keys); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %+v, %v, want %+v", got, err, want)
	}
}

// Any flipped bit or truncation is reported as corruption, without a key, and a segment shows no plaintext.
func TestCorruptSegmentIsDetected(t *testing.T) {
	to, _ := testKeys(t)
	s := exampleSegment()
	data, err := s.encode(to)
	must(t, err)
	if bytes.Contains(data, []byte("a command")) || bytes.Contains(data, s.Entries[2].Chain[:8]) {
		t.Error("the segment shows an entry or its chain value")
	}
	for i := range data {
		flipped := bytes.Clone(data)
		flipped[i] ^= 1 << (i % 8)
		for _, bad := range [][]byte{flipped, data[:i]} {
			if _, err := checkSegment(bad, s.name()); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("byte %d: %v", i, err)
			}
		}
	}
}

func TestUnreadableSegmentErrors(t *testing.T) {
	to, keys := testKeys(t)
	other, err := age.GenerateX25519Identity()
	must(t, err)
	s := exampleSegment()
	data, _ := s.encode(to)
	if _, err := decodeSegment(data, s.name(), backupcrypt.Identities{other}); !backupcrypt.IsKeyError(err) {
		t.Errorf("with another key: %v", err)
	}
	renamed := s.name()
	renamed.From.Hash[0]++
	if _, err := decodeSegment(data, renamed, keys); !errors.Is(err, ErrCorrupt) {
		t.Errorf("under another name: %v", err)
	}
	s.Entries[1].Data = []byte("another command")
	data, _ = s.encode(to)
	if _, err := decodeSegment(data, s.name(), keys); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with a broken chain: %v", err)
	}
	s.Level = chat.NewestLevel + 1
	data, _ = s.encode(to)
	if _, err := decodeSegment(data, s.name(), keys); !errors.Is(err, ErrNewer) {
		t.Errorf("with a newer level: %v", err)
	}
}

// Any bytes are rejected or decode to a segment that survives a round trip, both as an object and as its plaintext.
func FuzzSegment(f *testing.F) {
	to, keys := testKeys(f)
	example := exampleSegment()
	data, _ := example.encode(to)
	f.Add(data)
	f.Add(example.encodeBody())
	f.Add([]byte(example.name().String()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if s, err := decodeSegment(data, example.name(), keys); err == nil && s.name() != example.name() {
			t.Errorf("decoded another segment: %+v", s)
		}
		if s := decodeBody(data); s != nil && !reflect.DeepEqual(decodeBody(s.encodeBody()), s) {
			t.Errorf("%+v changes in a round trip", s)
		}
		if name, ok := parseSegmentName(string(data)); ok && name.String() != string(data) {
			t.Errorf("%q is parsed as %v", data, name)
		}
	})
}
