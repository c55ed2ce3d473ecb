package check

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/view"
)

// These rules of the "digest" checker extend those in corrupt_input.go to sessions, snapshots, clients' outboxes
// and other encodings.

// FuzzCorruptStorage decodes changed copies of a server's rows, and of an outbox. Each attempt must either fail with an
// error or lose nothing.
func (k *Checks) FuzzCorruptStorage(s *view.Server, upTo func(n int) int) {
	if !k.isAtEndOfLog(s) {
		return
	}
	rows := s.Disk.AllRows()
	sessions := slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool { return r.Table != session.Tables()[0] })
	for range 24 {
		if len(sessions) > 0 {
			k.loadCorruptSession(sessions[upTo(len(sessions))], upTo)
		}
		k.readCorruptSnapshot(rows[upTo(len(rows))], upTo)
		k.decodeCorruptRow(rows[upTo(len(rows))], upTo)
		k.decodeCorruptOutbox(upTo)
		k.decodeCorruptRecords(upTo)
	}
	k.recoverCorruptLog(k.w.Config(s).Raft, upTo)
	k.decodeCorruptMessageRows(rows, upTo)
}

func (k *Checks) loadCorruptSession(was row.Row, upTo func(n int) int) {
	changed := corruptRow(was, upTo)
	var before, after session.Table
	if err := before.Load([]row.Row{was}); err != nil {
		k.fail(ofDigest, "a session cannot be loaded from its own row: %v", err)
	}
	if after.Load([]row.Row{changed, changed}) == nil {
		k.fail(ofDigest, "a session was loaded twice\nrow: %v", changed.Values)
	}
	if after.Load([]row.Row{changed}) == nil && (after.Hash() == before.Hash()) != slices.Equal(changed.Values, was.Values) {
		k.fail(ofDigest, "a corrupt session was neither rejected nor loaded as it is\nit was: %v\nit is:  %v",
			was.Values, changed.Values)
	}
}

// decodeCorruptRow passes a corrupted row encoding to both row decoders, which must agree.
func (k *Checks) decodeCorruptRow(was row.Row, upTo func(n int) int) {
	data := corruptBytes(was.Append(nil), upTo)
	decoded, rest, err := row.Decode(was.Table, data)
	scanned := row.Row{Table: was.Table, Values: make([]row.Value, len(was.Values))}
	if _, ok := scanned.Scan(data, func(b []byte) string { return string(b) }); ok != (err == nil) {
		k.fail(ofDigest, "only one of the decoders of rows accepts a corrupt row\nbytes: %x\nerror: %v", data, err)
	}
	if err != nil {
		return
	}
	sum, hash, _ := scanned.Marks(nil)
	sumAlone, _ := scanned.SumIn(nil)
	hasSameSums := sum == decoded.Sum() && sumAlone == sum && hash == decoded.Hash()
	if !hasSameSums || !bytes.Equal(append(decoded.Append(nil), rest...), data) {
		k.fail(ofDigest, "a corrupt row was neither rejected nor decoded as it is\nbytes: %x\ndecoded: %v", data, decoded.Values)
	}
}

// decodeCorruptRecords decodes corrupted encodings of the cluster's configuration and of a result that a session has
// stored.
func (k *Checks) decodeCorruptRecords(upTo func(n int) int) {
	data := corruptBytes(k.Members().Encode(), upTo)
	if got, err := raft.DecodeMembers(data); err == nil && !bytes.Equal(got.Encode(), data) {
		k.fail(ofDigest, "a corrupt configuration was neither rejected nor decoded as it is\nbytes: %x", data)
	}
	_, result := k.Ledger.Model.CommandAt(uint64(1 + upTo(len(k.Log))))
	data = corruptBytes(chat.AppendResult(nil, result), upTo)
	if got, err := chat.DecodeResult(data); err == nil && !bytes.Equal(chat.AppendResult(nil, got), data) {
		k.fail(ofDigest, "a corrupt result was neither rejected nor decoded as it is\nbytes: %x", data)
	}
}

// messageRowDecoders holds, for each table that a server reads on demand instead of loading it, the function that
// decodes its rows.
var messageRowDecoders = map[string]func(row.Row) (any, error){
	"message": func(r row.Row) (any, error) { return chat.MessageOf(r) },
	"feed":    func(r row.Row) (any, error) { return chat.EventsOf(r) },
	"edit":    func(r row.Row) (any, error) { return chat.RevisionOf(r) },
	"mentioned": func(r row.Row) (any, error) {
		list, _, err := chat.MentionsOf([]row.Row{r})
		return list, err
	},
}

// decodeCorruptMessageRows verifies that each of messageRowDecoders rejects a row with a missing column, and notices
// any change to an encoded column.
func (k *Checks) decodeCorruptMessageRows(rows []row.Row, upTo func(n int) int) {
	for _, was := range rows {
		decode := messageRowDecoders[was.Table.Name]
		if decode == nil || upTo(4) > 0 {
			continue
		}
		changed := corruptRow(was, upTo)
		if upTo(8) == 0 {
			changed.Values = changed.Values[:len(changed.Values)-1]
		}
		isTextSame := slices.EqualFunc(was.Values, changed.Values, func(a, b row.Value) bool { return a.Str == b.Str })
		want, _ := decode(was)
		if got, err := decode(changed); err == nil && !isTextSame && reflect.DeepEqual(got, want) {
			k.fail(ofDigest, "a corrupt row of the table %s was decoded as if it were intact\nit was: %v\nit is:  %v",
				was.Table.Name, was.Values, changed.Values)
		}
	}
}

// recoverCorruptLog starts Raft from the first entries of the log, with one inconsistency that it must notice.
func (k *Checks) recoverCorruptLog(cfg raft.Config, upTo func(n int) int) {
	entries := slices.Clone(k.Log[:min(len(k.Log), 4)])
	last := entries[len(entries)-1]
	rec := raft.Recovered{Hard: raft.Hard{Term: last.Term, Commit: last.Index}, Entries: entries}
	if _, err := raft.New(cfg, rec, 0); err != nil {
		k.fail(ofDigest, "Raft cannot recover the start of its own log: %v", err)
	}
	i := upTo(len(entries))
	changes := []func(){
		func() { rec.Entries = slices.Delete(entries, i, i+1) },
		func() { entries[len(entries)-1].Term-- },
		func() { entries[i].Time = -1 },
		func() { entries[i].Data = append(slices.Clip(entries[i].Data), 0) },
		func() { rec.Hard.Term-- },
		func() { rec.Hard.Term = 1 << 62 },
		func() { rec.Hard.Commit++ },
		func() { rec.Compact.Term = 1 }, // the cluster's chain checksum is missing
		func() { rec.Members = &raft.Members{Index: last.Index} },
	}
	change := upTo(len(changes))
	changes[change]()
	if _, err := raft.New(cfg, rec, 0); err == nil {
		k.fail(ofDigest, "Raft has started from an inconsistent log\nit has change %d of recoverCorruptLog", change)
	}
}

// readCorruptSnapshot corrupts a snapshot that contains one row, recomputes the chunk's checksum, and reads the
// snapshot back.
func (k *Checks) readCorruptSnapshot(r row.Row, upTo func(n int) int) {
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(raft.Mark{Index: 1, Term: 1}, put)
		w.Table(r.Table)
		if err := w.Row(r); err != nil {
			return store.Snapshot{}, err
		}
		return w.Finish()
	})
	if err != nil || store.CheckPiece(0, held.Data) != nil { // a large row spans several chunks
		return
	}
	body := corruptBytes(held.Data[:len(held.Data)-crc32.Size], upTo)
	numbered := append(make([]byte, 8), body...)
	piece := binary.BigEndian.AppendUint32(body, crc32.Checksum(numbered, crc32.MakeTable(crc32.Castagnoli)))
	held.Of.Size = uint64(len(piece))
	from := func(offset uint64, n int) ([]byte, error) { return piece[offset:][:n], nil }
	err = store.ReadSnapshot(held.Of, from, []*row.Table{r.Table}, func(row.Row) error { return nil })
	if (err == nil) != bytes.Equal(piece, held.Data) {
		k.fail(ofDigest, "a snapshot must be accepted exactly if it is unchanged\nit was: %x\nit is:  %x\nerror: %v",
			held.Data, piece, err)
	}
}

// decodeCorruptOutbox compacts a random outbox as a client does, and decodes it with and without a change.
func (k *Checks) decodeCorruptOutbox(upTo func(n int) int) {
	number := func() uint64 { return uint64(upTo(3) * upTo(200)) }
	save := &session.Save{Next: 4, Through: number(), History: session.History{Crossings: number(), Left: number()}}
	for i := range upTo(4) {
		save.Add = append(save.Add, session.Line{DSeq: uint64(i + 1), Command: []byte("a command"), Alone: upTo(2) == 0})
	}
	var journal session.Journal
	journal.Apply(save)
	data := journal.Whole().Append(nil)
	if got, err := session.DecodeSave(data); err != nil || !reflect.DeepEqual(got, save) {
		k.fail(ofDigest, "compacting an outbox changed it\nit was: %+v\nit is:  %+v\nerror: %v", save, got, err)
	}
	data = corruptBytes(data, upTo)
	if got, err := session.DecodeSave(data); err == nil && !bytes.Equal(got.Append(nil), data) {
		k.fail(ofDigest, "a corrupt outbox was neither rejected nor decoded as it is\nbytes: %x\ndecoded: %+v", data, got)
	}
	data = corruptBytes(save.History.Append(nil), upTo)
	if got, rest, err := session.DecodeHistory(data); err == nil && !bytes.Equal(append(got.Append(nil), rest...), data) {
		k.fail(ofDigest, "an outbox's corrupt history was neither rejected nor decoded as it is\nbytes: %x", data)
	}
}
