package chat

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"parley/core/row"
)

func sameRow(a, b row.Row) bool {
	return a.Table == b.Table && bytes.Equal(a.Append(nil), b.Append(nil))
}

func sorted(t *row.Table, rows []row.Row) []row.Row {
	slices.SortFunc(rows, func(a, b row.Row) int { return row.CompareKeys(t, a.Key(), b.Key()) })
	return rows
}

// Whatever commands come, from whomever, at whatever times: Apply never fails, what it leaves is
// sound, and its rows give the same state again. Four bytes of the script make one entry.
func FuzzApply(f *testing.F) {
	f.Add([]byte("\x00aaa\x01baa\x02caa"))
	f.Add([]byte{0, 6, 1, 1, 1, 6, 0, 1, 3, 8, 0, 9, 0x42, 2, 0, 1, 3, 9, 0, 2, 1, 5, 0, 0, 0, 6, 1, 1})
	f.Add([]byte{7, 11, 6, 0, 0, 130, 0, 4, 0, 130, 1, 160, 1, 131, 0, 0, 1, 132, 0, 64, 1, 133, 0, 64, 0, 134, 0, 64, 1, 5, 0, 0})
	f.Add([]byte{7, 216, 0, 0, 0, 193, 129, 98, 6, 1, 2, 1, 2, 194, 0, 0, 7, 235, 0, 0, 2, 196, 1, 0})
	f.Add([]byte{7, 11, 6, 0, 7, 11, 7, 0, 2, 1, 2, 0, 0, 96, 0, 3, 1, 97, 1, 7, 2, 98, 1, 3, 0, 99, 1, 3, 1, 100, 1, 3, 1, 101, 1, 3, 0, 102, 0, 7, 2, 5, 0, 0})
	f.Add([]byte{7, 11, 6, 0, 7, 11, 7, 0, 0, 130, 0, 4, 0, 103, 0, 0, 0, 103, 3, 0, 0, 97, 1, 4, 0, 130, 0, 224, 0, 103, 2, 0})
	f.Add([]byte{7, 11, 7, 0, 7, 80, 0, 8, 7, 81, 0, 200, 0, 84, 0, 0, 7, 80, 1, 8, 7, 87, 0, 128, 7, 81, 1, 201, 1, 86, 1, 0, 7, 82, 0, 0, 0, 133, 0, 35, 1, 5, 0, 0})
	f.Add([]byte{7, 11, 7, 0, 7, 64, 1, 0, 1, 66, 0, 0, 1, 69, 7, 65, 1, 70, 1, 1, 0, 96, 0, 1, 0, 96, 0, 2, 7, 68, 0, 9, 7, 71, 2, 97, 1, 5, 0, 0})
	f.Add([]byte{7, 11, 7, 0, 0, 96, 0, 1, 1, 96, 0, 2, 0, 49, 0, 2, 7, 53, 9, 1, 7, 54, 0, 1, 7, 55, 0, 1, 7, 52, 1, 0, 7, 56, 0, 2, 0, 48, 0, 2, 0, 57, 0, 0})
	f.Add([]byte{7, 11, 7, 0, 7, 32, 0, 4, 7, 33, 0, 0, 7, 34, 0, 1, 7, 34, 0, 6, 7, 35, 0, 0, 7, 33, 1, 3, 7, 34, 1, 0, 7, 35, 1, 1, 7, 36, 0, 1, 7, 38, 2, 1, 0, 39, 2, 2, 0, 5, 0, 0})
	f.Fuzz(func(t *testing.T, script []byte) {
		w := newWorld(t, queue(2), devices(2), func(s *Settings) { s.MultiLogin = len(script)%2 == 0 })
		w.signup("ada", "bob")
		for ; len(script) >= 4 && w.at.Index < 200; script = script[4:] {
			w.step(script[0], script[1], script[2], script[3])
		}
		w.reload()
	})
}

// Each of the leader's commands, with fields that no leader would write, leaves a state that loads again.
func TestAnyCommandOfTheLeader(t *testing.T) {
	for seed := range uint64(8) {
		g := newGenerator(t, seeded(seed), true)
		g.steps(80)
		for _, cmd := range commands {
			if _, wraps := cmd.(ByOperator); cmd.info().From == FromLeader && !wraps {
				g.give(DeviceID{}, g.filled(cmd))
				g.reload()
			}
		}
	}
}

// step lets one of a few devices, or the leader, give a command. Some come with times and evidence
// that no leader would write.
func (w *world) step(who, kind, x, y byte) {
	if who&0x80 != 0 {
		w.at.Time += int64(int8(who)) << (x % 64)
	}
	w.at.Time += int64(who>>4&7) * 9 * second
	cmd := command(kind, x, y)
	if 80 <= kind && kind < 96 {
		cmd = w.fileCommand(kind, x, y)
	}
	if 64 <= kind && kind < 80 {
		cmd = w.notifyCommand(kind, x, y)
	}
	if 48 <= kind && kind < 64 {
		cmd = w.eraseCommand(kind, x, y)
	}
	if 32 <= kind && kind < 48 && w.s.Level() >= Teams {
		cmd = w.programCommand(kind, x, y)
	}
	if w.s.Level() >= Rooms {
		w.at.Level = w.s.Level()
	}
	switch id := fuzzDevice(who); {
	case who%8 == 7:
		w.internal(cmd)
	case who%8 == 6:
		w.try(id, cmd, Evidence{Version: uint64(y), Invite: InviteHash{y % 4}})
	default:
		w.do(id, cmd)
	}
}

// eraseCommand aims at the conversations and accounts that there are. Its steps of sweeps are such as no leader would make.
func (w *world) eraseCommand(kind, x, y byte) Command {
	id, seq, a := ConversationID(x), uint64(y), w.s.accounts[int(x)%len(w.s.accounts)]
	if c := w.s.erasure.threadFrom(id); c != nil {
		id = c.id
	}
	in, operator := Where{ID: id}, func(cmd Command) Command { return ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: cmd} }
	blanked := Blanked{Message{Index: seq, Conversation: id, Seq: seq, Author: a.uid}, true, string([]byte{y})}
	return []Command{
		RemoveMessage{in, seq}, ReportMessage{in, seq, string([]byte{'a' + y})}, DismissReport{in, seq},
		operator(DeleteRoom{id, w.s.RoomName(id)}), operator(EraseUser{a.name, a.uid}),
		operator(SetRetention{x%2 == 1, id * ConversationID(1-x%2), int64(int8(y))}),
		ExpireMessages{[]Expiry{{id, seq, int64(int8(x)) << 56}}},
		operator(AgeImports{int64(int8(x)) << (y % 57)}),
		ExpireImported{[]Expiry{{id, seq, int64(int8(x)) << 56}}},
		DeleteErased{id, uint64(x%3) + 1, seq, []RowKey{{x % 16, [2]uint64{seq << placeBits, seq}}}},
		BlankErased{w.s.erasure.walk.began, Cursor{id * ConversationID(y%2), uint64(y % 2)}, []Blanked{blanked}},
		DeleteAccount{Erase: true},
	}[(kind-48)%10]
}

// programCommand aims at the imports and tokens that there are.
func (w *world) programCommand(kind, x, y byte) Command {
	operator := func(cmd Command) Command { return ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: cmd} }
	uid := func(n byte) UID { return w.s.accounts[int(n)%len(w.s.accounts)].uid }
	to, name, hash := &imported{}, []string{"ada", "bob", "ci", "general"}[x%4], InviteHash{y % 4}
	if all := w.s.imports.conversations; len(all) > 0 {
		to = all[int(x)%len(all)]
	}
	msg := ImportMessage{Conversation: to.id, Seq: to.messages + 1, Author: uid(y >> 5), Body: name[:x>>6], OpensThread: y&1 != 0, EndsThread: y&4 != 0, Edited: y&8 != 0}
	if msg.Body += "a"[:bit(x < 128)]; y&2 != 0 {
		msg.Root, msg.Placement = uint64(1+x>>4&3), InThread
	}
	if y&16 != 0 {
		msg.Reactions, msg.PinnedBy = []ImportedReaction{{":a:", []UID{uid(x), uid(y)}}}, uid(x)
	}
	return []Command{
		operator(ImportAccount{Source: string([]byte{'a' + x}), Name: name, Role: ImportRole(y % 8), Existing: uid(y) * UID(y>>7)}),
		operator(BeginImport{string([]byte{'a' + x}), "#a", y&1 != 0, [2]UID{uid(x) * UID(y>>1&1), uid(y) * UID(y>>1&1)}}),
		msg,
		operator(FinishImport{to.id, []string{"#" + name, ""}[y&1], "", y&2 != 0, []UID{uid(0), uid(1), uid(y >> 2)}, []UID{uid(0)}}),
		operator(CreateBot{name, hash}), operator(SetBotToken{Name: name, Hash: hash}),
		Post{Hash: hash, Key: PostKey{x >> 2}, To: name, Body: "hi", Since: uint64(y)},
		CreateHook{Where{Name: "#" + []string{"a", name}[y>>7]}, name, hash}, RevokeHook{uid(x)},
	}[(kind-32)%9]
}

// notifyCommand aims at the subscriptions that there are.
func (w *world) notifyCommand(kind, x, y byte) Command {
	item := NotifiedItem{UID(x), uint64(x), uint64(y), y > 200}
	if all := w.s.notifications.subscribers; len(all) > 0 && x < 200 {
		item.Account = all[int(x)%len(all)].uid
		item.Subscription = w.s.notifications.Subscriptions(item.Account)[0].ID
	}
	set := []Set{{"push", "off"}, {"push", "on"}, {"push-hosts", string([]byte{y})}, {"push-delay", fmt.Sprint(y, "m")}}[x%4]
	return []Command{
		SetPushKey{testPushKey, uint64(x)}, AskPushKey{}, subscription(string([]byte{'a' + y})), Unsubscribe{}, Notified{[]NotifiedItem{item}},
		SetNotify{NotifyParts(x), NotifySettings{int64(int8(y)), int(x), int(y) * 8, string([]byte{y}), int(int8(x)), y%2 == 0, 0, ""}},
		SetNotifyLevel{Where{Name: []string{"#a", General, "ada", "bob"}[x%4]}, NotifyLevel(y)}, ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: set},
	}[kind%8]
}

// fileCommand aims at the files that there are.
func (w *world) fileCommand(kind, x, y byte) Command {
	id, owner := FileID(x), UID(x)
	if all := w.s.files.all; len(all) > 0 {
		id = all[int(x)%len(all)].ID
	}
	if x < 200 {
		owner = w.s.accounts[int(x)%len(w.s.accounts)].uid
	}
	name := []string{"a", "a", "a", "../a"}[y%4]
	return []Command{
		ReserveFile{Upload{owner, uint64(y >> 4), int64(y>>2) << (y % 64), [32]byte{x}, name}, "image/png", uint32(y & 8), 1, int64(int8(x)) << (y % 64)},
		StoreFiles{FileIDsOf(id, FileID(y)), w.s.files.Bucket().Since * uint64(y%2), int64(y) * second}, LoseFiles{FileIDsOf(id), y%2 == 0}, ExpireFiles{},
		Send{To: []string{"bob", General}[y>>7], Body: WithFiles("", name), Files: FileIDsOf(id)}, DropFile{id}, SetPhoto{id},
		ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: SetBucket{name[:y>>7], name, uint64(x % 2)}},
	}[kind%8]
}

func fuzzDevice(b byte) DeviceID {
	return []DeviceID{dev("ada"), dev("bob"), dev("a"), dev("b")}[b%4]
}

func command(kind, x, y byte) Command {
	name := []string{"ada", "BOB", "a", "system", "é", ""}[x%6]
	if kind >= 192 {
		cmd := []Command{
			SetRole{Name: name, Admin: y%2 == 0, Guest: y%8 == 7}, CreateInvite{InviteHash{x % 4}, uint64(y % 4), int64(y) * second, x > 127, y%8 == 7, ""},
			Suspend{name}, Resume{name}, ResetPassword{Name: name}, Block{name}, Unblock{name}, SetRole{Name: name, Admin: true},
		}[kind%8]
		if kind&8 != 0 {
			return ByOperator{Seq: uint64(kind >> 4 & 3), Command: cmd}
		}
		return cmd
	}
	if in := (Where{Name: []string{"#a", General, "ada", "bob"}[y%4], ID: ConversationID(max(x, 224) - 224)}); kind >= 128 {
		return []Command{
			ChangeRoom{Op: RoomOp(1 + y>>5), Room: in, User: name, Private: y&4 != 0, Owner: y&8 != 0}, Send{To: in.Name, Body: "@" + name},
			Edit{In: in, Seq: uint64(y >> 5), Body: name}, Unsend{in, uint64(y >> 5)}, MarkRead{in, uint64(y >> 5), y&4 != 0},
		}[kind%5]
	}
	if kind >= 120 {
		return []Command{
			LeaveRooms{name}, CleanRooms{name, y%2 == 0, y%3 == 0}, ByOperator{Seq: uint64(y % 4), Command: CleanRooms{Name: name}},
			ByOperator{Seq: uint64(y % 4), Command: Set{limitRules[x%byte(limitCount)].name, fmt.Sprint(y >> 2)}},
		}[kind%4]
	}
	if in, seq := (Where{Name: []string{"#a", General, "bob", "ada,bob,a"}[y%4]}), uint64(x%8); kind >= 96 {
		return []Command{
			Send{To: in.Name, Body: "@here"}, Send{To: in.Name, Body: "@" + name, ReplyTo: seq, Placement: Placement(y >> 2 % 3)},
			React{in, seq, []string{"👍", "❤", "❤\ufe0f", "\xff"}[y>>6], y&4 != 0}, Pin{in, seq, y&4 != 0}, Follow{in, seq, y&4 != 0},
			MarkThread{in, seq, uint64(y >> 2), y&2 != 0}, SetProfile{ProfileParts(y), name, name, string([]byte{y}), ""},
			ConfigureRoom{ConfigureOp(1 + x%5), Where{in.Name, ConversationID(max(x, 224) - 224)}, "#" + name},
		}[kind%8]
	}
	switch kind % 12 {
	case 1:
		return Signup{Name: name, Label: string([]byte{y})}
	case 2:
		return Login{Name: name, Label: string([]byte{y}), Takeover: y%2 == 0}
	case 3:
		return Logout{}
	case 4:
		return Passwd{CloseOthers: x%2 == 0}
	case 5:
		return DeleteAccount{}
	case 6:
		return Send{To: name, Body: []string{"", "x", "\x00", "\xff"}[y%4], ToUID: UID(y >> 3), ReplyTo: uint64(x)}
	case 7:
		return Void{}
	case 8:
		return Heard{Items: []HeardItem{
			{Device: fuzzDevice(x), Epoch: uint64(x >> 4), Cursor: uint64(y), Marks: []Mark{{ConversationID(y), uint64(x)}}},
			{Device: fuzzDevice(y), Epoch: uint64(y >> 4), Cursor: 1 << (x % 64)},
		}}
	case 9:
		return Expire{Leases: []Lapse{{fuzzDevice(x), uint64(y)}, {fuzzDevice(y), 1}}}
	case 10:
		return CloseIdle{Devices: []DeviceID{fuzzDevice(x), fuzzDevice(y)}}
	case 11:
		return Raise{Level: x % (NewestLevel + 1)}
	}
	return nil
}

// Load takes rows or refuses them, and never fails. What it takes is sound, and has exactly the rows
// it was made from.
func FuzzLoad(f *testing.F) {
	for _, policy := range []func(*Settings){multi, open} {
		w := lived(f, policy)
		w.reload()
		f.Add(packed(w.store.hot()))
	}
	f.Add(packed(busyRooms(f).store.hot()))
	f.Add(packed(administered(f).store.hot()))
	f.Add(packed(busyTeam(f).store.hot()))
	f.Fuzz(func(t *testing.T, b []byte) {
		rows := unpacked(b)
		s := New(DefaultSettings())
		if s.Load(rows) != nil {
			return
		}
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		if len(rows) == 0 || rows[0].Table != settingTable {
			rows = append(Genesis(s.settings), rows...)
		}
		var want row.Digest
		for _, r := range rows {
			want.Add(r)
		}
		equal(t, "hash", s.Hash(), want[0])
		equal(t, "hash of a clone", s.Clone().Hash(), want[0])
	})
}

// busyTeam has rows in each hot table that threads, profiles and renames have brought.
func busyTeam(t failer) *world {
	w, in := withRooms(t), Where{Name: "#ops"}
	w.raiseToTeams()
	for _, cmd := range []Command{
		ChangeRoom{Op: CreateRoom, Room: in, Private: true}, ConfigureRoom{RenameRoom, in, "#ärger"}, ConfigureRoom{Op: ShareHistory, Room: in},
		inThread("#ops", 1), inThread("#ops", 1), Send{To: "#ops", Body: "x"}, inThread("#ops", 2), Send{To: "bob,eve", Body: "x"},
		SetProfile{Parts: ProfileName, DisplayName: "Zoë"},
	} {
		w.must(dev("ada"), cmd)
	}
	w.operate(SetRole{Name: "eve", Guest: true})
	return w
}

// packed puts rows into bytes, each behind the number of its table.
func packed(rows []row.Row) (b []byte) {
	for _, r := range rows {
		b = r.Append(append(b, byte(slices.Index(Tables(), r.Table))))
	}
	return b
}

func unpacked(b []byte) (rows []row.Row) {
	tables := Tables()
	for len(b) > 0 && int(b[0]) < len(tables) {
		r, rest, err := row.Decode(tables[b[0]], b[1:])
		if err != nil {
			break
		}
		rows, b = append(rows, r), rest
	}
	return rows
}
