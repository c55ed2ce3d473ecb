package diary

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
)

// Values of the core as bytes, by their types: what is added to an input is in the diary without a line here.
// Numbers are varints, texts and lists have their length before them, and what stands behind an interface has
// the name of its type.

var tableType = reflect.TypeFor[*row.Table]()

// format is the number in a diary's title. Formats differ in which fields a type has: later ones come last.
type format int

const newest format = 12

// formerly is how many fields a type has in format 1, 2 and so on, as far as it has more now. That includes the
// fields in removed.
var formerly = map[reflect.Type][]int{
	reflect.TypeFor[store.Save]():                {11, 12},
	reflect.TypeFor[replica.Disk]():              {1, 1, 1, 1, 1, 1},
	reflect.TypeFor[replica.Chunk]():             {4, 4},
	reflect.TypeFor[raft.Config]():               {10, 10, 12, 12, 13, 15, 15, 15},
	reflect.TypeFor[raft.Recovered]():            {5, 5},
	reflect.TypeFor[store.Recovered]():           {10},
	reflect.TypeFor[replica.Presence]():          {1, 3, 3, 3, 3, 3},
	reflect.TypeFor[replica.Ack]():               {4},
	reflect.TypeFor[replica.Call]():              {13, 14, 15, 15, 16, 19, 19},
	reflect.TypeFor[replica.PeerMessage]():       {10, 10, 13, 13, 17, 17, 17, 18, 20, 20},
	reflect.TypeFor[chat.Identity]():             {6, 6, 7, 7, 9},
	reflect.TypeFor[replica.Reply]():             {13, 16, 18, 18, 33, 36, 36, 39, 40, 41, 42},
	reflect.TypeFor[replica.Config]():            {12, 15, 21, 24, 31, 32, 42, 44, 47, 53},
	reflect.TypeFor[replica.LogSurvey]():         {2, 2, 2, 2, 2, 2, 2, 2, 2},
	reflect.TypeFor[replica.LogReport]():         {5, 5, 5, 5, 5, 5, 5, 5, 5},
	reflect.TypeFor[replica.Attach]():            {7, 7, 9, 9},
	reflect.TypeFor[replica.History]():           {6, 6, 7, 7, 9, 9, 9, 9, 9, 9},
	reflect.TypeFor[replica.Search]():            {4, 4, 4, 4, 7, 7, 10, 13},
	reflect.TypeFor[replica.FileReport]():        {9, 9, 9, 9, 9, 9, 9, 9},
	reflect.TypeFor[replica.Filter]():            {3, 3, 3, 3, 3, 3},
	reflect.TypeFor[replica.Match]():             {7, 7, 7, 7, 10, 10, 11, 14},
	reflect.TypeFor[replica.Matched]():           {6, 6, 6, 6, 6, 6, 6, 6},
	reflect.TypeFor[replica.Found]():             {3, 3, 3, 3, 3, 3, 3, 3},
	reflect.TypeFor[replica.ListMessages]():      {4, 4, 4, 4, 4, 4, 4, 4},
	reflect.TypeFor[replica.Report]():            {5, 5, 5, 5, 5, 5, 5, 5, 5, 5},
	reflect.TypeFor[replica.Thread]():            {5, 5, 8, 8},
	reflect.TypeFor[replica.Push]():              {8, 8, 11, 11, 16, 16, 16, 17, 17, 17},
	reflect.TypeFor[replica.Attached]():          {6, 6, 6, 6},
	reflect.TypeFor[replica.Closing]():           {5, 5, 5, 5, 6, 6},
	reflect.TypeFor[replica.PreviewErasure]():    {4, 4, 4, 4, 4, 5},
	reflect.TypeFor[replica.ProofChecked]():      {3, 3, 3, 3, 3, 3},
	reflect.TypeFor[chat.Preview]():              {8, 8, 8, 8, 8, 10},
	reflect.TypeFor[chat.Event]():                {7, 7, 8, 8, 8, 8, 8, 8, 8, 8},
	reflect.TypeFor[chat.Edit]():                 {3, 3, 3, 3, 3, 3, 3, 3, 3, 3},
	reflect.TypeFor[chat.Message]():              {9, 9, 11, 11, 17, 17, 17, 19, 19, 19},
	reflect.TypeFor[chat.Send]():                 {4, 4, 4, 4, 6, 6, 6, 6, 6, 6},
	reflect.TypeFor[chat.FinishRestore]():        {5, 5, 5, 5, 5, 5, 5, 5, 5, 5, 5},
	reflect.TypeFor[chat.MarkThread]():           {3, 3, 3, 3, 3, 3},
	reflect.TypeFor[chat.CleanRooms]():           {2, 2, 2, 2, 2},
	reflect.TypeFor[chat.Post]():                 {6, 6, 6, 6, 6, 8, 9, 9, 9, 9},
	reflect.TypeFor[chat.Envelope]():             {4, 4, 4, 4, 4, 4, 4, 4, 4, 4},
	reflect.TypeFor[chat.NoteDelivery]():         {6, 6, 6, 6, 6, 6, 6, 6, 6, 6},
	reflect.TypeFor[replica.Post]():              {5, 5, 5, 5, 5, 6, 7, 7, 7, 7},
	reflect.TypeFor[chat.Hook]():                 {7, 7, 7, 7, 7, 9, 9, 9, 10, 10},
	reflect.TypeFor[chat.Raise]():                {1, 1, 1, 1, 1, 1, 1, 1},
	reflect.TypeFor[chat.Person]():               {10, 10, 10, 10, 10, 12, 12, 12, 12, 12},
	reflect.TypeFor[chat.Account]():              {12, 12, 12, 12, 12, 19, 23, 24, 25, 25},
	reflect.TypeFor[chat.RoomMember]():           {3, 3, 3, 3, 3},
	reflect.TypeFor[chat.SetRole]():              {2, 2, 2, 2, 3, 3, 3, 3, 3, 3},
	reflect.TypeFor[chat.OpenInvite]():           {6, 6, 6, 6, 6, 6, 6, 6, 6, 9},
	reflect.TypeFor[replica.InviteList]():        {1, 1, 1, 1, 1, 1, 1, 1, 1},
	reflect.TypeFor[replica.EmailState]():        {7, 7, 7, 7, 7, 7, 7, 7, 7},
	reflect.TypeFor[chat.CreateInvite]():         {4, 4, 4, 4, 5, 5, 5, 5, 5, 5},
	reflect.TypeFor[chat.MailInvite]():           {7, 7, 7, 7, 7, 7, 7, 7, 7, 7},
	reflect.TypeFor[chat.SetProfile]():           {4, 4, 4, 4, 4, 4, 4, 4, 4, 4},
	reflect.TypeFor[chat.DeleteAccount]():        {0, 0, 0, 0},
	reflect.TypeFor[chat.ImportMessage]():        {16, 16, 16, 16, 16},
	reflect.TypeFor[replica.ListRooms]():         {2, 2, 2, 2, 2},
	reflect.TypeFor[chat.ByOperator]():           {2, 2, 2, 2},
	reflect.TypeFor[chat.Summary]():              {15, 15, 15, 15, 20},
	reflect.TypeFor[replica.Note]():              {6, 6, 6, 6, 6},
	reflect.TypeFor[chat.NotifySettings]():       {6, 6, 6, 6, 6, 7, 7, 7, 7, 7},
	reflect.TypeFor[replica.ListConversations](): {3, 3, 3, 3},
	reflect.TypeFor[replica.Listing]():           {3, 3, 3, 3},
	reflect.TypeFor[chat.Claims]():               {11, 11, 11, 11, 11, 11},
	reflect.TypeFor[replica.RefreshDone]():       {5, 5, 5, 5, 5, 5},
	reflect.TypeFor[replica.Output]():            {18, 19, 20, 20, 24, 26, 26, 26},
	reflect.TypeFor[chat.Offboard]():             {6, 6, 6, 6, 6, 6, 7, 7, 7, 7},
	reflect.TypeFor[chat.Belongings]():           {16, 16, 16, 16, 16, 16, 18, 19, 21, 22, 32},
	reflect.TypeFor[replica.ListBelongings]():    {1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2},
	reflect.TypeFor[replica.ClockQuery]():        {1, 1, 1, 1, 1, 1, 1},
	reflect.TypeFor[replica.ZoneOffset]():        {2, 2, 2, 2, 2, 2, 2},
	reflect.TypeFor[chat.Sizes]():                {29, 29, 29, 29, 29, 29, 29, 34, 36, 36, 60},
	reflect.TypeFor[replica.ChoiceList]():        {1, 1, 1, 1, 1, 1, 1, 1},
	reflect.TypeFor[chat.BotOptions]():           {3, 3, 3, 3, 3, 3, 3, 6},
	reflect.TypeFor[chat.Scheduled]():            {19, 19, 19, 19, 19, 19, 19, 19},
	reflect.TypeFor[chat.Repeat]():               {4, 4, 4, 4, 4, 4, 4, 4},
	reflect.TypeFor[chat.Result]():               {15, 15, 15, 15, 15, 15, 15},
	reflect.TypeFor[chat.Passwd]():               {1, 1, 1, 1, 1, 1, 1, 1, 1, 1},
	reflect.TypeFor[chat.ResetPassword]():        {1, 1, 1, 1, 1, 1, 1, 1, 1, 1},
	reflect.TypeFor[chat.SetPassword]():          {2, 2, 2, 2, 2, 2, 2, 2, 2, 2},
	reflect.TypeFor[chat.EndDevices]():           {3, 3, 3, 3, 3, 3, 3, 3, 3, 3},
	reflect.TypeFor[chat.SetBotToken]():          {2, 2, 2, 2, 2, 2, 2, 2, 2, 2},
	reflect.TypeFor[chat.Interact]():             {7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7},
	reflect.TypeFor[chat.Interaction]():          {11, 11, 11, 11, 11, 11, 11, 11, 11, 11, 11},
	reflect.TypeFor[chat.Button]():               {7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7},
}

// encode appends a value. An empty list is not no list, unless alike.
func encode(b []byte, v reflect.Value, alike bool) []byte {
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			return append(b, 1)
		}
		return append(b, 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return binary.AppendVarint(b, v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return binary.AppendUvarint(b, v.Uint())
	case reflect.String:
		return append(binary.AppendUvarint(b, uint64(v.Len())), v.String()...)
	case reflect.Slice:
		if v.IsNil() && !alike {
			return append(b, 0)
		}
		b = binary.AppendUvarint(b, uint64(v.Len())+1)
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return append(b, v.Bytes()...)
		}
		return encodeEach(b, v, alike)
	case reflect.Array:
		return encodeEach(b, v, alike)
	case reflect.Struct:
		for i := range v.NumField() {
			b = encode(b, v.Field(i), alike)
		}
		return b
	case reflect.Pointer:
		switch {
		case v.IsNil():
			return append(b, 0)
		case v.Type() == tableType:
			return encode(append(b, 1), v.Elem().FieldByName("Name"), alike)
		}
		return encode(append(b, 1), v.Elem(), alike)
	case reflect.Interface:
		if v.IsNil() {
			return append(b, 0)
		}
		b = encode(b, reflect.ValueOf(storedName(v.Elem().Type())), alike)
		return encode(b, v.Elem(), alike)
	}
	panic(fmt.Sprintf("diary: a %v is no plain data", v.Type()))
}

func encodeEach(b []byte, v reflect.Value, alike bool) []byte {
	for i := range v.Len() {
		b = encode(b, v.Index(i), alike)
	}
	return b
}

var errShort = errors.New("a value is cut off")

// decoder reads what encode wrote. After an error it gives nothing more.
type decoder struct {
	format format
	b      []byte
	err    error
}

func (d *decoder) fail(err error) {
	if d.err == nil {
		d.b, d.err = nil, err
	}
}

func (d *decoder) uint() uint64 {
	n, size := binary.Uvarint(d.b)
	if size <= 0 {
		d.fail(errShort)
		return 0
	}
	d.b = d.b[size:]
	return n
}

// take gives the next n bytes.
func (d *decoder) take(n uint64) []byte {
	if n > uint64(len(d.b)) {
		d.fail(errShort)
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

func (d *decoder) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(d.uint() != 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n, size := binary.Varint(d.b)
		if size <= 0 || v.OverflowInt(n) {
			d.fail(errShort)
			return
		}
		d.b = d.b[size:]
		v.SetInt(n)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		n := d.uint()
		if v.OverflowUint(n) {
			d.fail(fmt.Errorf("%d is no %v", n, v.Type()))
			return
		}
		v.SetUint(n)
	case reflect.String:
		v.SetString(string(d.take(d.uint())))
	case reflect.Slice:
		d.list(v)
	case reflect.Array:
		for i := range v.Len() {
			d.value(v.Index(i))
		}
	case reflect.Struct:
		for _, field := range d.format.layout(v.Type()) {
			if field.Index == nil {
				d.value(reflect.New(field.Type).Elem())
			} else {
				d.value(v.FieldByIndex(field.Index))
			}
		}
	case reflect.Pointer:
		d.pointer(v)
	case reflect.Interface:
		d.behind(v)
	}
}

func (d *decoder) list(v reflect.Value) {
	n := d.uint()
	if n == 0 {
		return
	}
	if n--; n > uint64(len(d.b)) { // each element takes a byte at least
		d.fail(errShort)
		return
	}
	if v.Type().Elem().Kind() == reflect.Uint8 {
		v.SetBytes(d.take(n))
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), 0, int(min(n, 1024))))
	one := reflect.New(v.Type().Elem()).Elem()
	for range n {
		one.SetZero()
		if d.value(one); d.err != nil {
			return
		}
		v.Set(reflect.Append(v, one))
	}
}

func (d *decoder) pointer(v reflect.Value) {
	switch {
	case d.uint() == 0 || d.err != nil:
	case v.Type() == tableType:
		name := string(d.take(d.uint()))
		t := tables[name]
		if t == nil {
			d.fail(fmt.Errorf("there is no table %q", name))
			return
		}
		v.Set(reflect.ValueOf(t))
	default:
		v.Set(reflect.New(v.Type().Elem()))
		d.value(v.Elem())
	}
}

func (d *decoder) behind(v reflect.Value) {
	name := string(d.take(d.uint()))
	if name == "" {
		return
	}
	t := known[name]
	if t == nil || !t.Implements(v.Type()) {
		d.fail(fmt.Errorf("%q is no %v", name, v.Type()))
		return
	}
	one := reflect.New(t).Elem()
	d.value(one)
	v.Set(one)
}
